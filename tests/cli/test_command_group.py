"""The top-level command: version, help and unknown commands."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import click
import pytest
from click.shell_completion import ShellComplete

from splitbrain._version import __version__
from splitbrain.cli import command_group as group
from splitbrain.cli import main
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


def test_version_prints_the_package_version(splitbrain: Splitbrain) -> None:
    assert splitbrain("--version").stdout == f"splitbrain {__version__}\n"


def test_the_help_fits_one_screen_and_names_every_command(splitbrain: Splitbrain) -> None:
    text = splitbrain("--help").stdout
    assert len(text.splitlines()) <= 24
    assert max(map(len, text.splitlines()[:-1])) <= 80  # the last line has a path
    usual_names = {*group.COMMANDS, "fuzz"} - {"campaign"}
    assert usual_names <= set(re.findall(r"[a-z-]+", text))


def test_the_help_describes_the_commands_that_the_readme_teaches(splitbrain: Splitbrain) -> None:
    readme = (Path(__file__).parents[2] / "README.md").read_text(encoding="utf-8")
    taught = set(re.findall(r"(?:`|\$ )splitbrain ([a-z-]+)", readme))
    described = set(re.findall(r"^  ([a-z-]+)  +[A-Z]", splitbrain("--help").stdout, re.MULTILINE))
    assert "run" in taught
    assert taught | {"shrink", "fixed"} <= described  # these two continue from `fuzz`


@pytest.mark.parametrize("options", [(), ("--all",)])
def test_the_help_ends_with_the_index_of_the_manual(splitbrain: Splitbrain, options) -> None:
    last_line = splitbrain("--help", *options).stdout.splitlines()[-1]
    assert last_line == f"Manual: {Path(__file__).parents[2] / 'docs' / 'index.md'}"


def test_the_full_help_lists_every_command_in_one_line(splitbrain: Splitbrain) -> None:
    done = splitbrain("--help", "--all")
    assert "--handler-time" in done.stdout
    assert done.exit_code == 0
    sections = {block.partition(":")[0]: block for block in done.stdout.split("\n\n")}
    for title, summaries in group.SECTIONS.items():
        for name, text in summaries.items():
            assert re.search(
                rf"^  (\S+, )?{name}(, \S+)? +{re.escape(text)}$", sections[title], re.M
            )


def commands(found: click.Command, words: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the argument path of a command and of each of its subcommands."""
    yield words
    if isinstance(found, click.Group):
        context = click.Context(found)
        for name in found.list_commands(context):
            below = found.get_command(context, name)
            assert below is not None
            yield from commands(below, (*words, name))


@pytest.mark.parametrize("words", [*commands(main)], ids=" ".join)
def test_every_command_has_help_with_examples_and_says_what_its_options_do(
    splitbrain: Splitbrain, words: tuple[str, ...]
) -> None:
    done = splitbrain(*words, "-h", "--all")
    assert done.exit_code == 0
    assert done.stdout.startswith("Usage: ")
    assert "Examples:" in done.stdout
    options = done.stdout.partition("Options:")[2].partition("\n\n")[0]
    assert re.findall(r"^  (--?\w\S*(?: \S+)*)\n  --?\w", options, re.MULTILINE) == []


def listed_options(text: str) -> set[str]:
    rows = text.partition("Options:")[2].partition("\n\n")[0]
    names = re.findall(r"^  (-\S*(?: \S+)*)", rows, re.MULTILINE)
    return set(re.findall(r"--[\w-]+", " ".join(names))) - {"--help"}


@pytest.mark.parametrize("words", [*commands(main)][1:], ids=" ".join)
def test_the_short_help_has_the_common_options_and_the_full_help_all(
    splitbrain: Splitbrain, words: tuple[str, ...]
) -> None:
    command = main
    for word in words:
        command = command.get_command(click.Context(command), word)
    short, full = splitbrain("help", *words).stdout, splitbrain(*words, "--help", "--all").stdout
    assert short == splitbrain(*words, "--help").stdout
    options = [one for one in command.params if isinstance(one, click.Option) and not one.hidden]
    assert listed_options(full) >= {name for one in options for name in one.opts if name[1] == "-"}
    if common := getattr(command, "common_options", None):
        assert set(common) <= listed_options(short) < listed_options(full)
        assert "--help --all" in short and "  splitbrain " in short.partition("Examples:")[2]
    else:
        assert short == full


def test_options_outside_the_short_help_are_completed() -> None:
    completion = ShellComplete(main, {}, "splitbrain", "_SPLITBRAIN_COMPLETE")
    assert [one.value for one in completion.get_completions(["fuzz"], "--res")] == ["--resume"]


@pytest.mark.parametrize(
    ("name", "kind"),
    [("raft", "scenario"), ("2pc", "scenario"), ("etcd", "server"), ("rq", "queue")],
)
def test_new_suggests_the_kind_that_was_left_out(
    splitbrain: Splitbrain, name: str, kind: str
) -> None:
    done = splitbrain("new", name)
    assert done.exit_code == 2 and f"splitbrain new {kind} {name}" in done.stderr


def test_an_unknown_command_gets_a_suggestion(splitbrain: Splitbrain) -> None:
    done = splitbrain("rnu")
    assert (done.exit_code, done.stdout) == (2, "")
    assert "unknown command 'rnu'; expected one of: list, show" in done.stderr
    assert "did you mean 'run'?" in done.stderr


def test_no_command_at_all_shows_the_help(splitbrain: Splitbrain) -> None:
    done = splitbrain()
    assert done.exit_code == 2
    assert "Usage:" in done.output


def test_an_embedded_call_behaves_as_click_does() -> None:
    with pytest.raises(Exception, match="unknown command"):
        main.main(["rnu"], standalone_mode=False)
