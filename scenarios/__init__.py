"""Scenario files: parsing, validation, running and checking, plus the bundled scenarios.

README.md, beside this file, lists the modules in reading order.

Stable: the keys of scenario files, the bundled names, and what docs/api.md lists.
Everything else is internal.
"""

if __name__ == "scenarios":  # imported under its 0.1 name from the root of a checkout
    __path__[:] = [f"{__path__[0]}/../src/splitbrain/_old_names/scenarios"]
