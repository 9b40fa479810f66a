"""What a real Argo CD does with small repositories. `test_sync.py` compares qoslint with it.

To add a scenario, put it in one of the groups below. Give it a name that is a valid namespace, and
state its Application, its files, and what you expect of Argo CD. This command installs the programs
and runs one scenario:

    nox -s slow -- tests/argocd -k later-file-wins

By default, each chart and manifest has the Deployment `web`, which requests 100Mi of memory. An
amount such as "201Mi" is always a memory request. If qoslint's result differs and you accept that,
pass the reason as `difference`, and add it to "Limits with Argo CD" in the documentation.
"""

import json

from tests.argocd.builders import (
    NAME,
    Refusal,
    Scenario,
    application,
    application_set,
    chart,
    deployment,
    git_generator,
    helm,
    hook,
    kustomization,
    list_generator,
    memory_patch,
    parameter,
    requests,
    template_generator,
    values,
)

DEFAULT = requests("100Mi")
CPU_LIMIT = DEFAULT | {"limits": {"cpu": "500m"}}
CPU_PARAMETER = parameter("50m", "resources.requests.cpu")
TWO_FILES = {"chart/env/a.yaml": values("201Mi"), "chart/env/b.yaml": values("202Mi")}

HELM_VALUES = {
    "later-file-wins": Scenario(
        helm(valueFiles=["env/b.yaml", "env/a.yaml"]),
        chart() | TWO_FILES,
        {"web": requests("201Mi")},
    ),
    "repeated-file-keeps-its-first-place": Scenario(
        helm(valueFiles=["env/a.yaml", "env/b.yaml", "env/a.yaml"]),
        chart() | TWO_FILES,
        {"web": requests("202Mi")},
    ),
    "glob-is-sorted": Scenario(
        helm(valueFiles=["env/*.yaml"]),
        chart() | TWO_FILES,
        {"web": requests("202Mi")},
    ),
    "glob-skips-a-named-file": Scenario(
        helm(valueFiles=["env/b.yaml", "env/*.yaml"]),
        chart() | TWO_FILES,
        {"web": requests("201Mi")},
    ),
    "file-outside-the-chart": Scenario(
        helm(valueFiles=["../prod.yaml"]),
        chart() | {"prod.yaml": values("201Mi")},
        {"web": requests("201Mi")},
    ),
    "absolute-file-starts-at-the-root": Scenario(
        helm(valueFiles=["/prod.yaml"]),
        chart() | {"prod.yaml": values("201Mi"), "chart/prod.yaml": values("202Mi")},
        {"web": requests("201Mi")},
    ),
    "variable-in-a-file-name": Scenario(
        helm(valueFiles=["$ARGOCD_APP_NAMESPACE.yaml"]),
        chart() | {f"chart/{NAME}.yaml": values("201Mi")},
        {"web": requests("201Mi")},
    ),
    "missing-file": Scenario(
        helm(valueFiles=["absent.yaml"]),
        chart(),
        Refusal("absent.yaml: no such file"),
    ),
    "missing-file-is-ignored": Scenario(
        helm(valueFiles=["env/a.yaml", "absent.yaml"], ignoreMissingValueFiles=True),
        chart() | TWO_FILES,
        {"web": requests("201Mi")},
    ),
    "values-beat-a-file": Scenario(
        helm(valueFiles=["env/a.yaml"], values=values("203Mi")),
        chart() | TWO_FILES,
        {"web": requests("203Mi")},
    ),
    "values-object-replaces-values": Scenario(
        helm(values=values("201Mi"), valuesObject={"resources": {"requests": {"cpu": "50m"}}}),
        chart(),
        {"web": requests("100Mi", cpu="50m")},
    ),
    "empty-values-object-replaces-values": Scenario(
        helm(values=values("201Mi"), valuesObject={}),
        chart(),
        {"web": DEFAULT},
    ),
    "parameter-beats-values": Scenario(
        helm(values=values("201Mi"), parameters=[parameter("202Mi")]),
        chart(),
        {"web": requests("202Mi")},
    ),
    "parameter-beats-values-object": Scenario(
        helm(valuesObject={"resources": requests("201Mi")}, parameters=[parameter("202Mi")]),
        chart(),
        {"web": requests("202Mi")},
    ),
    "later-parameter-wins": Scenario(
        helm(parameters=[parameter("201Mi"), parameter("202Mi")]),
        chart(),
        {"web": requests("202Mi")},
    ),
    "string-parameter-wins": Scenario(
        helm(parameters=[parameter("201Mi", forceString=True), parameter("202Mi")]),
        chart(),
        {"web": requests("201Mi")},
    ),
    "file-parameter-wins": Scenario(
        helm(
            fileParameters=[{"name": "resources.requests.memory", "path": "memory.txt"}],
            parameters=[parameter("202Mi")],
        ),
        chart() | {"chart/memory.txt": "201Mi"},
        {"web": requests("201Mi")},
    ),
    "comma-does-not-split-a-parameter": Scenario(
        helm(parameters=[parameter("201Mi,resources.requests.cpu=50m")]),
        chart(),
        Refusal("quantities must match", "QOS702"),
    ),
    "unknown-variable-is-empty": Scenario(
        helm(parameters=[parameter("${PREFIX}201Mi")]),
        chart(),
        {"web": requests("201Mi")},
    ),
    "release-name": Scenario(
        helm(releaseName="shop"),
        chart(name="{{ .Release.Name }}"),
        {"shop": DEFAULT},
    ),
    "kubernetes-version": Scenario(
        helm(kubeVersion="1.29.0"),
        chart(template="{requests: {memory: 1{{ .Capabilities.KubeVersion.Minor }}Mi}}"),
        {"web": requests("129Mi")},
    ),
    "api-versions-replace-the-list": Scenario(
        helm(apiVersions=["example.org/v1"]),
        chart(name='web-{{ .Capabilities.APIVersions.Has "apps/v1/Deployment" }}'),
        {"web-false": DEFAULT},
    ),
    "local-dependency": Scenario(
        helm(valuesObject={"cache": {"resources": requests("201Mi")}}),
        chart(dependency="cache") | chart("cache", name="cache"),
        {"web": DEFAULT, "cache": requests("201Mi")},
    ),
    "dependency-of-a-local-dependency": Scenario(
        application("chart"),
        chart(dependency="cache") | chart("cache", "cache", dependency="db") | chart("db", "db"),
        {"web": DEFAULT, "cache": DEFAULT},
        difference="qoslint also adds the dependencies of a `file://` dependency.",
    ),
    "outdated-lock": Scenario(
        application("chart"),
        chart(dependency="cache")
        | chart("cache", name="cache")
        | {"chart/Chart.lock": "{dependencies: [], digest: 'sha256:00'}"},
        Refusal("is out of sync with the dependencies file"),
        difference="qoslint does not compare Chart.lock with Chart.yaml.",
    ),
}

