"""Confined and recorded access to the files of a work tree."""
