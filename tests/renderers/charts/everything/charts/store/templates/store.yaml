apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-{{ .Chart.Name }}
  labels: {tier: {{ .Values.global.tier }}}
spec:
  selector: {}
  serviceName: store
  template:
    spec:
      containers:
        - name: store
          image: registry.example.com/store:1
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
        - name: exporter
          image: registry.example.com/exporter:1
          resources:
            limits:
              memory: {{ .Values.exporterMemory | default "24Mi" }}
