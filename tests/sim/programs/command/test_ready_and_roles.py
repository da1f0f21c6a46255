"""The keys `ready` and `roles`, and what start-up postpones."""

import warnings

import msgspec
import pytest

import splitbrain as sb
from splitbrain.protocols.values import MS, SECOND
from splitbrain.report.run_summary import report
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.root_cause.branched_runs import failing_run
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.views.viewer.event_columns import Line
from splitbrain.views.viewer.leaders import LeaderTracker

pytestmark = pytest.mark.moderate


SLOW = """
import sys, time
print("loading")
time.sleep(2.01)
print("listening on 7000")
exec(sys.argv[1] if sys.argv[1:] else "")
time.sleep(1000)
"""
# n1 leads from the start; n2 takes over after two seconds, which n1 never learns.
CLAIMS = """
import sys, time
print("became leader" if sys.argv[1] == "n1" else "became follower")
for _ in range(4):
    time.sleep(0.5)
if sys.argv[1] == "n2":
    print("became leader")
time.sleep(1000)
"""
READY = {"ready": r"listening on \d{4}"}
ROLES = {"roles": {"leader": "became leader", "follower": "became follower"}}
STARTUP_US = 2100 * MS  # 2.01 s and a boot delay of up to 20 ms, rounded up


def slow(project, then="", parameters=(), **fields):
    project.write({"server.py": SLOW})
    return project.run(["python", "server.py", then], {**READY, **dict(parameters)}, **fields)


def claims(project, parameters=ROLES, **fields):
    project.write({"server.py": CLAIMS})
    return project.run("python server.py {name}", parameters, **{"nodes": 3, **fields})


def crashes(run):
    return [(at, node) for at, node, kind in run.cluster.lifecycle if kind == "crash"]


@pytest.mark.slow
def test_faults_and_the_duration_count_from_the_end_of_startup(project):
    run = slow(project, faults=[{"at": "1s", "for": "500ms", "crash": "n1"}])
    assert run.startup_us == STARTUP_US and run.end_us == STARTUP_US + 3 * SECOND
    assert [at - STARTUP_US for at, _, _ in run.cluster.lifecycle] == [SECOND, 1500 * MS]
    assert run.plan.faults[0].at_us == SECOND


@pytest.mark.slow
def test_report_gives_a_fault_in_the_time_of_the_run_and_states_the_offset(project):
    run = slow(project, faults=[{"at": "1s", "for": "500ms", "crash": "n1"}])
    text = "\n".join(report(run, "folder"))
    assert "n1 crashes at 3.1s and recovers at 3.6s\n  These times include 2.1s of start-up" in text


@pytest.mark.slow
def test_startup_waits_for_the_slowest_server(project):
    run = slow(project, nodes=2, node_parameters={"n2": {"start_delay": "1s"}})
    assert run.startup_us == STARTUP_US + SECOND


def test_the_nemesis_waits_for_startup(project):
    nemesis = {"kinds": ["pause"], "start": "0s", "stop": "1s"}
    assert slow(project, nodes=3, nemesis=nemesis).cluster.lifecycle[0][0] >= STARTUP_US


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "parameters", "delay_us"),
    [
        ("clients:main", {}, 0),
        ("command", {"command": "python client.py"}, 0),
        ("command", {"command": "python client.py", "start_delay": "1s"}, SECOND),
    ],
)
def test_clients_start_after_startup(project, protocol, parameters, delay_us):
    client = "import time\nprint('hello')\ntime.sleep(100)"
    function = "def main():\n    print('hello')"
    project.write({"server.py": SLOW, "client.py": client, "clients.py": function})
    scenario = project.scenario(
        protocol={"server": "command", "client": protocol}, nodes={"server": 1, "client": 1}
    )
    scenario["parameters"] |= {"server": READY, "client": parameters}
    [at] = [at for at, _, one, _ in sb.run(scenario).observations if one.text == "hello"]
    assert 0 <= at - STARTUP_US - delay_us < 50 * MS


