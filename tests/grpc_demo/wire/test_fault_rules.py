"""Network fault rules: partitions, loss, duplication, delays and holds."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

import pytest

from splitbrain.grpc_demo.wire.fault_rules import Wire, WireRule

pytestmark = pytest.mark.moderate


class Later:
    def __init__(self) -> None:
        self.calls: list[tuple[int, Callable[[], None]]] = []

    def __call__(self, delay_us: int, call: Callable[[], None]) -> None:
        self.calls.append((delay_us, call))


def sent(wire: Wire, count: int = 1, src: str = "n1", dst: str = "n2") -> int:
    got: list[int] = []
    for number in range(count):
        wire.send(src, dst, lambda number=number: got.append(number))  # type: ignore[misc]
    return len(got)


def test_without_rules_everything_passes() -> None:
    wire = Wire(Random(1), Later())
    assert sent(wire, 100) == 100
    assert not wire.is_cut("n1", "n2")
    assert not wire.counts


def test_partition_rule_is_one_way() -> None:
    wire = Wire(Random(1), Later())
    wire.set_rules([WireRule(frozenset({"n1"}), frozenset({"n2", "n3"}), cut=True)])
    assert sent(wire) == 0
    assert sent(wire, src="n2", dst="n1") == 1
    assert sent(wire, dst="n4") == 1
    assert wire.is_cut("n1", "n3")
    assert not wire.is_cut("n3", "n1")
    assert wire.counts["cut"] == 2
    wire.set_rules([])
    assert sent(wire) == 1


def test_loss_and_duplication_happen_with_their_probability() -> None:
    """10,000 messages, binomial: the standard deviation is at most 50, so 5 of them are 250."""
    wire = Wire(Random(1), Later())
    wire.set_rules([WireRule(loss=0.3)])
    assert abs(sent(wire, 10_000) - 7_000) < 250
    wire.set_rules([WireRule(duplicate=0.2)])
    assert abs(sent(wire, 10_000) - 12_000) < 250


def test_delays_accumulate_and_a_new_partition_drops_delayed_messages() -> None:
    later = Later()
    wire = Wire(Random(1), later)
    wire.set_rules([WireRule(delay_us=(1000, 2000)), WireRule(delay_us=(500, 500))])
    got: list[str] = []
    wire.send("n1", "n2", lambda: got.append("first"))
    wire.send("n1", "n2", lambda: got.append("second"))
    assert got == []
    assert all(1500 <= delay <= 2500 for delay, _ in later.calls)
    later.calls[0][1]()
    wire.set_rules([WireRule(cut=True)])
    later.calls[1][1]()
    assert got == ["first"]


def test_sampled_delays_combine_with_extra_delay() -> None:
    """1,000 draws cover the delays 1, 5 and 9 ms, half of them with up to 100 ms extra."""
    later = Later()
    wire = Wire(Random(1), later)
    wire.set_rules([WireRule(delays_us=(1000, 5000, 9000), name="base")])
    assert sent(wire, 1000) == 0
    assert {delay for delay, _ in later.calls} == {1000, 5000, 9000}
    assert wire.counts["rule_base"] == 1000
    later.calls.clear()
    wire.set_rules([WireRule(delay_us=(1000, 1000), late=0.5, late_us=100_000)])
    sent(wire, 1000)
    late = [delay for delay, _ in later.calls if delay > 1000]
    assert abs(len(late) - 500) < 80  # five standard deviations
    assert 90_000 < max(late) <= 101_000


def test_held_messages_are_released_in_order_unless_partitioned() -> None:
    wire = Wire(Random(1), Later())
    held = WireRule(frozenset({"n1"}), hold=True)
    wire.set_rules([held])
    got: list[int] = []
    for number in range(3):
        wire.send("n1", "n2", lambda n=number: got.append(n))  # type: ignore[misc]
    wire.set_rules([held, WireRule(dst=frozenset({"n9"}), cut=True)])
    assert got == []
    wire.set_rules([])
    assert got == [0, 1, 2]
    wire.set_rules([held])
    wire.send("n1", "n2", lambda: got.append(3))
    wire.set_rules([WireRule(cut=True)])
    assert got == [0, 1, 2]


def test_single_messages_are_counted_by_class() -> None:
    """The second and third strings are dropped; integers and rule updates do not count."""
    wire = Wire(Random(1), Later())
    chosen = WireRule(cut=True, type="str", skip=1, times=2, name="chosen")
    wire.set_rules([chosen])
    got: list[object] = []
    for number, message in enumerate(("a", 1, "b", 2, "c", "d")):
        wire.send("n1", "n2", lambda m=message: got.append(m), message)  # type: ignore[misc]
        if number == 2:
            wire.set_rules([chosen, WireRule(dst=frozenset({"n9"}), cut=True)])
    assert got == ["a", 1, 2, "d"]
    assert not wire.is_cut("n1", "n2")


@pytest.mark.parametrize(
    ("more", "why"),
    [({"loss": 1.5}, "loss 1.5"), ({"duplicate": -1}, "duplicate"), ({"delay_us": (5, 2)}, "5..2")],
)
def test_values_out_of_range_are_refused(more: dict[str, object], why: str) -> None:
    with pytest.raises(ValueError, match=why):
        WireRule(**more)  # type: ignore[arg-type]
