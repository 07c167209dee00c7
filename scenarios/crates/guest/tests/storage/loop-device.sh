#!/bin/sh
# Prints what survives of each line of ./sequences on ext4. It needs root, a private mount
# namespace, and sequence.c compiled to ./probe. A copy of the image, taken while the file system is
# mounted, stands for the disk after a power loss.
set -eu
probe=$PWD/probe
exec <sequences
mkdir images
mount -t tmpfs tmpfs images
cd images
mkdir disk
truncate -s 16M empty
mkfs.ext4 -q -T default -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 empty
fallocate --dig-holes empty
while read -r sequence; do
    cp empty live
    # No periodic commit may happen, however slow the host is.
    mount -t ext4 -o loop,commit=600 live disk
    # shellcheck disable=SC2086
    (cd disk && CUT='cp ../live ../cut' exec "$probe" $sequence)
    umount disk
    mount -t ext4 -o loop cut disk
    (cd disk && exec "$probe")
    umount disk
    rm live cut
done
