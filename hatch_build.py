"""The build hook that generates the forwarding modules and type stubs of former module paths."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class FormerPathsHook(BuildHookInterface):
    """Generates into the checkout for an editable installation, and outside it for a wheel."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._output = TemporaryDirectory()
        command = [sys.executable, "-B", "-E", "-m", "splitbrain._compat.generate"]
        if version == "editable":
            # Omit the path line: only a wheel has that folder, and Python 3.15 would warn.
            name = "splitbrain_old_names.pth"
            lines = Path(self.root, "src", name).read_text(encoding="utf-8").splitlines()
            imports = [line for line in lines if line.startswith("import ")]
            Path(self._output.name, name).write_text("\n".join(imports), encoding="utf-8")
            build_data["force_include_editable"] = {str(Path(self._output.name, name)): name}
        else:
            command.append(self._output.name)
            build_data["force_include"][self._output.name] = "splitbrain"
        subprocess.run(command, cwd=Path(self.root, "src"), check=True)

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._output.cleanup()
