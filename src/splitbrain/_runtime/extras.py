"""Errors for missing optional dependencies, with a command that installs them.

The command names the extra's dependencies instead of splitbrain. It therefore works however
splitbrain was installed, and never looks for our name on a package index, where it is not ours.
"""

from __future__ import annotations

import re
import sys
from importlib.util import find_spec
from pathlib import Path
from types import TracebackType

from splitbrain._runtime import shell

# A project that uses gRPC itself usually has only some of these.
GRPC_MODULES = ("grpc", "grpc_health", "grpc_reflection", "google_crc32c", "cryptography")
_PIPX_MARKER = "pipx_metadata.json"


class MissingExtra(ImportError):
    """An optional dependency isn't installed; ``extra`` names what to install."""

    def __init__(self, extra: str, what: str = "plotting", needs: str = "matplotlib") -> None:
        self.extra = extra
        super().__init__(f"{what} needs {needs}; {how_to_install(extra)}")


def how_to_install(extra: str) -> str:
    """Say how to add an extra to the running environment."""
    from importlib import metadata  # slow to import

    if launcher := _temporary_launcher():
        command = f"{launcher} 'PATH[{extra}]' splitbrain ..."
        return f"add the extra '{extra}' to the clone or wheel that you run: {command}"
    try:
        declared = metadata.requires("splitbrain") or []
    except metadata.PackageNotFoundError:  # a copy of the source on the path
        declared = []
    of_extra = re.compile(rf"(.+?) *; *extra == ['\"]{extra}['\"]")
    requirements = [found[1] for line in declared if (found := of_extra.fullmatch(line))]
    return f"install the extra '{extra}': {install_command(*requirements or [f'./clone[{extra}]'])}"


def _temporary_launcher() -> str:
    """Return the start of the command that made this environment, if it lies in a tool's cache.

    A package that is installed there is lost when the tool rebuilds the environment.
    """
    prefix = Path(sys.prefix)
    if (prefix / _PIPX_MARKER).exists():
        return "" if _is_installed_by_pipx(prefix) else "pipx run --spec"
    is_in_uv_cache = prefix.parent.name.startswith("archive-v")
    return "uvx --from" if is_in_uv_cache and (prefix.parents[1] / "CACHEDIR.TAG").exists() else ""


def _is_installed_by_pipx(prefix: Path) -> bool:
    return (prefix / _PIPX_MARKER).exists() and prefix.parent.name == "venvs"


def install_command(*requirements: str) -> str:
    """Return a command that installs packages into the running environment."""
    prefix = Path(sys.prefix)
    if _is_installed_by_pipx(prefix):
        return shell.join(["pipx", "inject", prefix.name, *requirements])
    if find_spec("pip") is None:  # uv creates environments without it, also for its tools
        return shell.join(["uv", "pip", "install", "--python", sys.executable, *requirements])
    return shell.join([sys.executable, "-m", "pip", "install", *requirements])


def report_missing_grpc(
    kind: type[BaseException], error: BaseException, traceback: TracebackType | None
) -> None:
    """Print one line if a module of the extra ``grpc`` is missing. Use it as ``sys.excepthook``."""
    missing = error.name if isinstance(error, ModuleNotFoundError) else None
    if missing in (*GRPC_MODULES, "google", "google.protobuf"):
        print(MissingExtra("grpc", "this command", "the gRPC runtime"), file=sys.stderr)
    else:
        sys.__excepthook__(kind, error, traceback)
