"""A protocol may use what Python 3.15 offers, and gets one verdict with and without a trace."""

import ast
import sys
from importlib import import_module
from pathlib import Path
from random import Random

import pytest

import splitbrain as sb
from splitbrain.grpc_demo.codec import Codec, CodecError
from splitbrain.scenarios.traffic.argument_syntax import parse_argument
from splitbrain.scenarios.traffic.argument_types import field_types
from splitbrain.scenarios.traffic.drawn_arguments import ArgumentSampler

pytestmark = pytest.mark.moderate

HELPER = """\
import splitbrain as sb
Peer = sb.NodeId
ABSENT = sentinel("ABSENT")

@sb.message
class Note:
    number: int
"""
SOURCE = """\
from collections import namedtuple
from decimal import Decimal
from typing import TYPE_CHECKING, Annotated
from annotated_types import Gt
import splitbrain as sb
lazy from modern_helper import ABSENT, Note
if TYPE_CHECKING:
    from collections.abc import Generator, Mapping, Sequence
    from _typeshed import SupportsRead
    from modern_helper import Peer
    from splitbrain import Context
    Numbers = Sequence[int]

type Positive[T = int] = Annotated[T, Gt(0)]
type Pair[K, V = K] = tuple[K, V]
type Rows = Sequence[bool]
Point = namedtuple("Point", "x y")

@sb.message
class Box[T = int]:
    item: T

@sb.timer
class Tick:
    item: object = 0

@sb.observation
class Seen:
    item: object

@sb.operation
class Put:
    item: ARGUMENT

def is_up(state: Mapping[str, Node]) -> bool:
    return len(state.processes) < 100

def client(count: int, rows: Rows) -> Generator[Put, int]:
    yield Put(1)

@sb.contract(always=[is_up], callers=[client, Put])
@sb.process
class Node:
    me: sb.NodeId
    limit: Positive = 1
    weights: frozendict[str, int] = frozendict()
    owner: str | ABSENT = "n1"
    value: Mapping[str, SupportsRead[bytes]] = sb.volatile(sb.Map())

    def on_start(self, ctx: Context):
        ctx.set_timer(Tick(), after=sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx: Context, timer):
        pass

    @sb.on(Box)
    def receive(self, ctx: Context, src, message):
        pass

    @sb.on_operation(Put)
    def put(self, ctx: Context, id, op):
        result = None
        BODY
        ctx.reply(id, sb.ok(result))
"""
SCENARIO = {
    "protocol": "modern:Node",
    "nodes": 2,
    "duration": "1s",
    "workload": [{"at": "500ms", "node": "n1", "invoke": "Put", "with": {"item": 1}}],
    "checks": [{"always": {"that": "modern:is_up"}}],
}


@pytest.fixture(params=[""])
def write(request, tmp_path, monkeypatch):
    def write(body="pass", argument="int"):
        source = request.param + SOURCE.replace("BODY", body).replace("ARGUMENT", argument)
        (tmp_path / "modern.py").write_text(source)
        (tmp_path / "modern_helper.py").write_text(HELPER)
        return import_module("modern")

    monkeypatch.syspath_prepend(tmp_path)
    yield write
    for module in ("modern", "modern_helper"):
        sys.modules.pop(module, None)


with_both_kinds_of_annotations = pytest.mark.parametrize(
    "write", ["", "from __future__ import annotations\n"], indirect=True, ids=["deferred", "text"]
)


@with_both_kinds_of_annotations
def test_names_for_type_checkers_do_not_stop_a_campaign(write):
    module = write("self.value = self.value.set(self.me, op.item)")
    assert sb.campaign(module.Node, seeds=2, workers=1).verdict.verdict == "ok"


def test_a_handler_still_cannot_use_a_name_for_type_checkers(write):
    write("Mapping")
    with pytest.raises(sb.RunError, match="name 'Mapping' is not defined"):
        sb.run(SCENARIO)


def test_a_name_that_nothing_defines_is_refused(write):
    write(argument="Sequnce[int]")
    with pytest.raises(sb.ScenarioError, match="'Sequnce' is not defined"):
        sb.run(SCENARIO)


