"""Distributed protocols, written as event handlers over immutable state, without I/O.

Protocol authors use :mod:`splitbrain.protocols.api` (decorators and the handler context),
:mod:`splitbrain.protocols.values` (time units, logs and maps) and
:mod:`splitbrain.protocols.client` (operation outcomes). Runtimes and unit tests use
:mod:`splitbrain.protocols.step`.

Stable: what docs/api.md lists, and the protocols as the manual describes them.
Everything else is internal.
"""

if __name__ == "protocols":  # imported under its release 0.1 name, from the root of a checkout
    __path__[:] = [f"{__path__[0]}/../src/splitbrain/_old_names/protocols"]
