# The model service, which embeds diskeyval, on temporary disks. Its data lives as long as a
# majority of its voters. After the first `apply`, start the cluster once, by hand:
#   kubectl exec deployment/shop -- diskeyval init --data /data
#
# The name that lists all replicas, also before they are ready: none is until the cluster exists.
apiVersion: v1
kind: Service
metadata:
  name: shop-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: shop}
  ports:
    - {name: nodes, port: 8050}
    # For Prometheus: /metrics of each pod.
    - {name: monitor, port: 3000}
---
# For customers: the pods that serve.
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: {app: shop}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  # Lower this by one pod at a time: in a larger step, Kubernetes empties whole machines. `apply`
  # also scales to this number.
  replicas: 3
  # An old pod ends only when its successor is ready.
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # 5 s of preStop, 5 s for open requests, 40 s to wait for a successor, a copy of the state,
      # and 5 s to stop.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      # Preferences, so that the pods also start on one machine. With `matchLabelKeys`, the pods
      # that a rollout ends do not count.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: shop}
          matchLabelKeys: [pod-template-hash]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: shop}
                matchLabelKeys: [pod-template-hash]
      containers:
        - name: shop
          image: shop:1
          env:
            - {name: HTTP, value: "0.0.0.0:3000"}
            - {name: DISKEYVAL_DISCOVER, value: "shop-nodes:8050"}
            - {name: DISKEYVAL_SECRET_FILE, value: /secrets/secret}
            - {name: DISKEYVAL_DATA, value: /data}
            - {name: DISKEYVAL_TEMPORARY, value: "true"}
            - {name: DISKEYVAL_CONTROL, value: /data/control.sock}
            # The successor of an evicted pod has yet to start. Without one, a voter is removed
            # after half of this time, or after 5 s if the majority needs it.
            - {name: DISKEYVAL_HANDOVER_MS, value: "40000"}
            # terminationGracePeriodSeconds, less preStop and the open requests.
            - {name: DISKEYVAL_STOP_GRACE_MS, value: "110000"}
            - {name: DISKEYVAL_ELECTION_TIMEOUT_MS, value: "1000"}
            - {name: DISKEYVAL_HEARTBEAT_MS, value: "200"}
            - {name: DISKEYVAL_PROPOSAL_TIMEOUT_MS, value: "5000"}
            - {name: DISKEYVAL_RPC_TIMEOUT_MS, value: "5000"}
            - name: DISKEYVAL_MACHINE
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            # If the pod does not have this label, the variable is empty, and the replica has no
            # zone.
            - name: DISKEYVAL_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - {name: http, containerPort: 3000}
            - {name: nodes, containerPort: 8050}
          # Restarts a hung executor, whose locks the node would renew for ever. It also passes
          # without a majority.
          livenessProbe:
            httpGet: {path: /live, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
            # A hung executor does not act on SIGTERM.
            terminationGracePeriodSeconds: 5
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 3
            timeoutSeconds: 6
          # Requests arrive until every machine knows that the pod ends.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          resources:
            requests: {cpu: 100m, memory: 512Mi, ephemeral-storage: 2Gi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        # No `sizeLimit`: all replicas would reach it together, and be evicted together.
        - {name: data, emptyDir: {}}
        - name: secrets
          secret: {secretName: shop, defaultMode: 0440}
