#!/bin/bash
# Pauses one of three native Valkey primaries on loopback, sets all wall clocks back, and resumes it.
# With the step -600, the cluster stays down. With +0, it recovers.
#
# Needs `valkey-server` and `valkey-cli` on PATH. The arguments are the path of libfaketime.so.1 and the step.
set -eu
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill -CONT; jobs -p | xargs -r kill; wait; rm -r "$work"' EXIT
cd "$work"
echo +0 >offset
for port in 26381 26382 26383; do
    LD_PRELOAD=$1 FAKETIME_TIMESTAMP_FILE=$work/offset FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1 \
        valkey-server --bind 127.0.0.1 --port $port --cluster-enabled yes --cluster-config-file $port.conf \
        --cluster-node-timeout 1000 >$port.log &
done
sleep 2
valkey-cli --cluster create 127.0.0.1:2638{1,2,3} --cluster-yes >log
sleep 3
kill -STOP $!
sleep 3
echo "$2" >offset
sleep 2
kill -CONT $!
sleep 15
valkey-cli -p 26381 CLUSTER INFO | grep cluster_state
valkey-cli -p 26381 CLUSTER NODES | cut -d ' ' -f 2,3,8