SHARED_OVERRIDE = {
    "chart/.argocd-source.yaml": json.dumps({"helm": {"parameters": [parameter("201Mi")]}})
}

OVERRIDE_FILES = {
    "override-replaces-all-parameters": Scenario(
        helm(parameters=[CPU_PARAMETER]),
        chart() | SHARED_OVERRIDE,
        {"web": requests("201Mi")},
    ),
    "override-of-the-application-wins": Scenario(
        application("chart"),
        chart()
        | SHARED_OVERRIDE
        | {f"chart/.argocd-source-{NAME}.yaml": f"helm: {{parameters: [{CPU_PARAMETER}]}}"},
        {"web": requests("100Mi", cpu="50m")},
    ),
    "override-of-another-application": Scenario(
        application("chart"),
        chart() | {"chart/.argocd-source-other.yaml": f"helm: {{parameters: [{CPU_PARAMETER}]}}"},
        {"web": DEFAULT},
    ),
    "override-merges-values-object": Scenario(
        helm(valuesObject={"resources": requests("201Mi")}),
        chart()
        | {
            "chart/.argocd-source.yaml": "helm: {valuesObject: {resources: {requests: {cpu: 50m}}}}"
        },
        {"web": requests("201Mi", cpu="50m")},
    ),
    "override-replaces-values-files": Scenario(
        helm(valueFiles=["env/b.yaml"]),
        chart() | TWO_FILES | {"chart/.argocd-source.yaml": "helm: {valueFiles: [env/a.yaml]}"},
        {"web": requests("201Mi")},
    ),
    "override-for-kustomize": Scenario(
        application("app", kustomize={"namePrefix": "a-"}),
        kustomization() | {"app/.argocd-source.yaml": "kustomize: {namePrefix: b-}"},
        {"b-web": DEFAULT},
    ),
    "override-is-not-yaml": Scenario(
        application("chart"),
        chart() | {"chart/.argocd-source.yaml": "helm: [1"},
        Refusal(".argocd-source.yaml"),
    ),
}

