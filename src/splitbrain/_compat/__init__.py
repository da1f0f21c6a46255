"""Backward compatibility: module paths and names of earlier releases.

Stable: the former paths and names in its tables, but none of its own modules.
"""
