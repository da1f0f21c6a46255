"""Preemption finds races and deadlocks, explains them, and reports none that do not exist."""

import select
import socket
import threading
import time
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.sim.programs.output import Output
from tests.sim.programs.host.harness import simulate
from tests.sim.programs.host.threads import races

pytestmark = pytest.mark.moderate


SEEDS = range(1, 11)


def line_of(comment):
    lines = Path(races.__file__).read_text().splitlines()
    return next(f"races.py:{n}" for n, text in enumerate(lines, 1) if text.endswith(comment))


@pytest.mark.slow
def test_lost_update_is_found_shrunk_and_located():
    scenario = races.scenario(races.count, races.no_update_is_lost)
    run = next(run for seed in SEEDS if (run := sb.run(scenario, seed)).verdict.verdict != "ok")
    assert isinstance(run.verdict, sb.Violated)
    minimal = sb.shrink(run)
    assert minimal.sizes["nodes"][1] < 3 and minimal.sizes["faults"] == (1, 0)
    possible_races = next(note for note in minimal.explanation.notes if "overtook" in note)
    assert line_of("# the lost update") in possible_races


@pytest.mark.slow
@pytest.mark.parametrize("parameters", [{"fixed": True}, {"preemption": 0}], ids=str)
def test_no_update_is_lost_with_a_lock_or_without_preemption(parameters):
    scenario = races.scenario(races.count, races.no_update_is_lost, **parameters)
    assert all(sb.run(scenario, seed).passed for seed in SEEDS)


@pytest.mark.slow
def test_lock_order_deadlock_is_found_shrunk_and_located():
    scenario = races.scenario(races.transfer, races.has_app)
    campaign = sb.campaign(scenario, seeds=SEEDS, workers=1)
    minimal = sb.shrink(campaign)
    assert minimal.sizes["nodes"][1] < 3 and minimal.sizes["faults"] == (1, 0)
    text, line = " ".join(str(minimal.explanation).split()), line_of("# the second lock")
    assert f"{line} for a lock that a holds" in text and f"{line} for a lock that b holds" in text
    assert "and 1 more waiting for a lock" in text


@pytest.mark.slow
def test_consistent_lock_order_passes():
    scenario = races.scenario(races.transfer, races.has_app, fixed=True)
    assert all(sb.run(scenario, seed).passed for seed in SEEDS)


def test_preemption_leaves_the_module_as_it_was():
    code = races.count.__code__
    sb.run(races.scenario(races.count, races.no_update_is_lost, fixed=True))
    assert races.count.__code__ is code


def take_a_lock_twice():
    lock = threading.Lock()
    with lock, lock:
        pass


def forget_to_release():
    lock = threading.Lock()
    with lock:
        pass
    lock.acquire()
    lock.acquire()


def join_while_holding_a_lock():
    lock = threading.Lock()
    with lock:
        thread = threading.Thread(target=lock.acquire, name="child")
        thread.start()
        thread.join()


@pytest.mark.parametrize(
    ("program", "words"),
    [
        (take_a_lock_twice, "for a lock that it holds"),
        (join_while_holding_a_lock, "for child to end"),
    ],
)
def test_other_cycles_are_deadlocks(program, words):
    with pytest.raises(sb.RunError, match=f"deadlock: .*{words}"):
        simulate(program, blocking=True)


def acquire_in_opposite_orders():
    def work(outer, inner):
        outer.acquire()
        time.sleep(0.01)
        inner.acquire()

    locks = threading.Lock(), threading.Lock()
    threading.Thread(target=work, args=locks).start()
    work(*reversed(locks))


@pytest.mark.slow
def test_cycle_that_another_thread_could_end_is_inconclusive_at_first():
    for program in (forget_to_release, acquire_in_opposite_orders):
        verdict = sb.run({"protocol": program, "nodes": 1, "duration": "1s"}).verdict
        assert isinstance(verdict, sb.Unknown) and "seems to be deadlocked" in verdict.why
    with pytest.raises(sb.RunError, match="deadlock"):
        sb.run({"protocol": acquire_in_opposite_orders, "nodes": 1, "duration": "6s"})


