"""Properties of gossip. Each fails only under a default of 2.0."""


def all_or_none_know(state):
    return len({bool(node.known) for node in state.processes}) == 1


def nothing_spreads_late(state):
    """Only a calm goes beyond the two seconds that the scenarios last."""
    is_late = state.local_time("n1") > 2_000_000
    return not is_late or sum(bool(node.known) for node in state.processes) <= 1
