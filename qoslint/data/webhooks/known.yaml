# Mutating webhooks whose effect on pods is known. Any other is assumed to change nothing that matters.
webhooks:
  # The profiles in ../injectors describe these, and cite their sources.
  - {suffix: sidecar-injector.istio.io, injector: istio}
  - {suffix: linkerd-proxy-injector.linkerd.io, injector: linkerd}
  - {suffix: vault.hashicorp.com, injector: vault-agent}
  - {suffix: sidecar-injector.dapr.io, injector: dapr}
  - {suffix: admission.datadoghq.com, injector: datadog}
  - {suffix: mpod.kb.io, injector: opentelemetry}
  - {suffix: gcsfuse-sidecar-injector.csi.storage.gke.io, injector: gcsfuse}

  # These only carry out policies.
  - {suffix: mutation.gatekeeper.sh, policies: [Assign]}
  - {suffix: mutate.kyverno.svc-fail, policies: [ClusterPolicy, Policy]}
  - {suffix: mutate.kyverno.svc-ignore, policies: [ClusterPolicy, Policy]}
  - {suffix: clusterresourceoverrides.admission.autoscaling.openshift.io, policies: [ClusterResourceOverride]}

  - suffix: vpa.k8s.io
    changes: resources
    autoscaledOnly: true
    reason: a VerticalPodAutoscaler sets its requests
    source: https://github.com/kubernetes/autoscaler/tree/master/vertical-pod-autoscaler
    version: 1.7.1
  - suffix: -kuma-injector.kuma.io
    injector: kuma
    changes: containers
    reason: it injects the Kuma proxy
    source: https://github.com/kumahq/kuma
    version: commit af3282b415
  - suffix: -connect-injector.consul.hashicorp.com
    injector: consul
    changes: containers
    annotations: [consul.hashicorp.com/connect-inject=true]
    reason: it injects the Consul proxy
    source: https://github.com/hashicorp/consul-k8s
    version: commit 01a312fa5c
  - suffix: mpod.appmesh.k8s.aws
    changes: containers
    annotations: [appmesh.k8s.aws/sidecarInjectorWebhook!=disabled]
    reason: it injects the App Mesh proxy
    source: https://github.com/aws/eks-charts/tree/master/stable/appmesh-controller
    version: 1.13.3
  - &alb
    suffix: alb-target-control.namespace.elbv2.k8s.aws
    changes: containers
    reason: it injects the ALB target control agent
    source: https://github.com/aws/eks-charts/tree/master/stable/aws-load-balancer-controller
    version: 3.5.0
  - <<: *alb
    suffix: alb-target-control.object.elbv2.k8s.aws