@pytest.mark.slow
def test_traffic_starts_after_startup(project):
    driver = """
    import splitbrain as sb
    class Driver(sb.Command):
        async def call(self, node, command):
            return None
    """
    project.write({"driver.py": driver})
    run = slow(project, protocol="driver:Driver", traffic={"clients": 1, "until": "1s"})
    times = [one.invoked_us - STARTUP_US for one in run.history]
    assert 0 <= times[0] < 100 * MS and 900 * MS < times[-1] <= SECOND


@pytest.mark.slow
def test_a_log_record_can_report_readiness(project):
    project.write({"server.py": "import logging, time\nlogging.warning('up')\ntime.sleep(99)"})
    assert project.run(parameters={"ready": "up$"}).startup_us == 100 * MS


@pytest.mark.slow
def test_a_server_that_is_never_ready_makes_the_run_inconclusive(project):
    parameters = {"ready": "serving", **ROLES}
    run = slow(project, parameters=parameters, checks=[{"eventual-leader": {"bound": "1s"}}])
    assert run.verdict.verdict == "unknown"
    assert "`ready: serving`" in run.verdict.why and "listening on 7000" in run.verdict.why


@pytest.mark.slow
@pytest.mark.parametrize(("duration", "count"), [("3s", 0), ("10s", 1)])
def test_a_server_that_is_not_ready_again_is_reported(project, duration, count):
    script = "import os, time\nprint('stuck' if os.path.exists('f') else 'up')\nopen('f', 'w')"
    project.write({"server.py": script + "\ntime.sleep(99)"})
    faults = [{"at": "1s", "for": "1s", "crash": "n1"}]
    with warnings.catch_warnings(record=True) as seen:
        warnings.simplefilter("always")
        project.run(parameters={"ready": "^up", "crash": "kill"}, faults=faults, duration=duration)
    assert sum("stuck" in str(one.message) for one in seen) == count


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["sys.exit(2)", "sys.exit(0)", "raise OSError('no config')"])
def test_an_exit_before_the_first_readiness_gets_no_verdict(project, ending):
    project.write({"server.py": f"import sys\nprint('usage: server PORT')\n{ending}"})
    with pytest.raises(CannotRun, match=r"(?s)before it was ready.*usage: server PORT"):
        project.run(parameters=READY)


@pytest.mark.slow
def test_a_server_must_not_exit_with_status_0(project):
    with pytest.raises(sb.RunError, match="exited with status 0") as raised:
        slow(project, "time.sleep(1); sys.exit(0)")
    assert not isinstance(raised.value, CannotRun)
    assert crashes(slow(project, "time.sleep(1); sys.exit(0)", {"restart": "always"}))


@pytest.mark.slow
def test_an_exit_quotes_the_start_of_a_panic_and_the_last_lines(project):
    then = "print('panic: index', *('frame %d' % n for n in range(99)), sep='\\n'); sys.exit(2)"
    with pytest.raises(sb.RunError) as raised:
        slow(project, then)
    lines = [line.strip() for line in str(raised.value).splitlines()]
    assert {"panic: index", "frame 6", "frame 98"} <= {*lines} and "frame 50" not in lines


@pytest.mark.slow
@pytest.mark.parametrize(
    ("at", "role", "nodes"),
    [("1s", "leader", ["n1"]), ("1s", "follower", ["n2", "n3"]), ("2.5s", "leader", ["n2"])],
)
def test_a_fault_targets_a_role_and_the_latest_leader(project, at, role, nodes):
    run = claims(project, faults=[{"at": at, "crash": role}])
    assert [node for _, node in crashes(run)] == nodes
    assert [run.cluster.nodes[node].process.role for node in nodes] == [None] * len(nodes)


@pytest.mark.slow
def test_the_last_match_in_a_line_gives_the_role(project):
    roles = {"roles": {"leader": "leader", "follower": "follower"}}
    run = slow(project, "print('leader -> follower'); print('follower -> leader')", roles)
    assert run.cluster.nodes["n1"].process.role == "leader"


@pytest.mark.slow
def test_a_command_without_roles_has_no_role(project):
    assert not hasattr(claims(project, {}).cluster.nodes["n1"].process, "role")


