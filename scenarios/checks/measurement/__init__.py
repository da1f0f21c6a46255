"""The metrics that a scenario can request, and the measures that every run has."""
