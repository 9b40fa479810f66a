# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

remotes: # what is taken from such an address is read here
  "ssh://git@git.example/shop/deploy": . # clusters/dev/flux-system/sync.yaml:4: all that GitRepository flux-system/flux-system and others name there is here

clusters: # what each of them has, and what decides about its pods, is read together
  - name: dev # the name of its folder
    paths: [clusters/dev] # clusters/dev/flux-system/sync.yaml:11: Kustomization flux-system/flux-system applies all of it
    kubernetes: "1.35" # infra/dev/talconfig.yaml:1: kubernetesVersion has 1.35
    # context: # what exists in the cluster and is not checked
    #   - exported/limits.yaml # exported/limits.yaml:6: uid is what an API server writes, so it is exported; from which cluster, nothing tells
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: prod # the name of its folder
    paths: [clusters/prod] # clusters/prod/flux-system/sync.yaml:11: Kustomization flux-system/flux-system applies all of it
    kubernetes: "1.34" # infra/prod.yaml:3: ClusterConfig shop has 1.34
    context: # what exists in the cluster and is not checked
      - exported/prod.yaml # exported/prod.yaml:6: uid is what an API server writes, so it is exported
      # - exported/limits.yaml # exported/limits.yaml:6: uid is what an API server writes, so it is exported; from which cluster, nothing tells
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
    nodes: # scores and rankings are computed on each of them
      - eks/m5.large # infra/prod.yaml:5: node group workers of ClusterConfig shop names m5.large, of which there is a profile
      # - {name: big, capacity: {memory: 16Gi}, kubeletConfig: infra/prod.yaml} # infra/prod.yaml:6: node group big of ClusterConfig shop does not say what its nodes have; `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
      - infra/shared.yaml # infra/shared.yaml:1: the node profile shared

nodes: # scores and rankings are computed on each of them
  - infra/shared.yaml # infra/shared.yaml:1: the node profile shared
