"""Selects the steps of a trace that led to a violation."""
