kubernetes: "1.29" # from talos/controlplane.yaml
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: default # no cluster is stated
    complete: false