def test_long_wait_for_a_signal_or_with_a_timeout_is_no_deadlock():
    def main():
        signal, mutex = threading.Lock(), threading.Lock()
        signal.acquire()
        threading.Timer(60, signal.release).start()
        with mutex:
            return signal.acquire(), mutex.acquire(timeout=60), threading.Event().wait(60)

    assert simulate(main, blocking=True) == (True, False, False)


class Accounts:
    def __init__(self):
        self.lock, self.a, self.b = threading.Lock(), 0, 0

    def move(self, amount, leak):
        with self.lock:
            self.a -= amount
            self.b += amount - leak

    def total(self):
        with self.lock:
            return self.a + self.b


def move_money(node, leak: int = 0):
    node.app = accounts = Accounts()
    threading.Timer(60, int).start()
    for number in range(200):
        accounts.move(5, leak if number == 100 else 0)
        time.sleep(0.002)


def money_is_conserved(state):
    return all(p.read(Accounts.total) in (None, 0) for p in state.processes)


MONEY = {
    "protocol": move_money,
    "nodes": 1,
    "parameters": {"preemption": 0.3},
    "checks": [{"always": {"that": money_is_conserved}}],
    "duration": "3s",
}


@pytest.mark.slow
def test_invariant_disregards_a_half_finished_update_but_not_a_finished_one():
    assert sb.run(MONEY).passed
    assert isinstance(sb.run(MONEY, parameters__leak=1).verdict, sb.Violated)


def slow_threads(factor, until="3s"):
    return [{"at": "0s", "until": until, "slow": "n1", "factor": factor, "threads": True}]


def test_longer_preemptions_neither_convict_nor_hide_an_update():
    slowed = {**MONEY, "faults": slow_threads(100, "30s"), "duration": "30s"}
    assert sb.run(slowed, trace=False).passed
    assert isinstance(sb.run(slowed, parameters__leak=1, trace=False).verdict, sb.Violated)


def print_stalls(node):
    threading.Timer(60, int).start()
    while True:
        start = time.monotonic()
        if stall := time.monotonic() - start:
            print(stall)
        time.sleep(0.002)


def test_slow_threads_stall_longer_and_more_often_until_the_fault_ends():
    scenario = {"protocol": print_stalls, "nodes": 1, "parameters": {"preemption": 0.02}}
    run = sb.run(scenario, faults=slow_threads(5), duration="6s")
    during, after = (
        [float(one.text) for at_us, _, one, _ in run.observations if low < at_us / sb.SECOND < high]
        for low, high in ((0, 3), (3.1, 6))
    )
    assert len(during) > 2 * len(after) > 0
    assert max(after) < 0.007 < 0.015 < max(during)


@pytest.mark.slow
def test_failure_that_a_pause_hides_is_inconclusive():
    pauses = ([{"at": f"{ms}ms", "for": "1s", "pause": "n1"}] for ms in range(30, 200))
    runs = (sb.run(MONEY, faults=pause, duration="1500ms", trace=False) for pause in pauses)
    run = next(run for run in runs if not run.passed)
    assert isinstance(run.verdict, sb.Unknown) and "preempted" in run.verdict.why


def fail_briefly_beside_busy_nodes(node):
    node.app = state = {"sound": True}
    if node.name == "n1":
        time.sleep(0.03)
        state["sound"] = False
        time.sleep(0.002)
        state["sound"] = True
        return
    threading.Timer(60, int).start()
    while True:
        time.sleep(0.001)


def is_sound(state):
    return all(p.app["sound"] for p in state.processes if p.app)


@pytest.mark.slow
def test_preemption_on_other_nodes_does_not_hide_a_short_violation():
    scenario = {**MONEY, "protocol": fail_briefly_beside_busy_nodes, "nodes": 5, "duration": "80ms"}
    runs = [sb.run({**scenario, "checks": [{"always": {"that": is_sound}}]}, s) for s in SEEDS]
    assert {run.verdict.verdict for run in runs} == {"violated", "unknown"}


