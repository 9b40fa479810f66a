"""The login in the URL of an API server."""

import pytest

from qoslint.source.files.urls import strip_server_login


@pytest.mark.parametrize(
    ("server", "expected"),
    [
        ("https://admin:pa/ss@east.example:6443", "https://east.example:6443"),
        ("https://east.example/clusters/admin@prod", "https://east.example/clusters/admin@prod"),
    ],
)
def test_server_loses_its_login_but_not_its_path(server, expected):
    assert strip_server_login(server) == expected
