"""The checks of failure detectors."""
