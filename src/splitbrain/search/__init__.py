"""Finding and explaining failures: fuzzing, shrinking, root-cause analysis, model checking.

README.md, beside this file, lists the modules in reading order.

Stable: only what docs/api.md lists. Everything else is internal.
"""
