# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.29" # talos/controlplane.yaml:3: machine.kubelet.image has 1.29, but 1.31 to 1.37 are computed; 1.36 is assumed

clusters: # with them each run reads all that decides
  - name: default # no file tells of more than one cluster; the name is yours to choose
    paths: ["."] # all files: no two of them contradict each other
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: # scores and rankings are computed on each of them
#   - {name: controlplane, capacity: {memory: 16Gi}, kubeletConfig: talos/controlplane.yaml} # talos/controlplane.yaml:2: Talos machine configuration does not say what its nodes have; `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
