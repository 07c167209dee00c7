# A poll must succeed within about a minute.
sleep 3
curl -sSf -m 2 --retry 12 --retry-delay 5 --retry-all-errors poller:8000
