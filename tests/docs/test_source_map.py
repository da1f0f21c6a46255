"""The READMEs that map the source are complete, and name only what exists.

test_docs.py checks their links.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from splitbrain.scenarios.loader import find
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS
from tests.interpreters import ROOT

pytestmark = pytest.mark.moderate


PACKAGES = ("protocols", "sim", "scenarios", "grpc_demo")
PROTOCOLS_README = (ROOT / "protocols/README.md").read_text(encoding="utf-8")


def linked_paths(folder: Path) -> set[Path]:
    text = (folder / "README.md").read_text(encoding="utf-8")
    return {folder / path for path in re.findall(r"\]\(([^)#]+)", text)}


def modules_and_folders(folder: Path) -> set[Path]:
    # Switching branches can leave a folder that has nothing but bytecode.
    folders = {file.parent for kind in ("py", "yaml") for file in folder.glob(f"*/*.{kind}")}
    return {*folder.glob("*.py"), *folders} - {folder / "__init__.py"}


@pytest.mark.parametrize("package", PACKAGES)
def test_package_readme_links_every_module_and_folder(package: str) -> None:
    assert ROOT / package / "README.md" in linked_paths(ROOT)
    assert modules_and_folders(ROOT / package) - linked_paths(ROOT / package) == set()


def test_protocols_readme_links_every_file_of_raft() -> None:
    raft = modules_and_folders(ROOT / "protocols/consensus/raft")
    assert raft and raft - linked_paths(ROOT / "protocols") == set()


def test_table_of_protocols_runs_the_demo_of_each_core_protocol() -> None:
    names = re.findall(r"`splitbrain run ([^`]+)` \|$", PROTOCOLS_README, re.MULTILINE)
    assert [find(name).stem for name in names] == [core.demo for core in CORE_PROTOCOLS]


def test_functions_in_the_reading_order_are_defined_in_the_file_of_their_item() -> None:
    items = re.findall(
        r"^\d\. \[.+?\]\((.+?\.py)\)(.*(?:\n   .*)*)", PROTOCOLS_README, re.MULTILINE
    )
    named = [(path, name) for path, text in items for name in re.findall(r"`([a-z_]+)`", text)]
    assert ("consensus/raft/replication.py", "advance_commit_index") in named
    for path, name in named:
        assert f"def {name}(" in (ROOT / "protocols" / path).read_text(encoding="utf-8"), path
