"""The inputs and helpers that the tests of this directory share."""


def container(name, resources="{}", fields=""):
    return f"{{name: {name}, image: x, {fields} resources: {resources}}}"


def web_deployment(*containers, spec="", metadata="", name="web", replicas=1):
    return f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: shop}}
spec:
  replicas: {replicas}
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}, {metadata}}}
    spec:
      containers: [{", ".join(containers)}]
      {spec}
"""


def app(resources, fields="", **options):
    return web_deployment(container("app", resources, fields), **options)


def beside(kind, spec, version="v1", name="a"):
    metadata = f"{{name: {name}, namespace: shop}}"
    return f"---\napiVersion: {version}\nkind: {kind}\nmetadata: {metadata}\nspec: {spec}\n"


TARGET = "{apiVersion: apps/v1, kind: Deployment, name: web}"
AUTOSCALER = beside(
    "HorizontalPodAutoscaler", f"{{scaleTargetRef: {TARGET}, maxReplicas: 5}}", "autoscaling/v2"
)
EQUAL = "{limits: {cpu: 1, memory: 1Gi}}"
MEMORY = "{requests: {memory: 1Gi}}"