@with_both_kinds_of_annotations
@pytest.mark.parametrize(
    ("argument", "test"),
    [
        ("Positive", "type(x) is int and x > 0"),
        ("Positive[float]", "type(x) is float and x > 0"),
        ("Pair[bool]", "[*map(type, x)] == [bool, bool]"),
        ("Box", "type(x.item) is int"),
        ("Box[bool]", "type(x.item) is bool"),
        ("Numbers", "type(x) is tuple and all(type(one) is int for one in x)"),
        ("Rows", "type(x) is tuple and all(type(one) is bool for one in x)"),
        ("Peer", "x in ('n1', 'n2')"),
        ("Note", "type(x) is Note"),
        ("frozendict[int, bool]", "type(x) is frozendict and all(type(key) is int for key in x)"),
        ("ABSENT", "x is ABSENT"),
        ("bool | ABSENT", "x is ABSENT or type(x) is bool"),
    ],
)
def test_an_argument_is_drawn_from_its_type(write, argument, test):
    module = write(argument=argument)
    sampler = ArgumentSampler(Random(1), ("n1", "n2"), sb.MS)
    for _ in range(20):
        written = sampler.argument(module.Put, "item")
        value = parse_argument("item", field_types(module.Put)["item"], written)
        assert eval(test, vars(module) | {"x": value}), value


def test_parameters_are_parsed_by_their_types(write):
    module = write()
    parameters = {"limit": 3, "weights": {"a": 1}, "owner": "ABSENT"}
    node = sb.run({**SCENARIO, "parameters": parameters}).cluster.nodes["n1"].process
    assert (node.limit, repr(node.weights)) == (3, "frozendict({'a': 1})")
    assert node.owner is module.ABSENT


@with_both_kinds_of_annotations
def test_the_codec_finds_classes_and_sentinels_behind_a_lazy_import(write):
    module = write(argument="Sequence[int]")
    codec = Codec.for_process(module.Node)
    value = (module.Note(1), module.ABSENT, module.Put((1,)))
    assert codec.decode(codec.encode(value)) == value
    with pytest.raises(CodecError, match="has the wrong type"):
        codec.decode(codec.encode(module.Put(1)))


PLACES = [
    "self.value = VALUE",
    "self.value = sb.Map({'key': (VALUE,)})",
    "self.value = sb.Log([(VALUE,), 0])",
    "ctx.send('n2', Box(VALUE))",
    "ctx.send('n2', Box(sb.Map({'key': VALUE})))",
    "ctx.send('n2', Box((('n1', (1, 2)),) * 9 + (('n2', (1, VALUE)),)))",
    "ctx.set_timer(Tick(VALUE), after=sb.MS)",
    "ctx.observe(Seen(VALUE))",
    "result = VALUE",
]


@pytest.mark.parametrize("place", PLACES)
def test_a_frozendict_with_a_sentinel_is_accepted_with_and_without_a_trace(write, place):
    write(place.replace("VALUE", "frozendict({1: ABSENT, 'a': frozendict()})"))
    assert sb.run(SCENARIO, trace=True).passed and sb.run(SCENARIO, trace=False).passed


@pytest.mark.parametrize("value", ["Decimal(1)", "Point(1, 2)", "frozendict(a=object())"])
@pytest.mark.parametrize("place", PLACES)
def test_what_no_trace_can_hold_is_refused_without_a_trace_too(write, place, value):
    write(place.replace("VALUE", value))
    for trace in (True, False):
        with pytest.raises(sb.RunError, match=r"Decimal|Point|object"):
            sb.run(SCENARIO, trace=trace)


def test_only_one_module_evaluates_a_users_annotations():
    readers = set()
    package = Path(sb.__file__).parent
    for path in package.glob("**/*.py", recurse_symlinks=True):
        text = path.read_text()
        if "get_type_hints" in text or "get_annotations" in text:
            names = {
                getattr(node, key, "")
                for node in ast.walk(ast.parse(text))
                for key in ("id", "attr")
            }
            if names & {"get_type_hints", "get_annotations"}:
                readers.add(path.relative_to(package).as_posix())
    assert readers == {"protocols/hints.py"}
