"""A run that reads a file whose log records were dropped convicts nobody."""

from contextlib import closing

import pytest

import splitbrain as sb
from splitbrain.scenarios.runner import begin, run_scenario
from splitbrain.search.root_cause.branched_runs import kinds_of
from tests.sim.programs.command.conftest import project  # noqa: F401

pytestmark = pytest.mark.moderate


START = """
import glob, logging, logging.config, logging.handlers, os, socket, time
from pathlib import Path
role, term = "follower", 1
"""
FAILS = "\nrole = 'leader'\ntime.sleep(9)"  # on both nodes
BASIC = "logging.basicConfig(filename='wal.log')"
READ = "open('wal.log', 'a+').read()"
CONFIGURATIONS = [
    BASIC,
    "logging.basicConfig(stream=open('wal.log', 'a'))",
    "logging.basicConfig(handlers=[logging.StreamHandler(open('./wal.log', 'a'))])",
    "logging.getLogger('x').addHandler(logging.StreamHandler(open('wal.log', 'a')))",
    "logging.getLogger('x').addHandler(logging.FileHandler(Path('wal.log'), delay=True))",
    "logging.handlers.QueueListener(None, logging.handlers.RotatingFileHandler('wal.log'))",
    "logging.config.dictConfig({'version': 1, 'handlers': {'h': {'filename': 'wal.log'}}})",
    "logging.config.fileConfig('logging.ini')",
]


@pytest.fixture
def run(project):  # noqa: F811
    def run_script(*statements, role="role", **fields):
        project.write(
            {
                "server.py": START + "\n".join(statements) + FAILS,
                "logging.ini": "[handler_a]\nargs=(sys.stdout,)\n[handler_b]\nargs=('wal.log',)",
            }
        )
        parameters = {"watch": {"role": role, "term": "term"}}
        fields = {"nodes": 2, "checks": ["one-leader-per-term"], **fields}
        return run_scenario(sb.load(project.scenario(parameters=parameters, **fields)), 1)

    return run_script


def assert_withdrawn(result):
    assert result.verdict.verdict == "unknown" and result.error is None
    assert "read wal.log" in result.verdict.why and "open()" in result.verdict.why


@pytest.mark.parametrize("configuration", CONFIGURATIONS)
def test_violation_after_a_read_of_the_log_is_inconclusive(run, configuration):
    assert_withdrawn(run(configuration, READ))


def test_violation_after_a_read_of_a_loguru_sink_is_inconclusive(run):
    pytest.importorskip("loguru")
    assert_withdrawn(run("from loguru import logger\nlogger.add('wal.log')", READ))


@pytest.mark.parametrize(
    "read", ["os.path.exists('wal.log')", "Path('wal.log').is_file()", "os.access('wal.log', 0)"]
)
def test_test_for_the_log_counts_as_a_read(run, read):
    assert_withdrawn(run(BASIC, read))


@pytest.mark.parametrize(
    ("search", "role"),
    [
        ("os.listdir()", "role"),
        ("glob.glob('*.log')", "role"),
        ("list(Path().rglob('*.log'))", "role"),
        ("", "os.listdir('.') and role"),
    ],
)
def test_listing_that_lacks_the_log_counts_as_a_read(run, search, role):
    result = run(BASIC, search, role=role)
    assert result.verdict.verdict == "unknown"
    assert "listed the folder of wal.log" in result.verdict.why


def test_exception_from_the_missing_log_is_inconclusive(run):
    result = run(BASIC, "open('wal.log')")
    assert_withdrawn(result)
    assert "No such file" in result.verdict.why


def test_read_by_watch_counts(run):
    assert_withdrawn(
        run("logging.FileHandler('wal.log')", role="Path('wal.log').read_text() or role")
    )


def test_read_after_a_restart_counts_although_it_precedes_the_configuration(run):
    assert run(READ, BASIC).verdict.verdict == "violated"
    assert_withdrawn(run(READ, BASIC, faults=[{"at": "1s", "for": "1s", "crash": "n1"}]))


@pytest.mark.parametrize(
    "statements",
    [
        (BASIC, "logging.warning('commit')"),
        (BASIC, "os.mkdir('data')", "open('data/wal.log', 'a+').read()"),
        ("logging.handlers.TimedRotatingFileHandler('wal.log')",),
        ("open('wal.log', 'w').close()", READ),
        (BASIC, "os.mkdir('data')", "os.listdir('data')"),
        ("logging.FileHandler('wal.log')", "os.listdir()"),
        (BASIC, "import importlib.metadata", "list(importlib.metadata.distributions(path=['.']))"),
    ],
)
def test_violation_stands_if_no_dropped_log_is_read(run, statements):
    assert run(*statements).verdict.verdict == "violated"


def test_branch_of_a_root_cause_search_is_not_convicted(run):
    scenario = run(BASIC, READ).scenario
    branch = begin(scenario, 1, recorder=None)
    with closing(branch.cluster):
        branch.cluster.run_until(branch.end_us)
        assert kinds_of(branch) == {}


def test_run_that_holds_mentions_the_read(run):
    result = run(BASIC, READ, "term = int(socket.gethostname()[1:])")
    assert result.passed and "read wal.log" in result.notes[-1]
