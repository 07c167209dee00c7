#!/bin/bash
# Kills a native, inline-signing secondary on loopback, and queries its zone after a restart.
# The signed zone does not load after a kill between a full transfer and its dump.
set -eu
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill -9; rm -r "$work"' EXIT
cd "$work"
rndc-confgen -a -c rndc.key

start() { # start NAME PORT ZONE-OPTIONS
    cat >"$1/named.conf" <<END
options {
  directory "$work/$1"; pid-file none; session-keyfile none; listen-on port $2 { 127.0.0.1; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; notify no;
};
include "$work/rndc.key";
controls { inet 127.0.0.1 port $(($2 + 600)) allow { localhost; } keys { rndc-key; }; };
zone "test" { file "test.zone"; $3 };
END
    : >"$1/log"
    named -g -c "$work/$1/named.conf" 2>"$1/log" &
    pid=$!
    until grep -q 'running$' "$1/log"; do kill -0 $!; sleep 0.2; done
    sleep 2
}
secondary() { start secondary 25354 'type secondary; primaries { 127.0.0.1 port 25353; }; dnssec-policy default; inline-signing yes;'; }
control() { rndc -k rndc.key -s 127.0.0.1 -p 25954 "$@" >>output; sleep 2; }
stop() { kill -9 "$pid"; wait "$pid" 2>>output || true; }
dns() { /usr/bin/python3 -c "from dns import message, query, rcode, update; $2; print(rcode.to_text(query.tcp(m, '127.0.0.1', 30, $1).rcode()))"; }

mkdir primary
printf '%s\n' '@ 60 SOA ns admin 1 600 600 6000 60' '@ 60 NS ns' 'ns 60 A 127.0.0.1' '$GENERATE 1-20000 host$ 60 TXT x' >primary/test.zone
start primary 25353 'type primary; allow-update { localhost; };'
for delay in 3 0 0 0; do
    rm -rf secondary && mkdir secondary
    secondary
    control sync
    # The primary's serial must pass that of the signed file.
    dns 25353 "m = update.Update('test'); m.replace('@', 60, 'SOA', 'ns admin $((SECONDS * 100000)) 600 600 6000 60')" >>output
    lines=$(wc -l <secondary/log)
    rndc -k rndc.key -s 127.0.0.1 -p 25954 retransfer test
    grep -q 'next key event' <(timeout 30 tail -n "+$((lines + 1))" -f secondary/log)
    sleep "$delay"
    stop
    secondary
    echo "after a kill $delay s after the transfer: $(dns 25354 "m = message.make_query('host1.test', 'TXT')")"
    grep 'out of sync' secondary/log || true
    stop
done
rndc -k rndc.key -s 127.0.0.1 -p 25953 halt
wait