@pytest.mark.slow
def test_a_driver_may_use_the_names_itself(project):
    driver = """
    import splitbrain as sb
    class Driver(sb.Command):
        ready: bool = sb.volatile(False)
        roles: tuple[str, ...] = ()
        role: str = sb.volatile("follower")
        def probe(self, app):
            self.ready, self.role = True, self.roles[0]
    """
    project.write({"driver.py": driver})
    run = claims(project, {"roles": ["leader"]}, protocol="driver:Driver")
    process = run.cluster.nodes["n3"].process
    assert (process.ready, process.role, run.startup_us) == (True, "leader", 0)


@pytest.mark.parametrize(
    ("parameters", "message"),
    [
        ({"ready": "up ("}, "a regular expression"),
        ({"ready": "up|"}, "matches every line"),
        ({"roles": {"leader": "[a"}}, "a regular expression"),
        ({"roles": {"n1": "a"}}, "a role name"),
        ({"roles": {"Leader": "a"}}, "a role name"),
        ({"roles": "leader"}, "roles"),
    ],
)
def test_invalid_patterns_are_rejected(project, parameters, message):
    with pytest.raises(sb.ScenarioError, match=message):
        claims(project, parameters)


def test_a_driver_with_its_own_role_cannot_use_roles(project):
    driver = "import splitbrain as sb\nclass Driver(sb.Command):\n    role: str = sb.volatile('')"
    project.write({"driver.py": driver})
    with pytest.raises(sb.ScenarioError, match="one source of the node's role"):
        claims(project, protocol="driver:Driver")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:no line of output matched")
@pytest.mark.parametrize(
    ("roles", "duration", "verdict"),
    [
        (ROLES["roles"], "1.5s", "ok"),
        (ROLES["roles"], "3s", "unknown"),  # n1 may have stepped down silently
        ({"leader": "became leader"}, "1.5s", "unknown"),
        ({"leader": "elected", "follower": "became follower"}, "1.5s", "unknown"),
    ],
)
def test_eventual_leader_needs_conclusive_lines(project, roles, duration, verdict):
    checks = [{"eventual-leader": {"bound": "1s"}}]
    run = claims(project, {"roles": roles}, checks=checks, duration=duration)
    assert run.verdict.verdict == verdict
    assert ("`roles`" in run.verdict.why) == (verdict == "unknown")


@pytest.mark.parametrize("roles", [ROLES["roles"], {"leader": "became leader"}])
@pytest.mark.parametrize(
    ("n1_claims", "n2_claims", "verdict"),
    [(6, 6, "violated"), (2, 6, "unknown"), (2, 2, "unknown")],
)
def test_two_nodes_violate_eventual_leader_if_both_claim_to_lead_after_the_deadline(
    project, roles, n1_claims, n2_claims, verdict
):
    # A node claims every 0.4 s from its boot on, so its fourth claim is the first after 1 s.
    script = f"""
import sys, time
print("became follower")
for _ in range({n1_claims} if sys.argv[1] == "n1" else {n2_claims}):
    print("became leader")
    time.sleep(0.4)
time.sleep(99)
"""
    project.write({"server.py": script})
    checks = [{"eventual-leader": {"bound": "1s"}}]
    run = project.run("python server.py {name}", {"roles": roles}, nodes=2, checks=checks)
    assert run.verdict == verdict
    if verdict == "violated":
        assert 1200 * MS <= run.verdict.counterexample.time_us < 1250 * MS
        assert sorted(run.verdict.counterexample.nodes) == ["n1", "n2"]


@pytest.mark.slow
def test_eventual_leader_is_violated_if_nobody_succeeds_a_crashed_leader(project):
    checks, faults = [{"eventual-leader": {"bound": "1s"}}], [{"at": "2.5s", "crash": ["n1", "n2"]}]
    assert (
        claims(project, checks=checks, faults=faults, duration="4s").verdict.verdict == "violated"
    )


@pytest.mark.slow
def test_a_pattern_that_never_matched_is_reported(project):
    with pytest.warns(UserWarning, match="leader: elected"):
        run = claims(
            project, {"roles": {"leader": "elected"}}, faults=[{"at": "1s", "crash": "leader"}]
        )
    assert run.verdict.verdict == "unknown"


