"""What QOS005 reports, and where, if a local chart gets a new version."""

from tests.scenarios.diff.builders import check

JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: %s, namespace: shop}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: load, image: load, resources: {limits: {memory: %s}}}]
"""
CHART = "apiVersion: v2\nname: seed\nversion: %s\n"
DEPENDENCY = "dependencies:\n- {name: seed, version: 7.0.0, repository: 'https://charts.example'}\n"


def list_upgrades(history):
    findings = check(history, "--since=HEAD~1")[1]["findings"]
    return [(i["at"]["file"], i["at"]["line"]) for i in findings if i["rule"] == "QOS005"]


def test_the_version_of_a_wrapper_is_not_that_of_its_namesake(history):
    def commit(version, memory):
        history.commit(
            {
                "seed/Chart.yaml": CHART % version + DEPENDENCY,
                "seed/templates/job.yaml": JOB % ("load", memory),
                "seed/charts/seed/Chart.yaml": CHART % "7.0.0",
            }
        )

    commit("1.0.0", "128Mi")
    commit("1.0.1", "64Mi")
    assert list_upgrades(history) == [("seed/Chart.yaml", 3)]


def test_a_job_that_only_gets_a_new_name_is_not_reported(history):
    template = JOB % ('"load-{{ .Chart.Version | sha256sum | trunc 8 }}"', "128Mi")
    history.commit({"seed/Chart.yaml": CHART % "1.0.0", "seed/templates/job.yaml": template})
    history.commit({"seed/Chart.yaml": CHART % "1.0.1"})
    assert list_upgrades(history) == []
