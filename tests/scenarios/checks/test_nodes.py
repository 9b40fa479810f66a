"""Each kubelet configuration is checked once, using its node profile if it has one."""

import re

import pytest

PROFILE = """
clusters:
  - name: production
    paths: [apps]
    nodes:
      - {name: worker, capacity: {cpu: 4, memory: 16Gi}, kubeletConfig: nodes/kubelet.yaml}
"""
APP = "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"
HEADER = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
SOFT = """systemReserved: {memory: 1Gi}
evictionMaxPodGracePeriod: 60
evictionSoftGracePeriod: {memory.available: 1m}
evictionSoft: {memory.available: 50Mi}
"""


def list_findings(report):
    return [
        (finding.rule, finding.location.file, finding.location.span.start.line, finding.objects)
        for finding in report.findings
    ]


def test_referenced_file_is_checked_once_as_profile(repository):
    repository.write(
        {".qoslint.yaml": PROFILE, "apps/app.yaml": APP, "nodes/kubelet.yaml": HEADER + SOFT}
    )
    assert list_findings(repository.check()) == [
        ("QOS603", "nodes/kubelet.yaml", 6, ("node profile worker",))
    ]


def test_compares_percentages_with_bytes_using_profile_capacity(repository):
    half = SOFT.replace("50Mi", "0.5%")
    files = {"apps/app.yaml": APP, "nodes/kubelet.yaml": HEADER + half}
    assert list_findings(repository.write({**files, ".qoslint.yaml": PROFILE}).check()) == [
        ("QOS603", "nodes/kubelet.yaml", 6, ("node profile worker",))
    ]


def test_does_not_compare_percentages_with_bytes_without_profile(repository):
    repository.write({"nodes/kubelet.yaml": HEADER + SOFT.replace("50Mi", "0.5%")})
    assert list_findings(repository.check()) == []


def test_file_outside_clusters_is_checked_for_each_version(repository):
    config = """
clusters:
  - {name: old, paths: [apps], kubernetes: "1.32"}
  - {name: new, paths: [apps], kubernetes: "1.33"}
"""
    merged = "systemReserved: {memory: 1Gi}\nmergeDefaultEvictionSettings: true\nevictionHard: {}\n"
    repository.write(
        {".qoslint.yaml": config, "apps/app.yaml": APP, "nodes/kubelet.yaml": HEADER + merged}
    )
    assert [(rule, line) for rule, _, line, _ in list_findings(repository.check())] == [
        ("QOS601", 5),
        ("QOS602", 5),
    ]


def test_context_is_not_checked(repository):
    config = "clusters: [{name: production, paths: [apps], context: [nodes]}]\n"
    repository.write({".qoslint.yaml": config, "apps/app.yaml": APP, "nodes/kubelet.yaml": HEADER})
    assert list_findings(repository.check()) == []


def test_respects_defaults_of_each_provisioning_tool(repository):
    partial = "{evictionHard: {nodefs.available: 5%}}"
    repository.write(
        {
            "openshift.yaml": "apiVersion: machineconfiguration.openshift.io/v1\n"
            "kind: KubeletConfig\nmetadata: {name: workers}\n"
            f"spec:\n  kubeletConfig: {partial}\n",
            "eksctl.yaml": "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\n"
            "metadata: {name: prod}\nmanagedNodeGroups:\n"
            f"- {{name: workers, kubeletExtraConfig: {partial}}}\n",
            "kubeadm.yaml": "apiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration\n"
            "nodeRegistration:\n  kubeletExtraArgs:\n    eviction-hard: nodefs.available<5%\n",
        }
    )
    assert [(rule, file, line) for rule, file, line, _ in list_findings(repository.check())] == [
        ("QOS601", "kubeadm.yaml", 5),
        ("QOS602", "kubeadm.yaml", 5),
        ("QOS601", "openshift.yaml", 5),
        ("QOS602", "openshift.yaml", 5),
    ]


def test_skips_placeholders(repository):
    repository.write({"kubelet.yaml": HEADER + "evictionHard: {memory.available: '${FREE}'}\n"})
    assert list_findings(repository.check()) == []


