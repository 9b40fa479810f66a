apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-packed
spec:
  containers:
    - name: packed
      image: registry.example.com/packed:1
      resources:
        limits:
          memory: {{ .Values.size }}
    - name: mapped
      image: registry.example.com/packed:1
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
