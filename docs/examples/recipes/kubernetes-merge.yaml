# Puts together what kubernetes-shards.yaml has left, when that Job has ended, and ends as one run of the whole sweep would have ended.
#
#   kubectl logs job/shaketable-merge
#
# It is never tried again, because it would say the same.
apiVersion: batch/v1
kind: Job
metadata:
  name: shaketable-merge
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shaketable
          image: shaketable:latest
          args:
            - merge
            - /sweep/shards
            - --out=/sweep/cases
          volumeMounts:
            - name: sweep
              mountPath: /sweep
      volumes:
        - name: sweep
          persistentVolumeClaim:
            claimName: shaketable-sweep
