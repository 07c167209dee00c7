#!/usr/bin/env bash
# Runs the two Jobs of a sweep on Kubernetes, prints the report, and fails if the merge does. Arguments go to kubectl.
#
#   docs/examples/recipes/kubernetes.sh --namespace tests
#
# Before the next sweep, empty the volume and run `kubectl delete job shaketable-shards shaketable-merge`.
set -euo pipefail
recipes=$(dirname "$0") kubectl=(kubectl "$@")

# Runs a Job to its end, and leaves its conditions in `ended`. A Job with a failed index never becomes complete, so
# `kubectl wait --for=condition=complete` would wait out its timeout.
run() {
    # Not `apply`, which would take the finished Job of an earlier sweep for this one.
    "${kubectl[@]}" create -f "$recipes/kubernetes-$1.yaml" >&2
    while :; do
        ended=$("${kubectl[@]}" get "job/shaketable-$1" -o 'jsonpath={.status.conditions[?(@.status=="True")].type}')
        case " $ended " in *" Complete "* | *" Failed "*) return ;; esac
        sleep "${POLL_SECONDS:-10}"
    done
}

run shards
[[ $ended == *Complete* ]] || echo "some shards have failed: the merge says which" >&2
run merge
"${kubectl[@]}" logs job/shaketable-merge
[[ $ended == *Complete* ]]
