apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: stores.example.com
spec:
  group: example.com
  names: {kind: Store, plural: stores}
  scope: Namespaced
  versions: []
