"""Read the examples in the manual's pages, and run them."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

from docs.pictures import DOCS, pages

ROOT = DOCS.parent
PAGES = {page.stem: page.read_text(encoding="utf-8") for page in pages() if page.stem != "api"}
"""The text of each page. tests/api runs the examples of the API reference."""
EXTENSIONS = ROOT / "examples" / "extending" / "README.md"
PAGES["extensions"] = EXTENSIONS.read_text(encoding="utf-8")
FENCE = re.compile(r"^```([^\n]*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
COMMAND = re.compile(r"^(?:\$ )?splitbrain (.+)\n((?:(?!\$ |splitbrain ).*\n)*)", re.MULTILINE)


def blocks(page: str, *languages: str) -> list[str]:
    return [text for info, text in FENCE.findall(PAGES[page]) if info in languages]


def commands(page: str) -> list[tuple[str, str]]:
    """Return the arguments and the shown output of each splitbrain command on a page."""
    return [
        (line, output if block.startswith("$ ") else "")
        for block in blocks(page, "", "console")
        for line, output in COMMAND.findall(block.replace("\\\n", " "))
    ]


def save_files(page: str, folder: Path) -> None:
    if page == "extensions":  # these examples continue the guide
        save_files("extending", folder)
    for info, text in FENCE.findall(PAGES[page]):
        if name := info.partition(" file=")[2]:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8")


def python(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    path = f"{ROOT / 'src'}{os.pathsep}{folder}"
    environment = {**os.environ, "NO_COLOR": "1", "PYTHONPATH": path}
    environment["XDG_CACHE_HOME"] = str(folder / ".cache")
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True
    )


def run_pytest(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return python(folder, "-m", "pytest", "-q", "-p", "no:cacheprovider", *arguments)


def shown_exit_code(line: str) -> int:
    code = re.search(r"# exit (\d)", line)
    return int(code[1] if code else 0)


def check_command(line: str, output: str, folder: Path) -> None:
    arguments, _, redirect = line.partition("#")[0].partition(" > ")
    result = python(folder, "-m", "splitbrain", *shlex.split(arguments))
    if redirect:
        (folder / redirect.strip()).write_text(result.stdout, encoding="utf-8")
    assert result.returncode == shown_exit_code(line), (line, result.stdout, result.stderr)
    assert missing_lines(output, result.stderr + result.stdout) == [], result.stdout


def missing_lines(shown, printed):
    """Return the lines of an example that were not printed. In a line, "…" stands for any text."""
    patterns = {line: ".*".join(map(re.escape, line.split("…"))) for line in shown.splitlines()}
    return [
        line
        for line, pattern in patterns.items()
        if line.strip("… ") and not re.search(f"^{pattern}$", printed, re.MULTILINE)
    ]
