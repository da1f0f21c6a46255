"""Nodes that share a global or read the wall clock do not pass, but a log or a memo is harmless."""

import sys
from itertools import product

import pytest

import splitbrain as sb
from splitbrain.scenarios import runner
from splitbrain.scenarios.nemesis_auto.trials import record_trial
from splitbrain.testing import check_regression

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.filterwarnings("ignore::splitbrain.NondeterminismWarning"),
]

SOURCE = """\
import array, functools, io, itertools, logging, queue, random, threading, time
from datetime import datetime
from dataclasses import field
import splitbrain as sb
import tally_helper
lazy import tally_lazy
lazy import tally_package.inner
lazy import tally_absent
lazy from tally_lazy import VOTES, shared_set
lazy from time import monotonic

TABLE, LOG, CACHE, QUEUE, TOTAL = {}, [], {}, [], 0
ALIAS = TABLE
RNG, LOCK = random.Random(1), threading.Lock()

class Box:
    count = 0
BOX, SENTINEL = Box(), Box()

def by_default(seen=[]):
    seen.append(1)
    return len(seen)

def make_counter():
    counts = [0]
    def counter():
        counts[0] += 1
        return counts[0]
    return counter
by_closure = make_counter()

IDS, TURNS, LETTERS = itertools.count(), itertools.cycle((1, 2)), iter((1, 2, 3) * 9)
GENERATED = (number for number in itertools.count())
next_id, next_by_partial = itertools.count().__next__, functools.partial(next, itertools.count())
SEEN, INBOX, SIMPLE, NUMBERS = set(), queue.Queue(), queue.SimpleQueue(), array.array("i")
see, write_log, ACTIONS = SEEN.add, LOG.append, {'see': SEEN.add}
LOGGER, TEXT = logging.getLogger("tally"), io.StringIO()

class Guarded:
    __slots__ = ("lock", "items")
    def __init__(self):
        self.lock, self.items = threading.RLock(), []
    def add(self, item):
        with self.lock:
            self.items.append(item)
            return len(self.items)
GUARDED = Guarded()

@functools.cache
def ledger(*key):
    return set()

@functools.lru_cache(maxsize=4)
def bounded_ledger(*key):
    return ([],)

@functools.cache
def square(number):
    return number * number

@functools.lru_cache(maxsize=4)
def squares(count):
    return [number * number for number in range(count)]

bounded_memo = functools.lru_cache(maxsize=4)(tuple)

@functools.cache
def started():
    return time.time()

@sb.message
class Stamped:
    at: float = field(default_factory=time.time)

@sb.timer
class Tick:
    pass

@sb.process
class Node:
    me: sb.NodeId
    value: object = sb.volatile(0)
    votes = {}

    @staticmethod
    @functools.cache
    def registry():
        return {}

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=100 * sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        global TOTAL
        BODY

def is_small(state):
    return all(p.value < 100 for p in state.values())
"""
CHANNELS = [
    "TABLE[self.me] = 1; self.value = len(TABLE)",
    "TABLE[self.me] = 1; self.value = len(ALIAS)",
    "TOTAL += 1; self.value = TOTAL",
    "BOX.count += 1; self.value = BOX.count",
    "self.votes[self.me] = 1; self.value = len(self.votes)",
    "self.value = RNG.randrange(99)",
    "self.value = by_default()",
    "self.value = by_closure()",
    "tally_helper.SEEN.add(self.me); self.value = len(tally_helper.SEEN)",
    "QUEUE.append(7) if self.me == 'n1' else setattr(self, 'value', QUEUE.pop())",
]
FURTHER_CHANNELS = [
    # These cannot be copied.
    "self.value = next(IDS)",
    "self.value = next(TURNS)",
    "self.value = next(GENERATED)",
    "self.value = next_id()",
    "ACTIONS['see'](self.me); self.value = len(SEEN)",
    "self.value = next_by_partial()",
    "SIMPLE.put(7) if self.me == 'n1' else setattr(self, 'value', SIMPLE.get_nowait())",
    # These can, but not by deepcopy alone, or their state is not in a plain container.
    "self.value = GUARDED.add(self.me)",
    "self.value = next(LETTERS)",
    "see(self.me); self.value = len(SEEN)",
    "INBOX.put(1); self.value = INBOX.qsize()",
    "NUMBERS.append(1); self.value = len(NUMBERS)",
    # Caches.
    "ledger().add(self.me); self.value = len(ledger())",
    "bounded_ledger(1)[0].append(self.me); self.value = len(bounded_ledger(1)[0])",
    "self.registry()[self.me] = 1; self.value = len(self.registry())",
    # Imports that have not happened when the run begins.
    "tally_lazy.VOTES.add(self.me); self.value = len(tally_lazy.VOTES)",
    "VOTES.add(self.me); self.value = len(VOTES)",
    "self.value = next(tally_lazy.IDS)",
    "shared_set().add(self.me); self.value = len(shared_set())",
    "tally_package.inner.SEEN.add(self.me); self.value = len(tally_package.inner.SEEN)",
    "import tally_lazy as late; late.VOTES.add(self.me); self.value = len(late.VOTES)",
]
FURTHER_HARMLESS = [
    "GUARDED.add(self.me)",
    "write_log(self.me)",
    "INBOX.put(self.me)",
    "print(self.me, file=TEXT)",
    "tally_lazy.VOTES.add(self.me)",
    "tally_package.inner.SEEN.add(self.me)",
    "import tally_lazy as late; late.VOTES.add(self.me)",
    "ledger(self.me).add(1); self.value = len(ledger(self.me))",
]
WITHOUT_FINDINGS = [
    "self.value = square(3)",
    "self.value = squares(4)[3]",
    "LOCK.acquire(); LOGGER.warning('tick'); LOCK.release()",
    "self.value = tally_absent.VALUE if self.me == 'n9' else 0",
]
CLOCK_READINGS = [
    "time.time()",
    "time.perf_counter_ns()",
    "time.gmtime()",
    "datetime.now()",
    "monotonic()",
    "tally_lazy.seconds()",
    "functools.partial(time.time)()",
    "started()",
    "Stamped()",
]
LAZY_MODULE = """\
import functools, itertools, time
VOTES, IDS = set(), itertools.count()
shared_set = functools.cache(set)
def seconds():
    return time.time()
"""
HARMLESS = [
    "LOG.append(self.me)",
    "assert CACHE.setdefault(3, 3 * 3) == 9",
    "CACHE[self.me] = self.me; assert CACHE[self.me] == self.me",
    "LOCK.acquire(); LOG.append(SENTINEL); LOCK.release()",
]
SCENARIO = """\
protocol: tally:Node
nodes: 2
duration: 1s
checks: [{always: {that: "tally:is_small"}}]
"""


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Write a protocol whose only handler has the given statements, and return its scenario."""

    def write(*statements):
        (tmp_path / "tally.py").write_text(SOURCE.replace("BODY", "; ".join(statements)))
        (tmp_path / "tally_helper.py").write_text("SEEN = set()\n")
        (tmp_path / "tally_lazy.py").write_text(LAZY_MODULE)
        (tmp_path / "tally_package").mkdir()
        (tmp_path / "tally_package" / "__init__.py").touch()
        (tmp_path / "tally_package" / "inner.py").write_text("SEEN = set()\n")
        (tmp_path / "tally.yaml").write_text(SCENARIO)
        return tmp_path / "tally.yaml"

    monkeypatch.syspath_prepend(tmp_path)
    yield write
    for module in ("tally", "tally_helper", "tally_lazy", "tally_package", "tally_package.inner"):
        sys.modules.pop(module, None)


@pytest.mark.parametrize(
    ("channel", "beside"),
    [*product(CHANNELS, ["pass", HARMLESS[0]]), *product(FURTHER_CHANNELS, ["pass"])],
)
def test_a_write_that_reaches_another_node_makes_each_run_inconclusive(write, channel, beside):
    scenario = write(beside, channel)
    for seed in (1, 2):  # the second starts with what the first has left
        verdict = sb.run(scenario, seed).verdict
        assert (verdict.verdict, verdict.rule) == ("unknown", "shared-state")


def test_a_write_that_a_trial_run_has_already_made_still_counts(write):
    scenario = write(CHANNELS[0])
    record_trial(sb.load(scenario), [], is_done=lambda cluster: cluster.now > 150 * sb.MS)
    verdict = sb.run(scenario).verdict
    assert (verdict.verdict, verdict.rule) == ("unknown", "shared-state")


@pytest.mark.parametrize("statements", [*zip(HARMLESS), HARMLESS])
def test_a_log_or_a_cache_keeps_the_verdict(write, statements):
    run = sb.run(write(*statements), faults=[{"at": "300ms", "for": "100ms", "crash": "n1"}])
    assert run.nondeterminism and run.passed


@pytest.mark.parametrize("statement", FURTHER_HARMLESS)
def test_state_that_no_other_node_reads_keeps_the_verdict(write, statement):
    assert sb.run(write(statement)).passed


@pytest.mark.parametrize("statement", WITHOUT_FINDINGS)
def test_a_memo_a_lock_or_a_logger_is_not_even_reported(write, statement):
    run = sb.run(write(statement), faults=[{"at": "300ms", "for": "100ms", "crash": "n1"}])
    assert run.passed and not run.nondeterminism


def test_a_memo_of_immutable_results_costs_no_further_run(write, monkeypatch):
    monkeypatch.setattr(runner, "describe_sharing", lambda *arguments: pytest.fail("a rerun"))
    assert sb.run(write("self.value = square(3) + len(bounded_memo('ab'))")).passed


def test_a_counter_that_no_step_advances_keeps_the_verdict(write):
    assert sb.run(write("LOG.append(1); self.me == 'n9' and next(IDS)")).passed


@pytest.mark.parametrize("reading", CLOCK_READINGS)
def test_reading_the_wall_clock_makes_each_run_inconclusive(write, reading):
    scenario = write(reading)
    for seed in (1, 2):
        verdict = sb.run(scenario, seed).verdict
        assert (verdict.verdict, verdict.rule) == ("unknown", "wall-clock")
        assert "reads the wall clock (tally" in verdict.why


def test_only_a_reading_that_the_users_code_makes_counts(write):
    statement = "self.me == 'n9' and time.time(); time.gmtime(0); LOGGER.warning('tick')"
    run = sb.run(write(statement))
    assert run.passed and [finding.kind for finding in run.nondeterminism] == ["clock"]


def test_a_violation_beside_a_reading_of_the_wall_clock_stands(write):
    assert sb.run(write("time.time(); self.value = 100")).verdict.verdict == "violated"


def test_the_further_runs_leave_no_trace_in_the_global(write):
    sb.run(write("LOG.append(self.me)"))
    assert sys.modules["tally"].LOG == ["n1", "n2"]


def test_a_global_must_not_carry_a_nodes_own_data_across_a_crash(write):
    scenario = write("self.value = TABLE[self.me] = TABLE.get(self.me, 0) + 1")
    assert sb.run(scenario).passed
    crash = [{"at": "300ms", "for": "100ms", "crash": "n1"}]
    assert sb.run(scenario, faults=crash).verdict.rule == "shared-state"


def test_what_an_earlier_seed_has_left_convicts_nobody(write):
    campaign = sb.campaign(write("TOTAL += 40; self.value = TOTAL"), seeds=3, workers=1)
    assert [row["verdict"] for row in campaign.rows] == ["unknown"] * 3
    assert "TOTAL" in campaign.verdict.why


def test_a_violation_beside_a_log_stands(write):
    assert sb.run(write("LOG.append(1); self.value = 100")).verdict.verdict == "violated"


def test_unseeded_randomness_is_not_blamed_on_a_log(write):
    assert sb.run(write("LOG.append(1); self.value = random.random()")).passed


def test_a_regression_test_does_not_pass_with_its_checks_withdrawn(write):
    write("TOTAL += 100; self.value = TOTAL")
    with pytest.raises(AssertionError, match="pass data through TOTAL"):
        check_regression(SCENARIO, 1)


@pytest.mark.parametrize(
    ("statement", "verdict"),
    [
        (CHANNELS[0], "unknown"),
        ("self.value = next(IDS)", "unknown"),
        ("ledger().add(self.me); self.value = len(ledger())", "unknown"),
        ("time.time()", "unknown"),
        (HARMLESS[0], "ok"),
        ("self.value = squares(4)[3]", "ok"),
    ],
)
def test_model_checker_does_not_pass_nodes_that_share_a_global(write, statement, verdict):
    assert sb.explore(write(statement), timeouts=1).verdict == verdict
