"""Messages, excerpts and the cache agree on what is private in a URL."""

import pytest

from qoslint.source.files.urls import redact_url, strip_credentials, strip_server_login
from qoslint.source.masking.excerpts import mask_urls
from qoslint.source.masking.messages import hide_values


@pytest.mark.parametrize(
    ("scheme", "login"),
    [
        ("https://", "made-up"),
        ("https://", "a:b@c"),
        ("https://", "ci:made/up+"),
        ("https://", "ci:/made/up"),
        ("https://", "ci@a.example:made/up"),
        ("secrets://https://", "made-up"),
        ("", "oauth2:made-up"),
    ],
)
def test_login_is_hidden_everywhere(scheme, login):
    url, public = f"{scheme}{login}@git.example/a@v1", f"{scheme}git.example/a@v1"
    assert strip_credentials(url) == redact_url(url) == public
    assert mask_urls(f"- {url}") == f"- {url.replace(login, '*' * len(login))}"
    assert hide_values(f"no '{url}'", [], "") == f"no '{url.replace(login, '***')}'"


@pytest.mark.parametrize("query", ["token=made-up", "ref=v1&sig=made-up", "t=made-up&version=2"])
def test_query_is_hidden_in_reports_but_kept_for_fetching(query):
    url = f"https://git.example/a?{query}"
    assert strip_credentials(url) == url
    assert redact_url(url) == "https://git.example/a"
    assert mask_urls(url) == url.replace("made-up", "*******")
    assert hide_values(url, [], "") == url.replace("made-up", "***")


def test_message_leaves_out_a_query_without_a_name():
    assert redact_url("https://git.example/a?made-up") == "https://git.example/a"


def test_login_of_a_known_url_can_have_a_space():
    assert redact_url("https://ci:made up@git.example/a") == "https://git.example/a"


@pytest.mark.parametrize(
    "url",
    [
        "oci://registry.example:5000/a:1@sha256:0a",
        "oci://[::1]:5000/a@sha256:0a",
        "registry.example/web:1.2@sha256:0a",
        "https://git.example:${PORT}/a@v1",
        "https://git.example/a:b/c@v1",
        "https://git.example/a:b@v1/c",
        "https://git.example/a?ref=v1.2",
        "ssh://git@git.example/a",
        "ssh://git@git.example:team/a@v1",
        "git@git.example:team/a@main/b",
        '{"url":"https://git.example","path":"a/b@v1"}',
    ],
)
def test_public_url_stays_whole(url):
    assert mask_urls(url) == redact_url(url) == hide_values(url, [], "") == url


def test_other_words_of_a_line_are_not_part_of_a_url():
    line = "# https://wiki.example is down? Ask ops@shop.example"
    assert mask_urls(line) == line


@pytest.mark.parametrize(
    ("server", "expected"),
    [
        ("https://admin:pa/ss@east.example:6443", "https://east.example:6443"),
        ("https://east.example/clusters/admin@prod", "https://east.example/clusters/admin@prod"),
    ],
)
def test_server_loses_its_login_but_not_its_path(server, expected):
    assert strip_server_login(server) == expected
