"""Runs a scenario again: with fewer faults, to confirm a program's failure, or under the tracer."""
