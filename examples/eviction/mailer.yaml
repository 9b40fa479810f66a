apiVersion: apps/v1
kind: Deployment
metadata: {name: mailer, namespace: shop}
spec:
  selector:
    matchLabels: {app: mailer}
  template:
    metadata:
      labels: {app: mailer}
    spec:
      containers:
        - name: mailer
          image: registry.example/mailer:1
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
