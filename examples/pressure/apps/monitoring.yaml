apiVersion: apps/v1
kind: DaemonSet
metadata: {name: metrics-agent, namespace: monitoring}
spec:
  selector: {matchLabels: {app: metrics-agent}}
  template:
    metadata: {labels: {app: metrics-agent}}
    spec:
      priorityClassName: monitoring
      containers:
        - name: metrics-agent
          image: registry.example/metrics-agent:1
          resources:
            requests: {cpu: 100m, memory: 448Mi}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: log-shipper, namespace: monitoring}
spec:
  selector: {matchLabels: {app: log-shipper}}
  template:
    metadata: {labels: {app: log-shipper}}
    spec:
      containers:
        - name: log-shipper
          image: registry.example/log-shipper:1
