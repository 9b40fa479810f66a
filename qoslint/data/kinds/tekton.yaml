# Tekton Pipelines: pkg/pod/pod.go and docs/compute-resources.md. The init container
# working-dir-initializer is omitted: like `prepare`, it has no resources.
source: https://github.com/tektoncd/pipeline
version: commit 3ee1745ae
kinds:
  - groups: [tekton.dev]
    kinds: [Task, ClusterTask, TaskRun, Pipeline, PipelineRun]
    let:
      isPipeline: =kind in ['Pipeline', 'PipelineRun']
      pipeline: =spec if kind == 'Pipeline' else spec.pipelineSpec
      task: >-
        =spec if kind in ['Task', 'ClusterTask'] else item.taskSpec
        or (lookup('Task.tekton.dev', item.taskRef.name).spec if first(item.taskRef.kind, 'Task') == 'Task' else None)
      run: =[r for r in spec.taskRunSpecs if r.pipelineTaskName == item.name][0] if isPipeline else spec
      defaults: =config('config-defaults', 'tekton-pipelines')
      pod: >-
        =merge(yaml(defaults.data['default-pod-template']), spec.taskRunTemplate.podTemplate,
        spec.podTemplate, run.taskPodTemplate, run.podTemplate)
    roles:
      # A Pipeline's references to Tasks are checked where each Task is defined.
      - for: =[pipeline.tasks, pipeline['finally']] if pipeline else spec
        if: =kind != 'Pipeline' or item.taskSpec.steps
        name: =item.name if pipeline else None
        metadata: {labels: =metadata.labels, annotations: =metadata.annotations}
        spec:
          restartPolicy: Never
          priorityClassName: =pod.priorityClassName
          runtimeClassName: =pod.runtimeClassName
          nodeSelector: =pod.nodeSelector
          affinity: =pod.affinity
          tolerations: =pod.tolerations
          initContainers:
            - name: prepare
            - $if: =[step.script for step in [task.steps, task.sidecars]]
              name: place-scripts
          containers:
            - $each: =task.steps
              name: =dnslabel(f'step-{it.name}' if it.name else f'step-unnamed-{index}')
              resources: >-
                =None if run.computeResources else merge(
                task.stepTemplate.resources, task.stepTemplate.computeResources, it.resources, it.computeResources,
                named(run.stepOverrides, it.name).resources, named(run.stepSpecs, it.name).computeResources)
            - $each: =task.sidecars
              name: =dnslabel(f'sidecar-{it.name or index}')
              resources: >-
                =merge(it.resources, it.computeResources,
                named(run.sidecarOverrides, it.name).resources, named(run.sidecarSpecs, it.name).computeResources)
        partial:
          - $if: =not kind in ['TaskRun', 'PipelineRun']
            unknown: resources
            reason: each run can set its own resources
          - $if: =not defaults or defaults.data['default-container-resource-requirements']
            unknown: resources
            reason: Tekton's ConfigMap config-defaults may set default resources
          - $if: =run.computeResources or objects('LimitRange')
            unknown: resources
            reason: Tekton divides requests among the steps
  - groups: [tekton.dev]
    kinds: [StepAction]
  - groups: [operator.tekton.dev]
    kinds: [TektonConfig, TektonPipeline, TektonTrigger, TektonChain, TektonDashboard]
    builtBy: the Tekton operator
