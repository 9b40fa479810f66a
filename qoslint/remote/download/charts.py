"""Charts from HTTP Helm repositories, and single files."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import partial
from urllib.parse import urljoin

from qoslint.core.fields import Fields, as_mapping, get_field, get_str, iter_mappings, iter_strings
from qoslint.remote.causes import FetchCause
from qoslint.remote.download.archives import extract_tgz, verify_digest
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.http import require_success
from qoslint.remote.download.job import Download, Job, select_version
from qoslint.remote.download.oci import resolve_artifact
from qoslint.source.document import load_yaml
from qoslint.source.files.remote import FILE_NAME, RemoteSource
from qoslint.source.syntax.loader import YamlError

_ENTRIES_INDENT = re.compile(r"^entries:\r?\n( {1,8})", re.MULTILINE)
_OCI_LINK = re.compile(r"(oci://[^/]*[^:@]*)[:@]?(.*)")


def resolve_file(job: Job) -> Download:
    """Download a file, or raise FetchError."""
    content = require_success(job.session.get(job.source.url)).content
    return Download("", verify_digest(content), lambda to: (to / FILE_NAME).write_bytes(content))


def resolve_chart(job: Job) -> Download:
    """Look up a chart in the index of its repository, or raise FetchError."""
    source = job.source
    if source.url.startswith("oci://"):  # a registry that mirrors the repository
        artifact = RemoteSource("oci", f"{source.url}/{source.name}", range=source.range)
        return resolve_artifact(job._replace(source=artifact))
    index = job.read_shared(f"{source.url}/index.yaml").decode(errors="replace")
    entries = {str(item.get("version")): item for item in _parse_entries(index, source.name)[::-1]}
    if not entries:
        raise FetchError(f"the repository has no chart {source.name!r}", FetchCause.MISSING_VERSION)
    version = select_version(entries, source.range)
    link = next(iter_strings(entries[version].get("urls")), "")
    if match := _OCI_LINK.fullmatch(link):
        artifact = RemoteSource("oci", job.policy.apply_mirror(match[1]), ref=match[2] or version)
        return resolve_artifact(job._replace(source=artifact))._replace(version=version)
    url = job.policy.apply_mirror(link) if "://" in link else urljoin(f"{source.url}/", link)
    response = job.session.get(
        job.policy.prefer_https(url), headers={"Accept-Encoding": "identity"}
    )
    content = require_success(response).content
    digest = verify_digest(content)
    # Publishers replace archives without updating the index, and Helm does not compare the two.
    listed = get_str(entries[version], "digest").removeprefix("sha256:").lower()
    is_stale = bool(listed) and digest != f"sha256:{listed}"
    return Download(version, digest, partial(extract_tgz, content, is_chart=True), is_stale)


def _parse_entries(index: str, name: str) -> list[Fields]:
    for text in (_extract_section(index, name), index):  # A section can use an anchor outside it.
        with suppress(YamlError):
            data = load_yaml(text)
            if "entries" not in as_mapping(data):  # A sign-in page can be valid YAML.
                raise FetchError("the response for index.yaml is not a Helm repository's index")
            return list(iter_mappings(get_field(data, "entries", name)))
    raise FetchError("the repository's index.yaml is not valid YAML")


def _extract_section(index: str, name: str) -> str:
    """Reduce an index in block style, which can have tens of megabytes, to one chart."""
    layout = _ENTRIES_INDENT.search(index)
    if layout is None:
        return index
    start = re.search(rf"""\n{layout[1]}["']?{re.escape(name)}["']?:""", index)
    if start is None:
        return "entries: {}"
    end = re.compile(rf"""\n(?:{layout[1]})?[\w"']""").search(index, start.end())
    return "entries:" + index[start.start() : end.start() if end else None]
