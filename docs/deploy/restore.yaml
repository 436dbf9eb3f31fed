# Restores a backup into a new volume of the first pod. Write the name of the backup into `--from`.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-diskeyval-0
  labels: {app: diskeyval}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 5Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: diskeyval-restore
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 600
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        # The same in all pods that share a claim. Delete this on OpenShift.
        seLinuxOptions: {level: "s0:c805,c807"}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: diskeyval:1
          args: [restore, --from, /backups/NAME.dkv, --data, /data, --id, restored]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backups, mountPath: /backups, readOnly: true}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-diskeyval-0}}
        - {name: backups, persistentVolumeClaim: {claimName: diskeyval-backups}}
