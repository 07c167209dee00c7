#!/bin/sh
# Creates the state of a member of an empty three-node cluster. The nodes then recover their primary component
# without a bootstrap or a state transfer, which would take most of the CPU time of a run.
set -e
data=$1 index=$2 id=0000000-0000-1000-8000-000000000000
mkdir -p "$data/db/mysql"
printf 'version: 2.1\nuuid: %s\nseqno: 0\nsafe_to_bootstrap: 0\n' "a$id" >"$data/db/grastate.dat"
{
    printf 'my_uuid: %s\n#vwbeg\nview_id: 3 %s 1\nbootstrap: 0\n' "$index$id" "1$id"
    printf 'member: %s 0\n' "1$id" "2$id" "3$id"
    echo '#vwend'
} >"$data/db/gvwstate.dat"
echo "a$id:0" >"$data/first-position"
