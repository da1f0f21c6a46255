"""Presentations of a run: viewer, plots, SQL tables, notebook HTML and run folders.

Stable: only what docs/api.md lists. Everything else is internal.
"""
