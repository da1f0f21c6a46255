"""Determinism and hygiene rules that import contracts cannot express; run by ``make lint``."""

from __future__ import annotations

import ast
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

import pytest

from splitbrain._stored_names import TOP_LEVEL_PACKAGES
from tests.lint.set_order import ordered_uses_of_sets
from tests.lint.text_matching import text_matches

ROOT = Path(__file__).resolve().parents[2]
APPLICATION = ("scenarios", "src/splitbrain")

IMPURE = {
    *("asyncio", "concurrent", "datetime", "logging", "multiprocessing", "os", "random"),
    *("secrets", "select", "selectors", "signal", "socket", "subprocess", "sys", "threading"),
    *("time", "uuid"),
}
CONTRACT = {
    *(
        "splitbrain.protocols.api",
        "splitbrain.protocols.step",
        "splitbrain.protocols.values",
        "splitbrain.protocols.client",
        "splitbrain.protocols.contract",
        "splitbrain.protocols.message_dependencies",
        "splitbrain.protocols.standing",
        "splitbrain.protocols.differences",
        "splitbrain.protocols.timing_use",
        "splitbrain.protocols.hints",
    ),
    *("splitbrain.protocols.spec", "splitbrain.protocols.canonical", "splitbrain.protocols.named"),
    *("splitbrain.protocols.durations", "splitbrain.protocols.persistent_map"),
}
SLOW_TO_IMPORT = {"networkx", "matplotlib", "numpy", "rich", "distributed", "dask", "grpc"}
STABLE_DRAWS = {  # the same stream on every supported Python
    *("Random", "random", "randrange", "choice", "shuffle", "sample", "expovariate", "gauss"),
    *("lognormvariate", "getrandbits", "getstate", "setstate"),
}


def sources(*folders: str) -> list[Path]:
    return sorted(path for folder in folders for path in (ROOT / folder).rglob("*.py"))


def each_file_of(*folders: str) -> Callable[[Callable[[Path], None]], Callable[[], None]]:
    """Turn a rule for one file into a test that reports every file that breaks it."""

    def decorate(rule: Callable[[Path], None]) -> Callable[[], None]:
        def test() -> None:
            paths, broken = sources(*folders), []
            for path in paths:
                try:
                    rule(path)
                except AssertionError as error:
                    broken.append(f"{path.relative_to(ROOT)}: {error}")
            assert paths
            assert not broken, "\n".join(broken)

        return test

    return decorate


@cache
def parse(path: Path) -> ast.Module:
    return ast.parse(path.read_text(encoding="utf-8"), str(path))


