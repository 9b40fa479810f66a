apiVersion: v1
kind: ResourceQuota
metadata:
  name: budget
  namespace: blog
spec:
  hard:
    requests.memory: 4Gi
    requests.storage: 50Gi
