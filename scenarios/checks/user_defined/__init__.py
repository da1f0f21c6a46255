"""Adapts the functions, models and properties that users write to checks and metrics."""
