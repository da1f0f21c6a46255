"""Tuning failure detectors on a network recording.

Stable: only what docs/api.md lists. Everything else is internal.
"""
