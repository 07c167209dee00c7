# Sends requests while faults are injected. They may fail.
for _ in $(seq 12); do
    curl -s -m 1 api:8000
    sleep 0.5
done
