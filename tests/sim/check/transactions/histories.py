"""A compact notation, a random generator and brute-force oracles for transaction histories."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from random import Random
from typing import Any

from splitbrain.sim.history import History, Operation
from splitbrain.sim.history.operations import Kind

STEP = re.compile(r"([arw])([a-z])(\S*)")


def txns(*texts: str, clients: Sequence[str] = (), apart: bool = False) -> History:
    """Build a history from one text per transaction, in a notation like Adya's.

    A text lists steps. Each is a letter for the action, a letter for the key, and a value:

        ax1     append 1 to the list x
        wx1     write 1 to the register x
        rx1     read x, and get the list [1], or the value 1 if x is a register
        rx12    read x, and get the list [1, 2]
        rx      read x, and get nothing

    A transaction commits, unless its text starts with ``!`` (it aborted) or ``?`` (its outcome is
    unknown). For example, ``txns("!ax1", "rx1")`` is a read of an aborted write.

    Args:
        texts: The transactions.
        clients: Each transaction's client. By default, each has its own.
        apart: Run the transactions one after the other, instead of concurrently.
    """
    registers = set(re.findall(r"w([a-z])", " ".join(texts)))
    lists = set(re.findall(r"a([a-z])", " ".join(texts)))
    operations = []
    for number, text in enumerate(texts):
        kind: Any = {"!": "fail", "?": "info"}.get(text[0], "ok")
        asked: list[Any] = []
        reported: list[Any] = []
        for name, key, value in STEP.findall(text):
            if name == "r":
                numbers = [int(digit) for digit in value]
                single = key in registers or (key not in lists and len(numbers) < 2)
                found: Any = (numbers[0] if numbers else None) if single else tuple(numbers)
                asked.append((":r", key, None))
                reported.append((":r", key, found))
            else:
                asked.append((":append" if name == "a" else ":w", key, int(value)))
                reported.append(asked[-1])
        start, end = (3 * number, 3 * number + 1) if apart else (number, 100 + number)
        client = clients[number] if clients else f"c{number}"
        until = None if kind == "info" else end
        result = tuple(reported) if kind == "ok" else None
        call = ("txn", None, tuple(asked), result)
        operations.append(Operation(number, client, start, until, kind, *call))
    return History.of(operations, unit="event", model="txn")


# -- the oracles: every order of the transactions, by the definitions -------------------------


def states(operations: Sequence[Operation]) -> Iterator[list[Operation]]:
    """Yield the committed transactions with each subset of the indeterminate ones."""
    lost = [o for o in operations if o.kind == "info"]
    for bits in range(1 << len(lost)):
        happened = [o for n, o in enumerate(lost) if bits >> n & 1]
        yield [o for o in operations if o.kind == "ok" or o in happened]


def run(operation: Operation, snapshot: dict[Any, Any]) -> dict[Any, Any] | None:
    """Return a transaction's writes on ``snapshot``, or None if its reads do not match."""
    own = dict(snapshot)
    wrote: dict[Any, Any] = {}
    for name, key, value in operation.result or operation.value:
        if name == ":r":
            held = own.get(key)
            if operation.kind == "ok" and (held or None) != (value or None):
                return None
        else:
            own[key] = value if name == ":w" else (*(own.get(key) or ()), value)
            wrote[key] = own[key]
    return wrote


def is_serializable(operations: Sequence[Operation], strict: bool = False) -> bool:
    def go(left: list[Operation], state: dict[Any, Any]) -> bool:
        for one in left:
            if strict and any(o.kind == "ok" and (o.end or 0) < one.start for o in left):
                continue
            wrote = run(one, state)
            if wrote is not None and go([o for o in left if o is not one], {**state, **wrote}):
                return True
        return not left

    return any(go(happened, {}) for happened in states(operations))


def is_snapshot_isolated(operations: Sequence[Operation]) -> bool:
    """Check snapshot isolation by brute force, with the first-committer-wins rule."""

    def go(
        waiting: list[Operation],
        begun: dict[int, tuple[dict[Any, Any], dict[Any, Any]]],
        state: dict[Any, Any],
    ) -> bool:
        if not waiting and not begun:
            return True
        for number, (snapshot, wrote) in begun.items():
            if all(state.get(key) == snapshot.get(key) for key in wrote):
                others = {n: one for n, one in begun.items() if n != number}
                if go(waiting, others, {**state, **wrote}):
                    return True
        for one in waiting:
            wrote = run(one, state)
            if wrote is not None:
                rest = [o for o in waiting if o is not one]
                if go(rest, {**begun, one.id: (state, wrote)}, state):
                    return True
        return False

    return any(go(happened, {}, {}) for happened in states(operations))


