# AKS with Azure CNI Overlay, whose default maxPods is 250. Pools with kubenet (110) or flat Azure CNI
# (30) reserve less memory. Constrained-vCPU and confidential sizes are omitted.
name: aks
product: Azure Kubernetes Service
versions: 1.31 to 1.37, as of August 2026
sources:
  - https://learn.microsoft.com/azure/aks/node-resource-reservations
  - https://github.com/Azure/karpenter-provider-azure/blob/352646f5/pkg/consts/consts.go
  # Sizes
  - https://github.com/kubernetes/autoscaler/blob/55c37cd5/cluster-autoscaler/cloudprovider/azure/azure_instance_types.go
  - https://learn.microsoft.com/azure/virtual-machines/sizes/overview
  # Measurements that memoryOverhead is fitted to
  - https://github.com/2i2c-org/infrastructure/blob/08d7ced1/deployer/src/deployer/dev/commands/generate/resource_allocation/instance_capacities.yaml
reservation: aks
formula:
  - "memory: 50Mi plus 20Mi per pod of maxPods, at most 25% of the memory"
  - "cpu: 60m for the first core, 40m for the second, 20m each for the third and fourth, 10m each for the rest"
  - "pid: 1000"
instanceTypes: true
memoryOverhead: {mebibytes: 130, perMille: 20}
pods: 250
kubelet:
  evictionHard: {memory.available: 100Mi, nodefs.available: 10%, nodefs.inodesFree: 5%, pid.available: "2000"}
