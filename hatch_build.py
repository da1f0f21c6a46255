"""The build hook, which adapts the READMEs to the wheel."""

from __future__ import annotations

import os
import posixpath
import re
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PACKAGE = "src/splitbrain"
SOURCE_FOLDERS = (PACKAGE, "protocols", "sim", "scenarios", "grpc_demo")
LINK_PATH = re.compile(r"(?<=\]\()\.\./[^)#]*")
"""The path of a Markdown link that leaves its folder. The other links stay right in the wheel."""


def installed_path(path: str) -> str:
    """Return where a path of the checkout lies in the wheel."""
    return f"splitbrain/{path.removeprefix(PACKAGE + '/')}"


def with_installed_links(text: str, readme: str) -> str:
    """Adapt a README's links to the wheel, where the top-level folders are inside the package."""
    folder = posixpath.dirname(readme)
    installed_folder = posixpath.dirname(installed_path(readme))

    def relink(link: re.Match[str]) -> str:
        target = posixpath.normpath(posixpath.join(folder, link[0]))
        return posixpath.relpath(installed_path(target), installed_folder)

    return LINK_PATH.sub(relink, text)


class BuildHook(BuildHookInterface):
    """Gives a wheel the adapted READMEs. An editable installation uses those of the checkout."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._readmes = TemporaryDirectory()
        if version != "editable":
            build_data["force_include"].update(self._write_readmes())

    def _write_readmes(self) -> dict[str, str]:
        """Write the adapted READMEs of the source, and return each file's path in the wheel."""
        written = {}
        for folder in SOURCE_FOLDERS:
            for parent, _, names in os.walk(Path(self.root, folder)):  # skips symbolic links
                if "README.md" in names:
                    original = Path(parent, "README.md")
                    readme = original.relative_to(self.root).as_posix()
                    text = with_installed_links(original.read_text(encoding="utf-8"), readme)
                    copy = Path(self._readmes.name, readme)
                    copy.parent.mkdir(parents=True, exist_ok=True)
                    copy.write_text(text, encoding="utf-8", newline="\n")
                    written[str(copy)] = installed_path(readme)
        return written

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._readmes.cleanup()
