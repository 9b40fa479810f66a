"""Charts and Flux artifacts from OCI registries."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from urllib.parse import urljoin

import requests

from qoslint.core.fields import get_field, get_str, iter_mappings, iter_strings
from qoslint.remote.causes import FetchCause
from qoslint.remote.download.archives import extract_tgz, verify_digest
from qoslint.remote.download.credentials import find_registry_login
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.http import require_success
from qoslint.remote.download.job import EXACT_VERSION, Download, Job, select_version
from qoslint.remote.download.policy import Origin, parse_origin

_CHART_CONFIG = "application/vnd.cncf.helm.config.v1+json"
_CHART_LAYER = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
_MANIFEST_TYPES = (
    "application/vnd.oci.image.manifest.v1+json, "
    "application/vnd.docker.distribution.manifest.v2+json, "
    "application/vnd.oci.image.index.v1+json, "
    "application/vnd.docker.distribution.manifest.list.v2+json"
)
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_TAG = re.compile(r"\w[\w.-]{0,127}", re.ASCII)
_REPOSITORY = re.compile(r"(oci|https?)://([^/]+)((?:/\w[\w.-]*)+)", re.ASCII)
_MAX_TAG_PAGES = 200
_MAX_INDEX_ENTRIES = 16


class _Repository:
    """A repository in a registry, which can redirect to another one with its own tokens."""

    def __init__(self, job: Job) -> None:
        match = _REPOSITORY.fullmatch(job.source.url)
        if match is None:
            raise FetchError("the URL is not a valid OCI repository")
        scheme, host, path = match.groups()
        self._job = job
        self._host = "registry-1.docker.io" if host in ("docker.io", "index.docker.io") else host
        protocol = "http" if scheme == "http" else "https"
        self._base = f"{protocol}://{self._host}/v2{path}/"
        self._scope = f"repository:{path[1:]}:pull"
        self._authorizations: dict[Origin | None, str] = {}

    def get(self, path: str) -> requests.Response:
        response = self._send(urljoin(self._base, path))
        if response.status_code == requests.codes.unauthorized:
            self._authorizations[parse_origin(response.url)] = self._authorize(response)
            response = self._send(response.url)
        return require_success(response)

    def _send(self, url: str) -> requests.Response:
        headers = {"Accept": _MANIFEST_TYPES, "Accept-Encoding": "identity"}
        if authorization := self._authorizations.get(parse_origin(url)):
            headers["Authorization"] = authorization
        return self._job.session.get(url, headers=headers)

    def _authorize(self, challenge: requests.Response) -> str:
        """Return the Authorization header that answers a 401 response, or ""."""
        # Only the registry itself, over TLS, may say where to send its credentials.
        is_own = parse_origin(challenge.url) == parse_origin(f"https://{self._host}")
        login = find_registry_login(self._host, self._job.root) if is_own else ""
        scheme, _, rest = challenge.headers.get("WWW-Authenticate", "").partition(" ")
        if scheme.lower() != "bearer":
            return login
        fields = requests.utils.parse_dict_header(rest)
        realm = fields.get("realm") or ""
        query = {"service": fields.get("service"), "scope": fields.get("scope") or self._scope}
        get_token = partial(self._job.session.get, realm, params=query)
        response = None
        if login and realm.startswith("https://"):
            response = get_token(headers={"Authorization": login})
        # Registries reject an expired login even for a public repository.
        if response is None or not response.ok:
            response = require_success(get_token())
        body = response.json()
        return f"Bearer {get_str(body, 'token') or get_str(body, 'access_token')}"

    def get_manifest(self, version: str) -> requests.Response:
        # Tags cannot contain "+", so Helm writes "_".
        ref = version.replace("+", "_").rpartition("@")[2]
        if not _DIGEST.fullmatch(ref) and not _TAG.fullmatch(ref):
            raise FetchError(f"{version!r} is not a valid tag or digest")
        response = self.get(f"manifests/{ref}")
        verify_digest(response.content, ref if _DIGEST.fullmatch(ref) else "")
        return response

    def iter_versions(self) -> Iterator[str]:
        path = "tags/list?n=1000"  # The default is often 100, and ECR rejects more than 1000.
        for _ in range(_MAX_TAG_PAGES):
            response = self.get(path)
            tags = iter_strings(get_field(response.json(), "tags"))
            # A tag such as "1234567" is a build number, not a major version.
            yield from (tag.replace("_", "+") for tag in tags if EXACT_VERSION.match(tag))
            if "next" not in response.links:
                return
            path = urljoin(response.url, response.links["next"]["url"])
        raise FetchError(
            "the repository has too many tags", FetchCause.TOO_LARGE, advice="pin a version"
        )


def resolve_artifact(job: Job) -> Download:
    """Download the manifest of an artifact and select its layer, or raise FetchError."""
    source, repository = job.source, _Repository(job)
    version, response = _find_manifest(repository, source.ref, source.range)
    manifest = _follow_index(repository, response.json(), source.name)
    layers = sorted(
        (
            layer
            for layer in iter_mappings(get_field(manifest, "layers"))
            if source.name in ("", layer.get("mediaType"))
        ),
        key=lambda layer: layer.get("mediaType") != _CHART_LAYER,
    )
    if not layers or not _DIGEST.fullmatch(digest := get_str(layers[0], "digest")):
        raise FetchError(f"the artifact has no {source.name or 'content'} layer")
    is_chart = get_str(manifest, "config", "mediaType") == _CHART_CONFIG

    def write(directory: Path) -> None:
        content = repository.get(f"blobs/{digest}").content
        verify_digest(content, digest)
        extract_tgz(content, directory, is_chart=is_chart)

    return Download(version, verify_digest(response.content), write)


def _follow_index(repository: _Repository, manifest: object, layer_type: str) -> object:
    """Return the manifest itself, or the artifact that it lists if it is an image index.

    An index can also list container images and attestations, and need not say which entry is which.
    This takes the first with the wanted layer (a chart by default), else the first of all.
    """
    entries = sorted(
        iter_mappings(get_field(manifest, "manifests")),
        key=lambda entry: (entry.get("artifactType") != _CHART_CONFIG, "platform" in entry),
    )
    candidates = []
    for entry in entries[:_MAX_INDEX_ENTRIES]:
        digest = get_str(entry, "digest")
        if not _DIGEST.fullmatch(digest):  # A tag would escape the digest in the lock file.
            raise FetchError("the image index has an entry without a SHA-256 digest")
        candidate = repository.get_manifest(digest).json()
        layers = iter_mappings(get_field(candidate, "layers"))
        if any(layer.get("mediaType") == (layer_type or _CHART_LAYER) for layer in layers):
            return candidate
        candidates.append(candidate)
    return candidates[0] if candidates else manifest


def _find_manifest(
    repository: _Repository, ref: str, constraint: str
) -> tuple[str, requests.Response]:
    if _TAG.fullmatch(constraint.replace("+", "_")) and not constraint.endswith(".x"):
        try:
            return constraint, repository.get_manifest(constraint)
        except FetchError as error:
            if error.cause is not FetchCause.NOT_FOUND:  # The tag may have a "v" or build metadata.
                raise
    version = ref or select_version(repository.iter_versions(), constraint)
    try:
        return version, repository.get_manifest(version)
    except FetchError as error:
        # Some registries also answer 404 for a private repository, but then list no tags.
        if error.cause is FetchCause.NOT_FOUND and any(repository.iter_versions()):
            raise FetchError(
                f"no version matches {version!r}", FetchCause.MISSING_VERSION
            ) from error
        raise
