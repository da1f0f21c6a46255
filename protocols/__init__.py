"""Distributed protocols, written as event handlers over immutable state, without I/O.

README.md, beside this file, lists the modules in reading order.

Stable: what docs/api.md lists, and the protocols as the manual describes them.
Everything else is internal.
"""

if __name__ == "protocols":  # imported under its release 0.1 name, from the root of a checkout
    __path__[:] = [f"{__path__[0]}/../src/splitbrain/_old_names/protocols"]
