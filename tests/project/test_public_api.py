"""`qoslint.load`, `qoslint.compare` and the documented example."""

import doctest
import gc
import json
import subprocess
import sys
import weakref
from pathlib import Path

import pytest

import qoslint
from qoslint.core.schema import validate_json
from qoslint.source.document import Document

ROOT = Path(__file__).parents[2]
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec: {containers: [{name: app, image: x, resources: {requests: {memory: 1Gi}}}]}
"""


@pytest.mark.slow
def test_documented_example(monkeypatch):
    monkeypatch.chdir(ROOT)
    result = doctest.testfile("docs/guides/python.md", module_relative=False)
    assert result.attempted
    assert not result.failed


def test_import_loads_no_submodules():
    code = "import sys, qoslint; print([name for name in sys.modules if 'qoslint' in name])"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "['qoslint']\n"


def test_all_exports_resolve():
    assert [getattr(qoslint, name).__name__ for name in qoslint.__all__] == qoslint.__all__
    assert not hasattr(qoslint, "missing")


def test_finished_runs_keep_no_files_open(repository):
    root = repository.write({"web/pod.yaml": POD, "db/pod.yaml": POD}).commit().root
    qoslint.load(root / "web").check()
    before = len(list(Path("/dev/fd").iterdir()))
    projects = [qoslint.load(root / "web") for _ in range(10)]
    for project in projects:
        project.check()
    assert len(list(Path("/dev/fd").iterdir())) <= before


def test_documents_of_an_earlier_run_are_released(repository):
    # These displace the earlier run's documents from the small caches.
    pods = "---\n".join(POD.replace("web", f"web-{number}") for number in range(40))
    root = repository.write({"web/pods.yaml": pods, "db/pod.yaml": POD}).commit().root
    document = weakref.ref(qoslint.load(root / "web").state.selected.documents[0])
    qoslint.load(root / "web").check()
    gc.collect()
    assert document() is None


def test_no_cache_keeps_the_pods_of_a_finished_run(repository):
    root = repository.write({"pod.yaml": POD}).commit().root
    project = qoslint.load(root, nodes=["cpu=2,memory=4Gi"])
    project.check()
    project.explain("web")
    [cluster] = project.state.clusters
    [(evaluation, [evaluated])] = cluster.evaluations
    references = weakref.ref(evaluation), weakref.ref(evaluated.workload.object.document)
    del project, cluster, evaluation, evaluated
    gc.collect()  # This frees the project, which empties the caches.
    gc.collect()
    assert [reference() for reference in references] == [None, None]


def test_no_cache_keeps_the_kustomizations_of_a_finished_run(repository):
    patch = "kind: Pod\nmetadata: {name: web}\nspec: {priorityClassName: kept-too-long}\n"
    kustomization = {"resources": ["pod.yaml"], "patches": [{"patch": f"apiVersion: v1\n{patch}"}]}
    repository.write({"pod.yaml": POD, "kustomization.yaml": json.dumps(kustomization)}).commit()

    def list_documents():
        documents = (item for item in gc.get_objects() if isinstance(item, Document))
        return [item.source.path for item in documents if "kept-too-long" in item.source.text]

    project = qoslint.load(repository.root)
    project.check()
    assert "kustomization.yaml" in list_documents()
    del project
    gc.collect()  # This frees the project, which empties the caches.
    gc.collect()
    assert list_documents() == []


def test_report_shows_that_no_chart_renders(repository):
    repository.write({".qoslint.yaml": "{}", "pod.yaml": POD}).commit()
    for name in ("api", "web"):
        repository.write(
            {
                f"charts/{name}/Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n",
                f"charts/{name}/templates/pod.yaml": '{{ include "nowhere" . }}\n',
            }
        )
    report = qoslint.load(repository.root / "charts").check().report
    assert report.has_only_failures
    assert report.findings == ()
    assert not qoslint.load(repository.root).check().report.has_only_failures

    repository.write({"charts/web/templates/pod.yaml": ""})
    assert not qoslint.load(repository.root / "charts").check().report.has_only_failures


def test_project_reads_manifests_once(repository):
    root = repository.write({"pod.yaml": POD}).root
    project = qoslint.load([root], nodes=["cpu=2,memory=4Gi"])
    assert project.pods().document["pods"][0]["minOomScoreAdj"] == 750
    (root / "pod.yaml").unlink()
    for schema, result in {
        "facts": project.facts(),
        "ranking": project.rank(),
        "explain": project.explain("web"),
        "simulation": project.simulate(ramps=["web=1Gi..5Gi"]),
    }.items():
        assert list(validate_json(result.document, schema)) == []
        assert result.coverage.workloads == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [({"node": ["m5.large"]}, "did you mean 'nodes'"), ({"exclude": "tests"}, "must be a list")],
)
def test_rejects_misused_keywords(tmp_path, options, message):
    with pytest.raises(TypeError, match=message):
        qoslint.load(tmp_path, **options)


def test_rejects_a_remote_chart_without_values(tmp_path):
    with pytest.raises(qoslint.QoslintError, match="chart_url requires"):
        qoslint.load(tmp_path, chart_url="https://charts.example/web", set=["replicas=2"])


@pytest.mark.slow
def test_diff_accepts_ranges(repository):
    root = repository.write({"pod.yaml": POD}).commit().root
    repository.write({"pod.yaml": POD.replace("1Gi", "2Gi")}).commit()
    repository.write({"pod.yaml": POD.replace("1Gi", "3Gi")})
    options = {"paths": root, "nodes": ["m5.large"]}
    expected = qoslint.compare("HEAD~", "HEAD", **options).document
    assert "2Gi" in str(expected)
    assert qoslint.compare("HEAD~", **options).document != expected
    for revisions in ("HEAD~..HEAD", "HEAD~...HEAD", "HEAD~.."):
        assert qoslint.compare(revisions, **options).document == expected
    with pytest.raises(qoslint.QoslintError, match="another revision"):
        qoslint.compare("HEAD~..", "HEAD", paths=root)
