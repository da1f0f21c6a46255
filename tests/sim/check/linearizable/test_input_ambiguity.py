"""A violation becomes Unknown if another interpretation of the history file avoids it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from random import Random
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.check.linearizable import MODELS, analyse_history, check
from splitbrain.sim.check.linearizable.builtin_models import with_initial_value
from splitbrain.sim.history import History, Operation, parse_history
from splitbrain.sim.history.event_pairing import AMBIGUITIES
from tests.sim.check.linearizable.histories import consistency_of, recorded


def edn(*operations: str) -> bytes:
    """Build an EDN history from strings like "0 write 1 1" (client, name, argument, result)."""
    lines = []
    for operation in operations:
        client, name, asked, reported = operation.split(" ")
        lines += [
            f"{{:process {client}, :type :invoke, :f :{name}, :value {asked}}}",
            f"{{:process {client}, :type :ok, :f :{name}, :value {reported}}}",
        ]
    return "\n".join(lines).encode()


LOST = edn("0 write 1 1", "0 read nil nil")
FROM_ZERO = edn("0 read nil 0", "0 write 5 5", "1 read nil 5")
TEXTS = edn("0 write 1 1", '1 read nil "1"')
SWAPPED = edn("0 cas [0,7] [0,7]", "0 read nil 7")


@pytest.mark.parametrize(
    ("data", "asks", "settled"),
    [
        (LOST, "--nil unread", {"nil": ("unread", "value")}),
        (FROM_ZERO, "--initial 0", {"initial": (0, None)}),
        (SWAPPED, "--initial 0", {"initial": (0, None)}),
        (TEXTS, "--untyped", {"untyped": (True, False)}),
        (edn("0 write [1,3] [1,3]", "0 cas [1,[3,4]] [1,[3,4]]"), "--keyed", {"keyed": (1, 0)}),
    ],
)
def test_verdict_names_the_option_that_resolves_the_ambiguity(
    data: bytes, asks: str, settled: dict[str, tuple[Any, Any]]
) -> None:
    found = analyse_history(parse_history(data))
    assert found.result.verdict == "unknown" and asks in found.result.why
    assert found.failure is not None  # what could not be placed as it was read
    ((name, (meant, denied)),) = settled.items()
    assert consistency_of(check(parse_history(data, **{name: meant}))) == "ok"
    assert check(parse_history(data, **{name: denied})).verdict == "violated"


def test_two_ambiguities_are_reported_together() -> None:
    data = edn("0 read nil 0", "0 write 5 5", "0 read nil nil")
    result = check(parse_history(data))
    assert result.verdict == "unknown" and "--nil unread --initial 0 if" in result.why
    assert consistency_of(check(parse_history(data, nil="unread", initial=0))) == "ok"


@pytest.mark.parametrize(
    "data",
    [
        edn("0 write 1 1", "c1 read nil 7"),
        edn("0 write 1 1", "0 read nil true"),
        edn("0 write 1 1", "0 write 2 2", "1 read nil 1"),
        edn("0 write 1 1", "0 read nil nil", "0 write 2 2", "0 read nil 1"),
    ],
)
def test_violation_under_every_interpretation_is_reported(data: bytes) -> None:
    assert check(parse_history(data)).verdict == "violated"


def test_failed_write_is_not_a_candidate_initial_value() -> None:
    """Reading a failed write is as likely to be a real bug as a wrong initial value."""
    failed = (
        b"{:process 0, :type :invoke, :f :write, :value 1}\n{:process 0, :type :fail, :f :write}\n"
    )
    assert check(parse_history(failed + edn("1 read nil 1"))).verdict == "violated"
    assert check(parse_history(edn("1 read nil 1") + b"\n" + failed)).verdict == "unknown"


def test_failed_cas_suggests_an_unknown_initial_value() -> None:
    data = edn("0 cas [nil,1] false", "0 cas [5,6] false")
    assert "if the initial value is not nil; use --initial VALUE" in str(check(parse_history(data)))
    assert check(parse_history(data, initial=7)).verdict == "ok"


def test_initial_list_contents_are_suggested() -> None:
    data = edn("0 read nil [7]", "0 append 1 1", "0 read nil [7,1]")
    assert "--initial '[7]' if" in str(check(parse_history(data)))
    assert check(parse_history(data, initial=(7,))).verdict == "ok"


BALANCES = b"""\
{:process 0, :type :invoke, :f :txn, :value [[:r a nil] [:w a 5]]}
{:process 0, :type :ok, :f :txn, :value [[:r a 0] [:w a 5]]}
{:process 1, :type :invoke, :f :txn, :value [[:r a nil] [:r b nil]]}
{:process 1, :type :ok, :f :txn, :value [[:r a 5] [:r b 0]]}
"""


def test_initial_counter_and_queue_contents_are_suggested() -> None:
    counted = edn("0 add 1 1", "1 read nil 11", "0 add 2 2", "1 read nil 13")
    queued = edn("0 dequeue nil 9", "1 enqueue 1 1", "0 dequeue nil 8", "0 dequeue nil 1")
    for model, data, asks, first in (
        ("counter", counted, "--initial 10", 10),
        ("queue", queued, "--initial '[9 8]'", (9, 8)),
    ):
        found = check(parse_history(data), model)
        assert (found.verdict, asks in found.why) == ("unknown", True)
        assert check(parse_history(data, initial=first), model).verdict == "ok"
    late = edn("0 enqueue 1 1", "0 dequeue nil 1", "0 dequeue nil 9")  # 9 would have come first
    assert check(parse_history(late), "queue").verdict == "violated"


def test_initial_value_is_suggested_for_transactions() -> None:
    assert "--initial 0 if so, --initial nil if not" in str(check(parse_history(BALANCES)))
    assert check(parse_history(BALANCES, initial=0)).verdict == "ok"
    assert check(parse_history(BALANCES, initial=None)).verdict == "violated"
    stale = BALANCES.replace(b"[:r a 5]", b"[:r a 0]")
    assert check(parse_history(stale)).verdict == "violated"


def test_read_and_delete_arguments_may_be_keys() -> None:
    calls = [
        ("put", "[k 1]", "[k 1]"),
        ("get", "k", "1"),
        ("delete", "k", "k"),
        ("get", "k", "nil"),
    ]
    lines = (
        f"{{:process 0, :type :{kind}, :f :{op}, :value {value}}}\n"
        for op, asked, answer in calls
        for kind, value in (("invoke", asked), ("ok", answer))
    )
    data = "".join(lines).encode()
    assert "use --keyed if so" in str(check(parse_history(data)))
    assert check(parse_history(data, keyed=True, nil="value")).verdict == "ok"
    lost = data.replace(b"[k 1]", b"[k 2]")
    assert check(parse_history(lost, keyed=True, nil="value")).verdict == "violated"


def test_weaker_models_also_report_ambiguity() -> None:
    verdicts = check_consistency(
        parse_history(LOST), None, ["linearizable", "sequential", "causal"]
    )
    assert {verdict.verdict for verdict in verdicts.values()} == {"unknown"}
    assert all("--nil unread" in str(verdict) for verdict in verdicts.values())


def test_in_memory_and_native_histories_are_unambiguous() -> None:
    read = Operation(0, "c", 0, 1, "ok", "read", None, None, 3)
    assert check([read], "register").verdict == "violated"
    header = b'{"splitbrain_history":1,"unit":"us","model":"register"}\n'
    line = b'"client":"c","start":0,"end":1,"kind":"ok","op":"read","result":3}\n'
    assert check(parse_history(header + b'{"id":0,' + line)).verdict == "violated"
    assert "--initial 3" in str(check(parse_history(header + b"{" + line)))


def unread(operation: Operation) -> Operation:
    """Make every third read return nil."""
    seen = operation.op != "read" or operation.id % 3
    return operation if seen else replace(operation, result=None)


def spelt(operation: Operation) -> Operation:
    """Convert a numeric result to a string."""
    reported = operation.result
    return replace(operation, result=str(reported)) if type(reported) is int else operation


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(
    st.randoms(use_true_random=False),
    st.sampled_from([None, 0, 2]),
    st.sampled_from([None, unread, spelt]),
)
def test_correct_register_never_gives_a_false_positive(
    rng: Random, initial: Any, change: Callable[[Operation], Operation] | None
) -> None:
    """The results come from a real register, whichever options the file leaves unspecified."""
    model = with_initial_value(MODELS["cas-register"], initial)
    operations = recorded("cas-register", model, rng, 25)
    if change is not None:
        operations = [change(operation) for operation in operations]
    history = History.of(operations, unclear=AMBIGUITIES)
    assert check(history, "cas-register").verdict != "violated"
