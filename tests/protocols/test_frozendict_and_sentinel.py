"""``frozendict`` and ``sentinel`` are values: in digests, in traces and in the codec."""

import builtins
import json
from random import Random

import pytest

import splitbrain as sb
from splitbrain.grpc_demo.codec import Codec, CodecError
from splitbrain.protocols.canonical import DEEP_CHECKS, encode, to_json_data
from splitbrain.protocols.values import in_order
from splitbrain.sim.cluster.state_diff import apply_delta, compute_delta
from splitbrain.sim.explore.symmetry import rename_nodes

frozendict = builtins.frozendict  # ruff checks this file as Python 3.14
MISSING = builtins.sentinel("MISSING")
DELETED = builtins.sentinel("DELETED")


@sb.message
class Tagged:
    tags: frozendict[str, int]
    last: int | MISSING


@sb.process
class Node:
    me: sb.NodeId


def random_value(rng, depth=3):
    kind = rng.choice(("leaf", "frozendict", "frozendict", "map", "tuple", "set", "message"))
    if depth == 0 or kind == "leaf":
        return rng.choice((0, 1, 2**70, "MISSING", "", None, MISSING, DELETED, b"x"))
    if kind == "message":
        return Tagged(frozendict(a=rng.randrange(3)), rng.choice((1, MISSING)))
    items = [random_value(rng, depth - 1) for _ in range(rng.randrange(4))]
    if kind in ("tuple", "set"):
        return tuple(items) if kind == "tuple" else frozenset(items)
    keys = rng.sample(("a", "b", "~set", 7, None, MISSING, DELETED), len(items))
    return (frozendict if kind == "frozendict" else sb.Map)(zip(keys, items, strict=True))


def test_the_codec_restores_any_value_with_its_types_and_its_order():
    rng, codec = Random(1), Codec.for_process(Node)
    for _ in range(400):
        value = random_value(rng)
        assert DEEP_CHECKS[type(value)](value) is None
        restored = codec.decode(codec.encode(value))
        assert restored == value and encode(restored) == encode(value)


def test_a_trace_restores_any_value_from_its_deltas():
    rng, old = Random(2), frozendict()
    for _ in range(400):
        new = frozendict({key: item for key, item in old.items() if rng.random() < 0.8})
        new |= {rng.choice(("a", "b", 7, None, MISSING)): random_value(rng, 2)}
        delta = json.loads(json.dumps(compute_delta(old, new)))
        assert apply_delta(to_json_data(old), delta) == to_json_data(new)
        old = new


def test_a_delta_holds_only_the_changed_keys():
    delta = compute_delta(frozendict(a=1, b=2, c=3), frozendict(a=1, b=MISSING))
    assert delta == {"~set": {"b": {"~": {"$": "MISSING"}}}, "~del": ["c"]}


def test_values_that_a_handler_can_tell_apart_have_different_encodings():
    mappings = (frozendict(a=1, b=2), frozendict(b=2, a=1), sb.Map({"a": 1, "b": 2}))
    values = (*mappings, ("a", 1, "b", 2), MISSING, DELETED, "MISSING")
    assert len({encode(value) for value in values}) == len(values)
    assert len({Codec.for_process(Node).encode(value) for value in values}) == len(values)


def test_both_have_an_order():
    assert in_order({MISSING, DELETED, 1}) == (1, DELETED, MISSING)
    assert in_order({frozendict(a=2), frozendict(a=1)}) == (frozendict(a=1), frozendict(a=2))


def test_symmetry_renames_the_nodes_in_a_frozendict():
    assert rename_nodes(frozendict(n1="n2"), {"n1": "n2", "n2": "n1"}) == frozendict(n2="n1")


@pytest.mark.parametrize(
    "message",
    [Tagged(frozendict(a="1"), 1), Tagged(sb.Map({"a": 1}), 1), Tagged(frozendict(), DELETED)],
)
def test_the_decoder_checks_both_against_the_annotations(message):
    codec = Codec.for_process(Node)
    with pytest.raises(CodecError, match="has the wrong type"):
        codec.decode(codec.encode(message))


def test_the_codec_refuses_a_sentinel_that_the_other_side_could_not_restore():
    codec = Codec.for_process(Node)
    with pytest.raises(CodecError, match="MISSING is not known"):
        codec.encode(builtins.sentinel("MISSING"))
    with pytest.raises(CodecError, match="unknown sentinel"):
        Codec([]).decode(codec.encode(MISSING))
