apiVersion: v1
kind: List
items:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: nightly}
  spec:
    schedule: "0 3 * * *"
    jobTemplate:
      spec:
        template:
          spec:
            restartPolicy: Never
            containers:
            - name: job
              image: registry.example/job:1
              resources:
                limits: {cpu: 200m, memory: 256Mi}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: hourly}
  spec:
    schedule: "0 * * * *"
    jobTemplate:
      spec:
        template:
          spec:
            restartPolicy: Never
            containers:
            - name: job
              image: registry.example/job:1
              resources:
                limits: {cpu: 200m, memory: 256Mi}
