"""What a shared package or a C extension would do outside the simulation is refused."""

import os
import select
import subprocess
import sys

import pytest

from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.command.conftest import project  # noqa: F401

pytestmark = pytest.mark.slow


IN_PROCESS = {"runtime": "python"}
POLLERS = [name for name in ("poll", "epoll") if hasattr(select, name)]
MAPS = """
    import mmap, re, struct, tempfile
    file = tempfile.TemporaryFile()
    file.truncate(8)
    area = mmap.mmap(file.fileno(), 8)
    try:
        print({})
    except TypeError:
        pass
"""


@pytest.fixture
def install(project):  # noqa: F811
    """Return a function that writes a script, and an installed package that it imports."""
    sys.path.append(str(project.folder / "site-packages"))

    def write(package, script, name="library"):
        project.write({f"site-packages/{name}.py": package, "server.py": script})
        return project

    return write


@pytest.mark.parametrize("poller", POLLERS)
def test_poller_created_at_import_is_refused_unless_its_package_is_isolated(install, poller):
    app = install(
        f"import select; poller = select.{poller}()",
        "import library, socket; s = socket.socket(); library.poller.register(s); print('done')",
    )
    with pytest.raises(CannotRun, match=r"created at import.*`runtime: ptrace`"):
        app.run(parameters=IN_PROCESS)
    assert app.output(app.run(parameters={"isolate": ["library"]})) == ["done"]


@pytest.mark.parametrize(
    ("create", "use"),
    [
        ("socket.socketpair()", "[0].send(b'x')"),
        *((f"select.{name}()", ".poll(0)") for name in POLLERS),
    ],
)
def test_object_kept_from_an_earlier_seed_is_refused(install, create, use):
    app = install(
        f"""
        import select, socket
        kept = None
        def use():
            global kept
            kept = kept or {create}
            kept{use}
        """,
        "import library; library.use(); print('done')",
    )
    assert app.output(app.run()) == ["done"]
    with pytest.raises(CannotRun, match=r"`isolate: \[library\]`"):
        app.run()
    for _ in range(2):
        assert app.output(app.run(parameters={"isolate": ["library"]})) == ["done"]


def test_refusal_by_an_object_of_an_earlier_seed_ends_the_current_run(install):
    app = install(
        "import socket\nkept = []\ndef use(): kept.append(socket.socket()); kept[0].recvmsg(1)",
        "import library\ntry: library.use()\nexcept Exception: pass",
    )
    for _ in range(2):
        with pytest.raises(CannotRun, match="recvmsg"):
            app.run(parameters=IN_PROCESS)


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_fork_hook_does_not_outlast_the_run(install):
    script = "import os, library; os.register_at_fork(before=library.calls.clear)"
    install("calls = ['kept']", script).run()
    # This calls the hooks before it forks. The child's fate does not matter: if an earlier test
    # has started gRPC's threads, gRPC's own fork handler may abort it.
    subprocess.run(["true"], preexec_fn=os.getpid, check=False)
    assert sys.modules["library"].calls == ["kept"]


def test_native_database_is_refused_before_it_opens_a_file(install):
    script = """
        import apsw
        class Mine(apsw.Connection): pass
        def use(connection: apsw.Connection | None): assert isinstance(connection, apsw.Connection)
        use(apsw.Connection(":memory:"))
        apsw.Connection("file.db")
    """
    app = install("class Connection:\n    def __init__(self, filename): pass", script, "apsw")
    with pytest.raises(CannotRun, match="a database file of apsw") as refusal:
        app.run(parameters=IN_PROCESS)
    assert "server.py:5" in refusal.value.place


@pytest.mark.parametrize(
    "use",
    ["memoryview(area)", "struct.unpack_from('i', area)", "re.match(b'', area)", "area.rfind(b'')"],
)
def test_missing_feature_of_a_memory_map_is_refused(project, use):  # noqa: F811
    project.write({"server.py": MAPS.format(use)})
    with pytest.raises(CannotRun, match="`runtime: ptrace`"):
        project.run(parameters=IN_PROCESS)


@pytest.mark.parametrize(
    "call", ["os.read(fd, 1)", "os.dup(fd)", "os.dup2(os.open('f', os.O_CREAT), 77)"]
)
def test_descriptor_is_not_passed_to_the_real_kernel(project, call):  # noqa: F811
    project.write({"server.py": f"import os, socket; s = socket.socket(); fd = s.fileno(); {call}"})
    with pytest.raises(CannotRun, match="`runtime: ptrace`"):
        project.run(parameters=IN_PROCESS)


def test_memory_map_is_an_mmap_and_converts_to_bytes(project):  # noqa: F811
    project.write({"server.py": MAPS.format("isinstance(area, mmap.mmap), len(bytes(area))")})
    assert project.output(project.run(parameters=IN_PROCESS)) == ["True 8"]
