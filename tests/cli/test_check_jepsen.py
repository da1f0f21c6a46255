"""``splitbrain check`` on the forms in which Jepsen and Elle write histories."""

from __future__ import annotations

import json
from pathlib import Path
from random import Random

import pytest

from splitbrain.sim.history import HistoryError, parse_history, serialize_history_lines
from splitbrain.sim.history.edn import parse_top_level_forms
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


WRITE, READ, STALE = "[[:append 7 3]]", "[[:r 7 [3]]]", "[[:r 7 []]]"
SESSION = "--consistency strong-session-serializable"
SERIAL = "--consistency serializable"
TABLE = "client,start,end,kind,op,"


def edn(*events: tuple[str, str], fields: str = ":process 4") -> str:
    return "".join(f"{{:type :{kind} :value {value} {fields}}}\n" for kind, value in events)


def calls(result: str, fields: str = ":process 4") -> str:
    events = ("invoke", WRITE), ("ok", WRITE), ("invoke", "[[:r 7]]"), ("ok", result)
    return edn(*events, fields=fields)


def timed(*steps: tuple[str, object, int]) -> str:
    return "".join(
        edn(
            ("invoke", "nil" if f == "read" else f"{value}"),
            ("ok", f"{value}"),
            fields=f":process 4 :f :{f} :time {ms * 10**6}",
        )
        for f, value, ms in steps
    )


LAGGING = timed(
    ("write", 8, 0), ("write", 9, 1), ("read", 8, 500), ("read", 9, 4000), ("read", 9, 4001)
)
CASES = {
    "no f, short reads": (calls(READ), "", 0, "linearizable"),
    "missed own append": (calls(STALE), SESSION, 1, "G-single-process"),
    "no process": (calls(READ, ""), SESSION, 0, "strictly"),
    "no process, stale": (calls(STALE, ""), SESSION, 4, "names no processes"),
    "no process, concurrent": (edn(*[("invoke", WRITE)] * 2, fields=""), "", 2, ":process"),
    "completions": (edn(("ok", READ), ("ok", WRITE)), SERIAL, 0, "no invocations"),
    "completions, sessions": (edn(("ok", READ), ("ok", WRITE)), SESSION, 1, "G1c-process"),
    "completions, real time": (edn(("ok", WRITE), ("ok", READ)), "", 4, "no invocations"),
    "some invocations": (calls(READ) + edn(("ok", READ)), SERIAL, 2, "never invoked"),
    "bare JSON": (
        '[{"type": "ok", "value": [["w", 1, 2]]}, {"type": "ok", "value": [["r", 1, 2]]}]',
        SERIAL,
        0,
        "no processes",
    ),
    "default bound": (LAGGING, "--consistency eventual", 0, "1s"),
    "time bound": (LAGGING, "--consistency eventual --within 400ms", 1, "differ"),
    "event bound": (LAGGING, "--consistency eventual --within 2", 0, "2 events"),
    "unread arguments": (f"{TABLE}in\na,0,1,ok,write,5\na,2,3,ok,read,", "", 2, "no write has"),
    "unread amounts": (f"{TABLE}by,result\na,0,1,ok,add,5,\na,2,3,ok,read,,1", "", 2, "no add has"),
    "unread results": (f"{TABLE}value,got\na,0,1,ok,read,,6\na,2,3,ok,write,5,", "", 2, "no read"),
    "zero padding": (f"{TABLE}value\na,00,01,ok,write,007\na,2,3,ok,read,7", "", 4, "--untyped"),
    "bank": (timed(("read", "{1 6}", 0)), "--model bank --initial 8", 1, "fell from 8 to 6"),
}


@pytest.mark.parametrize("case", CASES)
def test_exit_code_and_message(splitbrain: Splitbrain, folder: Path, case: str) -> None:
    text, options, code, message = CASES[case]
    (folder / "history").write_text(text)
    done = splitbrain("check", "history", *options.split())
    assert done.exit_code == code and message in done.stdout + done.stderr, done.output


def test_json_names_the_checked_property(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "history").write_text(timed(("enqueue", 6, 0), ("drain", "[6]", 1)))
    assert json.loads(splitbrain("check", "history", "--json").stdout)["checked"] == ["total-queue"]


def test_omissions_survive_conversion_to_json_lines() -> None:
    lines = serialize_history_lines(parse_history(edn(("ok", WRITE), fields="").encode()))
    assert parse_history("".join(lines).encode()).missing == ("invocations", "processes")


@pytest.mark.slow
def test_the_edn_fast_path_agrees_with_the_tokenizer() -> None:
    def parse(text: str) -> object:
        try:
            return list(parse_top_level_forms(text))
        except HistoryError as error:
            return str(error)

    rng = Random(1)
    tokens = [*"{}[],", " :a", " -1", " 2.5", " nil", " [3 4]", " {:b 1/2}", " 07"]
    for _ in range(2000):
        before, after = rng.choice([("", ""), ("[", "]"), ("#_", "[1]"), ("", "[1]"), ("#x", "")])
        line = f"{before}\n{{{''.join(rng.choices(tokens, k=rng.randrange(7)))}}}"
        assert parse(f"{line}\n{after}") == parse(f"{line} ; not plain\n{after}")
