# Written by `qoslint snapshot`. Run it again instead of editing this file.
snapshotVersion: 1
date: "2026-12-21"
kubernetes: "1.36"
window: 14d
usage:
  shop/Deployment/web/app: {memory: 504Mi, cpu: 180m, resident: 488Mi, days: 14, oomKills: 0}
  shop/Deployment/worker/app: {memory: 200Mi, cpu: 40m, resident: 192Mi, days: 14, oomKills: 0}
