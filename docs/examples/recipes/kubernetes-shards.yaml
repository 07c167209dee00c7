# A sweep as an Indexed Job of Kubernetes (1.33 or later), one pod a shard, on a volume that all of them share.
#
#   docs/examples/recipes/kubernetes.sh
#
# Kubernetes tells a pod its index, from 0 on, but not how many there are: whoever changes `completions` must change the count in the
# command, too. A pod that is evicted is started again, and so is one that dies, three times. One that exits with a result (1, 3, 4 or 5),
# 2 (usage) or 70 (an error of the tool) would do so again, so its index fails at once. The other shards continue, and the merge reports all.
apiVersion: batch/v1
kind: Job
metadata:
  name: shaketable-shards
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
      - action: FailIndex
        onExitCodes:
          containerName: shaketable
          operator: In
          values: [1, 2, 3, 4, 5, 70]
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shaketable
          # The binary as entry point, with the folder `scenarios` in the working directory.
          image: shaketable:latest
          args:
            - run
            - scenarios
            - --seeds=0..100000
            - --shard-index=JOB_COMPLETION_INDEX
            - --shard-count=16
            - --shard-base=0
            - --out=/sweep/shards
            - --progress=none
            # As many as it requests: a pod without a limit sees all cores of its node.
            - --jobs=1
          resources:
            requests:
              cpu: "1"
          volumeMounts:
            - name: sweep
              mountPath: /sweep
      volumes:
        - name: sweep
          persistentVolumeClaim:
            claimName: shaketable-sweep