# A size replaces the * in each name: [vCPUs, GiB, maxPods, NVIDIA GPUs].
families:
  - names: [Standard_A*_v2]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16]}
  - names: [Standard_A*m_v2]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64]}
  - names: [Standard_B*als_v2, Standard_B*ls_v2]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64]}
  - names: [Standard_B*as_v2, Standard_B*s_v2]
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128]}
  - names: [Standard_B*ms]
    sizes: {"1": [1, 2], "2": [2, 8], "4": [4, 16], "8": [8, 32], "12": [12, 48], "16": [16, 64], "20": [20, 80]}
  - names: [Standard_B*pls_v2]
    arch: arm64
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32]}
  - names: [Standard_B*ps_v2]
    arch: arm64
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64]}
  - names: [Standard_B*s]
    sizes: {"2": [2, 4]}
  - names: [Standard_D*_v2, Standard_DS*_v2]
    sizes: {"2": [2, 7], "11": [2, 14], "3": [4, 14], "12": [4, 28], "4": [8, 28], "13": [8, 56], "5": [16, 56],
      "14": [16, 112], "15": [20, 140]}
  - names: [Standard_D*_v3, Standard_D*_v4, Standard_D*d_v4, Standard_D*ds_v4, Standard_D*s_v3, Standard_D*s_v4,
      Standard_F*as_v6]
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192], "64": [64, 256]}
  - names: [Standard_D*_v5, Standard_D*a_v4, Standard_D*ads_v5, Standard_D*ads_v6, Standard_D*as_v4, Standard_D*as_v5,
      Standard_D*as_v6, Standard_D*d_v5, Standard_D*ds_v5, Standard_D*s_v5]
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192], "64": [64, 256],
      "96": [96, 384]}
  - names: [Standard_D*ads_v7, Standard_D*as_v7]
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192], "64": [64, 256],
      "96": [96, 384], "128": [128, 512], "160": [160, 640]}
  - names: [Standard_D*alds_v6, Standard_D*als_v6, Standard_D*lds_v5, Standard_D*ls_v5]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128],
      "96": [96, 192]}
  - names: [Standard_D*alds_v7, Standard_D*als_v7]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128],
      "96": [96, 192], "128": [128, 256], "160": [160, 320]}
  - names: [Standard_D*ds_v6, Standard_D*ds_v7, Standard_D*s_v6, Standard_D*s_v7]
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192], "64": [64, 256],
      "96": [96, 384], "128": [128, 512], "192": [192, 768]}
  - names: [Standard_D*lds_v6, Standard_D*ls_v6]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128],
      "96": [96, 192], "128": [128, 256]}
  - names: [Standard_D*lds_v7, Standard_D*ls_v7]
    # Sizes 64 and 96 are omitted: their documented memory is inconsistent with the series.
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "128": [128, 256],
      "192": [192, 384]}
  - names: [Standard_D*pds_v5, Standard_D*ps_v5]
    arch: arm64
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192], "64": [64, 208]}
  - names: [Standard_D*pds_v6, Standard_D*ps_v6]
    arch: arm64
    sizes: {"2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192], "64": [64, 256],
      "96": [96, 384]}
  - names: [Standard_D*plds_v5, Standard_D*pls_v5]
    arch: arm64
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128]}
  - names: [Standard_D*plds_v6, Standard_D*pls_v6]
    arch: arm64
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128],
      "96": [96, 192]}
  - names: [Standard_E*_v3, Standard_E*s_v3]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "20": [20, 160], "32": [32, 256],
      "48": [48, 384], "64": [64, 432]}
  - names: [Standard_E*_v4, Standard_E*d_v4, Standard_E*ds_v4, Standard_E*s_v4]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "20": [20, 160], "32": [32, 256],
      "48": [48, 384], "64": [64, 504]}
  - names: [Standard_E*_v5, Standard_E*a_v4, Standard_E*ads_v5, Standard_E*ads_v6, Standard_E*as_v4, Standard_E*as_v5,
      Standard_E*as_v6, Standard_E*d_v5, Standard_E*ds_v5, Standard_E*s_v5]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "20": [20, 160], "32": [32, 256],
      "48": [48, 384], "64": [64, 512], "96": [96, 672]}
  - names: [Standard_E*ads_v7, Standard_E*as_v7]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512], "96": [96, 768], "128": [128, 1024], "160": [160, 1280]}
  - names: [Standard_E*bds_v5, Standard_E*bs_v5]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512], "96": [96, 672]}
  - names: [Standard_E*ds_v6, Standard_E*s_v6]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "20": [20, 160], "32": [32, 256],
      "48": [48, 384], "64": [64, 512], "96": [96, 768], "128": [128, 1024]}
  - names: [Standard_E*ds_v7, Standard_E*s_v7]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "20": [20, 160], "32": [32, 256],
      "48": [48, 384], "64": [64, 512], "96": [96, 768], "128": [128, 1024], "192": [192, 1536]}
  - names: [Standard_E*i_v5, Standard_E*id_v5, Standard_E*ids_v5, Standard_E*is_v5]
    sizes: {"104": [104, 672]}
  - names: [Standard_E*iads_v5, Standard_E*ias_v5, Standard_E*ibds_v5, Standard_E*ibs_v5]
    sizes: {"112": [112, 672]}
  - names: [Standard_E*ias_v4]
    sizes: {"96": [96, 672]}
  - names: [Standard_E*ids_v4, Standard_E*is_v4]
    sizes: {"80": [80, 504]}
  - names: [Standard_E*ids_v6, Standard_E*is_v6]
    sizes: {"192": [192, 1832]}
  - names: [Standard_E*ns_v6]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512], "96": [96, 768], "128": [128, 1024]}
  - names: [Standard_E*pds_v5, Standard_E*ps_v5]
    arch: arm64
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "20": [20, 160], "32": [32, 208]}
  - names: [Standard_E*pds_v6, Standard_E*ps_v6]
    arch: arm64
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512], "96": [96, 672]}
  - names: [Standard_F*ads_v7, Standard_F*as_v7]
    sizes: {"1": [1, 4], "2": [2, 8], "4": [4, 16], "8": [8, 32], "16": [16, 64], "32": [32, 128], "48": [48, 192],
      "64": [64, 256], "80": [80, 320]}
  - names: [Standard_F*alds_v7, Standard_F*als_v7]
    sizes: {"1": [1, 2], "2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96],
      "64": [64, 128], "80": [80, 160]}
  - names: [Standard_F*als_v6]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128]}
  - names: [Standard_F*amds_v7, Standard_F*ams_v7]
    sizes: {"1": [1, 8], "2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512], "80": [80, 640]}
  - names: [Standard_F*ams_v6]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512]}
  - names: [Standard_F*s_v2]
    sizes: {"2": [2, 4], "4": [4, 8], "8": [8, 16], "16": [16, 32], "32": [32, 64], "48": [48, 96], "64": [64, 128],
      "72": [72, 144]}
  - names: [Standard_FX*mds_v2, Standard_FX*ms_v2]
    sizes: {"2": [2, 42], "4": [4, 84], "8": [8, 168], "12": [12, 252], "16": [16, 336], "24": [24, 504],
      "32": [32, 672], "48": [48, 1008], "64": [64, 1344], "96": [96, 1832]}
  - names: [Standard_L*aos_v4]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "12": [12, 96], "16": [16, 128], "24": [24, 192], "32": [32, 256]}
  - names: [Standard_L*as_v3, Standard_L*s_v3]
    sizes: {"8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384], "64": [64, 512], "80": [80, 640]}
  - names: [Standard_L*as_v4, Standard_L*s_v4]
    sizes: {"2": [2, 16], "4": [4, 32], "8": [8, 64], "16": [16, 128], "32": [32, 256], "48": [48, 384],
      "64": [64, 512], "80": [80, 640], "96": [96, 768]}
  - names: [Standard_M*, Standard_M*ds_v2, Standard_M*s]
    sizes: {"64": [64, 1024], "128": [128, 2048]}
  - names: [Standard_M*bds_1_v3]
    sizes: {"64": [64, 1397]}
  - names: [Standard_M*bds_2_v3, Standard_M*ds_2_v3, Standard_M*s_2_v3]
    sizes: {"96": [96, 1946]}
  - names: [Standard_M*bds_3_v3]
    sizes: {"128": [128, 2794]}
  - names: [Standard_M*bds_4_v3, Standard_M*ds_4_v3, Standard_M*s_4_v3]
    sizes: {"176": [176, 3892]}
  - names: [Standard_M*bds_v3]
    sizes: {"16": [16, 128], "32": [32, 256], "48": [48, 384], "64": [64, 512], "96": [96, 768], "128": [128, 1024],
      "176": [176, 1536]}
  - names: [Standard_M*bs_v3]
    sizes: {"16": [16, 128], "32": [32, 256], "48": [48, 384], "64": [64, 512], "96": [96, 768], "128": [128, 1024],
      "176": [176, 1536], "416": [416, 3800]}
  - names: [Standard_M*dms_v2]
    sizes: {"32": [32, 875], "64": [64, 1792], "128": [128, 3892]}
  - names: [Standard_M*ds_12_v3, Standard_M*s_12_v3]
    sizes: {"624": [624, 11400], "832": [832, 11400]}
  - names: [Standard_M*ds_1_v3, Standard_M*s_1_v3]
    sizes: {"48": [48, 974], "96": [96, 974]}
  - names: [Standard_M*ds_3_v3, Standard_M*s_3_v3]
    sizes: {"176": [176, 2794]}
  - names: [Standard_M*ds_6_v3, Standard_M*s_6_v3]
    sizes: {"416": [416, 5696]}
  - names: [Standard_M*ds_8_v3, Standard_M*s_8_v2, Standard_M*s_8_v3]
    sizes: {"416": [416, 7600]}
  - names: [Standard_M*ds_v3, Standard_M*s_v3]
    sizes: {"12": [12, 240], "24": [24, 480]}
  - names: [Standard_M*idms_v2, Standard_M*ims_v2]
    sizes: {"192": [192, 4096]}
  - names: [Standard_M*ids_16_v3, Standard_M*is_16_v3]
    sizes: {"832": [832, 15200]}
  - names: [Standard_M*ids_v2, Standard_M*is_v2]
    sizes: {"192": [192, 2048]}
  - names: [Standard_M*ls]
    sizes: {"32": [32, 256], "64": [64, 512]}
  - names: [Standard_M*m]
    sizes: {"64": [64, 1792], "128": [128, 3892]}
  - names: [Standard_M*ms]
    sizes: {"8": [8, 218], "16": [16, 437], "32": [32, 875], "64": [64, 1792], "128": [128, 3892]}
  - names: [Standard_M*ms_v2]
    sizes: {"32": [32, 875], "64": [64, 1792], "128": [128, 3892], "208": [208, 5700], "416": [416, 11400]}
  - names: [Standard_M*s_10_v2]
    sizes: {"416": [416, 9496]}
  - names: [Standard_M*s_9_v2]
    sizes: {"416": [416, 8568]}
  - names: [Standard_M*s_v2]
    sizes: {"64": [64, 1024], "128": [128, 2048], "208": [208, 2850], "416": [416, 5700]}
  - names: [Standard_M*ts]
    sizes: {"32": [32, 192]}
  - names: [Standard_NC*ads_A100_v4]
    sizes: {"24": [24, 220, 250, 1], "48": [48, 440, 250, 2], "96": [96, 880, 250, 4]}
  - names: [Standard_NC*as_T4_v3]
    sizes: {"4": [4, 28, 250, 1], "8": [8, 56, 250, 1], "16": [16, 110, 250, 1], "64": [64, 440, 250, 4]}
