"""Helm releases that Fleet, k3s and helmfile declare."""
