"""Flux variables with neither a value nor a default, which a change introduces."""

import json

import pytest

pytestmark = pytest.mark.slow

SYNC = """
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec:
  path: apps
  sourceRef: {kind: GitRepository, name: flux-system}
  postBuild: {%s}
"""
IN_GIT = SYNC % "substitute: {DOMAIN: shop.example}"
WITH_SECRET = SYNC % "substituteFrom: [{kind: Secret, name: variables}]"
INGRESS = """\
# This comment has ${DOMIAN} too.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: shop}
spec:
  ingressClassName: www.%s
"""
EXEMPT = INGRESS.replace(
    "shop}", "shop, labels: {kustomize.toolkit.fluxcd.io/substitute: disabled}}"
)


def list_findings(history, sync, before, after):
    history.commit({"clusters/prod/sync.yaml": sync, "apps/web.yaml": before}).commit(after)
    runs = [history.run("check", "--since=HEAD~1", "-o", "json").stdout for _ in ("cold", "warm")]
    assert runs[0] == runs[1]
    findings = json.loads(runs[0])["findings"]
    return [(item["rule"], item["severity"], item["at"]["line"]) for item in findings]


@pytest.mark.parametrize(
    "change",
    [
        {"apps/web.yaml": INGRESS % "${DOMIAN}"},
        {"clusters/prod/sync.yaml": IN_GIT.replace("DOMAIN", "HOST")},
    ],
)
def test_new_undefined_variable_warns_at_its_use(history, change):
    findings = list_findings(history, IN_GIT, INGRESS % "${DOMAIN}", change)
    assert findings == [("QOS010", "warning", 6)]


@pytest.mark.parametrize(
    ("sync", "before", "after"),
    [
        (IN_GIT, INGRESS % "${OLD}", INGRESS % "${OLD}.example"),
        (IN_GIT, INGRESS % "a", INGRESS % "${NEW:=a}"),
        (IN_GIT, INGRESS % "a", INGRESS % "$${NEW}"),
        (IN_GIT, INGRESS % "a", EXEMPT % "${NEW}"),
        (WITH_SECRET, INGRESS % "a", INGRESS % "${NEW}"),
    ],
    ids=["old", "default", "escaped", "exempt", "source outside Git"],
)
def test_variable_that_flux_accepts_or_already_lacked(history, sync, before, after):
    assert list_findings(history, sync, before, {"apps/web.yaml": after}) == []
