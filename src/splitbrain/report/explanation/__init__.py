"""Explains a failure: the property, the witness operations and the steps that led to it.

Start with `explainer`, which computes an explanation, and `model`, which defines it.
"""
