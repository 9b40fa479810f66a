# Pods that an injector, a policy or an operator changes or creates.
kubernetes: "1.36"
clusters:
  - name: prod
    paths: [.]
    injectors: [istio]