@pytest.mark.slow
def test_the_viewer_shows_roles(project):
    trace = claims(project, faults=[{"at": "1s", "crash": "leader"}]).cluster.recorder.events()
    tracker = LeaderTracker({})
    for event in trace:
        tracker.add(msgspec.json.decode(msgspec.json.encode(event), type=Line), event["id"])
    assert [role for _, node, role, *_ in tracker.changes if node == "n1"] == ["leader", None]


@pytest.mark.slow
def test_auto_nemesis_aims_at_the_leader(project):
    project.write({"server.py": CLAIMS})
    raw = project.scenario("python server.py {name}", ROLES, nodes=3, nemesis="auto")
    scenario = sb.load(raw)
    assert any("'role'" in repr(scenario.for_seed(seed).faults.faults) for seed in range(20))


@pytest.mark.slow
def test_an_invariant_applies_from_a_time_after_startup(project):
    project.write({"properties.py": "def never(state):\n    return False"})
    run = slow(project, checks=[{"always": {"that": "properties:never", "from": "4s"}}])
    assert run.verdict.verdict == "unknown"


@pytest.mark.slow
def test_a_triggered_fault_is_armed_after_startup(project):
    script = "import socket, time\ns = socket.socket(type=socket.SOCK_DGRAM)\nfor n in range(99):"
    project.write({"server.py": f"{script}\n s.sendto(b'', ('n2', 1)); print(n); time.sleep(0.1)"})
    faults = [{"at": "1s", "for": "1s", "after": {"sends": "Udp"}, "pause": "n1"}]
    run = project.run(parameters={"ready": "^20$"}, nodes=2, faults=faults)
    assert 0 <= run.cluster.lifecycle[0][0] - run.startup_us - SECOND < 110 * MS


@pytest.mark.slow
def test_shrinking_and_root_cause_analysis_allow_for_startup(project):
    script = "import os, time\ntime.sleep(4)\nprint('up')\nassert not os.path.exists('lock')\n"
    project.write({"server.py": script + "open('lock', 'w')\ntime.sleep(99)"})
    nemesis = {"kinds": ["crash"], "start": "0s", "stop": "2s", "mode": "safety"}
    faults = [{"at": "1s", "for": "1s", "crash": "n1"}]
    raw = project.scenario(
        parameters={"ready": "up", "crash": "kill"}, faults=faults, nemesis=nemesis, duration="9s"
    )
    run = run_scenario(sb.load(raw), 1, raises=False)
    smallest = sb.load(sb.shrink(run).raw)
    [fault] = smallest.faults
    # The restart fails 4 s after its boot. The first boot's 4 s are not part of the duration.
    assert smallest.duration_us <= fault.until_us + 5 * SECOND
    assert failing_run(run).branch(1, "other", faults=False)


@pytest.mark.slow
def test_a_driver_that_hides_the_key_ready_is_told_so(project):
    project.write({"driver.py": "import splitbrain as sb\nclass D(sb.Command):\n    ready = 'up'"})
    with pytest.warns(UserWarning, match="ready_pattern"):
        assert claims(project, {}, protocol="driver:D").startup_us == 0


@pytest.mark.slow
@pytest.mark.parametrize("policy", [{"restart": "on-failure"}, {"unhandled": "log"}])
def test_a_server_that_exits_instead_of_recovering_is_reported(project, policy):
    script = "import os, sys, time\nos.path.exists('f') and sys.exit('bad log')\nopen('f', 'w')"
    project.write({"server.py": script + "\nprint('up')\ntime.sleep(99)"})
    parameters = {"ready": "^up", "crash": "kill", **policy}
    faults = [{"at": "1s", "for": "1s", "crash": "n1"}]
    with pytest.warns(UserWarning, match=r"(?s)not ready again.*status 1.*bad log"):
        project.run(parameters=parameters, faults=faults, duration="10s")


def test_status_0_of_a_server_is_a_failure_for_the_restart_policy(project):
    run = slow(project, "sys.exit(0)", {"restart": "on-failure"})
    assert "recover" in [kind for _, _, kind in run.cluster.lifecycle]
