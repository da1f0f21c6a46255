"""What the front ends say about a scenario's settings. No run or verdict depends on it."""
