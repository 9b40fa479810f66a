"""URL parsing, the URL policy, archives and the cache, without servers."""

import tarfile
from contextlib import nullcontext

import pytest

from qoslint.remote.download import archives, charts
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.job import select_version
from qoslint.remote.download.policy import UrlPolicy
from qoslint.remote.options import FetchOptions
from qoslint.remote.references import build_argocd_source, parse_kustomize_url
from qoslint.remote.store import SourceStore
from qoslint.source.files.remote import RemoteSource, split_mount
from tests.builders import pod
from tests.remote.download.builders import application
from tests.remote.download.servers import pack


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("https://github.com/o/r//a/b?ref=v1&timeout=9", ("https://github.com/o/r", "v1", "a/b")),
        ("github.com/o/r/a?version=v1", ("https://github.com/o/r", "v1", "a")),
        ("https://github.com/o/r", ("https://github.com/o/r", "HEAD", "")),
        ("git@github.com:o/r.git/a", ("git@github.com:o/r.git", "HEAD", "a")),
        ("git::https://h/g/s/r.git//../../a", ("https://h/g/s/r.git", "HEAD", "a")),
        ("ssh://git@h:2222/o/r//a?ref=x/y", ("ssh://git@h:2222/o/r", "x/y", "a")),
        ("https://h/o/p/_git/r/a", ("https://h/o/p/_git/r", "HEAD", "a")),
    ],
)
def test_kustomize_repository_urls(url, expected):
    source, path = parse_kustomize_url(url, can_be_directory=True)

    assert (source.url, source.ref, split_mount(path)[1]) == expected


@pytest.mark.parametrize(
    "url",
    ["https://github.com/o/r/releases/download/v1/all", "https://h/a.yaml?ref=v1", "https://h/x"],
)
def test_kustomize_file_urls(url):
    assert parse_kustomize_url(url, can_be_directory=True)[0] == RemoteSource("file", url)


@pytest.mark.parametrize(
    "url",
    [
        *("http://1.1.1.1/", "file:///etc/passwd", "git://1.1.1.1/r", "/srv/repo", "ext::sh -c id"),
        *("ssh://-oProxyCommand=id/r", "git@1.1.1.1:-r", "https://1.1.1.1\\@127.0.0.1/"),
        *("https://169.254.169.254/", "oci://10.0.0.1/r", "git@192.168.0.1:r", "https://0.0.0.0/"),
        *("https://2130706433/", "https://0x7f.1/", "https://a.localhost/", "https://100.64.0.1/"),
        *("https://[::1]/", "https://[::ffff:127.0.0.1]/", "https://[64:ff9b::a00:1]/"),
    ],
)
def test_unsafe_urls_are_rejected(url):
    with pytest.raises(FetchError):
        UrlPolicy(FetchOptions()).check(url)


def test_host_lists():
    policy = UrlPolicy(FetchOptions(only_hosts=("1.1.*", "10.*"), allow_hosts=("10.0.0.1:80",)))

    assert policy.check("https://1.1.1.1/")[1] == ["1.1.1.1"]
    assert policy.check("http://10.0.0.1/")[0].port == 80
    with pytest.raises(FetchError, match="onlyHosts"):
        policy.check("https://8.8.8.8/")
    with pytest.raises(FetchError, match="not a public address"):
        policy.check("https://10.0.0.1/")


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("https://h", "https://m"),
        ("https://h/a/b", "https://n/x/b"),
        ("https://h/a.git", "https://n/x.git"),
        ("https://h/ab", "https://m/ab"),
        ("https://h.example/a", "https://h.example/a"),
        ("git@h:o/r", "https://m/o/r"),
    ],
)
def test_mirrors_match_the_longest_prefix_of_whole_segments(url, expected):
    mirrors = {"https://h/": "https://m", "https://h/a": "https://n/x/", "git@h:": "https://m"}

    assert UrlPolicy(FetchOptions(mirrors=mirrors)).apply_mirror(url) == expected


