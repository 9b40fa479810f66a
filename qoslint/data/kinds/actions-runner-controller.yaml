# GitHub's runner scale sets: newEphemeralRunnerPod and mergeListenerPodWithTemplate in
# controllers/actions.github.com/resourcebuilder.go. The controller adds only variables to a runner
# pod. The containers of a container mode come from the Helm chart, so the template has them.
source: https://github.com/actions/actions-runner-controller
version: commit 2ee6b3b8
kinds:
  - groups: [actions.github.com]
    kinds: [AutoscalingRunnerSet]
    pods: [{spec: spec.template.spec}]
    # The listener runs in the controller's namespace.
    resources:
      - spec.listenerTemplate.spec.containers[].resources
      - spec.listenerTemplate.spec.initContainers[].resources
    priorityClass: [spec.listenerTemplate.spec.priorityClassName]
  - groups: [actions.github.com]
    kinds: [EphemeralRunnerSet]
    pods: [{spec: spec.ephemeralRunnerSpec.spec}]
