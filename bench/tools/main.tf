resource "helm_release" "web" {
  chart     = "${path.module}/charts/web"
  namespace = "shop"
  values    = [file("charts/web/values-prod.yaml")]
  set {
    name  = "resources.limits.memory"
    value = "4Gi"
  }
}
