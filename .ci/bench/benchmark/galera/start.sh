#!/bin/sh
# Starts a node as MariaDB's systemd unit does: after a restart, it first recovers its position from InnoDB.
data=$1
set -- root/usr/sbin/mariadbd --defaults-file="$data/my.cnf"
if [ -e "$data/first-position" ]; then
    read -r position <"$data/first-position" && rm "$data/first-position" && sync || exit 1
else
    "$@" --wsrep-recover 2>/tmp/recovery.log
    position=$(sed -n 's/.*WSREP: Recovered position: *//p' /tmp/recovery.log)
    [ -n "$position" ] || { cat /tmp/recovery.log; exit 1; }
fi
exec "$@" --wsrep-start-position="$position"
