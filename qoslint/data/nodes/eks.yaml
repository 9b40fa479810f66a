# Amazon EKS with AL2023 images and the VPC CNI without prefix delegation.
name: eks
product: Amazon EKS
versions: 1.31 to 1.37, as of August 2026
sources:
  - https://github.com/awslabs/amazon-eks-ami/blob/81fec2e8/nodeadm/internal/kubelet/config.go
  # Sizes and pod limits
  - https://github.com/aws/karpenter-provider-aws/blob/1d927085/website/content/en/preview/reference/instance-types.md
  - https://github.com/aws/karpenter-provider-aws/blob/1d927085/website/content/en/v1.12/reference/instance-types.md
  # Measurements that memoryOverhead is fitted to
  - https://github.com/aws/karpenter-provider-aws/blob/33450d8f/pkg/providers/instancetype/zz_generated.memory_overhead.go
reservation: eks
formula:
  - "memory: 255Mi plus 11Mi per pod of the instance type's default maxPods"
  - "cpu: 6% of the first core, 1% of the second, 0.5% of the third and fourth, 0.25% of the rest"
  - "ephemeral-storage: 1Gi"
instanceTypes: true
memoryOverhead: {mebibytes: 160, perMille: 38}
kubelet:
  evictionHard: {memory.available: 100Mi, nodefs.available: 10%, nodefs.inodesFree: 5%}
