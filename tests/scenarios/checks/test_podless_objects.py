"""Checked objects without a pod template: JVM applications and autoscalers."""

SPARK = """
    apiVersion: sparkoperator.k8s.io/v1beta2
    kind: SparkApplication
    metadata: {{name: report}}
    spec: {{driver: {{memory: {memory}}}}}
"""
PODS = """
    apiVersion: v1
    kind: Pod
    metadata: {name: app}
    spec: {containers: [{name: app, image: x, resources: {requests: {memory: 1Gi}}}]}
"""


def test_invalid_jvm_size_makes_pods_unknown(repository):
    repository.write({"a/spark.yaml": SPARK.format(memory="1Gi"), "a/app.yaml": PODS})
    report = repository.check()
    assert [finding.rule for finding in report.findings] == ["QOS707"]
    assert report.coverage.pods == {"Burstable": 1, "unknown": 1}


def test_checks_each_duplicate_definition(repository):
    repository.write(
        {
            "a/spark.yaml": SPARK.format(memory="1Gi"),
            "b/spark.yaml": SPARK.format(memory="2Gi"),
            "app.yaml": PODS,
        }
    )
    files = [finding.location.file for finding in repository.check().findings]
    assert files == ["a/spark.yaml", "b/spark.yaml"]


VPA = """
    apiVersion: autoscaling.k8s.io/v1
    kind: VerticalPodAutoscaler
    metadata: {{name: app}}
    spec:
      targetRef: {{apiVersion: apps/v1, kind: Deployment, name: app}}
      resourcePolicy: {{containerPolicies: [{{containerName: "*", controlledValues: {values}}}]}}
"""
DEPLOYMENT = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app}
    spec:
      selector: {matchLabels: {app: app}}
      template:
        metadata: {labels: {app: app}}
        spec: {containers: [{name: app, image: x, resources: {limits: {cpu: 1, memory: 1Gi}}}]}
"""


def test_each_environment_has_its_own_autoscaler(repository):
    repository.write(
        {
            "base/app.yaml": DEPLOYMENT,
            "base/prod/vpa.yaml": VPA.format(values="RequestsOnly"),
            "base/staging/vpa.yaml": VPA.format(values="RequestsAndLimits"),
        }
    )
    (finding,) = repository.check().findings
    assert (finding.rule, finding.clusters) == ("QOS806", ("prod",))
