# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

remotes: # what is taken from such an address is read here
  "ssh://git@git.example/shop/deploy": . # clusters/branch/flux-system/sync.yaml:8: all that GitRepository flux-system/flux-system and others name there is here

clusters: # what each of them has, and what decides about its pods, is read together
  - name: branch # the name of its folder
    paths: [clusters/branch] # clusters/branch/flux-system/sync.yaml:18: Kustomization flux-system/flux-system applies all of it
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
    nodes: # scores and rankings are computed on each of them
      - nodes/branch.yaml # nodes/branch.yaml:1: the node profile branch
  - name: central # the name of its folder
    paths: [clusters/central] # clusters/central/root.yaml:2: Application argocd/root, in clusters
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
    nodes: # scores and rankings are computed on each of them
      - nodes/central.yaml # nodes/central.yaml:1: the node profile central