PROD_VALUES = chart() | {"env/prod.yaml": values("201Mi")}
FROM_REF = {"valueFiles": ["$values/env/prod.yaml"]}
MAYBE_FROM_REF = FROM_REF | {"ignoreMissingValueFiles": True}
TWO_SIZES = {
    "a/web.yaml": deployment(resources=requests("201Mi")),
    "b/web.yaml": deployment(resources=requests("202Mi")),
}

SEVERAL_SOURCES = {
    "values-from-a-ref": Scenario(
        application(sources=[{"path": "chart", "helm": FROM_REF}, {"ref": "values"}]),
        PROD_VALUES,
        {"web": requests("201Mi")},
    ),
    "ref-with-a-path-deploys-too": Scenario(
        application(sources=[{"path": "chart", "helm": FROM_REF}, {"ref": "values", "path": "db"}]),
        PROD_VALUES | {"db/db.yaml": deployment("db")},
        {"web": requests("201Mi"), "db": DEFAULT},
    ),
    "undefined-ref": Scenario(
        application(sources=[{"path": "chart", "helm": FROM_REF}, {"ref": "config"}]),
        chart(),
        Refusal('source referenced "$values"'),
    ),
    "undefined-ref-of-an-optional-file": Scenario(
        application(sources=[{"path": "chart", "helm": MAYBE_FROM_REF}, {"ref": "config"}]),
        chart(),
        Refusal('source referenced "$values"'),
    ),
    "undefined-ref-of-an-existing-file": Scenario(
        application(sources=[{"path": "chart", "helm": FROM_REF}]),
        PROD_VALUES,
        Refusal('source referenced "$values"'),
    ),
    "undefined-ref-that-an-override-replaces": Scenario(
        application(sources=[{"path": "chart", "helm": FROM_REF}]),
        chart() | {"chart/.argocd-source.yaml": "helm: {valueFiles: [values.yaml]}"},
        Refusal('source referenced "$values"'),
    ),
    "undefined-ref-in-capitals": Scenario(
        application(sources=[{"path": "chart", "helm": {"valueFiles": ["$VALUES/env/prod.yaml"]}}]),
        PROD_VALUES,
        Refusal('source referenced "$VALUES"'),
        difference="qoslint assumes that a script may replace a name in capitals.",
    ),
    # Without `sources`, `$values` is an empty variable, so the path starts at the root.
    "single-source-needs-no-ref": Scenario(
        helm(**FROM_REF),
        PROD_VALUES,
        {"web": requests("201Mi")},
    ),
    "override-needs-no-ref": Scenario(
        application(sources=[{"path": "chart"}]),
        PROD_VALUES | {"chart/.argocd-source.yaml": json.dumps({"helm": FROM_REF})},
        {"web": requests("201Mi")},
    ),
    "last-source-wins": Scenario(
        application(sources=[{"path": "b"}, {"path": "a"}]),
        TWO_SIZES,
        {"web": requests("201Mi")},
    ),
    "sources-replace-source": Scenario(
        application("a", sources=[{"path": "b"}]),
        TWO_SIZES,
        {"web": requests("202Mi")},
    ),
}

