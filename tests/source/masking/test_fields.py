"""What `diff` and the API server's messages may show of a field."""

import pytest

from qoslint.source.masking.fields import mask_field, mask_rejection
from qoslint.source.masking.values import QUANTITY_LISTS


@pytest.mark.parametrize("key", ["memory", "Memory", "memroy", "hugepages-2Mi", "nvidia.com/gpu"])
def test_invalid_quantity_is_shown(key):
    assert mask_field("512 Megabytes!", ("limits", key)) == "512 Megabytes!"


@pytest.mark.parametrize("key", ["pods", "secrets", "requests.memroy", "count/jobs.batch"])
def test_invalid_amount_of_a_quota_is_shown(key):
    assert mask_field("Twenty5", ("spec", "hard", key)) == "Twenty5"


@pytest.mark.parametrize("parent", QUANTITY_LISTS)
@pytest.mark.parametrize("key", ["dsn", "memoryToken", "secret"])
def test_setting_among_quantities_is_masked(parent, key):
    entries = {"cpu": 1, key: "Kp4fake8Tw", "db": {"pin": 60221407613}}
    masked = {"cpu": 1, key: "**********", "db": {"pin": "***********"}}
    assert mask_field({parent: entries}, ()) == {parent: masked}


def test_names_beside_quantities_stay_whole():
    spec = {
        "limits": [{"type": "PersistentVolumeClaim", "max": {"storage": "1073741824"}}],
        "scopeSelector": {"matchExpressions": [{"values": ["business-critical"]}]},
        "link": "https://git.example/a?ref=main",
    }
    assert mask_field(spec, ("spec",)) == spec


@pytest.mark.parametrize("value", ["made-up", "a b", "a,b=c", "'made-up'", "=a=b", 'a\\"bcdef'])
def test_rejection_hides_all_after_the_name(value):
    message = 'spec.scopes: Invalid value: ["PW=%s","Terminating"]: unsupported scope'
    assert mask_rejection(message % value, {}, ()) == message % "***"


def test_rejection_keeps_the_amounts_of_a_quota():
    message = 'pods "web" is forbidden: exceeded quota: a, requested: limits.cpu=2,pods=1'
    assert mask_rejection(message, {}, ()) == message
