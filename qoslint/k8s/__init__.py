"""A pure port of Kubernetes logic: no I/O, standard library only."""