BOTH_TOOLS = chart() | kustomization("chart", namePrefix="kustomized-")

CHOICE_OF_TOOL = {
    "kustomization-beats-chart": Scenario(
        application("chart"),
        BOTH_TOOLS,
        {"kustomized-web": DEFAULT},
    ),
    "helm-option-selects-helm": Scenario(
        helm(releaseName="shop"),
        BOTH_TOOLS,
        {"web": DEFAULT},
    ),
    "empty-helm-options-select-nothing": Scenario(
        helm(),
        BOTH_TOOLS,
        {"kustomized-web": DEFAULT},
    ),
    "false-directory-option-selects-nothing": Scenario(
        application("app", directory={"recurse": False}),
        kustomization(namePrefix="kustomized-"),
        {"kustomized-web": DEFAULT},
    ),
    "empty-kustomize-options-select-nothing": Scenario(
        application("app", kustomize={}),
        {"app/web.yaml": deployment()},
        {"web": DEFAULT},
    ),
    "directory-option-applies-the-kustomization": Scenario(
        application("app", directory={"recurse": True}),
        kustomization(),
        Refusal("kustomize.config.k8s.io/Kustomization"),
        difference="qoslint does not report a kustomization.yaml in a directory source.",
    ),
    "options-of-two-tools": Scenario(
        application("chart", helm={"releaseName": "shop"}, directory={"recurse": True}),
        chart(),
        Refusal("multiple application sources defined"),
    ),
    "helm-option-without-a-chart": Scenario(
        application("app", helm={"releaseName": "shop"}),
        {"app/web.yaml": deployment()},
        Refusal("Chart.yaml: no such file"),
    ),
}

THREE_FILES = {f"app/{name}.yaml": deployment(name) for name in ("a", "b", "c")}
NESTED_FILES = {"app/a.yaml": deployment("a"), "app/more/b.yaml": deployment("b")}

