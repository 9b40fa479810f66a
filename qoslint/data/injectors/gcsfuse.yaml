# The Cloud Storage FUSE sidecar of GKE Standard, a native sidecar on nodes from 1.29.
name: gcsfuse
product: Cloud Storage FUSE
versions: commits 01870a9d and 0b99364a
sources:
  - https://github.com/GoogleCloudPlatform/gcs-fuse-csi-driver/blob/01870a9d/pkg/webhook/config.go
  - https://github.com/GoogleCloudPlatform/gcs-fuse-csi-driver/blob/0b99364a/deploy/base/webhook/deployment.yaml
selection:
  - {inject: true, annotations: ["gke-gcsfuse/volumes in (true,True,TRUE)"]}
unsupported:
  - containers: [gke-gcsfuse-sidecar]
    reason: the pod declares its own gke-gcsfuse-sidecar container
  - annotations: ["gke-gcsfuse/enable-native-sidecar in (false,False,FALSE)"]
    reason: the pod disables the native sidecar
containers:
  - name: gke-gcsfuse-sidecar
    in: initContainers
    at: first
    restartPolicy: Always
    resources:
      requests: {cpu: 250m, memory: 256Mi, ephemeral-storage: 5Gi}
    paired: true
    annotations:
      gke-gcsfuse/cpu-request: requests.cpu
      gke-gcsfuse/cpu-limit: limits.cpu
      gke-gcsfuse/memory-request: requests.memory
      gke-gcsfuse/memory-limit: limits.memory
      gke-gcsfuse/ephemeral-storage-request: requests.ephemeral-storage
      gke-gcsfuse/ephemeral-storage-limit: limits.ephemeral-storage