def imported(tree: ast.AST) -> Iterator[str]:
    """Each module named by an import, at any depth; ``from a import b`` may name ``a.b``."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert node.level == 0, f"line {node.lineno}: imports are written in full"
            base = node.module or ""
            package = ROOT.joinpath(*base.removeprefix("splitbrain.").split(".")).is_dir()
            yield from (f"{base}.{alias.name}" if package else base for alias in node.names)


def imported_when_loaded(tree: ast.Module) -> Iterator[str]:
    for statement in tree.body:
        if isinstance(statement, ast.Import | ast.ImportFrom):
            yield from imported(statement)


def top_package(name: str) -> str:
    return name.removeprefix("splitbrain.").split(".")[0]


def imported_test_modules(tree: ast.AST) -> list[str]:
    names = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            names += [f"{node.module}.{alias.name}" for alias in node.names]
    return [name for name in names if name.startswith("tests.") and ".test_" in name]


@each_file_of("tests", "benchmarks")
def test_no_test_module_is_imported(path: Path) -> None:
    assert imported_test_modules(parse(path)) == [], "move what is shared to a helper module"


@pytest.mark.parametrize(
    ("program", "is_found"),
    [
        ("from tests.cli.test_run import helper", True),
        ("from tests.cli import test_run as run", True),
        ("def f(): import tests.cli.test_run", True),
        ("from tests.docs.manual import blocks", False),
        ("from benchmarks._bug_shrinking import test_fails", False),
    ],
)
def test_imports_of_test_modules_are_seen(program: str, is_found: bool) -> None:
    assert bool(imported_test_modules(ast.parse(program))) == is_found


def test_each_top_level_package_says_what_is_stable() -> None:
    package = ROOT / "src/splitbrain"
    paths = [package / "__init__.py", *package.glob("*/__init__.py")]
    paths += [ROOT / name / "__init__.py" for name in TOP_LEVEL_PACKAGES]  # if links are files
    ends = {path: (ast.get_docstring(parse(path)) or "").split("\n\n")[-1] for path in paths}
    assert [path for path, end in ends.items() if not end.startswith("Stable: ")] == []


@each_file_of("protocols")
def test_a_protocol_imports_only_the_pure_standard_library(path: Path) -> None:
    allowed = (sys.stdlib_module_names - IMPURE) | {"protocols"}
    assert [name for name in imported(parse(path)) if top_package(name) not in allowed] == []


@each_file_of("sim")
def test_the_simulator_imports_the_contract_and_no_concrete_protocol(path: Path) -> None:
    below = [name for name in imported(parse(path)) if top_package(name) == "protocols"]
    assert [name for name in below if ".".join(name.split(".")[:3]) not in CONTRACT] == []


@each_file_of("sim", *APPLICATION, "protocols")
def test_slow_imports_are_deferred(path: Path) -> None:
    """Only grpc_runner and python.grpc import gRPC at module level; both are imported lazily."""
    real = "grpc_runner" in path.relative_to(ROOT).parts
    slow = SLOW_TO_IMPORT - {"grpc"} if real else {*SLOW_TO_IMPORT, "grpc_demo"}
    if path.parent == ROOT / "sim/programs/python/grpc":
        slow -= {"grpc"}
    loaded = list(imported_when_loaded(parse(path)))
    assert [name for name in loaded if top_package(name) in slow] == []
    assert real or [name for name in loaded if name.startswith("splitbrain.grpc_runner")] == []


@each_file_of("sim", "protocols")
def test_nothing_depends_on_the_order_of_a_set(path: Path) -> None:
    assert ordered_uses_of_sets(parse(path)) == []


@each_file_of("sim", "protocols", *APPLICATION)
def test_nothing_is_ordered_by_hash_or_identity(path: Path) -> None:
    assert [f"line {node.lineno}" for node in orderings_by_hash(parse(path))] == []


def orderings_by_hash(tree: ast.AST) -> Iterator[ast.expr]:
    for node in ast.walk(tree):
        if isinstance(node, ast.keyword) and node.arg == "key" and mentions_hash(node.value):
            yield node.value
        if isinstance(node, ast.Compare) and not_equality(node) and mentions_hash(node):
            yield node


def not_equality(node: ast.Compare) -> bool:
    return any(isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE) for op in node.ops)


def mentions_hash(tree: ast.expr) -> bool:
    return any(isinstance(n, ast.Name) and n.id in ("hash", "id") for n in ast.walk(tree))


@each_file_of("sim", *APPLICATION)
def test_the_shared_random_generator_is_never_used(path: Path) -> None:
    tree = parse(path)
    drawn = [
        f"line {node.lineno}: random.{node.attr}"
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute)
        and isinstance(node.value, ast.Name)
        and node.value.id == "random"
        and node.attr != "Random"
    ]
    taken = [
        f"line {node.lineno}: from random import {alias.name}"
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom) and node.module == "random"
        for alias in node.names
        if alias.name != "Random"
    ]
    assert drawn + taken == []


@each_file_of("sim", *APPLICATION)
def test_only_draws_that_are_stable_between_pythons_are_made(path: Path) -> None:
    import random

    others = {name for name in dir(random.Random) if not name.startswith("_")} - STABLE_DRAWS
    others -= {"seed", "choices"}  # names too common to mean a draw wherever they stand
    calls = (node for node in ast.walk(parse(path)) if isinstance(node, ast.Call))
    used = [call.func.attr for call in calls if isinstance(call.func, ast.Attribute)]
    assert [name for name in used if name in others] == []


@pytest.mark.parametrize(
    ("program", "orderings"),
    [
        ("sorted(x, key=hash)", 1),
        ("sorted(x, key=lambda n: id(n))", 1),
        ("hash(a) < hash(b)", 1),
        ("hash(a) == hash(b)", 0),
        ("sorted(x, key=len)", 0),
    ],
)
def test_orderings_by_hash_are_seen(program: str, orderings: int) -> None:
    assert len(list(orderings_by_hash(ast.parse(program)))) == orderings


# --- verdicts ---------------------------------------------------------------------------------

OWNER = re.compile(r"(\w*_)?(host|machine|net|network|node|tracer)")


def owners_typed_any(tree: ast.AST) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.arg | ast.AnnAssign) and node.annotation is not None:
            name = node.arg if isinstance(node, ast.arg) else ast.unparse(node.target)
            if OWNER.fullmatch(name.rpartition(".")[2]):
                alternatives = ast.unparse(node.annotation).strip("'").split(" | ")
                if {"Any", "typing.Any"} & set(alternatives):
                    yield f"line {node.lineno}: {name}"


@each_file_of("sim/programs")
def test_no_owner_is_typed_any(path: Path) -> None:
    """Any hides a cycle from the import contracts. The lower part declares a Protocol instead."""
    assert not list(owners_typed_any(parse(path)))


@pytest.mark.parametrize(
    ("program", "found"),
    [
        ("def f(host: Any): ...", True),
        ("self._net: Any | None = None", True),
        ("peer_node: 'Any'", True),
        ("def f(host: Host, ghost: Any, node: Node[Any]): ...", False),
    ],
)
def test_owners_typed_any_are_seen(program: str, found: bool) -> None:
    assert bool(list(owners_typed_any(ast.parse(program)))) == found


RESULTS = ("Ok", "Unknown", "Violated", "build_violation")
TEXT_METHODS = ("startswith", "endswith", "removeprefix", "partition", "split", "find")


@each_file_of("sim", *APPLICATION)
def test_only_evidence_builds_results(path: Path) -> None:
    """A lesson's claim is a statement about one fixed run, not a check."""
    if path.parent.name == "lessons" or path in (
        ROOT / "sim/check" / f"{n}.py" for n in ("evidence", "result")
    ):
        return
    for node in ast.walk(parse(path)):
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") in RESULTS:
            raise AssertionError(f"line {node.lineno}: derive the result with Evidence")


