"""The checks and metrics of atomic commit and isolation."""
