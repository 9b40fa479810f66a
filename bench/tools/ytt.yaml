#@ load("@ytt:data", "data")
---
apiVersion: v1
kind: Pod
metadata:
  name: #@ data.values.name
spec:
  containers:
    - name: web
      image: registry.example/web:1
      resources: #@ data.values.resources
