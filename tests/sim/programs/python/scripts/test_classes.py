"""However a program creates a class, its instances compare across nodes and with the driver's."""

import pytest

pytestmark = pytest.mark.slow


SERVER = """
import enum, time
from dataclasses import dataclass, make_dataclass
{definition}
def make(n):
    return {value}
log = [make(1), make(2)]
if __name__ == "__main__":
    time.sleep(1)
    time.sleep(99)
"""
DRIVER = """
{top}
def invariant(state):
    from server import make
    a, b = (p.app.log for p in state.processes)
    own = [make(1), make(2)]
    equal = a == b == own == a and not a[0] != b[0] and isinstance(a[0], type(own[0]))
    return equal and a[0] != b[1] and not own[1] == a[0]
"""
PLAIN = "class E:\n    t: int\n"
CLASSES = {
    "enum-keyword": ("E = enum.Enum('E', names='A B')", "E(n)"),
    "enum-annotated": ("E: type = enum.Enum('Other', 'A B')", "E(n)"),
    "enum-nested": ("class N:\n    E = enum.Enum('E', 'A B')", "N.E(n)"),
    "made": ("E = make_dataclass('E', ['t'])", "E(n)"),
    "made-keyword": ("E = make_dataclass('E', fields=['t'], slots=True)", "E(n)"),
    "class-in-field": (f"@dataclass\n{PLAIN}class Noop: pass", "E({n: [Noop]})"),
    "weak-slots": (f"@dataclass(slots=True, weakref_slot=True)\n{PLAIN}", "E(n)"),
    "assigned": (f"{PLAIN}E = dataclass(E)", "E(n)"),
    "in-place": (f"{PLAIN}    def __init__(s, t): s.t = t\ndataclass(E, unsafe_hash=True)", "E(n)"),
    "attrs": (f"import attrs\n@attrs.define\n{PLAIN}", "E(n)"),
    "attrs-assigned": (f"import attrs\n{PLAIN}E = attrs.define(E)", "E(n)"),
    "msgspec": ("import msgspec\nclass E(msgspec.Struct):\n    t: int", "E(n)"),
}


def run(project, definition, value, top="import server"):
    for library in ("attrs", "msgspec"):
        if library in definition:
            pytest.importorskip(library)
    server = SERVER.format(definition=definition, value=value)
    project.write({"server.py": server, "driver.py": DRIVER.format(top=top)})
    return project.run(nodes=2, checks=[{"finally": {"that": "driver:invariant"}}])


@pytest.mark.parametrize("name", CLASSES)
def test_equal_values_are_equal(project, name):
    result = run(project, *CLASSES[name])
    assert result.passed, result.verdict.why


def test_dataclass_imported_by_the_invariant_is_a_counterpart(project):
    assert run(project, f"@dataclass\n{PLAIN}", "E(n)", top="").passed


@pytest.mark.parametrize(
    "definition",
    [
        "import msgspec\nclass E(msgspec.Struct, frozen=True):\n    t: int",
        f"import attrs\n@attrs.frozen\n{PLAIN}",
    ],
)
def test_hash_that_depends_on_the_class_warns(project, definition):
    with pytest.warns(UserWarning, match="compare lists"):
        assert run(project, definition, "E(n)").passed
