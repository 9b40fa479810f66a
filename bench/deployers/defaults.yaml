helmDefaults:
  kubeContext: dev
kubeVersion: "1.33.0"
apiVersions:
  - example.com/v1
