"""Read the examples in the manual's pages, and run them."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import NamedTuple

from docs.pictures import DOCS, pages
from tests.caches import share_hypothesis_constants

ROOT = DOCS.parent
PAGES = {page.stem: page.read_text(encoding="utf-8") for page in pages() if page.stem != "api"}
"""The text of each page. tests/api runs the examples of the API reference."""
EXTENSIONS = ROOT / "examples" / "extending" / "README.md"
PAGES["extensions"] = EXTENSIONS.read_text(encoding="utf-8")
PAGES["nightly"] = (ROOT / "examples" / "nightly" / "README.md").read_text(encoding="utf-8")
PAGES["classic-bugs"] = (ROOT / "examples/classic_bugs/README.md").read_text(encoding="utf-8")
FENCE = re.compile(r"^```([^\n]*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
COMMAND = re.compile(r"^(?:\$ |(?=splitbrain ))(.+)\n((?:(?!\$ |splitbrain ).*\n)*)", re.MULTILINE)
INLINE_COMMAND = re.compile(r"`((?:splitbrain|pytest)(?:\s[^`]+)?)`")


class SavedFile(NamedTuple):
    """A code block that is marked ``file=NAME``."""

    name: str
    text: str

    def save(self, folder: Path) -> None:
        (folder / self.name).parent.mkdir(parents=True, exist_ok=True)
        (folder / self.name).write_text(self.text, encoding="utf-8")


class Edit(NamedTuple):
    """A diff that is marked ``edit=NAME``. It changes one place in a file that was saved before."""

    name: str
    diff: str

    def save(self, folder: Path) -> None:
        lines = self.diff.splitlines(keepends=True)
        old = "".join(line[1:] for line in lines if not line.startswith("+"))
        new = "".join(line[1:] for line in lines if not line.startswith("-"))
        text = (folder / self.name).read_text(encoding="utf-8")
        assert text.count(old) == 1, f"expected once in {self.name}:\n{old}"
        (folder / self.name).write_text(text.replace(old, new), encoding="utf-8")


class Command(NamedTuple):
    """A line for the shell, with its comment, and the output that is shown below it."""

    line: str
    output: str = ""
    is_inline: bool = False

    @property
    def text(self) -> str:
        return self.line.partition(" #")[0].strip()


Step = SavedFile | Edit | Command


def blocks(page: str, *languages: str) -> list[str]:
    return [text for info, text in FENCE.findall(PAGES[page]) if info in languages]


def steps(page: str) -> list[Step]:
    """Return a page's files, programs and commands in order, including those in running text."""
    found: list[Step] = []
    for match in re.finditer(f"{FENCE.pattern}|{INLINE_COMMAND.pattern}", PAGES[page], FENCE.flags):
        info, block, inline = match.groups()
        if inline:
            found.append(Command(" ".join(inline.split()), is_inline=True))
        elif name := info.partition(" file=")[2]:
            found.append(SavedFile(name, block))
        elif name := info.partition(" edit=")[2]:
            found.append(Edit(name, block))
        elif info == "python":
            found += [SavedFile("program.py", block), Command("python program.py")]
        elif info in ("", "console"):
            for line, output in COMMAND.findall(block.replace("\\\n", " ")):
                found.append(Command(line, output if block.startswith("$ ") else ""))
    return found


def block_commands(page: str) -> list[Command]:
    return [step for step in steps(page) if isinstance(step, Command) and not step.is_inline]


def commands(page: str) -> list[tuple[str, str]]:
    """Return the arguments and the shown output of each splitbrain command in a page's blocks."""
    return [
        (command.line.removeprefix("splitbrain "), command.output)
        for command in block_commands(page)
        if command.line.startswith("splitbrain ")
    ]


def copy_textbook(folder: Path) -> None:
    """Give a folder the examples that the README imports from a clone."""
    shutil.copytree(ROOT / "examples" / "textbook", folder / "examples" / "textbook")


def save_files(page: str, folder: Path) -> None:
    if page == "extensions":  # these examples continue the guide
        save_files("extending", folder)
    if page == "raft":
        copy_textbook(folder)
    if page == "debugging":  # one example extends a class of this guide
        save_files("fuzzing", folder)
    for info, text in FENCE.findall(PAGES[page]):
        if name := info.partition(" file=")[2]:
            SavedFile(name, text).save(folder)


def reader_environment(home: Path) -> dict[str, str]:
    """Return the variables of a shell that has activated our environment and has no display."""
    displays = ("DISPLAY", "WAYLAND_DISPLAY", "BROWSER", "WSL_DISTRO_NAME")
    return {
        **{name: value for name, value in os.environ.items() if name not in displays},
        "NO_COLOR": "1",
        "PATH": f"{sysconfig.get_path('scripts')}{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": str(ROOT / "src"),
        "XDG_CACHE_HOME": str(home / ".cache"),
        "XDG_CONFIG_HOME": str(home / ".config"),
    }


def shell(line: str, folder: Path, environment: dict[str, str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        line, shell=True, cwd=folder, env=environment, capture_output=True, text=True
    )


def python(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    environment = reader_environment(folder)
    environment["PYTHONPATH"] += f"{os.pathsep}{folder}"
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True
    )


def run_pytest(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    share_hypothesis_constants(folder)
    return python(folder, "-m", "pytest", "-q", "-p", "no:cacheprovider", *arguments)


def shown_exit_code(line: str) -> int:
    code = re.search(r"# exit (\d)", line)
    return int(code[1] if code else 0)


def check_command(line: str, output: str, folder: Path) -> None:
    arguments, _, redirect = line.partition("#")[0].partition(" > ")
    result = python(folder, "-m", "splitbrain", *shlex.split(arguments))
    if redirect:
        (folder / redirect.strip()).write_text(result.stdout, encoding="utf-8")
    check_output(line, output, result)


def check_output(
    line: str, shown: str, result: subprocess.CompletedProcess[str], *, varies: bool = False
) -> None:
    printed = result.stderr + result.stdout
    assert result.returncode == shown_exit_code(line), f"{line}\n{printed}"
    if varies:
        missing = missing_lines(without_figures(shown), without_figures(printed))
    else:
        missing = missing_lines(shown, printed)
    assert missing == [], f"{line}\n{printed}"


def without_figures(text: str) -> str:
    """Remove what differs between runs on real nodes: the nodes, the numbers and the alignment."""
    text = re.sub(r"\.dev\d+", "", text)  # the manual shows a release's version
    text = re.sub(r"n\d+(?:(?:, ?|–)n\d+)*", "n", text)
    text = re.sub(r"\d+(?:,\d{3})*(?:\.\d+)?", "0", text)
    return "\n".join(" ".join(line.split()) for line in text.splitlines())


def missing_lines(shown, printed):
    """Return the lines of an example that were not printed. In a line, "…" stands for any text."""
    patterns = {line: ".*".join(map(re.escape, line.split("…"))) for line in shown.splitlines()}
    return [
        line
        for line, pattern in patterns.items()
        if line.strip("… ") and not re.search(f"^{pattern}$", printed, re.MULTILINE)
    ]
