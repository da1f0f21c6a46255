"""Litmus-test histories, random histories, and brute-force consistency oracles."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import permutations
from random import Random
from typing import Any

from hypothesis import strategies as st

from splitbrain.sim.check.linearizable import Model
from splitbrain.sim.history import Operation
from splitbrain.sim.history.operations import Kind
from tests.sim.check.linearizable.histories import CALLS, asked


def litmus(*programs: str) -> list[Operation]:
    """Build a history from one program per client, such as ``"Wx1 Ry0"``; 0 is the initial value.

    Every client takes a second for each operation, so no operation is over before another begins,
    except those of the same client.
    """
    operations = []
    for client, program in enumerate(programs):
        for place, (kind, key, value) in enumerate(program.split()):
            number = None if value == "0" else int(value)
            call: tuple[Any, ...] = ("put", key, number, None)
            if kind == "R":
                call = ("get", key, None, number)
            times = place, place + 1
            operations.append(Operation(len(operations), f"c{client + 1}", *times, "ok", *call))
    return operations


KINDS: tuple[Kind, ...] = ("ok", "ok", "ok", "ok", "ok", "info", "fail")

# -- the oracles ------------------------------------------------------------------------------


def is_sequential(operations: Sequence[Operation], model: Model) -> bool:
    """Check sequential consistency by trying every interleaving, without caching or pruning."""
    placeable = [o for o in operations if o.kind != "fail"]

    def go(left: list[Operation], state: Any) -> bool:
        if all(o.kind == "info" for o in left):
            return True
        for one in left:
            if any(_answered(other, one) for other in left):
                continue
            possible, after = model.step(state, *asked(one, model))
            if possible and go([o for o in left if o is not one], after):
                return True
        return False

    return go(placeable, model.initial)


def _answered(first: Operation, then: Operation) -> bool:
    """Return whether ``first`` precedes ``then`` in program order."""
    return first.kind == "ok" and first.client == then.client and first.id < then.id


def is_causal(operations: Sequence[Operation]) -> bool:
    """Check causal memory by brute force, following the definition of Ahamad et al."""
    return any(_has_views(chosen, _causes(chosen)) for chosen in _happened(operations))


def is_pram(operations: Sequence[Operation]) -> bool:
    """Check PRAM by brute force, following the definition of Lipton and Sandberg."""
    return any(_has_views(chosen, _programs(chosen)) for chosen in _happened(operations))


def _happened(operations: Sequence[Operation]) -> Iterator[list[Operation]]:
    """Yield the completed operations with each subset of the indeterminate writes."""
    done = [o for o in operations if o.kind == "ok" or (o.kind == "info" and o.op == "put")]
    lost = [o for o in done if o.kind == "info"]
    for bits in range(1 << len(lost)):
        left = [o for n, o in enumerate(lost) if bits >> n & 1]
        yield [o for o in done if o.kind == "ok" or o in left]


def _source(read: Operation, operations: Sequence[Operation]) -> Operation | None:
    """Return the write whose value ``read`` returned."""
    reported = ("put", read.key, read.result)
    return next((o for o in operations if (o.op, o.key, o.value) == reported), None)


def _programs(operations: Sequence[Operation]) -> set[tuple[int, int]]:
    return {(a.id, b.id) for a in operations for b in operations if _answered(a, b)}


def _causes(operations: Sequence[Operation]) -> set[tuple[int, int]]:
    causes = _programs(operations)
    for read in (o for o in operations if o.op == "get" and o.result is not None):
        source = _source(read, operations)
        causes |= {(source.id, read.id)} if source else set()
    for middle in operations:  # the transitive closure
        for a in operations:
            if (a.id, middle.id) in causes:
                causes |= {(a.id, b.id) for b in operations if (middle.id, b.id) in causes}
    return causes


def _has_views(operations: Sequence[Operation], before: set[tuple[int, int]]) -> bool:
    """Return whether ``before`` is acyclic and each client has a serialization that respects it."""

    def explained(left: list[Operation], held: dict[Any, Any]) -> bool:
        if not left:
            return True
        for one in left:
            if any((other.id, one.id) in before for other in left):
                continue
            rest = [o for o in left if o is not one]
            if one.op == "put" and explained(rest, {**held, one.key: one.value}):
                return True
            if one.op == "get" and held.get(one.key) == one.result:
                return explained(rest, held)  # reads change nothing: at once is best
        return False

    return not any((o.id, o.id) in before for o in operations) and all(
        explained([o for o in operations if o.op == "put" or o.client == client], {})
        for client in {o.client for o in operations}
    )


def keeps(guarantee: str, operations: Sequence[Operation]) -> bool:
    """Check a session guarantee by trying every order of each object's writes."""
    return any(
        all(_suits(guarantee, chosen, own, key) for own in _own_reads(chosen) for key in "xy")
        for chosen in _happened(operations)
    )


