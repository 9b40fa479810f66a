# Pod usage before the system daemons start to grow.
usage:
  shop/Deployment/api: {memory: 900Mi}
  ingress/Deployment/ingress-nginx: {memory: 780Mi}
  batch/Deployment/batch-import: {memory: 1600Mi}
  monitoring/DaemonSet/metrics-agent: {memory: 400Mi}
  shop/StatefulSet/redis-cache: {memory: 1342Mi}
  monitoring/DaemonSet/log-shipper: {memory: 300Mi}