DIRECTORIES = {
    "path-with-dot-and-slash": Scenario(
        application("./app/"),
        {"app/web.yaml": deployment()},
        {"web": DEFAULT},
    ),
    "absolute-path": Scenario(
        application("/app"),
        {"app/web.yaml": deployment()},
        Refusal("app path is absolute"),
    ),
    "absolute-path-of-the-root": Scenario(
        application("/", directory={"include": "web.yaml"}),
        {"web.yaml": deployment()},
        Refusal("app path is absolute"),
    ),
    "missing-path": Scenario(
        application("absent"),
        {"app/web.yaml": deployment()},
        Refusal("app path does not exist"),
    ),
    "file-extensions": Scenario(
        application("app"),
        {
            "app/a.yml": deployment("a"),
            "app/.b.yaml": deployment("b"),
            "app/c.YAML": deployment("c"),
            "app/d.yaml.txt": deployment("d"),
        },
        {"a": DEFAULT, "b": DEFAULT},
    ),
    "no-recursion-by-default": Scenario(
        application("app"),
        NESTED_FILES,
        {"a": DEFAULT},
    ),
    "recursion-enters-hidden-directories": Scenario(
        application("app", directory={"recurse": True}),
        NESTED_FILES | {"app/.hidden/c.yaml": deployment("c")},
        {"a": DEFAULT, "b": DEFAULT, "c": DEFAULT},
    ),
    "exclude-beats-include": Scenario(
        application("app", directory={"include": "{a.yaml,b.yaml}", "exclude": "b.*"}),
        THREE_FILES,
        {"a": DEFAULT},
    ),
    "star-matches-a-slash": Scenario(
        application("app", directory={"recurse": True, "include": "*b.yaml"}),
        NESTED_FILES,
        {"b": DEFAULT},
    ),
    "exclude-matches-no-directory": Scenario(
        application("app", directory={"recurse": True, "exclude": "more"}),
        NESTED_FILES,
        {"a": DEFAULT, "b": DEFAULT},
    ),
    "space-is-part-of-a-pattern": Scenario(
        application("app", directory={"exclude": "{a.yaml, b.yaml}"}),
        THREE_FILES,
        {"b": DEFAULT, "c": DEFAULT},
    ),
    "skip-marker": Scenario(
        application("app"),
        THREE_FILES | {"app/b.yaml": "# +argocd:skip-file-rendering\n" + deployment("b")},
        {"a": DEFAULT, "c": DEFAULT},
    ),
    "values-file-among-manifests": Scenario(
        application("app"),
        {"app/web.yaml": deployment(), "app/values.yaml": values("201Mi")},
        {"web": DEFAULT},
    ),
    "json-without-a-kind": Scenario(
        application("app"),
        {"app/web.yaml": deployment(), "app/settings.json": '{"a": 1}'},
        Refusal("Object 'Kind' is missing"),
        difference="qoslint skips a JSON file without a kind.",
    ),
    "document-without-a-kind": Scenario(
        application("app"),
        {"app/web.yaml": deployment() + "---\n" + values("201Mi")},
        Refusal("Object 'Kind' is missing"),
        difference="qoslint gives no error for a document without a kind after a manifest.",
    ),
    "unknown-field-is-dropped": Scenario(
        application("app"),
        {"app/web.yaml": deployment(resources=DEFAULT | {"limit": {"cpu": "500m"}})},
        {"web": DEFAULT},
    ),
    "unknown-field-with-server-side-apply": Scenario(
        application("app", sync_options=["ServerSideApply=true"]),
        {"app/web.yaml": deployment(resources=DEFAULT | {"limit": {"cpu": "500m"}})},
        Refusal("field not declared in schema", "QOS710"),
        difference="In a full run, a misspelled field is only a warning.",
    ),
    "two-objects-with-one-name": Scenario(
        application("app"),
        {"app/a.yaml": TWO_SIZES["a/web.yaml"], "app/b.yaml": TWO_SIZES["b/web.yaml"]},
        {"web": requests("202Mi")},
        difference="qoslint shows both objects.",
    ),
    "object-without-a-namespace": Scenario(
        application("app", namespace=""),
        {"app/web.yaml": deployment()},
        Refusal("Namespace for web apps/v1, Kind=Deployment is missing"),
        difference="qoslint does not report an object that gets no namespace.",
    ),
}

COMPONENT = {
    "large/kustomization.yaml": json.dumps(
        {
            "apiVersion": "kustomize.config.k8s.io/v1alpha1",
            "kind": "Component",
            "patches": [memory_patch("201Mi")],
        }
    )
}

KUSTOMIZE_OPTIONS = {
    "patch-of-the-application-is-last": Scenario(
        application("app", kustomize={"patches": [memory_patch("201Mi")]}),
        kustomization(patches=[memory_patch("202Mi")]),
        {"web": requests("201Mi")},
    ),
    "prefix-replaces-that-of-the-file": Scenario(
        application("app", kustomize={"namePrefix": "a-", "nameSuffix": "-z"}),
        kustomization(namePrefix="b-"),
        {"a-web-z": DEFAULT},
    ),
    "namespace-replaces-that-of-the-file": Scenario(
        application("app", kustomize={"namespace": NAME}),
        kustomization(namespace="other"),
        {"web": DEFAULT},
    ),
    "replicas-replace-those-of-the-file": Scenario(
        application("app", kustomize={"replicas": [{"name": "web", "count": "2"}]}),
        kustomization(replicas=[{"name": "web", "count": 5}]),
        {"web": DEFAULT},
    ),
    "component": Scenario(
        application("app", kustomize={"components": ["../large"]}),
        kustomization() | COMPONENT,
        {"web": requests("201Mi")},
    ),
    "missing-component": Scenario(
        application("app", kustomize={"components": ["../absent"]}),
        kustomization(),
        Refusal("../absent has no match"),
    ),
    "missing-component-is-ignored": Scenario(
        application(
            "app",
            kustomize={"components": ["../large", "../absent"], "ignoreMissingComponents": True},
        ),
        kustomization() | COMPONENT,
        {"web": requests("201Mi")},
    ),
    "unknown-field-of-a-kustomization": Scenario(
        application("app"),
        kustomization(patch=[]),
        Refusal("unknown field"),
    ),
}