def is_read_committed(operations: Sequence[Operation]) -> bool:
    """Check by brute force that each read saw a committed version and that lists only grow."""

    def go(left: list[Operation], past: dict[Any, list[Any]]) -> bool:
        for one in left:
            after = {key: list(held) for key, held in past.items()}
            if commits(one, after) and go([o for o in left if o is not one], after):
                return True
        return not left and all(grows(operations, key, held[-1]) for key, held in past.items())

    def commits(one: Operation, past: dict[Any, list[Any]]) -> bool:
        wrote: dict[Any, Any] = {}
        for name, key, value in one.result or one.value:
            held = past.get(key, [None])
            if name == ":r":
                if one.kind == "ok" and key not in wrote and (value or None) not in held:
                    return False
            elif name == ":w":
                wrote[key] = value
            else:
                wrote[key] = (*(wrote.get(key, held[-1]) or ()), value)
        for key, value in wrote.items():
            past.setdefault(key, [None]).append(value)
        return True

    def grows(operations: Sequence[Operation], key: Any, final: Any) -> bool:
        reads = [
            v for o in operations if o.kind == "ok" for n, k, v in o.result if (n, k) == (":r", key)
        ]
        return all(not isinstance(v, tuple) or v == (final or ())[: len(v)] for v in reads)

    return any(go(happened, {}) for happened in states(operations))


ORACLES = {
    "read-committed": is_read_committed,
    "snapshot-isolation": is_snapshot_isolated,
    "serializable": is_serializable,
    "strict-serializable": lambda operations: is_serializable(operations, strict=True),
}


# -- drawn at random --------------------------------------------------------------------------

KINDS: tuple[Kind, ...] = ("ok",) * 8 + ("info", "fail")


def drawn(rng: Random, most: int, lists: bool) -> History:
    """Generate a few transactions over two keys, whose results are often but not always legal.

    They run one after the other, but some reads see an older state, and some writes get lost.
    """
    history: dict[Any, list[Any]] = {"x": [None], "y": [None]}
    answers = [_drawn(rng, history, number, lists) for number in range(rng.randint(2, most))]
    if rng.random() < 0.3:  # the clock tells another order than the answers
        rng.shuffle(answers)
    operations = []
    for number, (kind, asked, reported) in enumerate(answers):
        start = 2 * number - rng.choice((0, 0, 1, 3, 5))
        end = None if kind == "info" else start + rng.randint(0, 6)
        call = ("txn", None, asked, reported if kind == "ok" else None)
        operations.append(Operation(number, f"c{number}", start, end, kind, *call))
    return History.of(operations, unit="event", model="txn")


def _drawn(
    rng: Random, history: dict[Any, list[Any]], number: int, lists: bool
) -> tuple[Kind, tuple[Any, ...], tuple[Any, ...]]:
    """Draw a transaction's outcome, input and result; no key is read or written twice."""
    kind: Kind = rng.choice(KINDS)
    asked, reported = [], []
    wrote: dict[Any, int] = {}
    read: list[Any] = []
    for step in range(rng.randint(1, 3)):
        key = rng.choice("xy")
        if key in wrote:
            continue
        if rng.random() < 0.5 and key not in read:
            read.append(key)
            held = history[key]
            asked.append((":r", key, None))
            reported.append((":r", key, held[-min(len(held), rng.choice((1, 1, 1, 2, 2, 3)))]))
        else:
            wrote[key] = 10 * number + step + 1
            asked.append((":append" if lists else ":w", key, wrote[key]))
            reported.append(asked[-1])
    for key, value in wrote.items():
        if kind == "ok" or rng.random() < 0.5:
            held = history[key]
            before = rng.choice(held[-2:]) if rng.random() < 0.1 else held[-1]
            held.append((*(before or ()), value) if lists else value)
    return kind, tuple(asked), tuple(reported)
