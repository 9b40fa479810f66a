apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-config
  namespace: {{ .Release.Namespace }}
data:
  random: {{ randAlphaNum 16 | quote }}
  kubernetes: {{ .Capabilities.KubeVersion.Version }}
  known: {{ .Capabilities.APIVersions.Has "example.com/v1" | quote }}
  found: {{ lookup "v1" "Secret" .Release.Namespace "none" | toJson | quote }}
  bytes: {{ .Values.bytes | quote }}
  whole: {{ .Values.bytes | int64 | quote }}
  required: {{ required "a key is needed" .Values.config.key }}
  plain: |-
    {{- .Files.Get "files/plain.txt" | nindent 4 }}
  embedded.yaml: |
    resources:
      limits:
        memory: {{ .Values.worker.memory }}
  {{- (.Files.Glob "files/*.json").AsConfig | nindent 2 }}
