# The HashiCorp Vault agent: an init container and a sidecar with the same resources. Each
# annotation overrides one value; an empty annotation removes it.
name: vault-agent
product: Vault Agent
versions: 1.1 to 1.7
sources:
  - https://github.com/hashicorp/vault-k8s/blob/fbc5b1f0/agent-inject/agent/agent.go
  - https://github.com/hashicorp/vault-k8s/blob/fbc5b1f0/agent-inject/agent/annotations.go
  - https://github.com/hashicorp/vault-k8s/blob/fbc5b1f0/agent-inject/agent/container_sidecar.go
  - https://github.com/hashicorp/vault-k8s/blob/fbc5b1f0/agent-inject/handler.go
  - https://github.com/hashicorp/vault-helm/blob/main/templates/injector-deployment.yaml
selection:
  - {inject: false, labels: [app.kubernetes.io/name=vault-injector]}
  - {inject: false, annotations: [vault.hashicorp.com/agent-inject-status=injected]}
  - {inject: true, annotations: ["vault.hashicorp.com/agent-inject in (1,t,T,TRUE,true,True)"]}
unsupported:
  - namespaces: [kube-system, kube-public]
    reason: the injector rejects annotated pods in system namespaces
  - annotations: [vault.hashicorp.com/agent-json-patch]
    reason: vault.hashicorp.com/agent-json-patch patches the container
  - annotations: [vault.hashicorp.com/agent-init-json-patch]
    reason: vault.hashicorp.com/agent-init-json-patch patches the container
empty: unset
containers:
  - name: vault-agent-init
    in: initContainers
    at: first
    when:
      - annotations:
          - "vault.hashicorp.com/agent-pre-populate notin (0,f,F,FALSE,false,False)"
          - "vault.hashicorp.com/agent-init-first in (1,t,T,TRUE,true,True)"
    resources: &resources
      requests: {cpu: 250m, memory: 64Mi}
      limits: {cpu: 500m, memory: 128Mi}
    annotations: &annotations
      vault.hashicorp.com/agent-requests-cpu: requests.cpu
      vault.hashicorp.com/agent-requests-mem: requests.memory
      vault.hashicorp.com/agent-requests-ephemeral: requests.ephemeral-storage
      vault.hashicorp.com/agent-limits-cpu: limits.cpu
      vault.hashicorp.com/agent-limits-mem: limits.memory
      vault.hashicorp.com/agent-limits-ephemeral: limits.ephemeral-storage
    values: &values
      - chart: vault
        resources: injector
        fields:
          agentDefaults.cpuRequest: requests.cpu
          agentDefaults.memRequest: requests.memory
          agentDefaults.ephemeralRequest: requests.ephemeral-storage
          agentDefaults.cpuLimit: limits.cpu
          agentDefaults.memLimit: limits.memory
          agentDefaults.ephemeralLimit: limits.ephemeral-storage
  - name: vault-agent-init
    in: initContainers
    at: last
    when:
      - annotations:
          - "vault.hashicorp.com/agent-pre-populate notin (0,f,F,FALSE,false,False)"
          - "vault.hashicorp.com/agent-init-first notin (1,t,T,TRUE,true,True)"
    resources: *resources
    annotations: *annotations
    values: *values
  - name: vault-agent
    in: containers
    at: last
    when:
      - annotations: ["vault.hashicorp.com/agent-pre-populate-only notin (1,t,T,TRUE,true,True)"]
    resources: *resources
    annotations: *annotations
    values: *values
