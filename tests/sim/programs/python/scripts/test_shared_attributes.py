"""A command's assignments to shared modules, classes, loggers and enums stay in its incarnation."""

import builtins
import json
import logging
import socketserver
import string
import sys

import pytest

pytestmark = pytest.mark.slow


CRASH = [{"at": "1s", "until": "2s", "crash": "n1"}]
SHARED = (builtins, sys, socketserver.TCPServer, logging.getLogger("counted"), logging.root)


@pytest.mark.parametrize(
    "store",
    [
        "owner.boots = boots",
        "owner.boots = 0; owner.boots += boots",
        "(owner.boots, _) = boots, None",
        "[0 for owner.boots in [boots]]",
        "setattr(owner, 'boots', boots)",
    ],
)
def test_every_incarnation_starts_from_the_original_attributes(project, store):
    script = f"""
        import builtins, enum, http, logging, socketserver, sys, time
        class Role(enum.Enum):
            LEADER = 1
        owners = [builtins, sys, socketserver.TCPServer, Role, Role.LEADER, http.HTTPStatus.OK]
        owners += [logging.getLogger("counted"), logging.root]
        for owner in owners:
            boots = vars(owner).get("boots", 0) + 1
            {store}
        time.sleep(0.5)
        print({{owner.boots for owner in owners}})
        time.sleep(9)
    """
    project.write({"server.py": script})
    run = project.run(nodes=2, faults=CRASH)
    assert (project.output(run), project.output(run, node="n2")) == (["{1}", "{1}"], ["{1}"])
    assert not any(hasattr(owner, "boots") for owner in SHARED)


def test_a_patched_function_serves_only_its_node_and_is_restored(project):
    script = """
        import builtins, json, sys, time
        name, plain = sys.argv[1], print
        builtins.print = lambda text: plain(name, text)
        json.JSONEncoder.default = lambda self, value: name
        time.sleep(1.5)
        print(json.dumps(object()))
        time.sleep(9)
    """
    project.write({"server.py": script})
    before = builtins.print, json.JSONEncoder.default
    run = project.run("python server.py {name}", nodes=3, faults=CRASH)
    assert [project.output(run, node=one) for one in ("n2", "n3")] == [['n2 "n2"'], ['n3 "n3"']]
    assert (builtins.print, json.JSONEncoder.default) == before


def test_deletions_private_names_and_stores_during_a_crash_are_undone(project):
    script = """
        import enum, string, time
        class Role(enum.Enum):
            LEADER = 1
            def count(self):
                self.__calls = getattr(self, "_Role__calls", 0) + 1
                return self.__calls
        del string.octdigits
        delattr(string, "capwords")
        print(Role.LEADER.count(), hasattr(string, "octdigits"), hasattr(string, "unwound"))
        try:
            time.sleep(9)
        finally:
            string.unwound = True
    """
    project.write({"server.py": script})
    assert project.output(project.run(faults=CRASH)) == ["1 False False"] * 2
    assert (string.octdigits, string.capwords("a")) == ("01234567", "A")
    assert not hasattr(string, "unwound")


def test_hooked_stores_keep_their_order_and_errors(project):
    script = """
        import string, time
        def show(text, value):
            print(text)
            return value
        show("target", string).extra = show("value", 1)
        show("target", string).extra += show("value", 1)
        try:
            int.extra = 1
        except TypeError:
            print("immutable")
        def setattr(*args):
            print(len(args))
        setattr(string, "extra")
        time.sleep(9)
    """
    project.write({"server.py": script})
    assert project.output(project.run()) == ["value", "target", "target", "value", "immutable", "2"]


def test_an_invariant_sees_stores_to_the_programs_own_classes_and_modules(project):
    script = """
        import enum, string, time, settings
        class Node:
            term = 0
        class Role(enum.Enum):
            LEADER = 1
            def __init__(self, value):
                self.rank = value
        Node.term = settings.term = string.term = 7
        while True:
            time.sleep(0.5)
    """
    properties = """
        import string
        def holds(state):
            apps = [process.app for process in state.processes]
            seen = {(app.Node.term, app["settings"].term, app.Role.LEADER.rank) for app in apps}
            seen |= {process.read(lambda app: string.term) for process in state.processes}
            return seen == {(7, 7, 1), 7} and not hasattr(string, "term")
    """
    project.write({"server.py": script, "settings.py": "term = 0", "properties.py": properties})
    run = project.run(checks=[{"always": {"that": "properties:holds"}}])
    assert run.passed, run.verdict.why


def test_shared_package_that_kept_argv_sees_the_arguments_of_each_command(project):
    library = "import sys\ndef arguments(argv=sys.argv):\n    return argv[1:]"
    script = """
        import sys, time, keeps_argv
        sys.argv.append("added")
        time.sleep(1)
        print(*keeps_argv.arguments())
    """
    project.write({"site-packages/keeps_argv.py": library, "server.py": script})
    sys.path.append(str(project.folder / "site-packages"))
    before = sys.argv[:]
    run = project.run("python server.py {name}", nodes=2)
    assert [project.output(run, node=n) for n in ("n1", "n2")] == [["n1 added"], ["n2 added"]]
    assert sys.argv == before