HOOKS = {
    "hooks-of-argo-cd": Scenario(
        application("app"),
        {
            "app/web.yaml": deployment(),
            "app/before.yaml": hook("before", "argocd.argoproj.io/hook: PreSync"),
            "app/after.yaml": hook("after", "argocd.argoproj.io/hook: PostSync"),
        },
        {"before": DEFAULT, "web": DEFAULT, "after": DEFAULT},
    ),
    "skipped-hook": Scenario(
        application("app"),
        {
            "app/web.yaml": deployment(),
            "app/job.yaml": hook("job", "argocd.argoproj.io/hook: Skip"),
        },
        {"web": DEFAULT},
    ),
    "helm-hook-for-an-upgrade-runs-at-once": Scenario(
        application("chart"),
        chart() | {"chart/templates/job.yaml": hook("job", "helm.sh/hook: pre-upgrade")},
        {"job": DEFAULT, "web": DEFAULT},
    ),
    "helm-tests-and-rollbacks-never-run": Scenario(
        application("chart"),
        chart()
        | {
            "chart/templates/test.yaml": hook("test", "helm.sh/hook: test"),
            "chart/templates/undo.yaml": hook("undo", "helm.sh/hook: pre-rollback"),
        },
        {"web": DEFAULT},
    ),
    "hook-of-argo-cd-beats-that-of-helm": Scenario(
        application("chart"),
        chart()
        | {
            "chart/templates/job.yaml": hook(
                "job", "helm.sh/hook: test, argocd.argoproj.io/hook: Sync"
            )
        },
        {"job": DEFAULT, "web": DEFAULT},
    ),
}

# If the null reaches the API server, the limit is 0, which is less than the request.
NULL_LIMIT = requests("100Mi", cpu="50m") | {"limits": {"cpu": None, "memory": "100Mi"}}
NULL_DROPPED = {"web": NULL_LIMIT | {"limits": {"memory": "100Mi"}}}
NULL_SENT = Refusal("must be less than or equal to cpu limit of 0", "QOS201")
SERVER_SIDE = "argocd.argoproj.io/sync-options: ServerSideApply="
# If the null reaches Helm, it removes the chart's default limit.
REMOVES_LIMIT = {"resources": {"limits": None}}
CHILD = application("chart", name=f"{NAME}-child", helm={"valuesObject": REMOVES_LIMIT})

