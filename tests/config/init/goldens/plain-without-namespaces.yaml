# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

# clusters: # web/limits.yaml:1: whether LimitRange defaults is for Deployment api, in api/api.yaml, nothing tells: name namespaces there, then declare clusters
#   - name: default # no file tells of more than one cluster; the name is yours to choose
#     paths: ["."] # all files: no two of them contradict each other

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
