"""Every type of argument that a search draws survives the round trip through a scenario file."""

import enum
from collections.abc import Callable, Sequence
from dataclasses import field, fields, is_dataclass, make_dataclass
from random import Random
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    Literal,
    NamedTuple,
    NewType,
    Union,
    get_args,
    get_origin,
)

import pytest
from annotated_types import Ge, Gt, Interval, Le, Len, Lt, MaxLen, MinLen, MultipleOf, Predicate

import splitbrain as sb
from splitbrain.protocols.canonical import describe_mutability, encode, to_json_data
from splitbrain.scenarios.reading.yaml import read_yaml, yaml_text
from splitbrain.scenarios.traffic.argument_syntax import parse_argument
from splitbrain.scenarios.traffic.drawn_arguments import ArgumentSampler
from splitbrain.scenarios.traffic.workload import parse_arguments, substitute_index
from splitbrain.sim.validation import FieldError
from tests.scenarios.traffic import node_aliases
from tests.scenarios.traffic.node_aliases import Peer as Imported

NODES = ("n1", "n2")
Ballot = NewType("Ballot", int)


class Side(enum.Enum):
    ON = 1  # YAML 1.1 reads `on` as true
    OFF = 2


class Mode(enum.Flag):
    READ = 1
    WRITE = 2
    READ_WRITE = 3
    APPEND = 4


class Swapped(enum.StrEnum):
    A = "B"
    B = "A"


@sb.message
class Box[T]:
    item: T
    others: tuple[T, ...]


class Named(NamedTuple):
    left: int


@sb.message
class Pair:
    left: int
    right: str = "r"


@sb.message
class Up:
    by: int


@sb.message
class Down:
    by: int


@sb.message
class Tree:
    children: tuple[Tree, ...]
    parent: Tree | None


LEAVES = (str, int, float, bool, bytes, Any, Side, Literal["no", 0], Ballot, Pair, Up | Down, Tree)
LEAVES += (Mode, Swapped, Literal[Side.ON, "on", b"on"], Box[int], Box[Side])


def random_type(rng, depth=0):
    if depth == 3 or rng.random() < 0.3:
        return rng.choice(LEAVES)
    one, other = random_type(rng, depth + 1), random_type(rng, depth + 1)
    record = make_dataclass(
        f"Record{rng.randrange(10**6)}", [("one", one), ("other", other)], frozen=True
    )
    collections = (tuple[one, ...], list[one], Sequence[one], frozenset[one], tuple[one, other])
    maps = (dict[int, one], sb.Map[str, one], sb.Map[rng.choice((Side, bool, Pair)), one])
    return rng.choice((*collections, *maps, one | None, one | other, one | other, record))


def has_type(value, annotation):
    """Check a value against an annotation, without the code under test."""
    origin, items = get_origin(annotation), get_args(annotation)
    if origin in (Union, UnionType):
        return any(has_type(value, item) for item in items)
    if origin is Literal:
        return value in items
    if origin is Box:
        return type(value) is Box and has_type((value.item, *value.others), tuple[items[0], ...])
    if origin in (dict, sb.Map):
        return type(value) is sb.Map and all(has_type(one, tuple[items]) for one in value.items())
    if origin is tuple and items[-1] is not ...:
        return type(value) is tuple and all(map(has_type, value, items, strict=False))
    if origin is not None:
        is_right = type(value) is (frozenset if origin is frozenset else tuple)
        return is_right and all(has_type(one, items[0]) for one in value)
    if is_dataclass(annotation) and annotation is not Tree and type(value) is annotation:
        return all(has_type(getattr(value, one.name), one.type) for one in fields(value))
    return annotation is Any or type(value) is {Ballot: int, None: NoneType}.get(
        annotation, annotation
    )


def sampler(seed=0, **options):
    return ArgumentSampler(Random(seed), NODES, 100 * sb.MS, **options)


def draw(operation, count=30, **options):
    drawing = sampler(**options)
    return [
        operation(**parse_arguments(operation, drawing.arguments(operation))) for _ in range(count)
    ]


