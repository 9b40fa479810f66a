apiVersion: v1
kind: ResourceQuota
metadata:
  name: budget
  namespace: blog
spec:
  hard:
    requests.memory: 4Gi
    requests.storage: 50Gi
---
apiVersion: v1
kind: LimitRange
metadata:
  name: defaults
  namespace: blog
spec:
  limits:
    - type: Container
      default: {memory: 256Mi}
