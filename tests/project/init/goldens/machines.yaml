kubernetes: "1.34" # from infra/cluster.yaml
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
nodes:
  - eks/m5.large # from infra/cluster.yaml
# injectors: [istio-native, istio] # keep those that are installed

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: default # no cluster is stated
    complete: false
    context:
      - exported/limits.yaml
