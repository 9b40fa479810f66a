apiVersion: apps/v1
kind: Deployment
metadata:
  name: any
spec:
  template:
    spec:
      containers:
      - name: agent
        image: registry.example/agent:1
        resources:
          requests:
            cpu: 10m
            memory: 20Mi
