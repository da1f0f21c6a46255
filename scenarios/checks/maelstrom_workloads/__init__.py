"""The checks of Maelstrom's workloads."""
