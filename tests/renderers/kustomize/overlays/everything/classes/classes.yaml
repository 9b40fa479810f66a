apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: high
value: 1000
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: sizes
data:
  heap: 700Mi
  tier: gold
