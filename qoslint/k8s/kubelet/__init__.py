"""Kubelet configuration, node allocatable, cgroups and OOM scores."""
