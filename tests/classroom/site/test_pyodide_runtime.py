"""Tests for locating, verifying and caching the Pyodide runtime."""

from __future__ import annotations

import sys
from hashlib import sha256
from pathlib import Path

import pytest

from splitbrain.classroom.site import pyodide_runtime as runtime
from splitbrain.classroom.site.pyodide_runtime import (
    MissingRuntime,
    RuntimeFile,
    cache_folder,
    load_runtime,
)
from splitbrain.sim.validation import FieldError
from tests.classroom.site.static_server import served

pytestmark = pytest.mark.moderate


@pytest.fixture(autouse=True)
def small(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Substitute two small files for the real runtime, and start with an empty cache."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    parts = tuple(
        RuntimeFile(name, sha256(name.encode()).hexdigest(), f"fetch {name}")
        for name in ("a.tgz", "b.whl")
    )
    monkeypatch.setattr(runtime, "PARTS", parts)


def test_missing_runtime_error_gives_download_commands(tmp_path: Path) -> None:
    (tmp_path / "a.tgz").write_text("a.tgz")
    with pytest.raises(MissingRuntime) as caught:
        load_runtime(str(tmp_path))
    assert caught.value.commands == ["fetch b.whl"]
    assert "--runtime ." in str(caught.value)


@pytest.mark.slow
def test_fetch_downloads_verifies_and_caches(monkeypatch: pytest.MonkeyPatch) -> None:
    editor = RuntimeFile("c.tgz", sha256(b"c.tgz").hexdigest(), "fetch c.tgz")
    monkeypatch.setattr(runtime, "EDITOR", editor)

    def fetch(program: str) -> None:
        code = f"import pathlib, sys; file = pathlib.Path(sys.argv[1]); {program}"
        monkeypatch.setattr(runtime, "_find_tool", lambda name: [sys.executable, "-Sc", code])
        runtime.fetch_runtime()

    with pytest.raises(FieldError, match=r"fetch a\.tgz.*no network"):
        fetch("sys.exit('no network')")
    with pytest.raises(FieldError, match="SHA-256"):
        fetch("file.write_text('corrupt')")
    fetch("file.write_text(file.name)")
    fetch("sys.exit('everything is cached')")
    assert load_runtime() == runtime.PyodideRuntime(b"a.tgz", b"b.whl", b"c.tgz")


def test_fetch_names_the_missing_tool(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(runtime, "PARTS", ())
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(FieldError, match="npm was not found: install Node"):
        runtime.fetch_runtime()


def test_supplied_runtime_files_are_cached(tmp_path: Path) -> None:
    for name in ("a.tgz", "b.whl"):
        (tmp_path / name).write_text(name)
    assert load_runtime(str(tmp_path)) == load_runtime()
    assert sorted(path.name for path in cache_folder().iterdir()) == ["a.tgz", "b.whl"]
    (cache_folder() / "a.tgz").write_text("something else")
    with pytest.raises(MissingRuntime):
        load_runtime()


def test_file_with_wrong_checksum_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "a.tgz").write_text("broken")
    with pytest.raises(FieldError, match=r"fetch it again: fetch a\.tgz"):
        load_runtime(str(tmp_path))


@pytest.mark.slow
def test_runtime_is_downloaded_only_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    for name in ("a.tgz", "b.whl"):
        (tmp_path / name).write_text(name)
    with served(tmp_path) as address:
        found = load_runtime(address)
        assert (found.pyodide, found.msgspec) == (b"a.tgz", b"b.whl")
        (cache_folder() / "b.whl").unlink()
        (tmp_path / "b.whl").write_text("broken")
        with pytest.raises(FieldError, match=r"b\.whl.*fetch it again"):
            load_runtime(address)
        (tmp_path / "b.whl").unlink()
        with pytest.raises(FieldError, match=r"404.*; or fetch it with: fetch b\.whl"):
            load_runtime(address)
    with pytest.raises(FieldError, match="a folder or URL"):
        load_runtime(str(tmp_path / "nowhere"))


def test_missing_runtime_message_names_no_host() -> None:
    assert "://" not in str(MissingRuntime(runtime.PARTS))
