"""Finding and explaining failures: fuzzing, shrinking, root-cause analysis, model checking.

Stable: only what docs/api.md lists. Everything else is internal.
"""
