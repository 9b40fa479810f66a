# The shop.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 1
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations:
        tier: none
    spec:
      priorityClassName: high
      initContainers:
      - name: migrate
        image: registry.example/migrate:1
        resources:
          requests: &small
            cpu: 50m
            memory: 64Mi
          limits: *small
      containers:
      - name: web
        image: registry.example/web:1
        env:
        - name: HEAP
          value: none
        envFrom:
        - configMapRef: {name: settings}
        resources:
          requests:
            cpu: 100m
            memory: 128Mi
          limits:
            cpu: 1
            memory: 128Mi
      - name: proxy
        image: registry.example/proxy:1
        resources: {requests: {cpu: 0.1, memory: 32Mi}, limits: {memory: "32Mi"}}
      - name: bare
        image: registry.example/bare:1
---
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: web}
