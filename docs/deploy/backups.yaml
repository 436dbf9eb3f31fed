# A pod in which to list, verify and copy the backups.
apiVersion: v1
kind: Pod
metadata:
  name: diskeyval-backups
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    fsGroup: 65532
    # The same in all pods that share a claim. Delete this on OpenShift.
    seLinuxOptions: {level: "s0:c805,c807"}
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  # The first pod that mounts the claim decides its zone, and the CronJob needs it beside
  # diskeyval-0.
  affinity:
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {statefulset.kubernetes.io/pod-name: diskeyval-0}
  containers:
    - name: backups
      image: diskeyval:1
      # It ends by itself, since it can keep the CronJob on another machine from mounting the claim.
      command: [sleep, 4h]
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: backups, mountPath: /backups}
  volumes:
    - {name: backups, persistentVolumeClaim: {claimName: diskeyval-backups}}
