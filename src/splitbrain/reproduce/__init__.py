"""Reproductions of published results.

`registry` lists the reproductions and `comparison_table` compares measured with published values.
Each other module covers one paper or topic.

Stable: only what docs/api.md lists. Everything else is internal.
"""
