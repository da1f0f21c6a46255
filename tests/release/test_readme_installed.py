"""Every README example runs outside the checkout, however splitbrain was installed.

Dependencies are not pinned, as for a user. The git URL installs HEAD, not the working tree.
"""

from __future__ import annotations

import os
import re

import pytest

from splitbrain import __version__
from tests.docs.manual import FENCE, PAGES, blocks, copy_textbook, save_files
from tests.installation import ROOT, built_wheel, install, must, run

pytestmark = [pytest.mark.slow, pytest.mark.long]

SETUP = re.compile(r"(make|pip|uv|git clone|\.|python3? -m (venv|pip)) ")
"""Matches the commands that install splitbrain, or that work only in a clone."""
MENTION = "splitbrain fuzz"
"""The README names this command in a sentence, without the arguments that it needs to run."""


def readme_commands() -> list[str]:
    """Return the commands in shell blocks and in running text, in order."""
    inline = r"(?<!`)`((?:splitbrain|pytest|python3?)\s[^`]+)`"
    found = []
    for language, block, span in re.findall(
        f"{FENCE.pattern}|{inline}", PAGES["README"], FENCE.flags
    ):
        lines = block.replace("\\\n", " ").splitlines()
        if span:
            found.append(" ".join(span.split()))
        elif block.startswith("$ "):
            found += [line[2:] for line in lines if line.startswith("$ ")]
        elif language in ("", "console", "sh", "bash"):
            found += filter(None, lines)
    return [line for line in found if not SETUP.match(line) and line != MENTION]


@pytest.mark.parametrize(
    ("installer", "source", "extras"),
    [
        ("pip", "wheel", "grpc,testing"),
        ("pip", "git", "testing"),
        ("uv", "wheel", "testing"),
        ("uv", "git", "plot,testing"),
    ],
)
def test_readme_examples_run(installer, source, extras, tmp_path, tmp_path_factory) -> None:
    if source == "git":
        repository = ROOT.as_uri().replace("//", "//localhost", 1)  # pip 23 requires a host
        url = f"git+{repository}@{must('git', 'rev-parse', 'HEAD', cwd=ROOT).strip()}"
    else:
        url = built_wheel(tmp_path_factory).as_uri()
    scripts = install(tmp_path / "venv", installer, f"splitbrain[{extras}] @ {url}")
    variables = {
        "PATH": f"{scripts}{os.pathsep}{os.environ['PATH']}",
        # Empty at first, then shared: the first build of the lab takes half a minute.
        "XDG_CACHE_HOME": str(tmp_path_factory.getbasetemp() / "cache"),
    }
    folder = tmp_path / "project"
    save_files("README", folder)
    copy_textbook(folder)
    assert __version__ in must(scripts / "splitbrain", "--version", cwd=folder)
    assert (scripts / "pytest").exists()

    lines = readme_commands()
    if "grpc" in extras:  # the README leaves a real cluster's terminal steps to the manual
        examples = blocks("cluster-reference", "console")
        (steps,) = (one for one in examples if "cluster put greeting" in one)
        lines += [line.removeprefix("$ ") for line in steps.splitlines()]
    try:
        for line in lines:
            if line.startswith("splitbrain serve"):  # it runs until Ctrl-C
                continue
            if line == "splitbrain reproduce":  # `make test-long` runs it all, at full size
                line += " commit --quick"
            print("$", line)
            done = run("sh", "-c", line, cwd=folder, **variables)
            only_plots = line.startswith("splitbrain plot")
            if (only_plots or "--plot" in line) and "plot" not in extras:
                assert done.returncode == 2, done.stdout + done.stderr
                assert "install the extra 'plot'" in done.stderr
                if only_plots:
                    continue
                done = run("sh", "-c", re.sub(r" --plot \S+", "", line), cwd=folder, **variables)
            code = re.search(r"# exit (\d)", line)
            assert done.returncode == int(code[1] if code else 0), done.stdout + done.stderr
            assert "Traceback" not in done.stderr
            if "Figure8" in line:
                assert "Cause, in maybe_commit" in done.stdout
    finally:
        run(scripts / "splitbrain", "cluster", "down", cwd=folder, **variables)
    for program in blocks("README", "python"):
        must("python", "-c", program, cwd=folder, **variables)

    # The examples' products also show that no kind of example was overlooked.
    must("pytest", "test_store.py", cwd=folder, **variables)
    assert (folder / "lab.html").stat().st_size > 1_000_000
    assert (folder / "my-gossip.yaml").exists()
    stored = min((folder / "runs").glob("raft-*"))
    assert list(stored.glob("*.html"))
    must("splitbrain", "replay", stored, cwd=folder, **variables)
