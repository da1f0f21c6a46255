"""The import hook resolves former module paths and names to the current objects."""

import re
import subprocess
import sys
from importlib import import_module
from inspect import getsource, signature, unwrap
from types import ModuleType, SimpleNamespace

import pytest

from splitbrain._compat.tables import moved_modules, renamed_names

pytestmark = pytest.mark.moderate


MOVED = {old: new for old, new in moved_modules().items() if old.startswith("splitbrain.")}


def python(*arguments):
    done = subprocess.run([sys.executable, *arguments], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def definition(value):
    """Remove method binding and the translation of keywords."""
    return unwrap(getattr(value, "__func__", value))


@pytest.mark.slow
def test_a_former_path_gives_the_current_module():
    for old, new in MOVED.items():
        assert import_module(old) is import_module(new)
        assert import_module(old).__spec__.name == new


def test_importing_a_former_path_shadows_no_export_of_its_package():
    """Python binds an imported module in its parent, over any function of the same name."""
    for old in MOVED:
        import_module(old)
        package = import_module(old.rpartition(".")[0])
        for name in getattr(package, "__all__", ()):
            assert not isinstance(getattr(package, name), ModuleType), old


@pytest.mark.slow
def test_a_renamed_module_can_be_imported_from_its_moved_package():
    program = "from splitbrain.scenarios.show import flying; print(flying.__name__)"
    assert python("-c", program) == "splitbrain.views.viewer.in_flight_messages\n"


@pytest.mark.slow
@pytest.mark.parametrize("first", ["sockets", "tcp_sockets", "udp_sockets"])
def test_a_name_may_move_to_a_module_that_imports_its_former_one(first):
    package = "splitbrain.sim.programs.aio"
    program = f"import {package}.{first}; from {package}.sockets import TcpSocket, UdpSocket; "
    program += "print(TcpSocket.expect.__name__, UdpSocket.accepts.__name__)"
    assert python("-c", program) == "enqueue_when_established accepts_sender\n"


def test_a_former_path_runs_as_a_script():
    program = "import runpy; print(runpy.run_module('splitbrain.scenarios._version').keys())"
    assert "__version__" in python("-c", program)


def test_an_unknown_module_of_a_moved_package_is_not_found():
    with pytest.raises(ModuleNotFoundError):
        import_module("splitbrain.scenarios.show.absent")


def test_a_former_name_gives_the_current_object():
    for path, renamed in renamed_names().items():
        module = import_module(path)
        exported = getattr(module, "__all__", ())
        for old, new in renamed.items():
            name, _, keyword = old.removesuffix(")").partition("(")
            cls, _, member = name.rpartition(".")
            owner = getattr(module, cls) if cls else module
            home, _, current = new.removeprefix("^").rpartition(":")
            if keyword:
                assert new in signature(getattr(owner, member)).parameters, (path, old)
            elif member.startswith("+"):
                assert new in vars(owner), (path, old)
            elif cls and not hasattr(owner, current):  # an attribute of the instances
                assert re.search(rf"(self\.|^    ){current}\b", getsource(owner), re.M), (path, old)
                instance = SimpleNamespace(**{current: object()})
                assert vars(owner)[member].__get__(instance, owner) is getattr(instance, current)
            else:
                value = getattr(import_module(home) if home else owner, current)
                assert definition(getattr(owner, member)) == definition(value), (path, old)
                assert cls or home or (old in exported) == (new in exported)


@pytest.mark.slow
def test_a_former_submodule_is_an_attribute_of_its_package():
    program = "import splitbrain.sim.cluster as c; print(c.careful.__name__, hasattr(c, 'absent'))"
    assert python("-c", program) == "splitbrain.sim.cluster.instrumented_step False\n"


@pytest.mark.slow
def test_the_finder_precedes_the_import_hook_of_pytest(tmp_path):
    test = tmp_path / "test_order.py"
    test.write_text("import sys\ndef test(): assert sys.meta_path[0].__name__ == 'CompatFinder'")
    assert "1 passed" in python("-c", f"import splitbrain, pytest; pytest.main([{str(test)!r}])")


@pytest.mark.slow
def test_package_resolves_both_its_moved_names_and_its_moved_modules() -> None:
    code = (
        "from splitbrain.report import explanation;"
        "print(explanation.chain.__name__, explanation.explain.__module__)"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.split() == [
        "splitbrain.report.explanation.step_selection.chain",
        "splitbrain.report.explanation.explainer",
    ]
