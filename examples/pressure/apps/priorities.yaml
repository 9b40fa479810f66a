apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: api}
value: 0 # -1000 or 2000 changes which pod is evicted third
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: serving}
value: 1000
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: monitoring}
value: 500
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: batch}
value: -100
preemptionPolicy: Never