@each_file_of("sim", "scenarios", "src/splitbrain/search", "src/splitbrain/_api")
def test_no_decision_depends_on_the_text_of_a_result(path: Path) -> None:
    # A replay compares an exception's whole message with the recorded one, and parses neither.
    if path == ROOT / "src/splitbrain/_api/trace_reruns.py":
        return
    for node in ast.walk(parse(path)):
        match node:
            case ast.Compare(left, _, others):
                read = [left, *others]
            case ast.Call(ast.Attribute(owner, name), arguments):
                read = [owner] if name in TEXT_METHODS else []
                read += arguments if name in ("match", "fullmatch", "search", "sub") else []
            case _:
                continue
        texts = [
            one for one in read if getattr(one, "attr", "") in ("why", "happened", "explanation")
        ]
        assert not texts, f"line {node.lineno}: decide on the result's rule"


RENDERERS = (*(f"src/splitbrain/{name}" for name in ("report", "views", "classroom")), "sim/faults")
EXPECTED_MATCHES = {
    # The texts of other programs.
    "classroom/grading/autograder.py": ("extra ==",),
    "classroom/grading/spec_file.py": (" - at `$", "unknown field"),
    "classroom/grading/stack_dump.py": (", line ", "def "),
    "classroom/grading/worker.py": (" at 0x",),
    "classroom/live/server.py": ("Bearer ",),
    "classroom/site/pyodide_runtime.py": ("python -m ",),
    "views/sql/query.py": ("why.partition", "not authorized", "readonly"),
    "views/viewer/page_data.py": (" - at `$",),
    # The user's input, and the payloads of the user's programs.
    "faults/targets.py": ("| the others",),
    "report/explanation/events/facts.py": ("_CHECKSUM", "re.sub"),
    "report/explanation/events/payloads.py": (" bytes", "endswith('…')"),
    "report/explanation/reruns/needed_steps/oracles.py": ("complaint in",),
    # Placeholders, for which the writer and the reader share a constant.
    "report/explanation/violation/properties.py": ("CUSTOM_INVARIANT", "RAFT_CLAUSE"),
}
"""For the files that may match text, a part of each expression that does."""


@each_file_of(*RENDERERS)
def test_no_renderer_parses_our_own_english(path: Path) -> None:
    """Render from fields. The fixed texts of stored traces are decoded in ``sim/reasons.py``."""
    name = path.as_posix()
    expected = next((parts for end, parts in EXPECTED_MATCHES.items() if name.endswith(end)), ())
    found = [f"line {node.lineno}: {ast.unparse(node)}" for node in text_matches(parse(path))]
    assert [one for one in found if not any(part in one for part in expected)] == []
    assert [part for part in expected if not any(part in one for one in found)] == []


