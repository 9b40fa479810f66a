"""A plugin's rule about a namespace sees all of its workloads, whatever is selected."""

import pytest

from qoslint.api import Project
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.project.plugin_loader import load_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from tests.plugin.builders import CHECK, PAGE
from tests.remote.download.builders import chart_files


@pytest.mark.slow
def test_other_charts_of_a_collection_are_loaded(installation, repository):
    installation.add_rule_pack({"ACME101-a.md": PAGE, "a.py": CHECK})
    repository.write(chart_files(name="web") | chart_files(name="api"))
    repository.write({".qoslint.yaml": "exclude: [site-packages/]"}).commit()
    project = find_project([str(repository.root / "web")])
    report = (
        Project(RunSpec(load_config(project, load_plugins()), Selection(project.paths)))
        .check()
        .report
    )
    messages = [finding.message for finding in report.findings if finding.rule == "ACME101"]
    assert messages == ["One of 2 workloads."]
