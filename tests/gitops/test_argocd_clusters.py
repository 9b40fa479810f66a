"""Argo CD cluster Secrets."""

from __future__ import annotations

import pytest

from qoslint.gitops.argocd.clusters import read_cluster_secret
from qoslint.renderers.records import ArgoCluster

LABELS = {"argocd.argoproj.io/secret-type": "cluster", "env": "prod"}


@pytest.mark.parametrize(
    ("fields", "name", "server"),
    [
        ({"stringData": {"name": "east", "server": "https://e/"}}, "east", "https://e"),
        ({"data": {"name": "ZWFzdA==", "server": "not base64!"}}, "east", ""),
        ({"stringData": {"name": "ENC[AES256_GCM,data:AAAA,type:str]"}}, "secret", ""),
    ],
)
def test_cluster_secret_is_read(fields, name, server):
    secret = {"kind": "Secret", "metadata": {"name": "secret", "labels": LABELS}, **fields}
    assert read_cluster_secret(secret) == ArgoCluster(name, server, LABELS, {})


def test_other_secret_is_not_a_cluster():
    assert read_cluster_secret({"kind": "Secret", "stringData": {"name": "east"}}) is None


@pytest.mark.parametrize(
    ("name", "is_registered"),
    [
        ("cluster-NAME", False),
        ("cluster-CLUSTER_NAME", False),
        # These are not valid as written either, but skipping them could lose a real cluster's pods.
        ("cluster-prod_eu", True),
        ("cluster-Prod", True),
        ("cluster-${NAME}", True),
    ],
)
def test_only_a_sample_name_registers_no_cluster(name, is_registered):
    secret = {"kind": "Secret", "metadata": {"name": name, "labels": LABELS}}
    assert (read_cluster_secret(secret) is not None) is is_registered
