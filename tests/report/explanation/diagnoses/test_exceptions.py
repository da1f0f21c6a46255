"""The explanation of a run that an exception ends."""

import asyncio
import json
import sys
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.report.explanation.explainer import explain

pytestmark = pytest.mark.moderate


HERE = "tests/report/explanation/diagnoses/test_exceptions.py"
SOURCE = Path(__file__).read_text(encoding="utf-8").splitlines()


def at(marker):
    [line] = [n for n, text in enumerate(SOURCE, 1) if text.endswith(f"  # {marker}")]
    return f"{HERE}:{line}"


def scenario(protocol):
    return {"name": "t", "title": "t", "protocol": protocol, "nodes": 2, "duration": "1s"}


@sb.message
class Divide:
    by: int


@sb.process
class Divider:
    peers: tuple[str, ...]

    def on_start(self, ctx):  # starts
        ctx.send(self.peers[0], Divide(0))

    @sb.on(Divide)
    def divide(self, ctx, src, message):
        self.quotient(message.by)  # calls

    def quotient(self, by):
        return 1 // by  # divides


@pytest.mark.parametrize("trace", [True, False])
def test_the_step_that_raised_ends_the_explanation_of_the_error(trace):
    with pytest.raises(sb.RunError) as raised:
        sb.run(scenario(Divider), trace=trace)
    explanation = raised.value.explanation
    *_, sent, failed = explanation.steps
    assert (str(sent.location), str(failed.location)) == (at("starts"), at("divides"))
    assert (failed.label, failed.effects) == ("Divide(by=0)", ("raises ZeroDivisionError",))
    assert [*map(str, explanation.frames)] == [at("calls"), at("divides")]
    assert str(explanation) in "".join(raised.value.__notes__)
    assert explanation == explain(sb.run(scenario(Divider), raises=False))


def test_the_trace_still_omits_the_step_that_raised():
    run = sb.run(scenario(Divider), raises=False)
    assert explain(run).steps[-1].event == len(run.cluster.recorder.events())


async def parse(node, text):
    print(f"{node.name} parses", file=sys.stderr)
    await asyncio.sleep(0.1)
    click.INT.convert(text, None, None)  # parses


async def calls_library(node):
    await asyncio.sleep(0.1)
    async with asyncio.TaskGroup() as group:  # waits
        group.create_task(parse(node, "seven"))


@pytest.mark.slow
def test_an_exception_shows_the_library_frame_that_raised_and_the_last_output():
    explanation = explain(sb.run(scenario(calls_library), raises=False))
    *own, library = map(str, explanation.frames)
    assert own == [at("waits"), at("parses")]
    assert library.startswith("click/")
    assert str(explanation.steps[-1].location) == at("parses")
    [node] = explanation.nodes
    assert str(explanation).endswith(f"Last output:\n  {node} stderr: {node} parses")


async def rejects_lines(node):
    async def serve(reader, writer):
        data = await reader.read(100)
        writer.close()
        raise ValueError(data.decode())

    await asyncio.start_server(serve, port=7000)
    if node.name == "n2":
        await asyncio.sleep(0.1)
        _, writer = await asyncio.open_connection("n1", 7000)
        writer.write(b"first\r\nsecond\r\n")
        writer.close()


def test_a_payload_with_line_breaks_stays_on_one_line():
    lines = str(explain(sb.run(scenario(rejects_lines), raises=False))).splitlines()
    steps = [line for line in lines[lines.index("steps") :] if "first" in line]
    assert steps
    assert all("second" in line for line in steps)


def test_the_command_prints_the_explanation_as_text_and_as_json(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("s.json").write_text(json.dumps(scenario(f"{__name__}:Divider")), encoding="utf-8")
    expected = explain(sb.run("s.json", raises=False))
    done = CliRunner().invoke(main, ["run", "s.json", "--json"])
    assert done.exit_code == 3
    assert str(expected) in done.stderr
    printed = json.loads(done.stdout)
    assert (printed["verdict"], printed["explanation"]) == ("error", expected.to_json())


@pytest.fixture
def command(tmp_path, monkeypatch):
    """Provide the command line, in a folder whose ``s.json`` raises an exception."""
    monkeypatch.chdir(tmp_path)
    Path("s.json").write_text(json.dumps(scenario(f"{__name__}:Divider")), encoding="utf-8")
    return lambda *words: CliRunner().invoke(main, words)


@pytest.mark.slow
def test_the_command_stores_the_run_for_explain_replay_and_shrink(command):
    done = command("run", "s.json", "--out", "kept", "--json")
    assert done.exit_code == 3 and "splitbrain replay kept" in done.stderr
    assert Path(json.loads(done.stdout)["artifacts"]["view"]).is_file()
    assert command("explain", "kept").stdout == f"{explain(sb.run('s.json', raises=False))}\n"
    again = command("replay", "kept")
    assert again.exit_code == 0 and "ZeroDivisionError" in again.stdout
    assert command("shrink", "kept", "--runs", "2").exit_code == 0


def test_a_replay_that_raises_although_the_run_did_not_exits_with_3(command, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys.modules[__name__], "Divide", lambda by, real=Divide: real(1))
        sb.run("s.json", out="passed")
    done = command("replay", "passed")
    assert done.exit_code == 3 and "ZeroDivisionError" in done.stderr


def test_each_seed_that_raises_is_stored(command):
    assert command("run", "s.json", "--seeds", "1..2", "--out", "many").exit_code == 3
    assert all(sb.explain(f"many/t-seed{seed}").frames for seed in (1, 2))


def test_view_writes_its_page_and_exits_with_3(command):
    assert command("view", "s.json", "-o", "page.html").exit_code == 3
    assert Path("page.html").is_file()


def test_run_stores_the_run_before_it_raises(tmp_path):
    with pytest.raises(sb.RunError) as raised:
        sb.run(scenario(Divider), out=tmp_path / "kept")
    assert sb.explain(tmp_path / "kept") == raised.value.explanation


def test_a_failure_to_store_the_run_does_not_replace_its_exception(tmp_path, monkeypatch):
    def full_disk(*args, **options):
        raise OSError("no space")

    monkeypatch.setattr("splitbrain.views.artifacts.write_run", full_disk)
    with pytest.raises(sb.RunError) as raised:
        sb.run(scenario(Divider), out=tmp_path / "kept")
    assert "could not be stored" in raised.value.__notes__[-1]


def test_a_notebook_keeps_the_line_breaks_of_the_last_output():
    page = explain(sb.run(scenario(calls_library), raises=False))._repr_html_()
    assert page.startswith('<pre style="white-space:pre;') and "Last output:\n" in page
