"""Advice names a place that the user can really write to."""

import re

import pytest

from tests.cli.test_own_files import ARGO, FLUX, POD
from tests.cli.test_remedies import LIMIT_RANGE, flow_workload


def test_diff_advises_the_setting_and_not_the_option(repository, qoslint):
    repository.write({"web.yaml": flow_workload()}).commit()
    repository.write({"web.yaml": flow_workload() + "\n# edited\n"})
    advice = " ".join(qoslint("diff", "-v").stderr.split())
    assert "add its file to `context` in .qoslint.yaml" in advice
    assert "--context" not in advice
    repository.write({"limits.yaml": LIMIT_RANGE, ".qoslint.yaml": "context: [limits.yaml]"})
    repository.commit().write({"web.yaml": flow_workload()})
    result = qoslint("diff", "-v")
    assert result.returncode == 0
    assert "Assuming no LimitRange" not in result.stderr


@pytest.mark.parametrize(
    ("deployer", "parent", "entry"),
    [
        (ARGO, "syncPolicy", "revisionHistoryLimit: 3"),
        (FLUX % ("", "./apps"), "postBuild", "targetNamespace: shop"),
    ],
    ids=["Argo CD", "Flux"],
)
def test_misplaced_field_is_sent_to_spec(repository, qoslint, deployer, parent, entry):
    repository.write({"apps/web.yaml": POD, "sync.yaml": f"{deployer}  {parent}: {{{entry}}}\n"})
    [field] = re.findall(r"Did you mean\s+`(.*)`", qoslint("check").stdout)
    assert field == f"spec.{entry.partition(':')[0]}"
    repository.write({"sync.yaml": f"{deployer}  {entry}\n"})
    assert "Did you mean" not in qoslint("check").stdout
