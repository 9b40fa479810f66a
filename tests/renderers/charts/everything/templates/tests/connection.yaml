apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-test
  annotations:
    helm.sh/hook: test
spec:
  containers:
    - name: probe
      image: {{ .Values.image }}
      resources:
        requests:
          memory: 8Mi
