# restore.sh SNAPSHOT: prints the values in a snapshot. promtool needs a directory for the log, so it reads a copy.
set -e
copy=$(mktemp -d)
cp -R "$1/." "$copy"
mkdir "$copy/wal"
root/usr/bin/promtool tsdb dump --sandbox-dir-root /tmp "$copy" >"$copy.txt"
awk '{ printf "value %d\n", $(NF - 1) }' "$copy.txt"
