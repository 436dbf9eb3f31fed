# The names of the members. They must resolve before the pods are ready: no pod is until a majority has met.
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: diskeyval}
      containers:
        - name: diskeyval
          image: diskeyval:1
          env:
            # Set this to "no" once the cluster has formed: pods with empty volumes then never form another one.
            - {name: BOOTSTRAP, value: "yes"}
          command: [sh, -ec]
          args:
            - |
              others= how=--join
              for name in diskeyval-0 diskeyval-1 diskeyval-2; do
                if [ $name != $HOSTNAME ]; then others="$others $name=$name.diskeyval-nodes:8050"
                elif [ $BOOTSTRAP = yes ]; then how=--peer
                fi
              done
              exec diskeyval node --id $HOSTNAME $how $others --data /data --certs /certs \
                --listen 0.0.0.0:8050 --advertise $HOSTNAME.diskeyval-nodes:8050 --election-timeout-ms 1000 \
                --proposal-timeout-ms 5000 --rpc-timeout-ms 5000 \
                --monitor 0.0.0.0:9100 --redis 0.0.0.0:6379 --redis-password-file /certs/password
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
          # No limit for the processor: throttling causes elections.
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - name: certs
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: diskeyval-redis}
              - secret:
                  name: diskeyval-0
                  items: [{key: tls.crt, path: diskeyval-0.pem}, {key: tls.key, path: diskeyval-0-key.pem}, {key: ca.crt, path: ca.pem}]
              - secret:
                  name: diskeyval-1
                  items: [{key: tls.crt, path: diskeyval-1.pem}, {key: tls.key, path: diskeyval-1-key.pem}]
              - secret:
                  name: diskeyval-2
                  items: [{key: tls.crt, path: diskeyval-2.pem}, {key: tls.key, path: diskeyval-2-key.pem}]
              - secret:
                  name: diskeyval-3
                  optional: true
                  items: [{key: tls.crt, path: diskeyval-3.pem}, {key: tls.key, path: diskeyval-3-key.pem}]
              - secret:
                  name: diskeyval-4
                  optional: true
                  items: [{key: tls.crt, path: diskeyval-4.pem}, {key: tls.key, path: diskeyval-4-key.pem}]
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
      template:
        spec:
          restartPolicy: OnFailure
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {statefulset.kubernetes.io/pod-name: diskeyval-0}
          containers:
            - name: backup
              image: diskeyval:1
              command: [sh, -ec]
              args:
                - |
                  diskeyval ctl --data /data backup /backups/$(date +%F-%H%M%S).dkv
                  find /backups -maxdepth 1 -name '*.dkv' -mtime +14 -exec rm {} \;
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: data, mountPath: /data, readOnly: true}
                - {name: backups, mountPath: /backups}
          volumes:
            - {name: data, persistentVolumeClaim: {claimName: data-diskeyval-0}}
            - {name: backups, persistentVolumeClaim: {claimName: diskeyval-backups}}
