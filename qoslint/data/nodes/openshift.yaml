# The defaults without automatic node sizing, which reserves more on larger nodes.
name: openshift
product: Red Hat OpenShift
versions: 1.31 to 1.37
sources:
  - https://github.com/openshift/machine-config-operator/tree/main/pkg/controller/kubelet-config
reservation: none
formula: []
instanceTypes: false
# The hardware is unknown, so this is Karpenter's default VM_MEMORY_OVERHEAD_PERCENT.
memoryOverhead: {mebibytes: 0, perMille: 75}
pods: 250
kubelet:
  systemReserved: {cpu: 500m, memory: 1Gi, ephemeral-storage: 1Gi}
families:
  - names: ["*"]
    sizes: {2cpu-4gi: [2, 4], 4cpu-8gi: [4, 8], 4cpu-16gi: [4, 16], 8cpu-32gi: [8, 32], 16cpu-64gi: [16, 64]}
