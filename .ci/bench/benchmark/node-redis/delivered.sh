# A published message must reach the subscriber within a minute.
for _ in $(seq 12); do
    sleep 5
    [ "$(root/usr/bin/redis-cli -h redis publish prices 1)" -ge 1 ] && exit 0
done
echo "the message reached no subscriber"
exit 1
