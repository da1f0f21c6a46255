"""Measures the CPU seconds to the first violation, in a commit and in the working tree.

A seed that is cheaper but weaker finds bugs no sooner, so the cost of a seed alone says little.
"""
