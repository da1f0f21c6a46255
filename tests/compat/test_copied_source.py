"""Protocol source that users copied from release d67757be runs against the current code.

The source comes from the git history, so these tests skip in a shallow clone.
"""

import ast
import io
import shutil
import subprocess
import zipfile
from importlib import import_module
from importlib.util import find_spec

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.pbft.replica import Pbft as BundledPbft
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from tests.compat.support import HERE

pytestmark = pytest.mark.moderate


RELEASE = "d67757be"
BUNDLED = "splitbrain.protocols.seeded_bugs"


@pytest.fixture(scope="module")
def old_protocols(tmp_path_factory):
    command = ["git", "archive", "--format=zip", RELEASE, "protocols"]
    done = shutil.which("git") and subprocess.run(command, cwd=HERE.parents[1], capture_output=True)
    if not done or done.returncode:
        pytest.skip(f"commit {RELEASE} is not in this clone's history")
    folder = tmp_path_factory.mktemp(RELEASE)
    zipfile.ZipFile(io.BytesIO(done.stdout)).extractall(folder)
    shutil.copytree(folder / "protocols/seeded_bugs", folder / "user/copied_bugs")
    return folder / "protocols"


def names_that_copies_import(tree):
    """Return the globals that a module's classes use. The lab imports them from that module."""
    classes = [node for node in tree.body if isinstance(node, ast.ClassDef)]
    imports = [node for node in tree.body if isinstance(node, ast.ImportFrom)]
    bound = {alias.asname or alias.name for node in imports for alias in node.names}
    for node in tree.body:
        targets = getattr(node, "targets", [getattr(node, "target", node)])
        bound |= {getattr(one, "id", None) or getattr(one, "name", None) for one in targets}
    processes = [cls for cls in classes if "ctx" in ast.unparse(cls) or cls.bases]
    used = {node.id for cls in processes for node in ast.walk(cls) if isinstance(node, ast.Name)}
    bases = {base.id for cls in processes for base in cls.bases if isinstance(base, ast.Name)}
    return sorted(used & bound - bases - {"process"})


@pytest.mark.slow
def test_the_imports_of_a_saved_lab_draft_resolve(old_protocols):
    missing = []
    for file in sorted(old_protocols.rglob("[a-z]*.py")):
        path = ".".join(
            ("splitbrain", *file.relative_to(old_protocols.parent).with_suffix("").parts)
        )
        names = names_that_copies_import(ast.parse(file.read_bytes()))
        missing += [f"{path} {name}" for name in names if not hasattr(import_module(path), name)]
    assert not missing, "\n".join(missing)


def test_a_lab_draft_of_pbft_from_before_its_split_overrides_without_a_warning(recwarn):
    """The draft is one class, named like the bundled one, whose bases now define the methods."""

    @sb.process
    class Pbft:
        def has_view_change_quorum(self, views):
            return True

        def join_or_advance_view_change(self, ctx):
            self.has_view_change_quorum([])

    class ModifiedPbft(Pbft, BundledPbft):
        pass

    assert [str(one.message) for one in recwarn] == []
    assert ModifiedPbft(me="n1", members=("n1",)).quorum_has_left([])


def events(scenario, bug, **overrides):
    run = sb.run(scenario, mistake=bug, raises=False, **overrides)
    return list(run.cluster.recorder.lines())[1:]  # without the header, which names the class


CAUGHT = [bug for bug in SEEDED_BUGS.values() if bug.scenarios]
ONE_PER_MODULE = {bug.module: bug for bug in CAUGHT}.values()


@pytest.mark.slow
@pytest.mark.parametrize(
    "bug",
    [
        pytest.param(bug, id=bug.name, marks=() if bug in ONE_PER_MODULE else pytest.mark.long)
        for bug in CAUGHT
    ],
)
def test_a_copied_seeded_bug_gives_the_events_of_the_bundled_one(bug, old_protocols, monkeypatch):
    monkeypatch.syspath_prepend(old_protocols.parent / "user")
    copy = bug.path.replace(BUNDLED, "copied_bugs")
    module, _, name = copy.partition(":")
    if not find_spec(module) or not hasattr(import_module(module), name):
        pytest.skip(f"a seeded bug that is newer than {RELEASE}")
    # A copy keeps this class's second bug, which the bundled one has only up to release 1.2.
    overrides = {"release": "1.2"} if bug.name == "sender-clock-trusted" else {}
    scenario = bug.scenarios[0]
    assert events(scenario, copy, **overrides) == events(scenario, bug.name, **overrides)
