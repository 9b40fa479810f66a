kubernetes: "1.36" # assumed; see `kubectl version`
# nodes: [eks/m6i.2xlarge] # needed for OOM scores and eviction ranks
