"""The default reports of about fifty scenarios, committed so that a new sentence shows in review.

After a change of wording, run ``python -m tests.report.corpus`` and read the diff of reports.txt.
"""

import re
import shlex
import warnings
from functools import cache
from pathlib import Path

import click
import yaml

import splitbrain as sb
from splitbrain.report.run_brief import brief_report
from splitbrain.scenarios.loader import expand_class, load_scenario
from splitbrain.scenarios.reading.overrides import parse_assignment

CASES = yaml.safe_load(Path(__file__).with_name("cases.yaml").read_text(encoding="utf-8"))
REPORTS = Path(__file__).with_name("reports.txt")


@cache
def run_case(name, *assignments):
    """Run a case, with further overrides as `--set` takes them."""
    case = dict(CASES[name])
    seed = case.pop("seed", 1)
    if "run" in case:
        bundled, *changes = case["run"]
        scenario = load_scenario(*expand_class(bundled, (*changes, *assignments)))
    else:
        overrides = dict(map(parse_assignment, assignments))
        scenario = sb.load({"name": name, "checks": "auto", **case}, **overrides)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # the report has these too
        return sb.run(scenario, seed)


def default_report(run):
    return click.unstyle("\n".join(brief_report(run)))


def count_words(text):
    """Count the tokens that have a letter or a digit."""
    return sum(bool(re.search(r"[^\W_]", token)) for token in text.split())


def printed_overrides(report):
    """Return the assignments of each line that offers some."""
    offers = re.findall(r"^(?:try|if [^:]*): (--set .*)$", report, re.MULTILINE)
    return [[word for word in shlex.split(offer) if word != "--set"] for offer in offers]


def committed_reports():
    parts = re.split(r"^=== (\S+)\n", REPORTS.read_text(encoding="utf-8"), flags=re.MULTILINE)
    return {name: text.rstrip("\n") for name, text in zip(parts[1::2], parts[2::2], strict=True)}
