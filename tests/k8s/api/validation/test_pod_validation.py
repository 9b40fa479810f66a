"""Pod validation cases that the vectors do not cover."""

from __future__ import annotations

import pytest

from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.scope import AdmissionScope
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.workloads import decode_pod_spec

CONTAINER = {"name": "c", "image": "i"}
SUBDOMAIN_ERROR = (
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, "
    "'-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex "
    r"used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"
)
LABEL_ERROR = (
    "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and "
    "must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used "
    "for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')"
)


def get_rejections(spec, version="1.36", **gates):
    (outcome,) = admit_pod(decode_pod_spec(spec), AdmissionScope(resolve_features(version, gates)))
    assert all(rejection.stage is AdmissionStage.VALIDATION for rejection in outcome.rejections)
    return [(rejection.path, rejection.message) for rejection in outcome.rejections]


def test_accepts_minimal_pod():
    assert get_rejections({"containers": [CONTAINER]}) == []


@pytest.mark.parametrize(
    ("container", "path", "message"),
    [
        ({"image": "i"}, ("name",), "name: Required value"),
        ({"name": "c"}, ("image",), "image: Required value"),
        (CONTAINER | {"name": "A"}, ("name",), f'name: Invalid value: "A": {LABEL_ERROR}'),
        (
            CONTAINER | {"name": "a.b"},
            ("name",),
            'name: Invalid value: "a.b": must not contain dots',
        ),
        (CONTAINER | {"name": "a\n"}, ("name",), f'name: Invalid value: "a\\n": {LABEL_ERROR}'),
        (
            CONTAINER | {"name": "a" * 64},
            ("name",),
            f'name: Invalid value: "{"a" * 64}": must be no more than 63 bytes',
        ),
        (
            CONTAINER | {"image": " i"},
            ("image",),
            'image: Invalid value: " i": must not have leading or trailing whitespace',
        ),
        (
            CONTAINER
            | {"ports": [{"containerPort": 80}, {"containerPort": 81, "protocol": "tcp"}]},
            ("ports", 1, "protocol"),
            'ports[1].protocol: Unsupported value: "tcp": supported values: "SCTP", "TCP", "UDP"',
        ),
        (
            CONTAINER | {"resources": {"claims": [{"name": "x"}]}},
            ("resources", "claims", 0),
            'resources.claims[0]: Not found: "x": must be one of the names in '
            "pod.spec.resourceClaims which is empty",
        ),
        (
            CONTAINER | {"resources": {"claims": [{"name": ""}]}},
            ("resources", "claims", 0),
            "resources.claims[0]: Required value",
        ),
        (
            CONTAINER | {"resizePolicy": [{"resourceName": "cpu"}]},
            ("resizePolicy", 0),
            "resizePolicy: Required value",
        ),
        (
            CONTAINER | {"resources": {"requests": {"cpu": "2"}, "limits": {"cpu": "1"}}},
            ("resources", "requests", "cpu"),
            'resources.requests: Invalid value: "2": must be less than or equal to cpu limit of 1',
        ),
    ],
)
def test_rejects_invalid_container(container, path, message):
    assert get_rejections({"containers": [container]}) == [
        (("containers", 0, *path), f"spec.containers[0].{message}")
    ]


