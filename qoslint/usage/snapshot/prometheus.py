"""A client of Prometheus, or of a server with the same HTTP API."""

from __future__ import annotations

import math
import re
from array import array
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import requests

from qoslint.core.errors import SnapshotError
from qoslint.core.fields import get_str
from qoslint.core.schema import Json
from qoslint.core.text import truncate
from qoslint.remote.tls import TrustStoreAdapter, classify_tls_error

# The sandbox is named POD or has no name, like the cgroup of the whole pod.
_CONTAINERS = 'container!="",container!="POD"'
_MAX_MESSAGE_LENGTH = 200


@dataclass(frozen=True)
class Prometheus:
    """A server. Messages never include its URL or headers, which may hold credentials."""

    url: str = field(repr=False)
    headers: Mapping[str, str] = field(repr=False)
    selector: str
    """Additional label matchers, such as `cluster="prod"`."""
    timeout: int
    """Seconds per request."""

    def is_selecting(self, label: str) -> bool:
        """Return whether the selector has a matcher for a label."""
        return re.search(rf"\b{label}\s*[=!]", self.selector) is not None

    def query_containers(
        self, expression: str, namespace: str, window: str
    ) -> dict[tuple[str, str], float]:
        """Return the highest value by pod and container. Each restart is a separate series."""
        result = self.query(f"max by (pod, container) ({expression})", namespace, window)
        values = {}
        for labels, samples in result:
            values[labels["pod"], labels.get("container", "")] = samples[0]
        return values

    def query(
        self, expression: str, namespace: str, window: str
    ) -> list[tuple[Mapping[str, str], Sequence[float]]]:
        """Return the labels and values of each series of a pod that has a valid value.

        In `expression`, LABELS stands for the containers of `namespace`, and WINDOW for `window`.

        Raises:
            SnapshotError: The query fails.
        """
        matchers = (f'namespace="{namespace}"', _CONTAINERS, self.selector.strip("{} "))
        query = expression.replace("WINDOW", window)
        response = self._send(query.replace("LABELS", ",".join(filter(None, matchers))))
        values = []
        try:
            body = response.json(object_hook=_pack_samples)
            # Thanos and VictoriaMetrics answer even if a part of their storage is down.
            if body.get("warnings") or body.get("isPartial"):
                detail = truncate(" ".join(body.get("warnings", ())), _MAX_MESSAGE_LENGTH)
                raise SnapshotError(f"Prometheus returned partial data. {detail}".strip())
            for series in body["data"]["result"]:
                if series["samples"] and "pod" in series["metric"]:
                    values.append((series["metric"], series["samples"]))
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            raise SnapshotError("--prometheus did not return a Prometheus query result") from error
        return values

    def _send(self, query: str) -> requests.Response:
        session = requests.Session()
        session.mount("https://", TrustStoreAdapter())
        try:
            response = session.get(
                f"{self.url.rstrip('/')}/api/v1/query",
                params={"query": query},
                headers=dict(self.headers),
                timeout=self.timeout,
                allow_redirects=False,  # A redirect would pass the headers on to another host.
            )
        except requests.Timeout as error:
            message = f"Prometheus did not answer in {self.timeout} s (see --timeout and --window)"
            raise SnapshotError(message) from error
        except ValueError as error:
            message = "--prometheus needs an http or https URL, and valid headers"
            raise SnapshotError(message) from error
        except OSError as error:
            if failure := classify_tls_error(error, "Prometheus"):
                raise SnapshotError(failure.message) from error
            raise SnapshotError("cannot connect to Prometheus; check --prometheus") from error
        finally:
            session.close()
        if response.status_code != requests.codes.ok:
            status = response.status_code
            raise SnapshotError(f"Prometheus returned HTTP {status}: {_explain_status(response)}")
        return response


def _pack_samples(obj: Json) -> Json:
    """Keep the valid values of a series as it is parsed. Lists would need far more memory."""
    if not isinstance(obj.get("metric"), dict):
        return obj
    values = (float(text) for _, text in obj.get("values") or [obj["value"]])
    samples = array("d", (value for value in values if 0 <= value < math.inf))
    return {"metric": obj["metric"], "samples": samples}


def _explain_status(response: requests.Response) -> str:
    if response.status_code in (requests.codes.unauthorized, requests.codes.forbidden):
        return "check QOSLINT_PROMETHEUS_TOKEN and --prometheus-header"
    try:
        return truncate(get_str(response.json(), "error"), _MAX_MESSAGE_LENGTH) or response.reason
    except ValueError:
        return f"{response.reason}; check --prometheus"
