"""Runs a Python command line in this interpreter, as if it were a process of its own."""
