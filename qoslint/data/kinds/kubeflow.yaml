# Kubeflow: training, notebooks, Katib, KServe.
source: https://github.com/kubeflow
kinds:
  - groups: [kubeflow.org]
    kinds: [PyTorchJob]
    pods:
      - spec: spec.pytorchReplicaSpecs.*.template.spec
        replicas: spec.pytorchReplicaSpecs.*.replicas
        default: 1
        partial:
          - {unknown: sidecars, reason: the training operator adds an init container to workers}
  - groups: [kubeflow.org]
    kinds: [TFJob]
    pods:
      - spec: spec.tfReplicaSpecs.*.template.spec
        replicas: spec.tfReplicaSpecs.*.replicas
        default: 1
  - groups: [kubeflow.org]
    kinds: [MPIJob]
    pods:
      - spec: spec.mpiReplicaSpecs.*.template.spec
        replicas: spec.mpiReplicaSpecs.*.replicas
        default: 1
        partial:
          - {unknown: sidecars, reason: the MPI operator may add an init container to the launcher}
  - groups: [kubeflow.org]
    kinds: [XGBoostJob]
    pods:
      - spec: spec.xgbReplicaSpecs.*.template.spec
        replicas: spec.xgbReplicaSpecs.*.replicas
        default: 1
  - groups: [kubeflow.org]
    kinds: [PaddleJob]
    pods:
      - spec: spec.paddleReplicaSpecs.*.template.spec
        replicas: spec.paddleReplicaSpecs.*.replicas
        default: 1
  - groups: [kubeflow.org]
    kinds: [JAXJob]
    pods:
      - spec: spec.jaxReplicaSpecs.*.template.spec
        replicas: spec.jaxReplicaSpecs.*.replicas
        default: 1
  - groups: [trainer.kubeflow.org]
    kinds: [TrainingRuntime, ClusterTrainingRuntime]
    pods:
      - spec: spec.template.spec.replicatedJobs[].template.spec.template.spec
        replicas:
          - spec.template.spec.replicatedJobs[].replicas
          - spec.template.spec.replicatedJobs[].template.spec.parallelism
        default: 1
        partial: each TrainJob sets nodes and resources on top of its runtime
  - groups: [trainer.kubeflow.org]
    kinds: [TrainJob]
    builtBy: the Kubeflow trainer
    resources: [spec.trainer.resourcesPerNode]
  - groups: [kubeflow.org]
    kinds: [Notebook]
    pods: [{spec: spec.template.spec, replicas: 1}]
  - groups: [kubeflow.org]
    kinds: [Experiment]
    objects: [spec.trialTemplate.trialSpec]
  - groups: [kubeflow.org]
    kinds: [PodDefault]
    # Injects containers into matching pods.
    resources: ["spec.initContainers[].resources", "spec.sidecars[].resources"]
  - groups: [serving.kserve.io]
    kinds: [InferenceService]
    # A component has the fields of a PodSpec and others, and is merged with a runtime.
    builtBy: KServe
    resources:
      - spec.*.model.resources
      - spec.*.containers[].resources
      - spec.predictor.sklearn.resources
      - spec.predictor.xgboost.resources
      - spec.predictor.tensorflow.resources
      - spec.predictor.pytorch.resources
      - spec.predictor.triton.resources
      - spec.predictor.onnx.resources
      - spec.predictor.huggingface.resources
      - spec.predictor.pmml.resources
      - spec.predictor.lightgbm.resources
      - spec.predictor.paddle.resources
    priorityClass: [spec.*.priorityClassName]
  - groups: [serving.kserve.io]
    kinds: [ServingRuntime, ClusterServingRuntime]
    # spec.containers are merged into a predictor; spec is not a PodSpec.
    builtBy: KServe
    resources: ["spec.containers[].resources"]
  - groups: [serving.kserve.io]
    kinds: [LLMInferenceService, LLMInferenceServiceConfig]
    pods:
      - spec: spec.template
        metadata: null
        replicas: spec.replicas
        partial: KServe merges the referenced configurations
      - spec: spec.worker
        metadata: null
        partial: KServe merges the referenced configurations
      - spec: spec.prefill.template
        metadata: null
        replicas: spec.prefill.replicas
        partial: KServe merges the referenced configurations
      - spec: spec.prefill.worker
        metadata: null
        partial: KServe merges the referenced configurations
      - spec: spec.router.scheduler.template
        metadata: null
        replicas: spec.router.scheduler.replicas
        partial: KServe merges the referenced configurations
