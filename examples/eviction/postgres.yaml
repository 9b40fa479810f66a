apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres, namespace: shop}
spec:
  selector:
    matchLabels: {app: postgres}
  template:
    metadata:
      labels: {app: postgres}
    spec:
      containers:
        - name: postgres
          image: registry.example/postgres:1
          resources:
            requests: {cpu: 250m, memory: 2Gi}
            limits: {memory: 2304Mi}
