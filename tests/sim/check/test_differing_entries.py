"""Comparing only what deltas name gives the same count as comparing everything."""

from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.check.differing_entries import DifferingEntries
from splitbrain.sim.trace.replay import apply_delta_in_place

NODES = ("n1", "n2", "n3")
KEYS = st.sampled_from("abc")
MAP_DELTAS = st.one_of(
    st.dictionaries(KEYS, st.integers(0, 1)),
    st.builds(lambda key, value: {"~set": {key: {"=": value}}}, KEYS, st.integers(0, 1)),
    st.builds(lambda key: {"~set": {}, "~del": [key]}, KEYS),
)
RECORD_DELTAS = st.one_of(
    MAP_DELTAS.map(lambda delta: {"~fields": {"map": delta}}),
    st.sets(KEYS).map(lambda items: {"~fields": {"set": sorted(items)}}),
)


@given(st.lists(st.lists(st.tuples(st.sampled_from(NODES), RECORD_DELTAS), max_size=3)))
def test_count_follows_the_deltas(instants):
    values = {node: {"$": "Record", "map": {}, "set": []} for node in NODES}
    differing = DifferingEntries()
    differing.update(values, [None])
    for steps in instants:
        for node, delta in steps:
            values[node] = apply_delta_in_place(values[node], delta)
        differing.update(values, [delta for _, delta in steps])
        keys = sum(len({one["map"].get(key) for one in values.values()}) > 1 for key in "abc")
        items = sum(len({key in one["set"] for one in values.values()}) > 1 for key in "abc")
        assert differing.count() == keys + items
        assert bool(differing) == (keys + items > 0)


def test_patch_reads_only_the_keys_that_it_names():
    values = {"n1": {"a": 0, "b": 0}, "n2": {"a": 0, "b": 0}}
    differing = DifferingEntries()
    differing.update(values, [None])
    values["n1"] |= {"a": 1, "b": 1}
    differing.update(values, [{"~set": {"a": {"=": 1}}}])
    assert differing.count() == 1
