# Scales the model service by its load. It needs the metrics server.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: shop
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
  # No fewer than there are voters.
  minReplicas: 3
  maxReplicas: 12
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: AverageValue, averageValue: 500m}
  behavior:
    # Each step takes a pod from the fullest machine. A larger step can leave all pods on one
    # machine.
    scaleDown:
      policies:
        - {type: Pods, value: 1, periodSeconds: 60}
