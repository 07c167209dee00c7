# Succeeds if Prometheus stores two more samples within a minute. The query covers any time that its clock may show.
query='n1:9090/api/v1/query?time=4000000000&query=sum(count_over_time(up[100y]))+or+vector(0)'
for _ in $(seq 15); do
    count=$(curl --silent --fail --max-time 2 --globoff "$query" | sed -n 's/.*,"\([0-9]*\)"].*/\1/p')
    first=${first:-$count}
    if [ -n "$count" ] && [ "$count" -ge $((first + 2)) ]; then
        exit 0
    fi
    sleep 4
done
echo "still ${count:-an unknown number of} samples"
exit 1
