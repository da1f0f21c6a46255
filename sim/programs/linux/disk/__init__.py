"""Keeps a traced program's real files and their model on the host's disk equal."""
