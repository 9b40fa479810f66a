# bench/fuzz.py also runs a copy in which these charts are fetched from a local server.
remotes:
  https://charts.example/instance: charts/instance
  https://charts.example/web: charts/web
