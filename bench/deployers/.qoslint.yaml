remotes:
  https://charts.example/web: charts/web
