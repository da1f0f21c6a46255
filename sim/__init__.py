"""The deterministic discrete-event simulator, with its checkers and model checker.

README.md, beside this file, lists the modules in reading order.

Stable: the formats of traces and histories, and what docs/api.md lists.
Everything else is internal.
"""

if __name__ == "sim":  # imported by its release 0.1 name from the root of a checkout
    __path__[:] = [f"{__path__[0]}/../src/splitbrain/_old_names/sim"]