@pytest.mark.parametrize(
    ("fields", "path", "message"),
    [
        ({"containers": []}, ("containers",), "spec.containers: Required value"),
        (
            {"containers": [CONTAINER, CONTAINER]},
            ("containers", 1, "name"),
            'spec.containers[1].name: Duplicate value: "c"',
        ),
        (
            {"initContainers": [CONTAINER]},
            ("initContainers", 0, "name"),
            'spec.initContainers[0].name: Duplicate value: "c"',
        ),
        (
            {"restartPolicy": "always"},
            ("restartPolicy",),
            'spec.restartPolicy: Unsupported value: "always": supported values: "Always", '
            '"OnFailure", "Never"',
        ),
        (
            {"activeDeadlineSeconds": 0},
            ("activeDeadlineSeconds",),
            "spec.activeDeadlineSeconds: Invalid value: 0: must be between 1 and 2147483647, "
            "inclusive",
        ),
        (
            {"os": {"name": "Windows"}},
            ("os",),
            'spec.os: Unsupported value: "Windows": supported values: "linux", "windows"',
        ),
        ({"os": {}}, ("os", "name"), "spec.os.name: Required value: cannot be empty"),
        (
            {"nodeName": "A_B"},
            ("nodeName",),
            f'spec.nodeName: Invalid value: "A_B": {SUBDOMAIN_ERROR}',
        ),
        (
            {"volumes": [{"name": "v", "emptyDir": {"sizeLimit": "-1Gi"}}]},
            ("volumes", 0, "emptyDir", "sizeLimit"),
            "spec.volumes[0].emptyDir.sizeLimit: Forbidden: SizeLimit field must be a valid "
            "resource quantity",
        ),
        (
            {"ephemeralContainers": [{"name": "e"}]},
            ("ephemeralContainers",),
            "spec.ephemeralContainers: Forbidden: cannot be set on create",
        ),
    ],
)
def test_rejects_invalid_pod_field(fields, path, message):
    assert get_rejections({"containers": [CONTAINER], **fields}) == [(path, message)]


@pytest.mark.parametrize(
    "fields",
    [
        {"terminationGracePeriodSeconds": -1},  # counts as 1
        {"initContainers": [CONTAINER | {"name": "i"}]},
        {"volumes": [{"name": "v", "emptyDir": {"sizeLimit": "0"}}]},
        {"os": {"name": "windows"}},
        {"hostNetwork": True, "dnsPolicy": "?"},  # not modeled
    ],
)
def test_accepts_valid_edge_cases(fields):
    assert get_rejections({"containers": [CONTAINER], **fields}) == []


@pytest.mark.parametrize(
    ("requests", "duplicate"),
    [
        (["a", "b"], None),
        (["a", "a"], "x/a"),
        (["", "a"], "x"),
        (["a", ""], "x"),
        (["", ""], "x"),
    ],
)
def test_rejects_duplicate_claims(requests, duplicate):
    claims = [{"name": "x", "request": request} for request in requests]
    spec = {
        "containers": [CONTAINER | {"resources": {"claims": claims}}],
        "resourceClaims": claims[:1],
    }
    field = "spec.containers[0].resources.claims[1]"
    messages = [message for _, message in get_rejections(spec)]
    assert messages == ([f'{field}: Duplicate value: "{duplicate}"'] if duplicate else [])


GIB = {"memory": "1Gi"}


@pytest.mark.parametrize(
    ("version", "block", "message"),
    [
        ("1.33", {}, 'requests[memory]: Invalid value: "0": must be greater than or equal to'),
        ("1.34", {}, None),
        ("1.32", {"requests": GIB | {"hugepages-2Mi": "2Mi"}}, "requests[hugepages-2Mi]: Unsupp"),
        (
            "1.33",
            {"requests": GIB, "claims": [{"name": "x"}]},
            "claims: Forbidden: claims cannot be set for Resources at pod-level",
        ),
        (
            "1.34",
            {"requests": GIB, "claims": [{"name": "x"}]},
            "claims: Forbidden: claims may not be set for Resources at pod-level",
        ),
    ],
)
def test_pod_level_checks_depend_on_the_version(version, block, message):
    spec = {"containers": [CONTAINER | {"resources": {"requests": GIB}}], "resources": block}
    messages = [text for _, text in get_rejections(spec, version, PodLevelResources=True)]
    if message is None:
        assert messages == []
    else:
        assert messages[0].startswith(f"spec.resources.{message}")


def test_limit_above_pod_limit_is_reported_at_container():
    limits = {"cpu": "2"}
    spec = {
        "containers": [CONTAINER | {"resources": {"limits": limits}}],
        "resources": {"limits": GIB},
    }
    spec["resources"] = {"limits": {"cpu": "1"}, "requests": {"cpu": "1"}}
    paths = [path for path, _ in get_rejections(spec)]
    assert ("containers", 0, "resources", "limits", "cpu") in paths