NULLS = {
    "null-with-client-side-apply": Scenario(
        application("app"),
        {"app/web.yaml": deployment(resources=NULL_LIMIT)},
        NULL_DROPPED,
    ),
    "null-with-server-side-apply": Scenario(
        application("app", sync_options=["ServerSideApply=true"]),
        {"app/web.yaml": deployment(resources=NULL_LIMIT)},
        NULL_SENT,
    ),
    "null-with-replace": Scenario(
        application("app", sync_options=["Replace=true"]),
        {"app/web.yaml": deployment(resources=NULL_LIMIT)},
        NULL_SENT,
    ),
    "null-in-an-object-with-server-side-apply": Scenario(
        application("app"),
        {"app/web.yaml": deployment(resources=NULL_LIMIT, annotations=f"{SERVER_SIDE}true")},
        NULL_SENT,
    ),
    "null-in-an-object-without-server-side-apply": Scenario(
        application("app", sync_options=["ServerSideApply=true"]),
        {"app/web.yaml": deployment(resources=NULL_LIMIT, annotations=f"{SERVER_SIDE}false")},
        NULL_DROPPED,
    ),
    "null-in-values": Scenario(
        helm(values=json.dumps(REMOVES_LIMIT)),
        chart(defaults=CPU_LIMIT),
        {"web": DEFAULT},
    ),
    "null-in-values-object": Scenario(
        helm(valuesObject=REMOVES_LIMIT),
        chart(defaults=CPU_LIMIT),
        {"web": DEFAULT},
    ),
    "null-as-a-parameter": Scenario(
        helm(parameters=[parameter("null", "resources.limits")]),
        chart(defaults=CPU_LIMIT),
        {"web": DEFAULT},
    ),
    "null-in-a-child-with-client-side-apply": Scenario(
        application("apps"),
        chart(defaults=CPU_LIMIT) | {"apps/child.yaml": json.dumps(CHILD)},
        {"web": CPU_LIMIT},
    ),
    "null-in-a-child-with-server-side-apply": Scenario(
        application("apps", sync_options=["ServerSideApply=true"]),
        chart(defaults=CPU_LIMIT) | {"apps/child.yaml": json.dumps(CHILD)},
        {"web": DEFAULT},
    ),
    "null-in-an-application-set": Scenario(
        application_set(list_generator({"env": "prod"}), helm(valuesObject=REMOVES_LIMIT)),
        chart(defaults=CPU_LIMIT),
        {"web": CPU_LIMIT},
    ),
}

SMALL, LARGE = {"env": "prod", "memory": "201Mi"}, {"env": "prod", "memory": "202Mi"}
SIZED_BY_MEMORY = helm(parameters=[parameter("{{memory}}")])
PATCHES_PARAMETERS = json.dumps(
    {"spec": {"source": {"helm": {"parameters": [parameter("{{ .memory }}")]}}}}
)
PATCHES_VALUES = json.dumps(
    {"spec": {"source": {"helm": {"valuesObject": {"resources": requests("{{ .memory }}")}}}}}
)

