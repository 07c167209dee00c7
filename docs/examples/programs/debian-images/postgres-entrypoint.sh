#!/bin/sh
# Takes over the data directory as root, drops privileges, and creates the cluster if there is none.
set -eu
if [ "$(id -u)" = 0 ]; then
    mkdir -p "$PGDATA" /var/run/postgresql
    chown -R postgres:postgres "$PGDATA" /var/run/postgresql
    chmod 700 "$PGDATA"
    exec gosu postgres "$0" "$@"
fi
if [ "$1" = postgres ] && [ ! -s "$PGDATA/PG_VERSION" ]; then
    initdb --auth trust --no-locale --encoding UTF8 --wal-segsize 1
    echo "host all all all trust" >>"$PGDATA/pg_hba.conf"
    sync "$PGDATA/pg_hba.conf"
fi
# A kill or a power loss during a start can leave an empty lock file, with which PostgreSQL refuses to start.
rm -f "$PGDATA/postmaster.pid" /var/run/postgresql/.s.PGSQL.*.lock
exec "$@"
