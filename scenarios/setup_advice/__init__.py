"""What the front ends say about a scenario's settings. The runner does not use it."""
