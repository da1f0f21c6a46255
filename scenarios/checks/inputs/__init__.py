"""What the checks read from a run: its records, calls, links and the start of its deadlines."""
