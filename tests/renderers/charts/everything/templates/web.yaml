{{- /* A comment over
       several lines: {{ not an action */ -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-web
  labels:
    {{- include "everything.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations:
        checksum/config: {{ include (print $.Template.BasePath "/config.yaml") . | sha256sum }}
    spec:
      initContainers:
        - name: wait
          image: {{ .Values.image | quote }}
          command:
            - sh
            - -c
            - |
              # looks: like a key
              memory: {{ .Values.web.resources.limits.memory }}
      containers:
        - name: web
          image: {{ .Values.image }}
          {{- with .Values.web.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        - name: logger
          image: {{ .Values.image }}
          resources: {{ .Values.logger.resources | toJson }}
        {{- range .Values.sidecars }}
        - name: {{ .name }}
          image: {{ $.Values.image }}
          resources:
            limits:
              memory: {{ .memory }}
        {{- end }}
        {{ if eq .Values.global.tier "gold" -}}
        - name: gold
          image: {{ tpl "{{ .Values.image }}" . }}
          resources: {{- tpl "{limits: {memory: {{ .Values.imported.memory }}}}" . | nindent 12 }}
        {{- end }}
        - name: shallow
          image: {{ .Values.image }}
          resources:
          {{- toYaml .Values.indented.resources | nindent 10 }}
