"""Fuzzing campaigns: run a scenario with many seeds, and store and summarize the results."""
