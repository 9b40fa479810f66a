# k3s sets only disk thresholds, so memory pressure leads to OOM kills instead of evictions.
name: k3s
product: k3s
versions: 1.31 to 1.37
sources:
  - https://github.com/k3s-io/k3s/blob/master/pkg/daemons/agent/agent.go
reservation: none
formula: []
instanceTypes: false
# The hardware is unknown, so this is Karpenter's default VM_MEMORY_OVERHEAD_PERCENT.
memoryOverhead: {mebibytes: 0, perMille: 75}
pods: 110
kubelet:
  failSwapOn: false
  evictionHard: {imagefs.available: 5%, nodefs.available: 5%}
  evictionMinimumReclaim: {imagefs.available: 10%, nodefs.available: 10%}
families:
  - names: ["*"]
    sizes: {2cpu-4gi: [2, 4], 4cpu-8gi: [4, 8], 4cpu-16gi: [4, 16], 8cpu-32gi: [8, 32], 16cpu-64gi: [16, 64]}
