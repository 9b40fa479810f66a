"""A request that cannot be overcommitted needs a limit, and the advice says which."""

import pytest

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - {name: app, image: app, resources: {requests: {memory: 1Gi, %s}, limits: {%s}}}
"""


@pytest.mark.parametrize(("name", "amount"), [("a.io/gpu", "1"), ("hugepages-2Mi", "4Mi")])
def test_advice_names_the_resource(repository, name, amount):
    def list_advice(limit):
        report = repository.write({"pod.yaml": POD % (f"{name}: {amount}", limit)}).check()
        return [item.help for item in report.findings if str(item.severity) == "error"]

    [advice] = list_advice("")
    assert advice.startswith(f"Set `{name}` under `limits`")
    assert not list_advice(f"{name}: {amount}")
