"""Text reports of runs, campaigns and model-checking results for the terminal.

README.md, beside this file, lists the modules in reading order.

Stable: only what docs/api.md lists. Everything else is internal.
"""
