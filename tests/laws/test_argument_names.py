"""Renaming an operation's argument changes neither the calls that are drawn nor the verdict."""

from importlib import invalidate_caches
from itertools import count

import pytest

import splitbrain as sb

SHOP = """
import splitbrain as sb

@sb.operation
class Buy:
    {name}: {annotation}

@sb.operation
class Ask:
    item: str

def sold_once(state):
    sold = [one for node in state.values() for one in node.sold]
    return len(sold) == len(set(sold))

@sb.contract(always=[sold_once])
@sb.process
class Shop:
    me: sb.NodeId
    sold: tuple = sb.durable(())

    @sb.on_operation(Buy)
    def buy(self, ctx, id, op):
        if {refuses}:
            ctx.reply(id, sb.fail("sold"))
            return
        self.sold += (op.{name},)
        ctx.reply(id, sb.ok())

    @sb.on_operation(Ask)
    def ask(self, ctx, id, op):
        ctx.reply(id, sb.ok(op.item in self.sold))
"""
# `Ask` has an argument `item` too.
NAMES = ("seat", "item", "value", "key", "id", "seat_ms")
KNOWS_OWN_SALES = "op.{name} in self.sold"
SELLS_ALONE = "self.me != 'n1' or op.{name} in self.sold"
_NUMBERS = count()


@pytest.fixture
def shop(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)

    def load(name, annotation, refuses):
        module = f"renamed_shop_{next(_NUMBERS)}"
        source = SHOP.format(name=name, annotation=annotation, refuses=refuses.format(name=name))
        (tmp_path / f"{module}.py").write_text(source, encoding="utf-8")
        invalidate_caches()
        return sb.load("fuzz-any", protocol=f"{module}:Shop", time_scale="100ms")

    return load


def drawn_calls(scenario):
    return [
        (call.at_us, call.node, call.invoke, [*call.arguments.values()], [*call.reuse.values()])
        for seed in range(1, 16)
        for call in scenario.for_seed(seed).workload
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("annotation", "refuses", "verdict"),
    [
        ("str", KNOWS_OWN_SALES, "violated"),
        ("int", KNOWS_OWN_SALES, "violated"),
        ("str", SELLS_ALONE, "ok"),
        ("str", "False", "unknown"),
        ("sb.Key[str]", "False", "violated"),
        ("sb.Payload[str]", "False", "ok"),
    ],
)
def test_renamed_argument_keeps_its_calls_and_its_verdict(shop, annotation, refuses, verdict):
    first, *renamed = (shop(name, annotation, refuses) for name in NAMES)
    verdicts = {seed: sb.run(first, seed, trace=False).verdict.verdict for seed in range(1, 7)}
    worst = next(one for one in ("violated", "unknown", "ok") if one in verdicts.values())
    assert worst == verdict
    seed = next(seed for seed in verdicts if verdicts[seed] == verdict)
    calls = drawn_calls(first)
    for name, scenario in zip(NAMES[1:], renamed, strict=True):
        assert drawn_calls(scenario) == calls, name
        assert sb.run(scenario, seed, trace=False).verdict.verdict == verdict, name
