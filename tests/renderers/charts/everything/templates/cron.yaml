{{- if .Values.cron.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-cron
spec:
  schedule: {{ .Values.cron.schedule | quote }}
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: cron
              image: {{ .Values.image }}
              resources:
                {{- toYaml .Values.cron.resources | nindent 16 }}
            - name: nightly
              image: {{ .Values.image }}
              resources:
                {{- .Values.nightly | nindent 16 }}
            - name: bare
              image: {{ .Values.image }}
{{- end }}