def take_turns(node, period: int = 2):
    node.app = state = {"turn": 0, "mine": False}
    threading.Timer(60, int).start()
    for turn in range(1, 12):
        time.sleep(0.05)
        state["turn"] = turn
        state["mine"] = turn % period == int(node.name[1:]) % period


def each_turn_has_one_owner(state):
    owners = state.memory.setdefault("owners", {})
    mine = [(p.app["turn"], node) for node, p in state.items() if p.app and p.app["mine"]]
    return all(owners.setdefault(turn, node) == node for turn, node in mine)


TURNS = {**MONEY, "nodes": 2, "checks": [{"always": {"that": each_turn_has_one_owner}}]}


@pytest.mark.parametrize(("period", "verdict"), [(2, "ok"), (1, "violated")])
def test_invariant_remembers_only_finished_updates(period, verdict):
    scenario = {**TURNS, "protocol": take_turns, "duration": "1s"}
    runs = [sb.run(scenario, seed, parameters__period=period, trace=False) for seed in range(5)]
    assert {run.verdict.verdict for run in runs} == {verdict}


def own_briefly_beside_a_busy_node(node):
    node.app = state = {"turn": 1, "mine": False}
    if node.name == "n3":
        threading.Timer(60, int).start()
        while True:
            time.sleep(0.001)
    time.sleep(0.03 if node.name == "n1" else 0.06)
    state["mine"] = True
    time.sleep(0.0001)
    state["mine"] = False


@pytest.mark.slow
def test_preemption_on_another_node_does_not_make_an_invariant_forget_silently():
    scenario = {**TURNS, "protocol": own_briefly_beside_a_busy_node, "nodes": 3}
    runs = [sb.run(scenario, seed, duration="100ms", trace=False) for seed in range(12)]
    assert {run.verdict.verdict for run in runs} == {"violated", "unknown"}


@pytest.mark.slow
def test_run_that_ends_during_an_update_passes():
    assert all(sb.run(MONEY, duration=f"{ms}ms", trace=False).passed for ms in range(40, 60))


def spin(node):
    node.app = state = {}
    threading.Timer(0.1, state.update, [{"go": True}]).start()
    while not state:
        pass
    state["ended"] = time.monotonic()


@pytest.mark.slow
def test_busy_loop_lets_time_pass():
    run = sb.run(
        {
            "protocol": spin,
            "nodes": 1,
            "parameters": {"preemption": 0.01},
            "duration": "1s",
            "checks": [{"finally": {"that": has_ended}}],
        }
    )
    assert run.passed


def poll_for_events(node, event: str):
    """Spin until an event that comes after five quiet seconds, and note how late it is seen."""
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("", 7000))
    flag, due = [], time.monotonic() + 5
    if node.name == "n2":
        time.sleep(5)
        sock.sendto(repr(time.time()).encode(), ("n1", 7000))
        return
    if event == "thread":
        threading.Timer(5, flag.append, [True]).start()
    has_happened = {
        "thread": lambda: flag,
        "packet": lambda: select.select([sock], [], [], 0)[0],
        "clock": lambda: time.monotonic() > due,
    }[event]
    iterations = 0
    while not has_happened():
        iterations += 1
    late_s = time.time() - float(sock.recv(99)) if event == "packet" else time.monotonic() - due
    node.observe(Output("result", f"{iterations} {late_s}"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("event", "limit_s"), [("thread", 0.01), ("packet", 0.01), ("clock", 0.11)]
)
def test_polling_loop_slows_down_on_a_quiet_node_but_sees_events_in_time(event, limit_s):
    parameters = {"preemption": 0.01, "event": event}
    scenario = {"protocol": poll_for_events, "nodes": 2, "parameters": parameters, "link": "1ms"}
    (result,) = (one for _, _, one, _ in sb.run(scenario, duration="6s").observations)
    iterations, late_s = map(float, result.text.split())
    assert iterations < 35_000  # 100,000 at the full rate
    assert 0 <= late_s < limit_s


def has_ended(state):
    return "ended" in state["n1"].app
