"""Gives each incarnation its own copy of a program's global variables.

`global_variables` finds them, `copying` copies their values, and `module_state` swaps the copies
in while the host runs.
"""
