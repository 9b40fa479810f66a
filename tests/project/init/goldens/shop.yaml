# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
nodes:
  - nodes/large.yaml
  - nodes/small.yaml

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: default # no cluster is stated
    complete: false