@pytest.mark.parametrize(
    ("program", "found"),
    [
        ('pattern = r" stop(s?)(?= at \\S+ and restart)"; re.sub(pattern, fix, line)', True),
        ('re.sub(r"(\\d+) ppm too (fast|slow)", fix, line)', True),
        ('re.compile(r"(\\d+) messages out")', True),
        ('re.compile("(, each)? until the end")', True),
        ("event['reason'].partition(' (')[0]", True),
        ('_INDEX.search(event["reason"])', True),
        ('_SUFFIX.sub("", event.get("reason", "lost"))', True),
        ('"loss" in event["reason"]', True),
        ('re.split(r"[\\s,:]+", fault.text)', True),
        ('_LISTS = ("emits ", "sends "); line.startswith(_LISTS)', True),
        ('line.removeprefix(f"at {zero} ")', True),
        ("line = describe(fault); line.replace(old, new)", True),
        ("result.why.lower().endswith(other)", True),
        ('check.partition("[")', False),
        ('found.why.partition("\\n")', False),
        ('event["reason"] == DOWN and "reason" in event', False),
        ('re.fullmatch(r"\\w+\\.json", name)', False),
    ],
)
def test_matches_of_english_are_seen(program: str, found: bool) -> None:
    assert bool(text_matches(ast.parse(program))) == found


def test_the_viewer_takes_apart_no_reason_or_description_of_a_fault() -> None:
    """``sb.dropReason`` in words.js decodes a reason, and a fault comes with its ``label``."""
    text = r"(\breason|\bfault\.text)"
    methods = r"\.(replace|match|split|includes|\w+sWith)\("
    pattern = re.compile(rf"{text}{methods}|\.(exec|test)\({text}")
    scripts = sorted((ROOT / "src/splitbrain/views/viewer/app").glob("*.js"))
    found = [path.name for path in scripts if pattern.search(path.read_text(encoding="utf-8"))]
    assert found == ["words.js"]


# --- hygiene of the repository ---------------------------------------------------------------

# The temporary directory itself is no machine's: each traced node has one.
MACHINE_PATH = re.compile(r"(?<![\w.~)}\-])/(?:(?:work|root)(?=/|\b(?![\w-]))|tmp/\w)")
PACKAGE_SOURCE = re.compile(
    r"(?:index-url|find-links|trusted-host)[ =]|https?://\S+/simple\b|//registry\.|file://" + "/"
)


def repository_files() -> list[Path]:
    if not (ROOT / ".git").exists() or shutil.which("git") is None:
        return []
    listed = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    done = subprocess.run(listed, cwd=ROOT, capture_output=True, check=True)
    paths = (ROOT / name.decode() for name in done.stdout.split(b"\0") if name)
    return [path for path in paths if path.is_file()]


def lines_with(pattern: re.Pattern[str]) -> list[str]:
    found = []
    for path in repository_files():
        text = path.read_bytes().decode("utf-8", errors="ignore")
        for number, line in enumerate(text.splitlines(), 1):
            if pattern.search(line):
                found.append(f"{path.relative_to(ROOT)}:{number}: {line.strip()[:80]}")
    return found


@pytest.mark.parametrize("pattern", [MACHINE_PATH, PACKAGE_SOURCE], ids=["paths", "sources"])
def test_no_file_names_a_path_or_package_source_of_one_machine(pattern: re.Pattern[str]) -> None:
    if not repository_files():
        pytest.skip("not a git checkout, or no git on this machine")
    assert lines_with(pattern) == []


def test_no_example_is_a_symbolic_link() -> None:
    """Where git cannot create links, it writes a file that contains the target's path."""
    assert [path for path in (ROOT / "examples").rglob("*") if path.is_symlink()] == []


@pytest.mark.parametrize(
    ("line", "found"),
    [
        ("cd {}work/main", True),
        ("see {}tmp/x.txt", True),
        ("'{}root'", True),
        ("its own `{}tmp`", False),
        ("leaf{}root", False),
        ("the {}roots of trees", False),
        ("https://example.org{}work/", False),
    ],
)
def test_machine_paths_are_recognised(line: str, found: bool) -> None:
    assert bool(MACHINE_PATH.search(line.format("/"))) == found


@each_file_of("scenarios/checks", *(f"src/splitbrain/{one}" for one in ("report", "search", "cli")))
def test_only_check_name_splits_a_checks_name(path: Path) -> None:
    splits = [
        node.lineno
        for node in ast.walk(parse(path))
        if isinstance(node, ast.Call)
        and getattr(node.func, "attr", "") in TEXT_METHODS
        and [getattr(one, "value", None) for one in node.args[:1]] == ["["]
    ]
    assert len(splits) == (path.name == "check_names.py"), "use CheckName.parse"
