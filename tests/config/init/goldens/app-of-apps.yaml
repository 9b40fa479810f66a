# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

remotes: # what is taken from such an address is read here
  "https://git.example/shop/deploy": . # clusters/eu/root.yaml:6: all that Application argocd/root and others name there is here

clusters: # what each of them has, and what decides about its pods, is read together
  - name: eu # the name of its folder
    paths: [clusters/eu] # clusters/eu/root.yaml:1: Application argocd/root, in clusters
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: us # the name of its folder
    paths: [clusters/us] # clusters/us/root.yaml:1: Application argocd/root, in clusters
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
