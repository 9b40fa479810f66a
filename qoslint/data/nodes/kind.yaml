# A kind node reports its host's memory. kind disables disk eviction, which also drops the default
# memory threshold.
name: kind
product: kind
versions: 1.31 to 1.37, kind as of August 2026
sources:
  - https://github.com/kubernetes-sigs/kind/blob/fed26882/pkg/cluster/internal/kubeadm/config.go
reservation: none
formula: []
instanceTypes: false
# The hardware is unknown, so this is Karpenter's default VM_MEMORY_OVERHEAD_PERCENT.
memoryOverhead: {mebibytes: 0, perMille: 75}
pods: 110
kubelet:
  failSwapOn: false
  imageGCHighThresholdPercent: 100
  evictionHard: {nodefs.available: 0%, nodefs.inodesFree: 0%, imagefs.available: 0%}
families:
  - names: ["*"]
    sizes: {2cpu-4gi: [2, 4], 4cpu-8gi: [4, 8], 4cpu-16gi: [4, 16], 8cpu-32gi: [8, 32], 16cpu-64gi: [16, 64]}
