apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: storefront
description: What customers wait for.
value: 10000
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: background
description: Background work.
value: -100
