#!/bin/bash
# Sets back the wall clock of a native Mosquitto on loopback, and counts its saves before and after.
#
# Needs `mosquitto` on PATH. The argument is the path of libfaketime.so.1, which leaves the monotonic clocks unchanged.
set -eu
work=$(mktemp -d)
trap 'jobs -rp | xargs -r kill; wait; rm -r "$work"' EXIT
cd "$work"
printf '%s\n' "user $(id -un)" "listener 21883 127.0.0.1" "persistence true" "persistence_location $work" \
    "autosave_interval 1" >mosquitto.conf

echo +0 >offset
LD_PRELOAD=$1 FAKETIME_TIMESTAMP_FILE=$work/offset FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 \
    mosquitto -c mosquitto.conf 2>log &
sleep 7
echo "saves in 7 s: $(grep -c Saving log)"
echo -600 >offset
sleep 7
echo "saves in 14 s, with a step after 7 s: $(grep -c Saving log)"
kill -0 $!