def _own_reads(operations: Sequence[Operation]) -> list[list[Operation]]:
    return [[o for o in operations if o.client == c] for c in {o.client for o in operations}]


def _suits(guarantee: str, all_: Sequence[Operation], own: list[Operation], key: str) -> bool:
    reads = [o for o in own if o.op == "get" and o.key == key]
    if any(o.result is not None and _source(o, all_) is None for o in reads):
        return False
    older = [(a, b) for a in all_ for b in all_ if _answered(a, b) and b.op == "put"]
    pairs = [(a, b) for a, b in older if a.op == "put"]
    pairs += [(s, b) for a, b in older if a in own and a.op == "get" and (s := _source(a, all_))]
    for order in permutations(o.id for o in all_ if o.op == "put" and o.key == key):
        place = {None: -1, **{number: at for at, number in enumerate(order)}}
        if all(place[a.id] < place[b.id] for a, b in pairs if a.key == b.key == key) and all(
            place[known.id] <= place[source.id if (source := _source(read, all_)) else None]
            for read in reads
            for known in _known(guarantee, all_, own, read)
            if known.key == key
        ):
            return True
    return False


def _known(
    guarantee: str, all_: Sequence[Operation], own: list[Operation], read: Operation
) -> list[Operation]:
    """Return the writes that the session guarantee requires a read to reflect."""
    before = [o for o in own if _answered(o, read)]
    seen = [s for o in before if o.op == "get" and (s := _source(o, all_))]
    if guarantee == "read-your-writes":
        return [o for o in before if o.op == "put"]
    if guarantee == "monotonic-reads":
        return seen
    seen += [s] if (s := _source(read, all_)) else []
    earlier = [o for o in all_ if any(_answered(o, write) for write in seen)]
    if guarantee == "monotonic-writes":
        return [o for o in earlier if o.op == "put"]
    return [s for o in earlier if o.op == "get" and (s := _source(o, all_))]


# -- drawn at random --------------------------------------------------------------------------


@st.composite
def programs(draw: st.DrawFn, name: str, most: int, clients: int = 3) -> list[Operation]:
    """Draw a history of sequential clients on two objects; the results may be illegal.

    The model name "distinct" means a key-value store with unique written values.
    """
    count = draw(st.integers(2, most))
    if name == "distinct":
        drawn = [
            (op, None, ()) for op in draw(st.lists(st.sampled_from(("put", "get")), **_of(count)))
        ]
    else:
        drawn = draw(st.lists(st.sampled_from(CALLS[name]), **_of(count)))
    keys = draw(st.lists(st.sampled_from("xy"), **_of(count)))
    operations: list[Operation] = []
    free = dict.fromkeys(range(clients), 0)
    for number, (op, value, answers) in enumerate(drawn):
        client = draw(st.integers(0, clients - 1))
        start = free[client] + draw(st.integers(0, 4))
        free[client] = end = start + draw(st.integers(0, 6))
        kind: Kind = draw(st.sampled_from(KINDS))
        if name == "distinct":
            value = number if op == "put" else None
            seen = [n for n in range(count) if (drawn[n][0], keys[n]) == ("put", keys[number])]
            answers = (None, *seen) if op == "get" else (None,)
        answer = draw(st.sampled_from(answers)) if kind == "ok" else None
        call = (op, keys[number], value, answer)
        operations.append(Operation(number, f"c{client}", start, end, kind, *call))
    return sorted(operations, key=lambda o: o.start)


def _of(count: int) -> dict[str, int]:
    return {"min_size": count, "max_size": count}


def small(rng: Random, most: int = 6, clients: int = 3) -> list[Operation]:
    """Generate a few reads and unique writes of two keys, with arbitrary results."""
    count = rng.randint(2, most)
    drawn = [(rng.choice(("put", "get")), rng.choice("xxy")) for _ in range(count)]
    operations: list[Operation] = []
    free = [0] * clients
    for number, (op, key) in enumerate(drawn):
        client = rng.randrange(clients)
        start = free[client] + rng.randint(1, 4)
        free[client] = end = start + rng.randint(0, 6)
        kind: Kind = "info" if rng.random() < 0.05 else "ok"
        until = count if rng.random() < 0.1 else number  # seldom one from the future
        written = [n for n in range(until) if drawn[n] == ("put", key)]
        answer = rng.choice([None, *written]) if (op, kind) == ("get", "ok") else None
        call = (op, key, number if op == "put" else None, answer)
        operations.append(Operation(number, f"c{client}", start, end, kind, *call))
    return sorted(operations, key=lambda o: o.start)
