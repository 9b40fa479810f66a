import pytest

from qoslint.usage.snapshot.kubectl import Kubectl
from tests.scenarios.records.builders import FakeCluster


@pytest.fixture
def cluster(history, monkeypatch):
    fake = FakeCluster(history)
    monkeypatch.setattr(Kubectl, "get", lambda _, path: fake.get(path))
    monkeypatch.setattr(Kubectl, "find_default_namespace", lambda _: "shop")
    return fake
