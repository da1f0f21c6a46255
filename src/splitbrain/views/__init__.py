"""Presentations of a run: viewer, plots, SQL tables, notebook HTML and run folders.

README.md, beside this file, lists the modules in reading order.

Stable: only what docs/api.md lists. Everything else is internal.
"""
