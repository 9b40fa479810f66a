"""A setting among labels is hidden, and a label is shown."""

import pytest

from qoslint.source.masking.labels import hide_label_values, mask_label, mask_label_line


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("pw", "Kp4!fake"),
        ("adminPassword", "Kp4fake"),
        ("apiKey", "0a" * 32),
        ("shop.example/dsn", "db://root:Kp4fake@db/a"),
    ],
)
def test_label_is_masked_if_it_may_be_a_setting(key, value):
    assert mask_label(key, value) == "*" * len(value)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("pool", "gpu-a100"),
        ("pool", "apps and jobs"),
        ("branch", "feature/a1"),
        ("chart", "k8s-web-1.2.3-SNAPSHOT+a1"),
        ("helm.sh/chart", "web-1.2.3+A1b"),
        ("hasSecret", "true"),
    ],
)
def test_label_is_shown_even_if_it_is_invalid(key, value):
    assert mask_label(key, value) == value


def test_message_loses_only_the_settings_among_the_labels_of_its_field():
    data = {"selector": {"matchLabels": {"app": "a b", "pw": "Kp4!fake"}}, "other": "Kp4!more"}
    message = 'Invalid value: {"app":"a b","pw":"Kp4!fake"}, not "Kp4!more"'
    shown = hide_label_values(message, data, ("selector",))
    assert shown == 'Invalid value: {"app":"a b","pw":"***"}, not "Kp4!more"'


@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("  pw: 'a!Kp4fake'", "  pw: ***********"),
        ("labels: {app: web, pw: Kp4!fake}", "labels: {app: web, pw: ********}"),
        ("  pool: a b # Moved in Q3!", "  pool: a b # Moved in Q3!"),
        ("  version: {{ .Chart.Version }}", "  version: {{ .Chart.Version }}"),
    ],
)
def test_source_line_loses_only_its_settings(line, shown):
    assert mask_label_line(line) == shown
