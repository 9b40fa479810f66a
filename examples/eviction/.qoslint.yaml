nodes:
  - eks/m6i.large
