"""Random mistakes in the examples: the hook blocks those that the real programs find harmful."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from tests.control_plane.slips.oracle import MUST_FAIL, Oracle, is_miss, run_hook
from tests.programs import require_variable
from tests.seeds import HAS_ALL_SEEDS

pytestmark = pytest.mark.slow

EXAMPLES = Path(__file__).parents[2] / "examples"
CLUSTERS = {
    "gitops": ["plain clusters/central/root.yaml", "plain clusters/branch"],
    "overlays": [
        f"plain platform/{name}; kustomize build web/overlays/{name}"
        for name in ("prod", "staging")
    ],
    "shop": ["plain platform; plain apps; helm template mail charts/mail"],
}
SEED = int(os.environ.get("QOSLINT_TEST_SLIP_SEED", "1"))


@pytest.mark.parametrize("example", CLUSTERS)
def test_the_hook_blocks_harmful_slips(
    example, server, programs, repository, tmp_path_factory, monkeypatch
):
    monkeypatch.setenv("PATH", require_variable("QOSLINT_TEST_FLUX"), prepend=os.pathsep)
    shutil.copytree(EXAMPLES / example, repository.root, dirs_exist_ok=True)
    repository.commit()
    oracle = Oracle(repository.root, CLUSTERS[example], server, tmp_path_factory.mktemp("oracle"))

    slips = list(oracle.iter_slips(SEED, 14 if HAS_ALL_SEEDS else 5))
    answers = [run_hook(repository.root, slip, [sys.executable, "-m", "qoslint"]) for slip in slips]

    results = zip(slips, answers, strict=True)
    misses = [(slip.effect, answer, slip.text) for slip, answer in results if is_miss(slip, answer)]
    assert not misses, misses
    harms = {slip.effect for slip in slips}.intersection(MUST_FAIL)
    assert len(harms) >= (2 if HAS_ALL_SEEDS else 1)
