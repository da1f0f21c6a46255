"""The mutants of the textbook protocols, and the labels of those that are not bugs."""

from __future__ import annotations

import ast
import hashlib
import random
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml

from benchmarks.compare.trees import ROOT, BenchmarkError

TEXTBOOK = ROOT / "examples" / "textbook"
LABELS = Path(__file__).with_name("_mutation_labels.yaml")
SAMPLE_SIZES = {"raft": 40, "two_phase_commit": 18, "gossip": 11, "phi_accrual": 11}
SAMPLE_SEED = 2026

# An ordering is moved by one, and negated.
_FLIPS: dict[type[ast.cmpop], tuple[type[ast.cmpop], ...]] = {
    ast.Lt: (ast.LtE, ast.GtE),
    ast.LtE: (ast.Lt, ast.Gt),
    ast.Gt: (ast.GtE, ast.LtE),
    ast.GtE: (ast.Gt, ast.Lt),
    ast.Eq: (ast.NotEq,),
    ast.NotEq: (ast.Eq,),
    ast.In: (ast.NotIn,),
    ast.NotIn: (ast.In,),
    ast.Is: (ast.IsNot,),
    ast.IsNot: (ast.Is,),
}


@dataclass(frozen=True)
class Mutant:
    """A protocol's source with one change. Number 0 is the control, which has none."""

    protocol: str
    number: int
    source: str
    change: str = ""

    @property
    def name(self) -> str:
        return f"{self.protocol}-{self.number}"

    @property
    def is_control(self) -> bool:
        return self.number == 0


def control(protocol: str) -> Mutant:
    return Mutant(protocol, 0, (TEXTBOOK / f"{protocol}.py").read_text(encoding="utf-8"))


def mutants_of(original: Mutant) -> list[Mutant]:
    """Apply each operator at each place in the process classes."""
    edits = [
        edit
        for statement in ast.parse(original.source).body
        if _is_process(statement)
        for node in ast.walk(statement)
        for edit in _edits(node)
    ]
    return [
        Mutant(
            original.protocol,
            number,
            _replace(original.source, old, new),
            f"line {old.lineno}: {ast.unparse(old)} → {ast.unparse(new)}",
        )
        for number, (old, new) in enumerate(edits, 1)
    ]


def sample() -> list[Mutant]:
    """Draw the benchmark's mutants, which are the same at every call."""
    drawn = []
    for protocol, size in SAMPLE_SIZES.items():
        mutants = random.Random(SAMPLE_SEED).sample(mutants_of(control(protocol)), size)
        drawn += sorted(mutants, key=lambda mutant: mutant.number)
    return drawn


def _is_process(statement: ast.stmt) -> bool:
    if not isinstance(statement, ast.ClassDef):
        return False
    decorators = (d.func if isinstance(d, ast.Call) else d for d in statement.decorator_list)
    return "sb.process" in map(ast.unparse, decorators)


def _edits(node: ast.AST) -> Iterator[tuple[ast.expr | ast.stmt, ast.AST]]:
    """Yield each (old, new) pair that the operators make of a node."""
    match node:
        case ast.Attribute(value, "durable"):
            yield node, ast.Attribute(value, "volatile")
        case ast.BoolOp(operator, operands):
            for i in range(len(operands)):
                rest = operands[:i] + operands[i + 1 :]
                yield node, ast.BoolOp(operator, rest) if len(rest) > 1 else rest[0]
        case ast.If(test, body):
            is_early_return = isinstance(body[-1], ast.Return)
            yield test, ast.Constant(not is_early_return)
        case ast.Compare(left, [operator, *others], right):
            for flipped in _FLIPS[type(operator)]:
                yield node, ast.Compare(left, [flipped(), *others], right)
        # Only statements with an effect are deleted. Without a local variable or a function's
        # result, the mutant would merely raise an exception.
        case ast.Assign(targets) if any(_uses(target, "self") for target in targets):
            yield node, ast.Pass()
        case ast.AugAssign() | ast.Expr(ast.Call()):
            yield node, ast.Pass()
        case ast.Return(ast.Call() as call) if _uses(call, "ctx"):
            yield node, ast.Return(None)


def _uses(expression: ast.expr, variable: str) -> bool:
    return any(isinstance(node, ast.Name) and node.id == variable for node in ast.walk(expression))


def _replace(source: str, old: ast.expr | ast.stmt, new: ast.AST) -> str:
    lines = source.encode().splitlines(keepends=True)  # a node's columns count UTF-8 bytes
    before = [*lines[: old.lineno - 1], lines[old.lineno - 1][: old.col_offset]]
    after = [lines[old.end_lineno - 1][old.end_col_offset :], *lines[old.end_lineno :]]
    return b"".join([*before, ast.unparse(new).encode(), *after]).decode()


def harmless() -> dict[str, str]:
    """Return the label of each mutant that is not a bug, by the mutant's name.

    Raises:
        BenchmarkError: If a label was written for other code than today's.
    """
    stored = yaml.safe_load(LABELS.read_text(encoding="utf-8"))
    # An edit anywhere in a file can renumber its mutants, or turn a harmless one into a bug.
    for protocol in SAMPLE_SIZES:
        digest = hashlib.sha256(control(protocol).source.encode()).hexdigest()[:16]
        if digest != (expected := stored["digests"][protocol]):
            raise BenchmarkError(
                f"{LABELS.name} was written for {protocol}.py with digest {expected}, but it now "
                f"has {digest}; review the labels of its mutants, and then update the digest"
            )
    changes = {mutant.name: mutant.change for mutant in sample()}
    for name, entry in stored["mutants"].items():
        if entry["change"] != changes.get(name):
            raise BenchmarkError(
                f"{LABELS.name} expects {name} to be {entry['change']!r}, but the sample has "
                f"{changes.get(name, 'no such mutant')!r}; move or remove the label"
            )
    return {name: entry["label"] for name, entry in stored["mutants"].items()}
