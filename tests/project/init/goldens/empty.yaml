# kubernetes: "1.36" # assumed; see `kubectl version`
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node
