"""`qoslint report`."""

MANIFESTS = """
    apiVersion: v1
    kind: Pod
    metadata: {name: flow}
    spec: {containers: [{name: a, env: [{name: A, value: canary}], image: a}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: block}
    spec:
      containers:
        - name: a
          image: a
          env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx7777m -Dpassword=canary}]
          resources:
            requests: {memory: 2m} # canary
            limits: {memory: 1Gi}
    ---
    apiVersion: v1
    kind: Secret
    stringData: {name: *canary}
"""


def test_writes_a_reproducible_file_despite_findings(qoslint, repository):
    root = repository.write({"all.yaml": MANIFESTS}).root
    assert qoslint("report", "--node", "m5.large").returncode == 0
    page = (root / "qoslint.html").read_text("utf-8")
    assert "default-src 'none'" in page
    assert page == qoslint("report", "--node", "m5.large", "--output", "-").stdout


def test_omits_secret_data_and_environment_values(qoslint, repository):
    repository.write({"all.yaml": MANIFESTS, ".qoslint.yaml": "rules: {extend: [QOS504]}"})
    page = qoslint("report", "--output", "-").stdout
    assert "QOS504" in page
    assert "requests: {memory: 2m}" in page
    assert "canary" not in page
    assert "7777m" not in page


def test_amounts_beyond_a_float_do_not_stop_the_report(qoslint, repository):
    autoscaler = """
        apiVersion: autoscaling/v2
        kind: HorizontalPodAutoscaler
        metadata: {name: a}
        spec: {behavior: {scaleUp: {tolerance: 1e400}}}
    """
    repository.write({"all.yaml": MANIFESTS.replace("1Gi", "1e400"), "hpa.yaml": autoscaler})
    result = qoslint("report", "--node", "m5.large", "--output", "-")
    assert result.returncode == 0
    assert "OverflowError" not in result.stdout + result.stderr
