# After the first `apply`, start the cluster once, by hand:
#   kubectl exec diskeyval-0 -- diskeyval init --data /data
#
# The name that lists all replicas, also before they are ready: none is until the cluster exists.
apiVersion: v1
kind: Service
metadata:
  name: diskeyval-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: diskeyval}
  ports:
    - {name: nodes, port: 8050}
    - {name: monitor, port: 9100}
---
# For Redis clients: the pods that serve.
apiVersion: v1
kind: Service
metadata:
  name: diskeyval
spec:
  selector: {app: diskeyval}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: diskeyval
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: diskeyval}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: diskeyval
spec:
  serviceName: diskeyval-nodes
  replicas: 3
  # By default, the second pod would wait until the first is ready.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app: diskeyval}
  template:
    metadata:
      labels: {app: diskeyval}
    spec:
      automountServiceAccountToken: false
      # The service would become variables that look like options, such as DISKEYVAL_PORT.
      enableServiceLinks: false
      # --handover-ms (10 s), a copy of the state, and 5 s to stop.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        # The same in all pods that share a claim. Delete this on OpenShift.
        seLinuxOptions: {level: "s0:c805,c807"}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Preferences, so that the pods also start on one machine, and on machines without a zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: diskeyval}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: diskeyval}
      containers:
        - name: diskeyval
          image: diskeyval:1
          env:
            # The same as terminationGracePeriodSeconds. Releases before this option ignore the
            # variable, but refuse the flag.
            - {name: DISKEYVAL_STOP_GRACE_MS, value: "60000"}
            - name: DISKEYVAL_MACHINE
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            # If the pod does not have this label, the variable is empty, and the replica has no
            # zone.
            - name: DISKEYVAL_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          args:
            - node
            - --discover=diskeyval-nodes:8050
            - --secret-file=/secrets/secret
            - --data=/data
            - --election-timeout-ms=1000
            - --proposal-timeout-ms=5000
            - --rpc-timeout-ms=5000
            - --monitor=0.0.0.0:9100
            - --redis=0.0.0.0:6379
            - --redis-password-file=/secrets/password
          ports:
            - {name: nodes, containerPort: 8050}
            - {name: redis, containerPort: 6379}
            - {name: monitor, containerPort: 9100}
          readinessProbe:
            httpGet: {path: /ready, port: monitor}
            periodSeconds: 3
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /live, port: monitor}
            periodSeconds: 20
            timeoutSeconds: 12
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: diskeyval, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 5Gi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: diskeyval-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 5Gi}
---
# Runs on the machine of diskeyval-0, and uses the control socket in its volume.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: diskeyval-backup
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Replace
  jobTemplate:
    spec:
      # A finished pod keeps the volume of diskeyval-0 from being deleted.
      ttlSecondsAfterFinished: 60
      template:
        spec:
          restartPolicy: OnFailure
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
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {statefulset.kubernetes.io/pod-name: diskeyval-0}
          initContainers:
            - name: backup
              image: diskeyval:1
              command:
                - sh
                - -c
                - "exec diskeyval backup /backups/`date -u +%F-%H%M%S`.dkv --json"
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: data, mountPath: /data, readOnly: true}
                - {name: backups, mountPath: /backups}
          # Old backups go only after a new one has succeeded.
          containers:
            - name: prune
              image: diskeyval:1
              command: [find, /backups, -maxdepth, "1", -name, "*.dkv", -mtime, "+14", -delete]
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
          volumes:
            - {name: data, persistentVolumeClaim: {claimName: data-diskeyval-0}}
            - {name: backups, persistentVolumeClaim: {claimName: diskeyval-backups}}
