apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: default-requests
spec:
  rules:
    - name: cpu
      match:
        any:
          - resources: {kinds: [Pod], namespaces: [batch]}
      mutate:
        patchStrategicMerge:
          spec:
            containers:
              - (name): "*"
                resources:
                  requests:
                    +(cpu): 50m
