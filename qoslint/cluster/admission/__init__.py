"""Admission of each workload's pods, and their QoS classes and OOM scores."""