@pytest.mark.parametrize("seed", range(10))
def test_drawn_arguments_have_their_type_after_the_round_trip(seed):
    rng = Random(seed)
    for _ in range(8):
        operation = make_dataclass("Call", [("argument", random_type(rng))], frozen=True)
        drawn = sampler(seed, varies_defaults=True, unusual_share=0.3).arguments(operation)
        stored = read_yaml(yaml_text({"with": drawn}).encode()).value["with"]
        call = operation(**parse_arguments(operation, stored))
        assert call == operation(**parse_arguments(operation, drawn))
        assert has_type(call, operation)
        assert describe_mutability(call) is None
        assert encode(call)
        assert to_json_data(call)


@sb.operation
class Move:
    step: Up | Down
    to: sb.NodeId
    route: tuple[tuple[sb.NodeId, str], ...]
    wait_us: int
    timeout: int = 4000
    hook: Callable[[], None] | None = None


def test_node_ids_are_told_from_other_strings():
    moves = draw(Move)
    assert {move.to for move in moves} == set(NODES)
    assert all(node in NODES and text not in NODES for move in moves for node, text in move.route)


Neighbour = sb.NodeId
Stamp = tuple[Ballot, Neighbour]
Label = str


@sb.operation
class Forward:
    near: Neighbour
    stamp: Stamp
    imported: Imported
    route: node_aliases.Route
    host: node_aliases.Host
    label: Label
    word: Literal["Neighbour"]


def test_aliases_of_node_ids_are_followed():
    for call in draw(Forward):
        assert {call.near, call.stamp[1], call.imported, *call.route, call.host} <= set(NODES)
        assert call.label not in NODES
        assert call.word == "Neighbour"


@pytest.mark.parametrize("other", [Any, sb.Map[str, int], tuple[sb.Map[str, int], ...]])
def test_a_drawn_message_is_not_read_as_a_map(other):
    operation = make_dataclass("Call", [("one", other | Up | tuple[Down, ...])], frozen=True)
    values = [call.one for call in draw(operation)]
    assert any(type(value) is Up for value in values)
    assert any(type(value) is tuple and type(value[0]) is Down for value in values)


def values_of(annotation, name="argument", count=300, **options):
    operation = make_dataclass("Call", [(name, annotation)], frozen=True)
    return [getattr(call, name) for call in draw(operation, count, **options)]


@pytest.mark.parametrize("seed", range(10))
def test_member_of_a_union_is_read_back_as_that_member(seed):
    rng = Random(seed)
    for _ in range(6):
        members = [random_type(rng, depth=2) for _ in range(3)]
        union = members[0] | members[1] | members[2]
        for member in get_args(union) if get_origin(union) in (Union, UnionType) else ():
            drawing = sampler(seed, unusual_share=0.3)
            where = drawing._field(Up, "by", depth=0, is_payload=None)
            written = drawing._member(union, member, where)
            stored = read_yaml(yaml_text({"with": written}).encode()).value["with"]
            meant = parse_argument(
                "by", member, sampler(seed, unusual_share=0.3)._value(member, where)
            )
            assert encode(parse_argument("by", union, stored)) == encode(meant)


@pytest.mark.parametrize(
    ("annotation", "types"),
    [
        (str | bytes, {str, bytes}),
        (float | int | bool, {float, int, bool}),
        (str | Side, {str, Side}),
        (tuple[int, ...] | frozenset[int], {tuple, frozenset}),
    ],
)
def test_every_member_of_a_union_occurs(annotation, types):
    assert set(map(type, values_of(annotation, count=30))) == types


def test_every_combination_of_flags_occurs():
    assert set(values_of(Mode)) == {Mode(bits) for bits in range(8)}


def test_members_of_an_enum_are_told_from_their_values():
    drawing = sampler()
    drawing.rng.choice = lambda members: members[0]
    operation = make_dataclass("Call", [("one", Swapped)], frozen=True)
    assert parse_arguments(operation, drawing.arguments(operation)) == {"one": Swapped.A}


def test_subclass_of_a_generic_record_has_its_type_arguments():
    @sb.operation
    class Count(Box[int]):
        pass

    assert {type(call.item) for call in draw(Count)} == {int}


def test_generic_and_recursive_aliases_are_drawn():
    aliases = {}
    exec("type Two[T] = tuple[T, T]\ntype Json = int | str | tuple[Json, ...]", aliases)
    assert {type(one) for pair in values_of(aliases["Two"][int]) for one in pair} == {int}
    assert set(map(type, values_of(aliases["Json"]))) == {int, str, tuple}


