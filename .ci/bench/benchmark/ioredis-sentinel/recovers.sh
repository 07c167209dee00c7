# A write must succeed within about 30 seconds.
sleep 3
curl -sSf -m 2 --retry 6 --retry-delay 5 --retry-all-errors app:8000
