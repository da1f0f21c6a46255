"""A message with ``depends_on`` waits only for the writes to those fields, in every runtime."""

from __future__ import annotations

import pytest

pytest.importorskip("msgspec")

import splitbrain as sb
from splitbrain.protocols.api import MS
from splitbrain.protocols.message_dependencies import dependencies_of
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import always
from splitbrain.sim.validation import FieldError
from tests.runtimes import HostRuntime, runtime  # noqa: F401 (a fixture)

pytestmark = pytest.mark.moderate


@sb.message
class Ordinary:
    pass


@sb.message(depends_on=("term",))
class AfterTerm:
    pass


@sb.message(depends_on=())
class AtOnce:
    pass


@sb.message
class AfterTermSubclass(AfterTerm):
    pass


@sb.message(depends_on=("trem",))
class Misspelt:
    pass


MESSAGES = {cls.__name__: cls for cls in (Ordinary, AfterTerm, AtOnce, AfterTermSubclass, Misspelt)}


@sb.operation
class Do:
    increment: str = ""
    send: tuple[str, ...] = ()


@sb.observation
class Got:
    name: str


@sb.process
class Writer:
    me: sb.NodeId
    term: int = sb.durable(0)
    data: int = sb.durable(0)

    @sb.on_operation(Do)
    def do(self, ctx, id, op):
        if op.increment == "term":
            self.term += 1
        if op.increment == "data":
            self.data += 1
        for name in op.send:
            ctx.send("n2", MESSAGES[name]())
        ctx.reply(id, sb.ok())

    @sb.on(*MESSAGES.values())
    def receive(self, ctx, src, message):
        ctx.observe(Got(type(message).__name__))


@sb.process
class Outer:
    me: sb.NodeId
    term: int = sb.durable(0)
    writer: Writer = sb.inner(lambda outer: Writer(me=outer.me))

    @sb.on_operation(Do)
    def do(self, ctx, id, op):
        if op.increment == "outer term":
            self.term += 1
        self.writer.do(sb.inner_context(self, "writer", ctx), id, op)


def arrivals(made, script, crash_ms=None):
    """Invoke each (ms, operation) at n1. Return when n2 gets what; a link takes 5 ms."""
    for ms, operation in script:
        made.at(ms * MS, lambda operation=operation: made.invoke("n1", operation))
    if crash_ms:
        made.at(crash_ms * MS, lambda: made.crash("n1"))
    made.run_until(500 * MS)
    return [(at // MS, seen.name) for at, _, seen in made.told]


def pair(cls=Writer):
    return {"n1": cls(me="n1"), "n2": cls(me="n2")}


def test_declared_message_overtakes_a_write_to_another_field(runtime):  # noqa: F811
    script = [(10, Do("data", ("Ordinary", "AfterTerm", "AfterTermSubclass")))]
    assert arrivals(runtime(pair(), sync_us=100 * MS), script) == [
        (15, "AfterTerm"),
        (115, "Ordinary"),
        (115, "AfterTermSubclass"),
    ]


def test_declared_message_waits_for_its_field_but_not_for_later_writes(runtime):  # noqa: F811
    # The fsync of `term` ends at 110 ms, and that of `data` at 210 ms.
    script = [(10, Do("term")), (20, Do("data", ("Ordinary", "AfterTerm", "AtOnce")))]
    assert arrivals(runtime(pair(), sync_us=100 * MS), script) == [
        (25, "AtOnce"),
        (115, "AfterTerm"),
        (215, "Ordinary"),
    ]


def test_declared_message_waits_for_the_last_write_to_its_field(runtime):  # noqa: F811
    script = [(10, Do("term", ("AfterTerm",))), (20, Do("term")), (30, Do("", ("AfterTerm",)))]
    made = runtime(pair(), sync_us=100 * MS)
    assert arrivals(made, script) == [(115, "AfterTerm"), (215, "AfterTerm")]


def test_crash_discards_only_the_messages_that_still_wait(runtime):  # noqa: F811
    script = [(10, Do("term", ("AfterTerm", "AtOnce")))]
    assert arrivals(runtime(pair(), sync_us=100 * MS), script, crash_ms=50) == [(15, "AtOnce")]


def test_inner_process_declares_its_own_fields(runtime):  # noqa: F811
    script = [(10, Do("outer term", ("AfterTerm",))), (200, Do("term", ("AfterTerm",)))]
    made = runtime(pair(Outer), sync_us=100 * MS)
    assert arrivals(made, script) == [(15, "AfterTerm"), (305, "AfterTerm")]


def test_misspelt_field_is_an_error(runtime):  # noqa: F811
    with pytest.raises(
        Exception, match=r"names 'trem', expected: .* \(durable fields: term, data\)"
    ):
        arrivals(runtime(pair(), sync_us=100 * MS), [(10, Do("data", ("Misspelt",)))])


def test_real_node_sends_declared_messages_while_it_compacts_its_log(tmp_path, monkeypatch):
    pytest.importorskip("google_crc32c", reason="its disk needs the extra grpc")
    made = HostRuntime(tmp_path, pair(), sync_us=100 * MS)
    store, compactions = made.hosts["n1"].store, []
    is_due = property(lambda self: self is store and not compactions)
    monkeypatch.setattr(type(store), "compaction_due", is_due)
    monkeypatch.setattr(store, "compact", lambda: compactions.append(True))
    # The compaction lasts until 100 ms. Only then does the fsync of both writes begin.
    script = [(10, Do("data", ("AfterTerm",))), (20, Do("term", ("AfterTerm",)))]
    try:
        assert arrivals(made, script) == [(15, "AfterTerm"), (205, "AfterTerm")]
    finally:
        made.close()


def test_single_name_is_refused_in_place_of_a_tuple():
    with pytest.raises(TypeError, match="depends_on 'term' is invalid"):
        sb.message(depends_on="term")


def test_message_without_a_declaration_depends_on_everything():
    assert dependencies_of(Writer(me="n1"), Ordinary()) is None


def model_that_sends(name, **bounds):
    holds = always("terms are small", lambda state: all(p.term < 2 for _, p in state.items()))
    operations = {"n1": [Do("term", (name,))]}
    return Model(nodes=pair(), operations=operations, properties=(holds,), **bounds)


@pytest.mark.parametrize("bounds", [{"crashes": 1}, {"network": "fifo"}])
def test_model_checker_refuses_a_declared_message_with_crashes_or_fifo_links(bounds):
    assert explore(model_that_sends("Ordinary", **bounds)).verdict.verdict == "ok"
    with pytest.raises(FieldError, match="AfterTerm declares depends_on"):
        explore(model_that_sends("AfterTerm", **bounds))


def test_model_checker_accepts_a_declared_message_if_nothing_can_reveal_the_difference():
    assert explore(model_that_sends("AfterTerm")).verdict.verdict == "ok"
