"""The deterministic discrete-event simulator, with its checkers and model checker.

engine, time_buckets             the event loop, a SimPy environment
cluster/                         nodes, network and trace recording
links/, topology/                link models and network graphs
faults/                          fault plans, fault injection and the nemesis
trace/, history/                 reading event traces and client histories
check/                           checkers for the properties of a run
explore/                         explicit-state model checking
campaign/, testing/              parallel runs; Hypothesis strategies
rng, units                       RNG streams; parsing of quantities such as "150ms"
node_lists                       printing and parsing of lists such as "n1, n3–n7"
validation, notebook_html        errors for invalid input; HTML output for notebooks

Stable: the formats of traces and histories, and what docs/api.md lists.
Everything else is internal.
"""

if __name__ == "sim":  # imported by its release 0.1 name from the root of a checkout
    __path__[:] = [f"{__path__[0]}/../src/splitbrain/_old_names/sim"]
