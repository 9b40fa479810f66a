# The pods that ask for Consul's proxy. Its containers are not described, so such a pod is unknown.
name: consul
product: Consul
versions: commit 015312f778
sources:
  - https://github.com/hashicorp/consul-k8s/blob/015312f778/control-plane/connect-inject/webhook/mesh_webhook.go
selection: # shouldInject
  - {inject: false, namespaces: [kube-system, kube-public]}
  - {inject: false, annotations: [consul.hashicorp.com/connect-inject-status=injected]}
  - {inject: true, annotations: ["consul.hashicorp.com/connect-inject in (1,t,T,TRUE,true,True)"]}
containers: []
