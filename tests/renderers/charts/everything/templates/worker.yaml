apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-worker
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-worker
spec:
  selector: {}
  serviceName: worker
  template:
    {{- include "everything.pod" . | nindent 4 }}
---
{{ include "library.deployment" (dict "name" "shared" "resources" .Values.helpers "root" .) }}
