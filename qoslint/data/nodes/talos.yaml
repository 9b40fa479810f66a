# The defaults of a worker. A control plane node reserves 512Mi of memory.
name: talos
product: Talos Linux
versions: 1.31 to 1.37
sources:
  - https://github.com/siderolabs/talos/blob/main/pkg/machinery/constants/constants.go
  - https://github.com/siderolabs/talos/blob/main/internal/app/machined/pkg/controllers/k8s/kubelet_spec.go
reservation: none
formula: []
instanceTypes: false
# The hardware is unknown, so this is Karpenter's default VM_MEMORY_OVERHEAD_PERCENT.
memoryOverhead: {mebibytes: 0, perMille: 75}
pods: 110
mergesMappings: false
kubelet:
  failSwapOn: false
  systemReserved: {cpu: 50m, memory: 384Mi, pid: "100", ephemeral-storage: 256Mi}
families:
  - names: ["*"]
    sizes: {2cpu-4gi: [2, 4], 4cpu-8gi: [4, 8], 4cpu-16gi: [4, 16], 8cpu-32gi: [8, 32], 16cpu-64gi: [16, 64]}
