"""Random repositories in which qoslint has to guess, and so prints corrections.

Each object has a name of its own, except for the pod `twice`, which two entry points deploy.
"""

import json
import posixpath
from itertools import count

from tests.pasting import CONFIG
from tests.scenarios.inputs.builders import LOCAL, REMOTES, app, flux

_POD = """\
apiVersion: v1
kind: Pod
metadata: {name: %s, namespace: shop}
spec:
  containers:
    - {name: c, image: c, resources: {requests: {memory: %s}, limits: {memory: 1Gi}}}
"""
_OBJECTS = {
    "claim": """\
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %s, namespace: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
""",
    # It rejects the pods, unless the LimitRange gives them a CPU limit.
    "quota": """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: %s, namespace: shop}
spec: {hard: {limits.cpu: "100"}}
""",
    "limits": """\
apiVersion: v1
kind: LimitRange
metadata: {name: %s, namespace: shop}
spec: {limits: [{type: Container, default: {cpu: 200m}, defaultRequest: {cpu: 100m}}]}
""",
    "small": """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: %s, namespace: shop}
spec: {hard: {limits.memory: 1536Mi}}
""",
}
_CONTROLLER = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: controller, namespace: flux-system}
spec:
  selector: {matchLabels: {app: c}}
  template:
    metadata: {labels: {app: c}}
    spec: {containers: [{name: c, image: c}]}
"""
_CONTENTS = (
    ("pod",),
    ("pod", "claim"),
    ("bad", "claim"),
    ("quota",),
    ("small",),
    ("quota", "limits"),
    ("quota", "claim"),
    ("pod", "quota", "limits"),
    ("pod", "quota", "claim"),
    ("pod", "small"),
)
_SETTINGS = (
    "",
    "",
    "exclude: [/nothing]\ncontext: []\n",
    "clusters:\n- name: standalone\n",
    "clusters:\n- name: prod\n",
)


class Layout:
    """The files of one repository."""

    def __init__(self, chance, tool):
        self._chance, self._numbers = chance, count(1)
        self.files = {CONFIG: REMOTES + chance.choice(_SETTINGS)}
        if tool:
            self._add_gitops(tool)
        self._add_plain("tools", ("pod",))
        places = ["", "jobs", "jobs/nightly", "team", "team/prod", "more/prod", "more/dev"]
        for directory in chance.sample(places, 3):
            is_nested = directory in ("", "jobs", "team")
            others = () if is_nested else (self._add_overlay, self._add_chart)
            chance.choice((self._add_plain, *others))(directory, chance.choice(_CONTENTS))

    def _build_objects(self, contents):
        objects = {}
        for kind in contents:
            name = f"{kind}{next(self._numbers)}"
            if kind in _OBJECTS:
                objects[f"{name}.yaml"] = _OBJECTS[kind] % name
            else:
                objects[f"{name}.yaml"] = _POD % (name, "2Gi" if kind == "bad" else "512Mi")
        return objects

    def _add_plain(self, directory, contents):
        objects = self._build_objects(contents)
        self.files |= {posixpath.join(directory, file): objects[file] for file in objects}
        return list(objects)

    def _add_overlay(self, directory, contents, *bases):
        self._add_kustomization(directory, [*self._add_plain(directory, contents), *bases])

    def _add_kustomization(self, directory, resources, **fields):
        text = json.dumps({"resources": resources, **fields})
        self.files[f"{directory}/kustomization.yaml"] = text

    def _add_chart(self, directory, contents):
        self._add_plain(f"{directory}/templates", contents)
        self.files[f"{directory}/Chart.yaml"] = "{apiVersion: v2, name: chart, version: 1.0.0}"

    def _add_gitops(self, tool):
        """Deploy two applications to prod, beside deployers and an overlay that nothing applies."""
        chance = self._chance
        destination = chance.choice(("name: prod", LOCAL))

        def deploy(name, path):
            return flux(name, path) if tool == "flux" else app(name, path, destination)

        self._add_overlay("apps/base", ("pod",))
        self._add_overlay("apps/live", ("claim",), "../base")
        self._add_overlay("apps/spare", chance.choice((("pod",), ("bad",))), "../base")
        self._add_plain("apps/spare/data", ("pod",))
        root = "clusters/prod" if tool == "flux" else "argocd"
        listed = {"live.yaml": deploy("live", "apps/live")}
        listed["data.yaml"] = deploy("data", "apps/spare/data")
        self.files |= {f"{root}/{file}": listed[file] for file in listed}

        unused = chance.choice((f"{root}/more", "examples"))
        for name in ("mail", "wiki"):
            self.files[f"{unused}/{name}.yaml"] = deploy(name, name)
            self._add_plain(name, chance.choice((("pod",), ("pod", "claim"))))
        if tool == "flux":
            self._add_bootstrap(root, list(listed))
        else:
            self.files["root.yaml"] = app("root", root)
            self._add_kustomization(root, list(listed))
            self._add_second_root(deploy)

    def _add_bootstrap(self, root, resources):
        own = {"components.yaml": _CONTROLLER, "sync.yaml": flux("flux-system", root)}
        self.files |= {f"{root}/flux-system/{file}": own[file] for file in own}
        self._add_kustomization(f"{root}/flux-system", list(own))
        listed = self._chance.choice((["flux-system"], [f"flux-system/{file}" for file in own]))
        annotations = {"team": "platform"}
        self._add_kustomization(root, [*listed, *resources], commonAnnotations=annotations)

    def _add_second_root(self, deploy):
        """Add a kustomization that may be applied by hand, and repeats a deployed pod."""
        self.files["apps/spare/data/twice.yaml"] = _POD % ("twice", "512Mi")
        self.files["copy/twice.yaml"] = _POD % ("twice", "256Mi")
        self._add_plain("copy", ("pod",))
        self.files["setup/copy.yaml"] = deploy("copy", "copy")
        self._add_kustomization("setup", ["copy.yaml"])
