"""`qoslint init` on a corpus of real repositories."""

from pathlib import Path

import pytest

from qoslint.api import Project
from qoslint.config.file import parse_config_text
from qoslint.config.loader import load_config
from qoslint.config.lookup import ProjectInputs
from qoslint.project.init.generator import generate_config
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from tests.corpus import CORPUS

pytestmark = pytest.mark.slow

REPOSITORIES = sorted(filter(Path.is_dir, CORPUS.iterdir())) if CORPUS else [None]
BUILTIN_PLUGINS = load_builtin_plugins()


@pytest.mark.parametrize("root", REPOSITORIES, ids=lambda root: root.name if root else "none")
@pytest.mark.corpus
def test_generated_config_loses_no_finding(root, tmp_path):
    if root is None:
        pytest.skip("no real repositories on this machine")

    def make_config(file):
        loaded = load_config(ProjectInputs(root.resolve(), (".",), file), BUILTIN_PLUGINS)
        return loaded._replace(rendering=loaded.rendering._replace(cache=tmp_path))

    defaults = make_config(None)
    text = generate_config(defaults)
    proposed = make_config(parse_config_text(text, root.resolve(), ".qoslint.yaml", ""))
    assert collect_findings(defaults) <= collect_findings(proposed)


def collect_findings(config):
    """Return the findings except render failures, which depend on machine load."""
    report = Project(RunSpec(config)).check().report
    assert not report.failed_checks
    return {
        (finding.rule, finding.location.file, finding.location.span)
        for finding in report.findings
        if finding.rule != "QOS901"
    }