def test_skips_inline_profile_outside_requested_paths(repository):
    inline = PROFILE.replace(
        "kubeletConfig: nodes/kubelet.yaml", "kubelet: {evictionHard: {nodefs.available: 1%}}"
    )
    repository.write({".qoslint.yaml": inline, "apps/app.yaml": APP})
    assert list_findings(repository.check("apps")) == []
    assert {rule for rule, *_ in list_findings(repository.check())} == {
        "QOS601",
        "QOS602",
        "QOS605",
    }


def test_hostile_configurations_crash_no_check(repository):
    texts = (
        "evictionHard: [1, 2]\n",
        "evictionHard: {memory.available: 99999999999999999999999999999Gi}\n",
        "evictionHard: {memory.available: ''}\nevictionSoft: {'': 1%}\n",
        "evictionHard: null\nevictionMaxPodGracePeriod: 99999999999999999999\n",
        "systemReserved: {memory: 1Gi, cpu: -1}\nimageGCHighThresholdPercent: x\n",
        "kubeReserved: [memory]\nfeatureGates: {Nonsense: true}\n",
    )
    repository.write({f"n{index}.yaml": HEADER + text for index, text in enumerate(texts)})
    report = repository.check()
    assert report.failed_checks == ()
    assert {finding.location.file for finding in report.findings} >= {"n0.yaml", "n3.yaml"}


K3S_PROFILE = "nodes: [{name: edge, capacity: {cpu: 4, memory: 8Gi}, kubeletConfig: nodes/a.yaml}]"


@pytest.mark.parametrize(
    ("flags", "kept"),
    [
        ({"max-pods": "150"}, ["nodefs.available<5%"]),
        (
            {"eviction-hard": "nodefs.available<7%", "system-reserved": "cpu=1"},
            ["nodefs.available<7%", "cpu=1"],
        ),
        ({"eviction-hard": "memory.available<0%,pid.available<9%"}, ["pid.available<9%"]),
    ],
)
def test_following_the_help_for_k3s_clears_the_findings(repository, flags, kept):
    def check():
        entries = "".join(f'  - "{name}={value}"\n' for name, value in flags.items())
        files = {".qoslint.yaml": K3S_PROFILE, "nodes/a.yaml": f"kubelet-arg:\n{entries}"}
        return sorted(repository.write(files).check().findings, key=lambda item: item.rule)

    findings = check()
    assert [finding.rule for finding in findings] == ["QOS601", "QOS602", "QOS605"]
    for finding in findings:
        entry = re.match(r'In nodes/a.yaml, add `"(.*?)=(.*?)"` to `kubelet-arg`', finding.help)
        flags = flags | {entry[1]: entry[2]}
        assert finding.rule not in [item.rule for item in check()]
    assert check() == []
    assert set(kept) <= set(",".join(flags.values()).split(","))


def test_help_for_k3s_does_not_copy_the_thresholds_of_the_profile(repository):
    override = "kubelet: {evictionHard: {nodefs.available: 10%}}, kubeletConfig"
    files = {"nodes/a.yaml": "kubelet-arg: [eviction-hard=memory.available<500Mi]"}

    def check(profile):
        findings = repository.write(files | {".qoslint.yaml": profile}).check().findings
        return [finding.help for finding in findings if finding.rule == "QOS602"]

    [advice] = check(K3S_PROFILE.replace("kubeletConfig", override))
    assert advice.startswith("Remove `kubelet.evictionHard` from the profile")
    assert advice.endswith("`kubelet-arg` in nodes/a.yaml.")
    assert check(K3S_PROFILE) == []


def test_help_for_another_kubelet_file_has_no_flags(repository):
    kubelet = HEADER + "evictionHard: {nodefs.available: 5%}\n"
    report = repository.write({".qoslint.yaml": K3S_PROFILE, "nodes/a.yaml": kubelet}).check()
    assert len(report.findings) == 3
    assert not any("kubelet-arg" in finding.help for finding in report.findings)


def test_exclusion_is_not_advised_for_the_configuration(history):
    files = {".qoslint.yaml": K3S_PROFILE, "nodes/a.yaml": "kubelet-arg: [max-pods=150]\n"}
    result = history.commit(files | {"apps/app.yaml": APP}).run("check")
    assert "error QOS602" in result.stdout
    assert "exclude" not in result.stdout
    history.commit({"bad.yaml": "apiVersion: v1\nkind: Pod\nspec: [\n"})
    assert '`exclude: ["/bad.yaml"]`' in history.run("check").stdout