# A size replaces the * in each name: [vCPUs, GiB, maxPods, NVIDIA GPUs].
families:
  - names: [c4.*]
    memoryOverhead: {mebibytes: 150, perMille: 28}
    sizes: {large: [2, 3.75, 29], xlarge: [4, 7.5, 58], 2xlarge: [8, 15, 58], 4xlarge: [16, 30, 234],
      8xlarge: [36, 60, 234]}
  - names: [c5.*, c5d.*]
    memoryOverhead: {mebibytes: 260, perMille: 45}
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      9xlarge: [36, 72, 234], 12xlarge: [48, 96, 234], 18xlarge: [72, 144, 737], 24xlarge: [96, 192, 737],
      metal: [96, 192, 737]}
  - names: [c5a.*, c5ad.*]
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737]}
  - names: [c5n.*]
    memoryOverhead: {mebibytes: 260, perMille: 45}
    sizes: {large: [2, 5.25, 29], xlarge: [4, 10.5, 58], 2xlarge: [8, 21, 58], 4xlarge: [16, 42, 234],
      9xlarge: [36, 96, 234], 18xlarge: [72, 192, 737], metal: [72, 192, 737]}
  - names: [c6a.*]
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737],
      32xlarge: [128, 256, 737], 48xlarge: [192, 384, 737], metal: [192, 384, 737]}
  - names: [c6g.*, c6gd.*, c7g.*, c7gd.*, c7gn.*]
    arch: arm64
    sizes: {medium: [1, 2, 8], large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], metal: [64, 128, 737]}
  - names: [c6gn.*]
    arch: arm64
    sizes: {medium: [1, 2, 8], large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737]}
  - names: [c6i.*, c6id.*]
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737],
      32xlarge: [128, 256, 737], metal: [128, 256, 737]}
  - names: [c6in.*]
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737],
      32xlarge: [128, 256, 394], metal: [128, 256, 394]}
  - names: [c7a.*]
    sizes: {medium: [1, 2, 8], large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737],
      32xlarge: [128, 256, 737], 48xlarge: [192, 384, 737], metal-48xl: [192, 384, 737]}
  - names: [c7i-flex.*]
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737]}
  - names: [c7i.*]
    sizes: {large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737],
      metal-24xl: [96, 192, 737], 48xlarge: [192, 384, 737], metal-48xl: [192, 384, 737]}
  - names: [c8a.*]
    sizes: {medium: [1, 2, 8], large: [2, 4, 59], xlarge: [4, 8, 78], 2xlarge: [8, 16, 158], 4xlarge: [16, 32, 314],
      8xlarge: [32, 64, 392], 12xlarge: [48, 96, 758], 16xlarge: [64, 128, 1010], 24xlarge: [96, 192, 1010],
      metal-24xl: [96, 192, 1010], 48xlarge: [192, 384, 1514], metal-48xl: [192, 384, 1514]}
  - names: [c8g.*, c8gd.*]
    arch: arm64
    sizes: {medium: [1, 2, 8], large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 234], 12xlarge: [48, 96, 234], 16xlarge: [64, 128, 737], 24xlarge: [96, 192, 737],
      metal-24xl: [96, 192, 737], 48xlarge: [192, 384, 737], metal-48xl: [192, 384, 737]}
  - names: [c8gb.*, c8gn.*]
    arch: arm64
    sizes: {medium: [1, 2, 8], large: [2, 4, 29], xlarge: [4, 8, 58], 2xlarge: [8, 16, 58], 4xlarge: [16, 32, 234],
      8xlarge: [32, 64, 292], 12xlarge: [48, 96, 350], 16xlarge: [64, 128, 786], 24xlarge: [96, 192, 1178],
      metal-24xl: [96, 192, 1178], 48xlarge: [192, 384, 590], metal-48xl: [192, 384, 590]}
  - names: [c8i-flex.*]
    sizes: {large: [2, 4, 59], xlarge: [4, 8, 118], 2xlarge: [8, 16, 118], 4xlarge: [16, 32, 394],
      8xlarge: [32, 64, 492], 12xlarge: [48, 96, 590], 16xlarge: [64, 128, 1010]}
  - names: [c8i.*, c8id.*]
    sizes: {large: [2, 4, 59], xlarge: [4, 8, 118], 2xlarge: [8, 16, 118], 4xlarge: [16, 32, 394],
      8xlarge: [32, 64, 492], 12xlarge: [48, 96, 590], 16xlarge: [64, 128, 1010], 24xlarge: [96, 192, 1010],
      32xlarge: [128, 256, 1514], 48xlarge: [192, 384, 1514], metal-48xl: [192, 384, 1514], 96xlarge: [384, 768, 1514],
      metal-96xl: [384, 768, 1514]}
  - names: [c8ib.*, c8in.*]
    sizes: {large: [2, 4, 78], xlarge: [4, 8, 118], 2xlarge: [8, 16, 118], 4xlarge: [16, 32, 394],
      8xlarge: [32, 64, 394], 12xlarge: [48, 96, 590], 16xlarge: [64, 128, 1010], 24xlarge: [96, 192, 1010],
      32xlarge: [128, 256, 1010], 48xlarge: [192, 384, 1514], metal-48xl: [192, 384, 1514], 96xlarge: [384, 768, 758],
      metal-96xl: [384, 768, 758]}
  - names: [c8ine.*]
    sizes: {large: [2, 4, 78], xlarge: [4, 8, 118], 2xlarge: [8, 16, 118], 4xlarge: [16, 32, 394],
      8xlarge: [32, 64, 394], 12xlarge: [48, 96, 590]}
  - names: [c9g.*, c9gd.*]
    arch: arm64
    sizes: {medium: [1, 2, 40], large: [2, 4, 59], xlarge: [4, 8, 118], 2xlarge: [8, 16, 118], 4xlarge: [16, 32, 394],
      8xlarge: [32, 64, 492], 12xlarge: [48, 96, 590], 16xlarge: [64, 128, 1010], 24xlarge: [96, 192, 1514],
      48xlarge: [192, 384, 1514], metal-48xl: [192, 384, 1514]}
  - names: [g4dn.*]
    sizes: {xlarge: [4, 16, 29, 1], 2xlarge: [8, 32, 29, 1], 4xlarge: [16, 64, 29, 1], 8xlarge: [32, 128, 58, 1],
      12xlarge: [48, 192, 234, 4], 16xlarge: [64, 256, 58, 1], metal: [96, 384, 737, 8]}
  - names: [g5.*]
    sizes: {xlarge: [4, 16, 58, 1], 2xlarge: [8, 32, 58, 1], 4xlarge: [16, 64, 234, 1], 8xlarge: [32, 128, 234, 1],
      12xlarge: [48, 192, 737, 4], 16xlarge: [64, 256, 234, 1], 24xlarge: [96, 384, 737, 4],
      48xlarge: [192, 768, 345, 8]}
  - names: [g6.*]
    sizes: {xlarge: [4, 16, 58, 1], 2xlarge: [8, 32, 58, 1], 4xlarge: [16, 64, 234, 1], 8xlarge: [32, 128, 234, 1],
      12xlarge: [48, 192, 234, 4], 16xlarge: [64, 256, 737, 1], 24xlarge: [96, 384, 737, 4],
      48xlarge: [192, 768, 737, 8]}
  - names: [g6e.*]
    sizes: {xlarge: [4, 32, 58, 1], 2xlarge: [8, 64, 58, 1], 4xlarge: [16, 128, 234, 1], 8xlarge: [32, 256, 234, 1],
      12xlarge: [48, 384, 292, 4], 16xlarge: [64, 512, 737, 1], 24xlarge: [96, 768, 492, 4],
      48xlarge: [192, 1536, 492, 8]}
  - names: [i3.*]
    sizes: {large: [2, 15.25, 29], xlarge: [4, 30.5, 58], 2xlarge: [8, 61, 58], 4xlarge: [16, 122, 234],
      8xlarge: [32, 244, 234], 16xlarge: [64, 488, 737]}
  - names: [i3en.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 3xlarge: [12, 96, 58],
      6xlarge: [24, 192, 234], 12xlarge: [48, 384, 234], 24xlarge: [96, 768, 737], metal: [96, 768, 737]}
  - names: [i4g.*]
    arch: arm64
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 16xlarge: [64, 512, 737]}
  - names: [i4i.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 437],
      32xlarge: [128, 1024, 737], metal: [128, 1024, 737]}
  - names: [i7i.*, r7i.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      metal-24xl: [96, 768, 737], 48xlarge: [192, 1536, 737], metal-48xl: [192, 1536, 737]}
  - names: [i7ie.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 3xlarge: [12, 96, 58],
      6xlarge: [24, 192, 234], 12xlarge: [48, 384, 394], 18xlarge: [72, 576, 737], 24xlarge: [96, 768, 737],
      metal-24xl: [96, 768, 737], 48xlarge: [192, 1536, 737], metal-48xl: [192, 1536, 737]}
  - names: [i8g.*]
    arch: arm64
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      metal-24xl: [96, 768, 737], 48xlarge: [192, 1536, 737], metal-48xl: [192, 1536, 737]}
  - names: [i8ge.*]
    arch: arm64
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 3xlarge: [12, 96, 176],
      6xlarge: [24, 192, 292], 12xlarge: [48, 384, 350], 18xlarge: [72, 576, 786], 24xlarge: [96, 768, 786],
      metal-24xl: [96, 768, 786], 48xlarge: [192, 1536, 1178], metal-48xl: [192, 1536, 1178]}
  - names: [m4.*]
    memoryOverhead: {mebibytes: 150, perMille: 28}
    sizes: {large: [2, 8, 20], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      10xlarge: [40, 160, 234], 16xlarge: [64, 256, 234]}
  - names: [m5.*, m5d.*]
    memoryOverhead: {mebibytes: 260, perMille: 38}
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      metal: [96, 384, 737]}
  - names: [m5a.*, m5ad.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737]}
  - names: [m5dn.*, m5n.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      metal: [96, 384, 737]}
  - names: [m5zn.*]
    memoryOverhead: {mebibytes: 260, perMille: 38}
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 3xlarge: [12, 48, 234],
      6xlarge: [24, 96, 234], 12xlarge: [48, 192, 737], metal: [48, 192, 737]}
  - names: [m6a.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      32xlarge: [128, 512, 737], 48xlarge: [192, 768, 737], metal: [192, 768, 737]}
  - names: [m6g.*, m6gd.*, m7g.*, m7gd.*]
    arch: arm64
    sizes: {medium: [1, 4, 8], large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], metal: [64, 256, 737]}
  - names: [m6i.*, m6id.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      32xlarge: [128, 512, 737], metal: [128, 512, 737]}
  - names: [m6idn.*, m6in.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      32xlarge: [128, 512, 394], metal: [128, 512, 394]}
  - names: [m7a.*]
    sizes: {medium: [1, 4, 8], large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      32xlarge: [128, 512, 737], 48xlarge: [192, 768, 737], metal-48xl: [192, 768, 737]}
  - names: [m7i-flex.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737]}
  - names: [m7i.*]
    sizes: {large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      metal-24xl: [96, 384, 737], 48xlarge: [192, 768, 737], metal-48xl: [192, 768, 737]}
  - names: [m8a.*]
    sizes: {medium: [1, 4, 8], large: [2, 8, 59], xlarge: [4, 16, 78], 2xlarge: [8, 32, 158], 4xlarge: [16, 64, 314],
      8xlarge: [32, 128, 392], 12xlarge: [48, 192, 758], 16xlarge: [64, 256, 1010], 24xlarge: [96, 384, 1010],
      metal-24xl: [96, 384, 1010], 48xlarge: [192, 768, 1514], metal-48xl: [192, 768, 1514]}
  - names: [m8azn.*]
    sizes: {medium: [1, 4, 11], large: [2, 8, 78], xlarge: [4, 16, 78], 3xlarge: [12, 48, 314], 6xlarge: [24, 96, 314],
      12xlarge: [48, 192, 1010], metal-12xl: [48, 192, 1010], 24xlarge: [96, 384, 1010], metal-24xl: [96, 384, 1010]}
  - names: [m8g.*, m8gd.*]
    arch: arm64
    sizes: {medium: [1, 4, 8], large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 234], 12xlarge: [48, 192, 234], 16xlarge: [64, 256, 737], 24xlarge: [96, 384, 737],
      metal-24xl: [96, 384, 737], 48xlarge: [192, 768, 737], metal-48xl: [192, 768, 737]}
  - names: [m8gb.*, m8gn.*]
    arch: arm64
    sizes: {medium: [1, 4, 8], large: [2, 8, 29], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58], 4xlarge: [16, 64, 234],
      8xlarge: [32, 128, 292], 12xlarge: [48, 192, 350], 16xlarge: [64, 256, 786], 24xlarge: [96, 384, 1178],
      metal-24xl: [96, 384, 1178], 48xlarge: [192, 768, 590], metal-48xl: [192, 768, 590]}
  - names: [m8i-flex.*]
    sizes: {large: [2, 8, 59], xlarge: [4, 16, 118], 2xlarge: [8, 32, 118], 4xlarge: [16, 64, 394],
      8xlarge: [32, 128, 492], 12xlarge: [48, 192, 590], 16xlarge: [64, 256, 1010]}
  - names: [m8i.*, m8id.*]
    sizes: {large: [2, 8, 59], xlarge: [4, 16, 118], 2xlarge: [8, 32, 118], 4xlarge: [16, 64, 394],
      8xlarge: [32, 128, 492], 12xlarge: [48, 192, 590], 16xlarge: [64, 256, 1010], 24xlarge: [96, 384, 1010],
      32xlarge: [128, 512, 1514], 48xlarge: [192, 768, 1514], metal-48xl: [192, 768, 1514],
      96xlarge: [384, 1536, 1514], metal-96xl: [384, 1536, 1514]}
  - names: [m8ib.*, m8idb.*, m8idn.*, m8in.*]
    sizes: {large: [2, 8, 78], xlarge: [4, 16, 118], 2xlarge: [8, 32, 118], 4xlarge: [16, 64, 394],
      8xlarge: [32, 128, 394], 12xlarge: [48, 192, 590], 16xlarge: [64, 256, 1010], 24xlarge: [96, 384, 1010],
      32xlarge: [128, 512, 1010], 48xlarge: [192, 768, 1514], metal-48xl: [192, 768, 1514], 96xlarge: [384, 1536, 758],
      metal-96xl: [384, 1536, 758]}
  - names: [m8ine.*]
    sizes: {large: [2, 8, 78], xlarge: [4, 16, 118], 2xlarge: [8, 32, 118], 4xlarge: [16, 64, 394],
      8xlarge: [32, 128, 394], 12xlarge: [48, 192, 590]}
  - names: [m9g.*, m9gd.*]
    arch: arm64
    sizes: {medium: [1, 4, 40], large: [2, 8, 59], xlarge: [4, 16, 118], 2xlarge: [8, 32, 118], 4xlarge: [16, 64, 394],
      8xlarge: [32, 128, 492], 12xlarge: [48, 192, 590], 16xlarge: [64, 256, 1010], 24xlarge: [96, 384, 1514],
      48xlarge: [192, 768, 1514], metal-48xl: [192, 768, 1514]}
  - names: [r4.*]
    memoryOverhead: {mebibytes: 150, perMille: 28}
    sizes: {large: [2, 15.25, 29], xlarge: [4, 30.5, 58], 2xlarge: [8, 61, 58], 4xlarge: [16, 122, 234],
      8xlarge: [32, 244, 234], 16xlarge: [64, 488, 737]}
  - names: [r5.*, r5b.*, r5d.*, r5dn.*, r5n.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      metal: [96, 768, 737]}
  - names: [r5a.*, r5ad.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737]}
  - names: [r6a.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      32xlarge: [128, 1024, 737], 48xlarge: [192, 1536, 737], metal: [192, 1536, 737]}
  - names: [r6g.*, r6gd.*, r7g.*, r7gd.*]
    arch: arm64
    sizes: {medium: [1, 8, 8], large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], metal: [64, 512, 737]}
  - names: [r6i.*, r6id.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      32xlarge: [128, 1024, 737], metal: [128, 1024, 737]}
  - names: [r6idn.*, r6in.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      32xlarge: [128, 1024, 394], metal: [128, 1024, 394]}
  - names: [r7a.*]
    sizes: {medium: [1, 8, 8], large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      32xlarge: [128, 1024, 737], 48xlarge: [192, 1536, 737], metal-48xl: [192, 1536, 737]}
  - names: [r7iz.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], metal-16xl: [64, 512, 737],
      32xlarge: [128, 1024, 737], metal-32xl: [128, 1024, 737]}
  - names: [r8a.*]
    sizes: {medium: [1, 8, 8], large: [2, 16, 59], xlarge: [4, 32, 78], 2xlarge: [8, 64, 158], 4xlarge: [16, 128, 314],
      8xlarge: [32, 256, 392], 12xlarge: [48, 384, 758], 16xlarge: [64, 512, 1010], 24xlarge: [96, 768, 1010],
      metal-24xl: [96, 768, 1010], 48xlarge: [192, 1536, 1514], metal-48xl: [192, 1536, 1514]}
  - names: [r8g.*, r8gd.*]
    arch: arm64
    sizes: {medium: [1, 8, 8], large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 234], 12xlarge: [48, 384, 234], 16xlarge: [64, 512, 737], 24xlarge: [96, 768, 737],
      metal-24xl: [96, 768, 737], 48xlarge: [192, 1536, 737], metal-48xl: [192, 1536, 737]}
  - names: [r8gb.*, r8gn.*]
    arch: arm64
    sizes: {medium: [1, 8, 8], large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 4xlarge: [16, 128, 234],
      8xlarge: [32, 256, 292], 12xlarge: [48, 384, 350], 16xlarge: [64, 512, 786], 24xlarge: [96, 768, 1178],
      metal-24xl: [96, 768, 1178], 48xlarge: [192, 1536, 590], metal-48xl: [192, 1536, 590]}
  - names: [r8i-flex.*]
    sizes: {large: [2, 16, 59], xlarge: [4, 32, 118], 2xlarge: [8, 64, 118], 4xlarge: [16, 128, 394],
      8xlarge: [32, 256, 492], 12xlarge: [48, 384, 590], 16xlarge: [64, 512, 1010]}
  - names: [r8i.*, r8id.*]
    sizes: {large: [2, 16, 59], xlarge: [4, 32, 118], 2xlarge: [8, 64, 118], 4xlarge: [16, 128, 394],
      8xlarge: [32, 256, 492], 12xlarge: [48, 384, 590], 16xlarge: [64, 512, 1010], 24xlarge: [96, 768, 1010],
      32xlarge: [128, 1024, 1514], 48xlarge: [192, 1536, 1514], metal-48xl: [192, 1536, 1514],
      96xlarge: [384, 3072, 1514], metal-96xl: [384, 3072, 1514]}
  - names: [r8ib.*, r8idb.*, r8idn.*, r8in.*]
    sizes: {large: [2, 16, 78], xlarge: [4, 32, 118], 2xlarge: [8, 64, 118], 4xlarge: [16, 128, 394],
      8xlarge: [32, 256, 394], 12xlarge: [48, 384, 590], 16xlarge: [64, 512, 1010], 24xlarge: [96, 768, 1010],
      32xlarge: [128, 1024, 1010], 48xlarge: [192, 1536, 1514], metal-48xl: [192, 1536, 1514],
      96xlarge: [384, 3072, 758], metal-96xl: [384, 3072, 758]}
  - names: [t2.*]
    memoryOverhead: {mebibytes: 150, perMille: 28}
    sizes: {medium: [2, 4, 17], large: [2, 8, 35], xlarge: [4, 16, 44], 2xlarge: [8, 32, 44]}
  - names: [t2.*]
    memoryOverhead: {mebibytes: 80, perMille: 27}
    sizes: {nano: [1, 0.5, 4], micro: [1, 1, 4], small: [1, 2, 11]}
  - names: [t3.*, t3a.*]
    memoryOverhead: {mebibytes: 150, perMille: 28}
    sizes: {medium: [2, 4, 17], large: [2, 8, 35], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58]}
  - names: [t3.*]
    memoryOverhead: {mebibytes: 80, perMille: 27}
    sizes: {nano: [2, 0.5, 4], micro: [2, 1, 4], small: [2, 2, 11]}
  - names: [t3a.*]
    memoryOverhead: {mebibytes: 80, perMille: 27}
    sizes: {nano: [2, 0.5, 4], micro: [2, 1, 4], small: [2, 2, 8]}
  - names: [t4g.*]
    arch: arm64
    memoryOverhead: {mebibytes: 150, perMille: 28}
    sizes: {small: [2, 2, 11], medium: [2, 4, 17], large: [2, 8, 35], xlarge: [4, 16, 58], 2xlarge: [8, 32, 58]}
  - names: [t4g.*]
    arch: arm64
    memoryOverhead: {mebibytes: 80, perMille: 27}
    sizes: {nano: [2, 0.5, 4], micro: [2, 1, 4]}
  - names: [u-3tb1.*]
    sizes: {56xlarge: [224, 3072, 234]}
  - names: [u-6tb1.*]
    sizes: {56xlarge: [224, 6144, 737], 112xlarge: [448, 6144, 737]}
  - names: [u7i-12tb.*]
    sizes: {224xlarge: [896, 12288, 737]}
  - names: [u7i-6tb.*]
    sizes: {112xlarge: [448, 6144, 737]}
  - names: [u7i-8tb.*]
    sizes: {112xlarge: [448, 8192, 737]}
  - names: [u7in-16tb.*]
    sizes: {224xlarge: [896, 16384, 394]}
  - names: [u7in-24tb.*]
    sizes: {224xlarge: [896, 24576, 394]}
  - names: [u7in-32tb.*]
    sizes: {224xlarge: [896, 32768, 394]}
  - names: [x1.*]
    sizes: {16xlarge: [64, 976, 234], 32xlarge: [128, 1952, 234]}
  - names: [x1e.*]
    sizes: {xlarge: [4, 122, 29], 2xlarge: [8, 244, 58], 4xlarge: [16, 488, 58], 8xlarge: [32, 976, 58],
      16xlarge: [64, 1952, 234], 32xlarge: [128, 3904, 234]}
  - names: [x2gd.*]
    arch: arm64
    sizes: {medium: [1, 16, 8], large: [2, 32, 29], xlarge: [4, 64, 58], 2xlarge: [8, 128, 58],
      4xlarge: [16, 256, 234], 8xlarge: [32, 512, 234], 12xlarge: [48, 768, 234], 16xlarge: [64, 1024, 737],
      metal: [64, 1024, 737]}
  - names: [x2idn.*]
    sizes: {16xlarge: [64, 1024, 737], 24xlarge: [96, 1536, 737], 32xlarge: [128, 2048, 737], metal: [128, 2048, 737]}
  - names: [x2iedn.*]
    sizes: {xlarge: [4, 128, 58], 2xlarge: [8, 256, 58], 4xlarge: [16, 512, 234], 8xlarge: [32, 1024, 234],
      16xlarge: [64, 2048, 737], 24xlarge: [96, 3072, 737], 32xlarge: [128, 4096, 737], metal: [128, 4096, 737]}
  - names: [x2iezn.*]
    sizes: {2xlarge: [8, 256, 58], 4xlarge: [16, 512, 234], 6xlarge: [24, 768, 234], 8xlarge: [32, 1024, 234],
      12xlarge: [48, 1536, 737], metal: [48, 1536, 737]}
  - names: [x8aedz.*]
    sizes: {large: [2, 64, 78], xlarge: [4, 128, 78], 3xlarge: [12, 384, 314], 6xlarge: [24, 768, 314],
      12xlarge: [48, 1536, 1010], metal-12xl: [48, 1536, 1010], 24xlarge: [96, 3072, 1010],
      metal-24xl: [96, 3072, 1010]}
  - names: [x8g.*]
    arch: arm64
    sizes: {medium: [1, 16, 8], large: [2, 32, 29], xlarge: [4, 64, 58], 2xlarge: [8, 128, 58],
      4xlarge: [16, 256, 234], 8xlarge: [32, 512, 234], 12xlarge: [48, 768, 234], 16xlarge: [64, 1024, 737],
      24xlarge: [96, 1536, 737], metal-24xl: [96, 1536, 737], 48xlarge: [192, 3072, 737], metal-48xl: [192, 3072, 737]}
  - names: [x8i.*]
    sizes: {large: [2, 32, 59], xlarge: [4, 64, 118], 2xlarge: [8, 128, 118], 4xlarge: [16, 256, 394],
      8xlarge: [32, 512, 492], 12xlarge: [48, 768, 590], 16xlarge: [64, 1024, 1010], 24xlarge: [96, 1536, 1010],
      32xlarge: [128, 2048, 1514], 48xlarge: [192, 3072, 1514], metal-48xl: [192, 3072, 1514],
      64xlarge: [256, 4096, 1514], 96xlarge: [384, 6144, 1514], metal-96xl: [384, 6144, 1514]}
  - names: [z1d.*]
    sizes: {large: [2, 16, 29], xlarge: [4, 32, 58], 2xlarge: [8, 64, 58], 3xlarge: [12, 96, 234],
      6xlarge: [24, 192, 234], 12xlarge: [48, 384, 737], metal: [48, 384, 737]}
  - names: [p3.*]
    sizes: {2xlarge: [8, 61, 58, 1], 8xlarge: [32, 244, 234, 4], 16xlarge: [64, 488, 234, 8]}
  - names: [p4d.*, p4de.*]
    sizes: {24xlarge: [96, 1152, 737, 8]}
  - names: [p5.*]
    sizes: {4xlarge: [16, 256, 118, 1], 48xlarge: [192, 2048, 100, 8]}
