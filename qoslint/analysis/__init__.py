"""Analyses of evaluated clusters that the checks build on."""
