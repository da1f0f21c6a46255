"""Errors are attributed to the innermost line of user code."""

from __future__ import annotations

import inspect
import json
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain._runtime.error_attribution import RunError, error_location, innermost, is_user_code
from splitbrain.protocols.api import MS, Context, on_timer, process, timer, volatile
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from tests.sim.talkers import mesh


@timer
class Do:
    what: str


@process
class Clumsy:
    """A process with the bug selected by ``first``."""

    first: str
    items: tuple[int, ...] = volatile(())

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Do(self.first), after=MS)

    @on_timer(Do)
    def do(self, ctx: Context, t: Do) -> None:
        getattr(self, t.what)(ctx)

    def raises(self, ctx: Context) -> None:
        self._helper({})  # the innermost line is in there

    def _helper(self, known: dict[str, int]) -> int:
        return known["nope"]  # LINE raises

    def in_library(self, ctx: Context) -> None:
        json.loads("{")  # LINE in_library

    def undeclared(self, ctx: Context) -> None:
        self.itmes = (1,)  # type: ignore[attr-defined]  # LINE undeclared

    def mutable(self, ctx: Context) -> None:
        self.items = [1]  # type: ignore[assignment]  # LINE mutable

    def no_delay(self, ctx: Context) -> None:
        ctx.set_timer(Do("x"), after=0.5)  # type: ignore[arg-type]  # LINE no_delay

    def unknown(self, ctx: Context) -> None:
        ctx.send("n9", Do("x"))  # LINE unknown

    def leaves(self, ctx: Context) -> None:
        raise SystemExit(1)  # LINE leaves


def line_of(what: str) -> int:
    with open(__file__, encoding="utf-8") as file:
        return next(n for n, line in enumerate(file, 1) if line.endswith(f"  # LINE {what}\n"))


@pytest.mark.parametrize("traced", [False, True])
@pytest.mark.parametrize(
    "what", ["raises", "in_library", "undeclared", "mutable", "no_delay", "unknown", "leaves"]
)
def test_error_names_the_offending_line(what: str, traced: bool) -> None:
    cluster = Cluster(seed=1, topology=mesh(1), recorder=Recorder() if traced else None)
    cluster.add("n1", Clumsy(first=what))
    cluster.start()
    with pytest.raises(RunError, match=r"node n1, t = 1000 µs") as caught:
        cluster.run_until(2 * MS)
    place = caught.value.place
    assert place.startswith(f"{__file__}:{line_of(what)}, in ")
    assert caught.value.__notes__ == [f"at {place}"]  # pytest and Python show it


def test_missing_handler_is_attributed_to_the_process_class() -> None:
    cluster = Cluster(seed=1, topology=mesh(1))
    cluster.add("n1", Clumsy(first="mutable"))
    cluster.start()
    cluster.nodes["n1"].ctx.send("n1", Do("x"))
    with pytest.raises(RunError, match="no handler for the message") as caught:
        cluster.run_until(0)
    assert caught.value.place.endswith(", in Clumsy")


def test_innermost_returns_the_original_exception() -> None:
    first, second = KeyError(1), ValueError(2)
    second.__cause__ = first
    assert innermost(second) is first


@sb.message
class Greeting:
    pass


@sb.process
class Listener:
    @sb.on(Greeting)
    def receive_greeting(self, ctx: sb.Context, src: sb.NodeId, m: Greeting) -> None:
        pass


@sb.process
class TwoListeners:
    first: Listener = sb.inner(lambda _: Listener())
    second: Listener = sb.inner(lambda _: Listener())


def test_ambiguous_receiver_is_attributed_to_user_code() -> None:
    node, event = TwoListeners(), sb.Receive("n2", Greeting())
    with pytest.raises(sb.ProtocolError, match="could be for first or second") as caught:
        sb.step(node, event)
    assert error_location(caught.value, node, event).endswith(", in TwoListeners")


def test_a_virtual_environment_inside_the_checkout_is_not_user_code():
    root = Path(inspect.getfile(Context)).parents[1]
    assert not is_user_code(str(root / ".venv/lib/python3.11/site-packages/library/core.py"))
    assert is_user_code(str(root / "protocols" / "gossip.py"))
