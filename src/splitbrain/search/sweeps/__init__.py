"""Parameter sweeps: run a scenario under many settings, and tabulate the results."""
