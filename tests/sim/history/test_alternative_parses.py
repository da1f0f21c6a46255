"""Interpretations of ambiguous histories: keyed values, nil reads and numeric strings."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.sim.check.linearizable import check
from splitbrain.sim.history import History, HistoryError, Operation, parse_history
from splitbrain.sim.history.alternative_parses import (
    has_keys_in_values,
    normalize_value_types,
    split_keys_from_values,
)


def edn(*events: str) -> bytes:
    """Build an EDN history from events such as "0 invoke write [1 2]"."""
    lines = []
    for event in events:
        process, kind, op, value = event.split(" ", 3)
        lines.append(f"{{:process {process}, :type :{kind}, :f :{op}, :value {value}}}")
    return "\n".join(lines).encode()


def both(process: int, op: str, value: str, answer: str) -> tuple[str, str]:
    return f"{process} invoke {op} {value}", f"{process} ok {op} {answer}"


KEYED = edn(*both(0, "write", "[:a 2]", "[:a 2]"), *both(1, "read", "[:a nil]", "[:a 2]"))


def test_keyed_values_are_detected_from_reads() -> None:
    history = parse_history(KEYED)
    assert [(o.key, o.value, o.result) for o in history] == [(":a", 2, None), (":a", None, 2)]
    assert history.notes == (
        "values are interpreted as [key value], and each key is checked separately",
    )
    plain = parse_history(KEYED, keyed=False)
    assert [o.key for o in plain] == [None, None] and not plain.notes
    assert parse_history(KEYED, keyed=True).notes == ()


def test_pairs_alone_do_not_imply_keys() -> None:
    pairs = edn(*both(0, "write", "[1 2]", "[1 2]"), *both(1, "read", "nil", "[1 2]"))
    assert parse_history(pairs).operations[1].result == (1, 2)


def test_mixed_keyed_and_unkeyed_values_are_an_error() -> None:
    mixed = edn(*both(0, "write", "3", "3"), *both(1, "read", "[3 nil]", "[3 nil]"))
    with pytest.raises(HistoryError, match=r"line 3: .*looks like \[key nil\].*--no-keyed"):
        parse_history(mixed)
    assert len(parse_history(mixed, keyed=False)) == 2


def test_result_for_another_key_is_an_error() -> None:
    data = edn(*both(0, "write", "[1 2]", "[1 2]"), *both(0, "read", "[1 nil]", "[2 2]"))
    with pytest.raises(
        HistoryError, match=r"line 3: .*invalid value \(2, 2\).*same key in invocation and result"
    ):
        parse_history(data)


@pytest.mark.parametrize(("value", "read"), [((1, (2, 3)), (2, 3)), ((1, 2, 3), (2, 3))])
def test_keyed_cas_is_split_into_key_and_arguments(value: Any, read: Any) -> None:
    history = History((Operation(0, "c", 0, 1, "ok", "cas", None, value, True),))
    (operation,) = split_keys_from_values(history)
    assert (operation.key, operation.value, operation.result) == (1, read, True)
    assert not has_keys_in_values(history)


def test_untyped_coerces_strings() -> None:
    operation = Operation(0, "c", 0, 1, "ok", "write", ":k", ("3", ":a", "x1"), "2.5")
    (read,) = normalize_value_types(History((operation,)))
    assert (read.key, read.value, read.result) == ("k", (3, "a", "x1"), 2.5)


def test_micro_operation_lists_are_detected_as_transactions() -> None:
    data = edn(
        *both(0, "write", "[[:w 1 5]]", "nil"), *both(1, "read", "[[:r 1 nil]]", "[[:r 1 5]]")
    )
    history = parse_history(data)
    assert history.names() == ("txn",)
    assert history.notes == ("lists of reads and writes are interpreted as transactions",)
    assert check(history).verdict == "ok"


def test_nil_unread_ignores_nil_reads() -> None:
    data = edn(*both(0, "write", "1", "1"), *both(0, "read", "nil", "nil"))
    history = parse_history(data, nil="unread")
    assert [o.kind for o in history] == ["ok", "info"]
    assert history.notes == ("ignored: reads that returned nil (1)",)
