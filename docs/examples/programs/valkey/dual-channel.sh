#!/bin/bash
# Starts a native Valkey replica on loopback, for a primary that has a hash field with an expiry time.
# The argument is `dual-channel-replication-enabled`: with `yes` the synchronization never ends, and with `no` it does.
#
# Needs `valkey-server` and `valkey-cli` 9.1.0 on PATH.
set -eu
work=$(mktemp -d)
trap 'jobs -rp | xargs -r kill; wait; rm -r "$work"' EXIT
cd "$work"
server=(valkey-server --bind 127.0.0.1 --dual-channel-replication-enabled "$1")

"${server[@]}" --port 26381 >log &
sleep 1
valkey-cli -p 26381 HSETEX hash EX 9000 FIELDS 1 field value
"${server[@]}" --port 26382 --replicaof 127.0.0.1 26381 >replica.log &
sleep 12
valkey-cli -p 26382 INFO replication | grep master_link_status
echo "failed transfers: $(grep -c "Can't store key" log)"
