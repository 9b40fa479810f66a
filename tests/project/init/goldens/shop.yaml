# kubernetes: "1.36" # assumed; see `kubectl version`
nodes:
  - nodes/large.yaml
  - nodes/small.yaml

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: default # no cluster is stated
    complete: false
