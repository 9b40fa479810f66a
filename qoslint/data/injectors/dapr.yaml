# The Dapr sidecar. It has no default resources; each annotation sets one value.
name: dapr
product: Dapr
versions: "1.18"
sources:
  - https://github.com/dapr/dapr/blob/d8450742/pkg/injector/patcher/sidecar.go
  - https://github.com/dapr/dapr/blob/d8450742/pkg/injector/patcher/sidecar_patcher.go
  - https://github.com/dapr/dapr/blob/d8450742/pkg/injector/patcher/sidecar_container.go
  - https://github.com/dapr/dapr/blob/d8450742/charts/dapr/charts/dapr_sidecar_injector/values.yaml
selection:
  - {inject: false, containers: [daprd]}
  - {inject: true, annotations: ["dapr.io/enabled in (true,True,TRUE,yes,Yes,YES,on,On,ON,y,Y,t,T,1)"]}
unsupported:
  - annotations: ["dapr.io/inject-pluggable-components in (true,True,TRUE,yes,Yes,YES,on,On,ON,y,Y,t,T,1)"]
    reason: containers of pluggable components are added too
empty: unset
containers:
  - name: daprd
    in: containers
    at: last
    when:
      - annotations: ["dapr.io/enable-native-sidecar notin (true,True,TRUE,yes,Yes,YES,on,On,ON,y,Y,t,T,1)"]
    annotations: &annotations
      dapr.io/sidecar-cpu-request: requests.cpu
      dapr.io/sidecar-cpu-limit: limits.cpu
      dapr.io/sidecar-memory-request: requests.memory
      dapr.io/sidecar-memory-limit: limits.memory
  - name: daprd
    in: initContainers
    at: last
    restartPolicy: Always
    when:
      - annotations: ["dapr.io/enable-native-sidecar in (true,True,TRUE,yes,Yes,YES,on,On,ON,y,Y,t,T,1)"]
    annotations: *annotations
