"""The pytest plugin and Hypothesis agree with a campaign on the protocol classes."""

from contextlib import suppress
from xml.etree import ElementTree

import pytest
from hypothesis import Phase, given, settings

import splitbrain as sb
from examples.classic_bugs.matrix import SEEDS
from splitbrain.testing import check, run, scenarios
from tests.classic_bugs.cells import CLASSES, Cell, known_failure, violated_checks
from tests.docs.manual import run_pytest
from tests.tiers import long_except

pytestmark = pytest.mark.slow

BROKEN_CLASSES = [cell for cell in CLASSES if cell.check]
CORRECT_CLASSES = [cell for cell in CLASSES if not cell.check]
QUICKLY_FOUND = [one for one in CLASSES if one.bug in ("early-ack", "read-only", "never-suspects")]

USER_TEST = """
@pytest.mark.splitbrain(scenario={file!r}, seeds={seeds})
def test_{number}(simulate):
    simulate(parameters__bug={bug!r})
"""


def seeds_that_pytest_fails(seeds_by_cell, folder):
    """Run a user's test for each cell in one pytest session, and return its failing seeds."""
    cells = list(seeds_by_cell)
    tests = [
        USER_TEST.format(file=str(cell.file), seeds=list(seeds), number=number, bug=cell.bug)
        for number, (cell, seeds) in enumerate(seeds_by_cell.items())
    ]
    (folder / "test_user.py").write_text("\n".join(["import pytest", *tests]), encoding="utf-8")
    output = run_pytest(folder, "--junitxml=report.xml").stdout
    reported = list(ElementTree.parse(folder / "report.xml").iter("testcase"))
    assert len(reported) == sum(map(len, seeds_by_cell.values())), output
    failed = {cell: [] for cell in cells}
    for case in reported:
        if case.find("failure") is not None:
            properties = {one.get("name"): one.get("value") for one in case.iter("property")}
            cell = cells[int(case.get("name").removeprefix("test_").partition("[")[0])]
            # A bug may also leave so many seeds without activity that the plugin fails those too.
            if properties["splitbrain_verdict"] == "violated" or not cell.check:
                failed[cell].append(int(properties["splitbrain_seed"]))
    return failed


def test_plugin_fails_the_known_seeds_and_passes_the_correct_systems(tmp_path):
    failing = {cell: [known_failure(cell).seed] for cell in QUICKLY_FOUND}
    correct = [Cell("store", "class"), Cell("detector", "class")]
    failed = seeds_that_pytest_fails(failing | dict.fromkeys(correct, SEEDS[:4]), tmp_path)
    assert failed == failing | {cell: [] for cell in correct}


@pytest.mark.long
@pytest.mark.parametrize("cell", CLASSES, ids=str)
def test_plugin_fails_the_same_seeds_as_a_campaign(cell, tmp_path):
    failing = sb.campaign(cell.load(), seeds=SEEDS).failing_seeds
    assert seeds_that_pytest_fails({cell: SEEDS}, tmp_path) == {cell: list(failing)}


def checks_that_hypothesis_violates(cell, examples):
    tried = []

    @settings(max_examples=examples, derandomize=True, database=None, phases=[Phase.generate])
    @given(scenarios(cell.file, parameters__bug=cell.bug))
    def user_test(scenario):
        tried.append(scenario)
        check(scenario)

    with suppress(AssertionError):
        user_test()
        return set()
    violated = violated_checks(run(tried[-1]))
    assert violated, "the example that failed the test violates no check"
    return violated


# The plugin does not count a failing example as a test of the rule that it violates.
@pytest.mark.filterwarnings("ignore:no run tested a rule")
@pytest.mark.parametrize("cell", long_except(QUICKLY_FOUND, BROKEN_CLASSES), ids=str)
def test_hypothesis_finds_the_bug(cell):
    assert checks_that_hypothesis_violates(cell, examples=500) == cell.expected


@pytest.mark.parametrize("examples", long_except([3], [3, 100]))
@pytest.mark.parametrize("cell", CORRECT_CLASSES, ids=str)
def test_hypothesis_passes_the_correct_system(cell, examples):
    assert checks_that_hypothesis_violates(cell, examples) == set()