APPLICATION_SETS = {
    "list-generator": Scenario(
        application_set(list_generator(SMALL), SIZED_BY_MEMORY),
        chart(),
        {"web": requests("201Mi")},
    ),
    "missing-parameter-stays-as-text": Scenario(
        application_set(list_generator({"env": "prod"}), helm(values=values("{{memory}}"))),
        chart(),
        Refusal("quantities must match", "QOS702"),
        difference="qoslint takes the text for a placeholder, and lists the pod as not checked.",
    ),
    "go-template-with-a-default": Scenario(
        application_set(
            list_generator({"env": "prod"}),
            helm(parameters=[parameter('{{ .memory | default "201Mi" }}')]),
            goTemplate=True,
        ),
        chart(),
        {"web": requests("201Mi")},
    ),
    "go-template-requires-its-keys": Scenario(
        application_set(
            list_generator({"env": "prod"}),
            helm(parameters=[parameter("{{ .memory }}")]),
            goTemplate=True,
            goTemplateOptions=["missingkey=error"],
        ),
        chart(),
        Refusal('map has no entry for key "memory"'),
    ),
    "go-template-in-a-key": Scenario(
        application_set(
            list_generator({"key": "memory"}),
            helm(valuesObject={"resources": {"requests": {"{{ .key }}": "201Mi"}}}),
            goTemplate=True,
        ),
        chart(),
        {"web": requests("201Mi")},
    ),
    "clusters-generator": Scenario(
        application_set(
            {"clusters": {"values": SMALL}}, helm(parameters=[parameter("{{values.memory}}")])
        ),
        chart(),
        {"web": requests("201Mi")},
    ),
    "git-files-generator": Scenario(
        application_set(
            git_generator(files=[{"path": "env/*.yaml"}]),
            helm(parameters=[parameter("{{size.memory}}")]),
        ),
        chart() | {"env/prod.yaml": "size: {memory: 201Mi}"},
        {"web": requests("201Mi")},
    ),
    "git-directories-generator": Scenario(
        application_set(
            git_generator(directories=[{"path": "apps/*"}, {"path": "apps/b", "exclude": True}]),
            application("{{path}}", name=NAME + "-{{path.basename}}"),
        ),
        {f"apps/{name}/app.yaml": deployment(name) for name in ("a", "b", "c")},
        {"a": DEFAULT, "c": DEFAULT},
    ),
    "git-directories-generator-skips-hidden": Scenario(
        application_set(
            git_generator(directories=[{"path": "*/*"}]),
            application("{{path}}", name=NAME + "-{{path.basenameNormalized}}"),
        ),
        {
            "apps/a/app.yaml": deployment("a"),
            "apps/.b/app.yaml": deployment("b"),
            ".old/c/app.yaml": deployment("c"),
        },
        {"a": DEFAULT},
    ),
    "git-files-generator-enters-hidden": Scenario(
        application_set(git_generator(files=[{"path": "env/*/size.yaml"}]), SIZED_BY_MEMORY),
        chart() | {"env/.prod/size.yaml": "memory: 201Mi"},
        {"web": requests("201Mi")},
    ),
    # The generator's list replaces the other, and its empty name counts as not set.
    "generator-template-wins": Scenario(
        application_set(
            template_generator(SMALL, parameters=[parameter("{{memory}}")], releaseName=""),
            helm(parameters=[CPU_PARAMETER], releaseName="shop"),
        ),
        chart(name="{{ .Release.Name }}"),
        {"shop": requests("201Mi")},
    ),
    "generator-template-replaces-values-object": Scenario(
        application_set(
            template_generator(SMALL, valuesObject={"resources": requests("{{memory}}")}),
            helm(valuesObject={"resources": {"requests": {"cpu": "50m"}}}),
        ),
        chart(),
        {"web": requests("201Mi")},
    ),
    "merge-generator": Scenario(
        application_set(
            {
                "merge": {
                    "mergeKeys": ["env"],
                    "generators": [list_generator(SMALL), list_generator(LARGE)],
                }
            },
            SIZED_BY_MEMORY,
        ),
        chart(),
        {"web": requests("202Mi")},
    ),
    "matrix-generator-prefers-the-first": Scenario(
        application_set(
            {"matrix": {"generators": [list_generator(SMALL), list_generator(LARGE)]}},
            helm(parameters=[parameter("{{ .memory }}")]),
            goTemplate=True,
        ),
        chart(),
        {"web": requests("201Mi")},
    ),
    "template-patch-replaces-all-parameters": Scenario(
        application_set(
            list_generator(SMALL),
            helm(parameters=[CPU_PARAMETER]),
            goTemplate=True,
            templatePatch=PATCHES_PARAMETERS,
        ),
        chart(),
        {"web": requests("201Mi")},
    ),
    "template-patch-of-values-object": Scenario(
        application_set(
            list_generator(SMALL),
            helm(valuesObject={"resources": {"requests": {"cpu": "50m"}}}),
            goTemplate=True,
            templatePatch=PATCHES_VALUES,
        ),
        chart(),
        Refusal("unable to find api field in struct RawExtension"),
        difference="qoslint merges a nested key of `valuesObject`, which Argo CD cannot do.",
    ),
    "two-applications-with-one-name": Scenario(
        application_set(list_generator(SMALL, LARGE), SIZED_BY_MEMORY),
        chart(),
        Refusal("duplicate name"),
        difference="qoslint checks both Applications.",
    ),
}

# Unlike a merge of dictionaries, this call fails if two groups use one name.
SCENARIOS = dict(
    **HELM_VALUES,
    **OVERRIDE_FILES,
    **SEVERAL_SOURCES,
    **CHOICE_OF_TOOL,
    **DIRECTORIES,
    **KUSTOMIZE_OPTIONS,
    **HOOKS,
    **NULLS,
    **APPLICATION_SETS,
)