@pytest.mark.parametrize(
    ("constraint", "expected"),
    [("*", "v1.10.0"), (">=1.0.0-0", "2.0.0-rc.1"), ("~1.2", "1.2.0"), ("1.10.0", "v1.10.0")],
)
def test_version_selection(constraint, expected):
    assert select_version(["1.2.0", "v1.10.0", "2.0.0-rc.1", "latest"], constraint) == expected


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"a/../../x": ""}, "outside the archive"),
        ({"/x": ""}, "outside the archive"),
        ({"a": (tarfile.SYMTYPE, ".."), "a/x": ""}, "more than once"),
        ({"a": (tarfile.SYMTYPE, "b/.."), "b": (tarfile.SYMTYPE, ".")}, "outside the archive"),
        ({f"{top}/" * 30 + "x": "" for top in "abc"}, "too many"),
        ({"a": (tarfile.SYMTYPE, "/etc/passwd")}, "outside the archive"),
        ({"a": (tarfile.LNKTYPE, "/etc/passwd")}, "not a regular file"),
        ({"a": (tarfile.FIFOTYPE, "")}, "not a regular file"),
        ({"a": "x" * 100_000}, "unpacks to more than"),
        ({"a/" * 200 + "x": ""}, "too many"),
    ],
)
def test_unsafe_archives_leave_nothing_behind(tmp_path, monkeypatch, files, message):
    monkeypatch.setattr(archives, "MAX_UNPACKED_BYTES", 50_000)
    monkeypatch.setattr(archives, "MAX_MEMBERS", 50)

    with pytest.raises(FetchError, match=message):
        SourceStore(tmp_path, {}).add_tree(
            "key", lambda to: archives.extract_tgz(pack(files), to, is_chart=False)
        )

    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(("indent", "newline"), [("  ", "\n"), ("    ", "\n"), ("  ", "\r\n")])
def test_only_the_requested_chart_of_an_index_is_parsed(indent, newline):
    lines = ("entries:", "a: [invalid", '"web":', "- version: 1.0.0", "'z': [invalid")
    index = (newline + indent).join(lines)

    assert charts._parse_entries(index, "web") == [{"version": "1.0.0"}]
    assert charts._parse_entries(index, "we") == []


def test_concurrent_writers_produce_one_complete_entry(tmp_path):
    def write_slowly(directory):
        (directory / "slow").touch()
        SourceStore(tmp_path, {}).add_tree("key", lambda to: (to / "fast").touch())

    directory = SourceStore(tmp_path, {}).add_tree("key", write_slowly)

    assert [path for path in tmp_path.rglob("*") if path.is_file()] == [directory / "fast"]


def test_a_repository_cannot_supply_the_files_of_a_mount(repository):
    source = RemoteSource("git", "https://git.example/o/r", ref="v1")
    repository.write(
        {
            "a.yaml": application(source.url, "v1", "path: k8s"),
            f"{source.path}/k8s/p.yaml": pod("a"),
        }
    )

    report = repository.check()

    assert report.pods == ()
    assert "QOS902" in {finding.rule for finding in report.findings}


def test_the_total_size_of_new_entries_is_limited(tmp_path, monkeypatch):
    monkeypatch.setattr("qoslint.remote.store.MAX_NEW_BYTES", 50_000)
    store = SourceStore(tmp_path, {})
    store.add_tree("large", lambda to: (to / "a").write_bytes(bytes(50_001)))

    with pytest.raises(OSError, match="already fetched"):
        store.add_tree("next", lambda _: None)


@pytest.mark.parametrize("response", ["<html>Sign in</html>", '{"error": "denied"}'])
def test_a_response_without_entries_is_not_an_index(response):
    with pytest.raises(FetchError, match="not a Helm repository's index"):
        charts._parse_entries(response, "web")


@pytest.mark.parametrize(
    ("remote", "url", "is_allowed"),
    [
        ("https://ci:token@10.0.0.1/o/r", "oci://10.0.0.1/charts", True),
        ("https://10.0.0.1/o/r", "https://10.0.0.1:8443/", False),
        ("https://10.0.0.1/o/r", "git@10.0.0.1:o/r", False),
        ("https://10.0.0.1/o/r", "https://10.0.0.2/", False),
        ("http://10.0.0.1/o/r", "http://10.0.0.1/", False),
        ("10.0.0.1:o/r", "git@10.0.0.1:o/other", True),
        ("ssh://git@10.0.0.1:2222/r", "https://10.0.0.1/", True),
        ("ssh://git@10.0.0.1:2222/r", "git@10.0.0.1:r", False),
        *(
            (f"https://{host}/r", f"https://{host}/r", False)
            for host in ("localhost", "169.254.169.254", "0", "[::1]", "[::ffff:127.0.0.1]")
        ),
    ],
)
def test_origin_exempts_only_its_own_server(remote, url, is_allowed):
    policy = UrlPolicy(FetchOptions(), git_remote=remote)

    with nullcontext() if is_allowed else pytest.raises(FetchError, match="allowHosts"):
        policy.check(url)
    assert not policy.is_listed(url)


def test_only_hosts_applies_to_the_users_own_servers():
    url = "https://10.0.0.1/"
    with pytest.raises(FetchError, match="onlyHosts"):
        UrlPolicy(FetchOptions(only_hosts=()), [url], url).check(url)


def test_what_argocd_takes_for_a_range():
    ranges = ["1.x", "v1.2.X", "*", ">=1.0.0 <2", "1.0 - 2.0", "~1"]
    names = ["1.2", "v1", "0123456", "2024.01.05", "main", "release-1.x", "a=b", "HEAD"]

    assert [
        text for text in ranges + names if build_argocd_source("oci://h/a", text).range
    ] == ranges
