# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

kubernetes: "1.34" # infra/cluster.yaml:3: ClusterConfig shop has 1.34

clusters: # with them each run reads all that decides
  - name: default # no file tells of more than one cluster; the name is yours to choose
    paths: ["."] # all files: no two of them contradict each other
    context: # what exists in the cluster and is not checked
      - exported/limits.yaml # exported/limits.yaml:6: uid is what an API server writes, so it is exported
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

nodes: # scores and rankings are computed on each of them
  - eks/m5.large # infra/cluster.yaml:5: node group workers of ClusterConfig shop names m5.large, of which there is a profile
  # - {name: big, capacity: {memory: 16Gi}, kubeletConfig: infra/cluster.yaml} # infra/cluster.yaml:6: node group big of ClusterConfig shop does not say what its nodes have; `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster

# injectors: [istio-native, istio] # k8s/web.yaml:1: Deployment shop/web asks for Istio; list what the cluster has, in its order, if its sizes are the usual ones