def test_field_of_a_process_may_name_a_later_class():
    source = """
@sb.contract()
@sb.process
class Desk:
    last: Receipt | None = sb.durable(None)
"""
    names = {"sb": sb}
    exec(compile(source, "desk.py", "exec", dont_inherit=True), names)
    assert names["Desk"]().last is None


def test_field_that_the_constructor_does_not_take_is_not_drawn():
    operation = make_dataclass(
        "Call", [("key", str), ("size", int, field(init=False))], frozen=True
    )
    assert parse_arguments(operation, sampler().arguments(operation)) == {"key": "v1"}


def test_most_numbers_are_small_and_some_are_unusual():
    numbers = values_of(int, unusual_share=0.3, near_state=[1001])
    assert sum(number in (1, 2, 3) for number in numbers) > len(numbers) / 2
    assert {0, -1, 1001, 65_536} <= set(numbers)


@pytest.mark.parametrize("annotation", [str, bytes, tuple[int, ...], sb.Map[str, int]])
def test_some_texts_and_collections_are_empty_or_long(annotation):
    lengths = set(map(len, values_of(annotation, unusual_share=0.3)))
    assert min(lengths) == 0
    assert max(lengths) >= 10


@pytest.mark.parametrize("name", ["wait_ms", "wait_s"])
def test_number_in_another_unit_may_be_negative_or_large(name):
    assert {-1, 65_536} <= set(values_of(int, name, unusual_share=0.5))


@pytest.mark.parametrize(("name", "annotation"), [("wait_us", int), ("wait", sb.Delay)])
def test_duration_may_be_zero_but_is_never_negative(name, annotation):
    drawn = values_of(annotation, name, unusual_share=0.5)
    assert min(min(one) if isinstance(one, tuple) else one for one in drawn) == 0
    assert all(one[0] <= one[1] for one in drawn if isinstance(one, tuple))


@pytest.mark.parametrize(
    ("annotation", "expected"),
    [
        (Annotated[int, Interval(ge=0, le=3)], {0, 1, 2, 3}),
        (Annotated[int, Gt(10), Lt(14)], {11, 12, 13}),
        (Annotated[int, Ge(-3), Le(-2)], {-3, -2}),
        (Annotated[int, MultipleOf(5), Gt(0), Le(15)], {5, 10, 15}),
        (Annotated[float, Gt(0), Le(1)], {0.25, 0.5, 0.75, 1.0}),
        (Annotated[int | None, Ge(1), Le(2)], {None, 1, 2}),
        (Annotated[int, Ge(0), Le(3), Predicate(lambda number: number % 2)], {1, 3}),
        (Annotated[frozenset[sb.NodeId | None], MaxLen(0)], {frozenset()}),
    ],
)
def test_all_values_within_narrow_limits_occur_and_no_others(annotation, expected):
    assert set(values_of(annotation, unusual_share=0.5)) == expected


@pytest.mark.parametrize("annotation", [str, bytes, list[int], frozenset[int], dict[int, int]])
def test_lengths_keep_their_limits(annotation):
    assert set(
        map(len, values_of(Annotated[annotation, Len(5, 6)], count=40, unusual_share=0.5))
    ) <= {5, 6}


def test_limits_that_no_value_keeps_are_reported():
    with pytest.raises(FieldError, match=r"Call\.argument.*limits"):
        values_of(Annotated[int, Gt(1), Lt(2)])


@pytest.mark.parametrize(
    ("name", "annotation"),
    [
        ("line", sb.Payload[int]),
        ("line", sb.Payload[Annotated[int, Le(5)]]),
        ("line", sb.Payload[Annotated[str, MinLen(1)]]),
        ("line", sb.Payload[str]),
        ("line", sb.Payload[Up]),
        ("line", sb.Payload[tuple[float, ...]]),
    ],
)
def test_payload_never_repeats_even_if_it_is_unusual(name, annotation):
    drawn = values_of(annotation, name, count=120, repeats_strings=True, unusual_share=0.5)
    assert len(set(drawn)) == len(drawn)


