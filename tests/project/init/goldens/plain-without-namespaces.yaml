# kubernetes: "1.36" # assumed; see `kubectl version`
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: default # no cluster is stated
    complete: false
