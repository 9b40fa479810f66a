"""Queries for the cAdvisor metrics in Prometheus, or in a server with the same HTTP API."""

from __future__ import annotations

import math
import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

import requests

from qoslint.core.errors import SnapshotError
from qoslint.core.fields import get_str
from qoslint.core.text import truncate
from qoslint.usage.snapshot.usage import ContainerUsage

# The sandbox is named POD or has no name, like the cgroup of the whole pod.
_CONTAINERS = 'namespace="{namespace}",container!="",container!="POD"'
_MEMORY = "max_over_time(container_memory_working_set_bytes{{{labels}}}[{window}])"
_CPU = (
    "quantile_over_time(0.95, rate(container_cpu_usage_seconds_total{{{labels}}}[5m])[{window}:5m])"
)
_MINUTES = "15 * count_over_time(container_memory_working_set_bytes{{{labels}}}[{window}:15m])"
_MIN_HISTORY_MINUTES = 60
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

    def measure(self, namespace: str, window: str) -> Iterator[tuple[str, str, ContainerUsage]]:
        """Yield (pod, container, usage) for all that ran in the window, using three queries.

        Raises:
            SnapshotError: A query fails.
        """
        labels = f"{_CONTAINERS.format(namespace=namespace)},{self.selector.strip('{} ')}"
        memory, cores, minutes = (
            self._query(query.format(labels=labels.rstrip(","), window=window))
            for query in (_MEMORY, _CPU, _MINUTES)
        )
        for key, peak in memory.items():
            usage = ContainerUsage(
                memory=math.ceil(peak),
                cpu=round(cores[key] * 1000) if key in cores else None,
                has_history=minutes.get(key, 0) >= _MIN_HISTORY_MINUTES,
            )
            yield *key, usage

    def _query(self, expression: str) -> dict[tuple[str, str], float]:
        """Return the finite values by pod and container. Each restart is a separate series."""
        response = self._send(f"max by (pod, container) ({expression})")
        values = {}
        try:
            body = response.json()
            # Thanos and VictoriaMetrics answer even if a part of their storage is down.
            if body.get("warnings") or body.get("isPartial"):
                detail = truncate(" ".join(body.get("warnings", ())), _MAX_MESSAGE_LENGTH)
                raise SnapshotError(f"Prometheus returned partial data. {detail}".strip())
            for series in body["data"]["result"]:
                labels, value = series["metric"], float(series["value"][1])
                if 0 <= value < math.inf and "pod" in labels:
                    values[labels["pod"], labels["container"]] = value
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            raise SnapshotError("--prometheus did not return a Prometheus query result") from error
        return values

    def _send(self, query: str) -> requests.Response:
        try:
            response = requests.get(
                f"{self.url.rstrip('/')}/api/v1/query",
                params={"query": query},
                headers=dict(self.headers),
                timeout=self.timeout,
                verify=os.environ.get("SSL_CERT_FILE") or True,
                allow_redirects=False,  # A redirect would pass the headers on to another host.
            )
        except requests.Timeout as error:
            message = f"Prometheus did not answer in {self.timeout} s (see --timeout and --window)"
            raise SnapshotError(message) from error
        except requests.exceptions.SSLError as error:
            message = "TLS failed for Prometheus; set SSL_CERT_FILE to trust a private CA"
            raise SnapshotError(message) from error
        except ValueError as error:
            message = "--prometheus needs an http or https URL, and valid headers"
            raise SnapshotError(message) from error
        except OSError as error:
            raise SnapshotError("cannot connect to Prometheus; check --prometheus") from error
        if response.status_code != requests.codes.ok:
            status = response.status_code
            raise SnapshotError(f"Prometheus returned HTTP {status}: {_explain_status(response)}")
        return response


def _explain_status(response: requests.Response) -> str:
    if response.status_code in (requests.codes.unauthorized, requests.codes.forbidden):
        return "check QOSLINT_PROMETHEUS_TOKEN and --prometheus-header"
    try:
        return truncate(get_str(response.json(), "error"), _MAX_MESSAGE_LENGTH) or response.reason
    except ValueError:
        return f"{response.reason}; check --prometheus"
