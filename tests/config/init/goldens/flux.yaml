# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

remotes: # what is taken from such an address is read here
  "ssh://git@git.example/shop/deploy": . # clusters/dev/flux-system/sync.yaml:4: all that GitRepository flux-system/flux-system and others name there is here

clusters: # what each of them has, and what decides about its pods, is read together
  - name: dev # the name of its folder
    paths: [clusters/dev] # clusters/dev/flux-system/sync.yaml:11: Kustomization flux-system/flux-system applies all of it
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: prod # the name of its folder
    paths: [clusters/prod] # clusters/prod/flux-system/sync.yaml:11: Kustomization flux-system/flux-system applies all of it
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
