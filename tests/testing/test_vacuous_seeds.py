"""As in a campaign, up to a quarter of a test's seeds may have too little activity."""

from collections import Counter
from xml.etree import ElementTree

import pytest

from tests.testing.pytest_process import run_pytest

pytestmark = pytest.mark.slow


USER = """
import pytest
import splitbrain as sb

@sb.process
class Quiet:
    value: int = sb.volatile(0)

@sb.operation
class Ping: ...

@sb.process
class Tired:
    served: int
    boots: int = sb.durable(0)

    def on_start(self, ctx):
        self.boots += 1

    @sb.on_operation(Ping)
    def ping(self, ctx, id, op):
        if self.boots <= self.served:
            ctx.reply(id, sb.ok())

def active(run, idle=0, undecided=0):
    rule = sb.Obligation("acts", "steps", if_none="nothing happened")
    evidence = sb.Evidence(rule)
    evidence.count(rule, run.seed not in (1, 2, 4, 3, 23)[:idle])  # 3 and 23 have no faults
    return evidence.undecided(rule, "too hard") if run.seed == undecided else evidence

def case(seeds="1..8", **parameters):
    return dict(name="quiet", title="Quiet", protocol=Quiet, nodes=1, duration="1s", seeds=seeds,
                nemesis="auto", checks=[{"test_user:active": parameters}])

@pytest.mark.splitbrain(seeds=8)
@pytest.mark.parametrize("idle", [2, 3])
def test_cases(simulate, idle):
    simulate(case(idle=idle))

@pytest.mark.splitbrain(seeds=12)
def test_fault_free(simulate):
    simulate(case(idle=4))

def test_fault_free_in_one_case(simulate):
    simulate(case(seeds="1..12", idle=4))

def test_only_fault_free(simulate):
    simulate(case(seeds=[3, 23], idle=5))

@pytest.mark.splitbrain(seeds=4)
def test_undecided(simulate):
    simulate(case(undecided=1))

@pytest.mark.splitbrain(seeds=3)
def test_few(simulate):
    simulate(case(idle=1))

@pytest.mark.parametrize("idle", [2, 3])
def test_one_case(simulate, idle):
    simulate(case(idle=idle))

@pytest.mark.splitbrain(seeds=10)
@pytest.mark.parametrize("boots", [1, 2])
def test_recovery(simulate, boots):
    ping = {"at": "100ms", "every": "200ms", "times": 4, "node": "n1", "invoke": "Ping"}
    crash = {"at": "150ms", "for": "10ms", "crash": "n1"}
    simulate(case() | dict(protocol=Tired, parameters={"served": boots}, nemesis=None,
                           workload=[ping], faults=[crash]))
"""


@pytest.mark.parametrize(
    "options", [(), pytest.param(("-n", "2"), marks=pytest.mark.long)], ids=["one process", "xdist"]
)
def test_vacuous_seeds_fail_only_beyond_a_quarter(tmp_path, options):
    (tmp_path / "test_user.py").write_text(USER)
    done = run_pytest(tmp_path, "--junitxml=report.xml", *options)
    outcomes = {}
    for case in ElementTree.parse(tmp_path / "report.xml").iter("testcase"):
        test, _, ids = case.get("name").rstrip("]").partition("[")
        idle = "".join(one for one in ids.split("-") if one.isdigit())
        tags = [one.tag for one in case if one.tag != "properties"]
        outcomes.setdefault(test + idle, Counter()).update(tags or ["passed"])
    assert outcomes == {
        "test_cases2": {"passed": 6, "skipped": 2},
        "test_cases3": {"passed": 5, "skipped": 2, "failure": 1},
        "test_fault_free": {"passed": 8, "skipped": 4},
        "test_fault_free_in_one_case": {"passed": 1},
        "test_only_fault_free": {"failure": 1},
        "test_undecided": {"passed": 3, "failure": 1},
        "test_few": {"passed": 2, "failure": 1},
        "test_one_case2": {"passed": 1},
        "test_one_case3": {"failure": 1},
        "test_recovery1": {"skipped": 2, "failure": 8},
        "test_recovery2": {"passed": 10},
    }, done.stdout
    assert done.returncode == 1 and "too little activity: 1, 2, 4" in done.stdout


HARSH_ENVIRONMENTS = """
import pytest

# Too few transactions commit in the environments of the seeds 186 and 606.
@pytest.mark.splitbrain(scenario="fuzz-2pc", seeds=SEEDS)
def test_cases(simulate):
    simulate()

def test_one_case(simulate):
    simulate("fuzz-2pc", seeds=SEEDS)

@pytest.mark.splitbrain(scenario="fuzz-2pc", seeds=[1, 606])
def test_pass_of_other_checks(simulate, splitbrain_seed):
    simulate("gossip" if splitbrain_seed == 1 else None)
"""


@pytest.mark.parametrize(
    ("seeds", "outcomes"),
    [
        ([1, 606, 186], "1 failed, 3 passed, 2 skipped"),
        ([606, 186], "3 failed, 1 passed, 1 skipped"),
    ],
)
def test_harsh_environment_is_excused_only_beside_a_conclusive_seed(tmp_path, seeds, outcomes):
    (tmp_path / "test_user.py").write_text(HARSH_ENVIRONMENTS.replace("SEEDS", str(seeds)))
    printed = run_pytest(tmp_path).stdout
    assert outcomes in printed and "::test_pass_of_other_checks" in printed
