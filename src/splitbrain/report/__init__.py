"""Text reports of runs, campaigns and model-checking results for the terminal.

Stable: only what docs/api.md lists. Everything else is internal.
"""
