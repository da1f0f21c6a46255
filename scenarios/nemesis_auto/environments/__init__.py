"""Turns the environment that a seed has drawn into its load and its faults.

:mod:`splitbrain.scenarios.reading.environments` explains what an environment is, and chooses it.
All times here are multiples of the time scale. A dimension that the assumptions or an override rule
out has no effect, and is then not named in a report.
"""
