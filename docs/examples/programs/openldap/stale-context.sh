#!/bin/bash
# Stops one of two native OpenLDAP providers on loopback while the other is down, and lists their entries afterwards.
# With the argument KILL, an acknowledged entry is not replicated, and is then deleted. With TERM, it survives.
#
# Needs Debian's slapd and ldap-utils. ROOT is the directory into which they were unpacked, if any.
set -eu
work=$(mktemp -d)
trap 'jobs -rp | xargs -r kill; wait; rm -r "$work"' EXIT
cd "$work"
for n in 1 2; do
    mkdir $n
    cat >$n.conf <<END
include ${ROOT-}/etc/ldap/schema/core.schema
modulepath ${ROOT-}/usr/lib/ldap
moduleload back_mdb
moduleload syncprov
serverID $n
database mdb
directory $n
suffix o=test
rootdn o=test
rootpw secret
syncrepl rid=1 provider=ldap://127.0.0.1:2389$((3 - n)) searchbase=o=test type=refreshAndPersist
  binddn=o=test credentials=secret retry="1 +"
multiprovider on
overlay syncprov
END
done

start() { slapd -d none -f "$1.conf" -h "ldap://127.0.0.1:2389$1" 2>>log & pids[$1]=$!; sleep 3; }
stop() { kill "-$2" "${pids[$1]}"; wait "${pids[$1]}" 2>>log || true; }
ldap() { "ldap$2" -xH "ldap://127.0.0.1:2389$1" -D o=test -w secret "${@:3}"; }
add() { printf 'dn: %s\nobjectClass: %s\n' "$2" "${3-device}" | ldap "$1" add >>log; sleep 1; }
report() { for n in 1 2; do echo "$1, server $n: $(ldap $n search -LLLb o=test "cn=*" 1.1 | xargs)"; done; }

start 1; add 1 o=test organization
start 2; add 2 cn=a,o=test
stop 2 TERM
add 1 cn=lost,o=test
stop 1 "$1"
start 1; start 2; add 1 cn=b,o=test
report "after SIG$1"
stop 1 TERM
add 2 cn=c,o=test
start 1
report "after an orderly restart"
