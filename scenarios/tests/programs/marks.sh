# `t NAME COMMANDS` runs one test, and reports it as Minitest does. It follows `tap.sh`.
t() {
  n=$((n + 1))
  if said=$(eval "$2"); then printf .; else printf F; reports="$reports\nFailure:\nShop#test_$1:\n$said\n"; status=1; fi
}
trap 'printf "\n$reports\n$n runs, $n assertions, 0 skips\n"; exit $status' EXIT
