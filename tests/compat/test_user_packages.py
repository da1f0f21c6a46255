"""Release 0.1's top-level names never hide a user's own modules, however either is installed."""

from __future__ import annotations

import shutil
import sys
import venv
import zipfile
from pathlib import Path

import pytest

from splitbrain._compat.generate import FOLDER, write_files
from tests.installation import ROOT, built_wheel, must

pytestmark = pytest.mark.moderate


# What setuptools installs for `pip install -e`: a finder that comes after the one for sys.path.
EDITABLE_FINDER = """
import sys
from importlib.machinery import PathFinder

class Finder:
    def find_spec(name, path=None, target=None):
        return None if "." in name else PathFinder.find_spec(name, [{source!r}])

sys.meta_path.append(Finder)
"""
PLACES = (
    "cwd",
    "PYTHONPATH",
    "site-packages",
    "early.pth",
    "late.pth",
    "early finder",
    "late finder",
)


class Environment:
    """A virtual environment with splitbrain, and a user's project that can be added to it."""

    def __init__(self, home: Path, package: Path | None) -> None:
        venv.create(home, symlinks=True)
        self.home, self.source, self.cwd = home, home / "project", home
        self.variables: dict[str, str] = {}
        (self.site,) = home.glob("lib/python*/site-packages")
        if package is None:  # as Hatch writes an editable installation
            write_files(self.site, {"_splitbrain.pth": f"{ROOT / 'src'}\n{FOLDER}\n"})
            shutil.copy(ROOT / "src/splitbrain_old_names.pth", self.site)
        else:
            for entry in package.iterdir():
                (self.site / entry.name).symlink_to(entry)

    def add(self, files: dict[str, str], place: str) -> None:
        """Install the files. Python reads .pth files in the order of their names."""
        write_files(self.site if place == "site-packages" else self.source, files)
        pth = "__mine.pth" if place.startswith("early") else "zz_mine.pth"
        if place == "cwd":
            self.cwd = self.source
        elif place == "PYTHONPATH":
            self.variables[place] = str(self.source)
        elif place.endswith(".pth"):
            write_files(self.site, {pth: f"{self.source}\n"})
        elif place.endswith("finder"):
            finder = EDITABLE_FINDER.format(source=str(self.source))
            write_files(self.site, {pth: "import mine_finder\n", "mine_finder.py": finder})

    def python(self, *arguments: str) -> str:
        return must(self.home / "bin/python", *arguments, cwd=self.cwd, **self.variables)


@pytest.fixture(scope="module")
def unpacked_wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("unpacked")
    with zipfile.ZipFile(built_wheel(tmp_path_factory)) as archive:
        archive.extractall(folder)
    return folder


@pytest.fixture(params=["editable", pytest.param("wheel", marks=pytest.mark.slow)])
def environment(request: pytest.FixtureRequest, tmp_path: Path) -> Environment:
    package = request.getfixturevalue("unpacked_wheel") if request.param == "wheel" else None
    return Environment(tmp_path / "env", package)


@pytest.mark.parametrize("place", PLACES)
def test_packages_modules_and_namespaces_come_first(environment: Environment, place: str) -> None:
    """We also have ``protocols.api``, ``protocols.consensus.raft`` and ``scenarios.loader``."""
    modules = ("grpc_demo/__init__", "sim", "scenarios/__init__", "scenarios/loader")
    modules += ("protocols/api", "protocols/consensus/raft/mine")
    environment.add({f"{module}.py": "MINE = 1\n" for module in modules}, place)
    names = [module.removesuffix("/__init__").replace("/", ".") for module in modules]
    program = [
        "import importlib, importlib.util, splitbrain",
        "importlib.invalidate_caches()",
        *(f"from {name} import MINE" for name in names),
        "assert importlib.util.find_spec('scenarios.runner') is None",
        "from protocols.client import ok",  # a namespace package is merged with ours
    ]
    environment.python("-c", "\n".join(program))


def test_old_paths_work_beside_folders_of_data(environment: Environment) -> None:
    environment.add({"protocols/api/notes.txt": "", "sim/results.csv": ""}, "cwd")
    environment.python("-c", "from protocols.api import process; import sim.rng")


def test_a_stored_name_does_not_hide_a_package_that_is_added_later(
    environment: Environment,
) -> None:
    write_files(environment.source, {"protocols/__init__.py": "MINE = 1\n"})
    program = [
        "import sys",
        "from splitbrain._compat.old_names import import_named",
        "import_named('protocols.client')",
        f"sys.path.append({str(environment.source)!r})",
        "from protocols import MINE",
    ]
    environment.python("-c", "\n".join(program))


def test_startup_imports_only_the_finder(environment: Environment) -> None:
    program = "import sys; print(*sys.modules)"
    with_finder = set(environment.python("-c", program).split())
    (environment.site / "splitbrain_old_names.pth").unlink()
    without = set(environment.python("-c", program).split())
    assert with_finder - without == {"_splitbrain_old_names"}


@pytest.mark.slow
@pytest.mark.long
def test_mypy_knows_the_types_at_old_paths(unpacked_wheel: Path, tmp_path: Path) -> None:
    pytest.importorskip("mypy")
    environment = Environment(tmp_path / "env", unpacked_wheel)
    program = "from protocols.client import ok; reveal_type(ok())"
    python = f"--python-executable={environment.home / 'bin/python'}"
    assert "client.Outcome" in must(
        sys.executable, "-m", "mypy", python, "-c", program, cwd=tmp_path
    )
