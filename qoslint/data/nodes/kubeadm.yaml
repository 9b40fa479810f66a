# kubeadm uses the kubelet's defaults and reserves nothing.
name: kubeadm
product: kubeadm
versions: 1.31 to 1.37
sources:
  - https://github.com/kubernetes/kubernetes/blob/v1.36.2/cmd/kubeadm/app/componentconfigs/kubelet.go
reservation: none
formula: []
instanceTypes: false
# The hardware is unknown, so this is Karpenter's default VM_MEMORY_OVERHEAD_PERCENT.
memoryOverhead: {mebibytes: 0, perMille: 75}
pods: 110
families:
  - names: ["*"]
    sizes: {2cpu-4gi: [2, 4], 4cpu-8gi: [4, 8], 4cpu-16gi: [4, 16], 8cpu-32gi: [8, 32], 16cpu-64gi: [16, 64]}
