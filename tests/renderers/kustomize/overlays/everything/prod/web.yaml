apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  template:
    spec:
      containers:
      - name: web
        resources:
          limits:
            # As much as the base asks for.
            memory: 128Mi
      - name: proxy
        resources:
          limits:
            memory: null
            cpu: 100m
