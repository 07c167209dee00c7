# push.sh NODE VALUE: writes one sample. Each value has its own timestamp, and two in five are a minute late.
milliseconds=$((1700000000000 + 2 * $2))
if [ $(($2 % 5)) -ge 3 ]; then
    milliseconds=$((milliseconds - 60001))
fi
echo "sample $2 $milliseconds" | root/usr/bin/promtool push metrics "http://$1:9090/api/v1/write"
