apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}
spec:
  containers:
    - name: web
      image: registry.example/web:1
      resources: {{- toYaml .Values.resources | nindent 8 }}