def test_declared_key_repeats_whatever_its_name():
    assert set(values_of(sb.Key[str], "value")) == {"v1", "v2", "v3"}


def test_members_of_a_union_with_the_same_fields_both_occur():
    assert {type(move.step) for move in draw(Move)} == {Up, Down}


def test_durations_and_defaults_keep_their_magnitude():
    assert {move.timeout for move in draw(Move)} == {4000}
    moves = draw(Move, varies_defaults=True)
    assert {move.timeout for move in moves} == {2000, 4000, 8000}
    assert min(move.wait_us for move in moves) == 50 * sb.MS


def test_undeclared_argument_repeats_unless_it_is_listed():
    put = make_dataclass("Put", [("key", str), ("value", str)], frozen=True)
    calls = draw(put, repeats_strings=True, payloads=["Append.value"])
    assert len({call.key for call in calls}) == len({call.value for call in calls}) == 3
    for listed in ("Put.value", "value"):  # a stored search may have either
        calls = draw(put, repeats_strings=True, payloads=[listed])
        assert len({call.key for call in calls}) == 3
        assert len({call.value for call in calls}) == len(calls)


def test_argument_that_cannot_be_drawn_is_named():
    with pytest.raises(FieldError, match=r"Call\.hook"):
        draw(make_dataclass("Call", [("hook", Callable[[], None])], frozen=True))


@pytest.mark.parametrize(
    ("annotation", "written", "expected"),
    [
        (bytes, "é", b"\xc3\xa9"),
        (bytes, [0, 255], b"\x00\xff"),
        (bytes | str, "a", "a"),
        (Up | Down, {"$": "Down", "by": 1}, Down(1)),
        (Pair, {"left": 1}, Pair(1, "r")),
        (Up | Any, {"by": 1}, Up(1)),
        (tuple[Up, ...] | Any, [{"by": 1}], (Up(1),)),
        (Up | sb.Map[str, bool], {"by": 7}, Up(7)),
        (Up | Any, {"$": "Up", "by": 1}, Up(1)),
        (Named | None, None, None),
        (str | Side, {"$": "Side", "$value": "on"}, Side.ON),
        (Literal[Side.ON], "on", Side.ON),
    ],
)
def test_written_argument_is_read(annotation, written, expected):
    assert parse_argument("argument", annotation, written) == expected


@pytest.mark.parametrize(
    ("annotation", "written"),
    [
        (bytes, [256]),
        (bytes, 3),
        (Up, {}),
        (Box[int], {"item": "a", "others": []}),
        (sb.Map[Side, int], {"up": 1}),
        (sb.Map[int, int], [1]),
        (Named, {"left": 1}),
        (Up, {"$": "Down", "by": 1}),
        (dict[int, int], {"a": 1}),
        (sb.Map[int, int], {"a": 1}),
        (sb.Map[str, str], {"$": "Named", "name": "a"}),
    ],
)
def test_invalid_argument_is_refused(annotation, written):
    with pytest.raises(FieldError):
        parse_argument("argument", annotation, written)


def test_number_of_a_call_is_put_into_nested_arguments():
    assert substitute_index((b"b{i}", Pair(1, "p{i}")), 7) == (b"b7", Pair(1, "p7"))


@pytest.mark.parametrize(
    ("annotation", "written", "expected"),
    [
        (sb.Map[int, str], {"1": "a"}, sb.Map({1: "a"})),
        (sb.Map[int, str], {"$": "Map", "1": "a"}, sb.Map({1: "a"})),
        (sb.Map[str, str] | sb.Map[int, str], {"$": "Map", "1": "a"}, sb.Map({1: "a"})),
        (sb.Map[str, int] | Up, {"by": 1}, Up(1)),
        (sb.Map[Side, int], {"on": 1}, sb.Map({Side.ON: 1})),
        (sb.Map[tuple[int, int], int], [[[1, 2], 3]], sb.Map({(1, 2): 3})),
        (sb.Map[str, int] | Up, {"$": "Map", "by": 1}, sb.Map({"by": 1})),
        (Up | sb.Map[str, int], {"other": 1}, sb.Map({"other": 1})),
    ],
)
def test_mapping_is_read_as_its_annotation_says(annotation, written, expected):
    assert parse_argument("argument", annotation, written) == expected
