"""The key `watch`, and what checks say to a command that lacks it."""

import json

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.protocols.contract import kind_of
from splitbrain.scenarios.loader import trust_commands
from splitbrain.sim.programs.command import keys
from splitbrain.sim.programs.lifecycle import why_no_tracer
from tests.sim.programs.command.watched_scripts import (
    ELECTION,
    IDLE,
    PERFECT,
    PRELUDE,
    SAFETY,
    assert_unknown,
    run,
    scenario,
)

pytestmark = pytest.mark.moderate


def emitted(result, kind):
    return [(node, seen) for _, node, seen, _ in result.observations if kind_of(seen) == kind]


def leaders(result):
    return sorted((node, seen.term) for node, seen in emitted(result, "BecameLeader"))


# -- elections ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("follower", "leader"),
    [
        ("'follower'", "'LEADER'"),
        ("'Role.FOLLOWER'", "'Role.LEADER'"),
        ("False", "True"),
        ("None", "'Leader'"),
        ("enum.IntEnum('R', 'FOLLOWER')(1)", "enum.IntEnum('R', 'LEADER')(1)"),
        ("enum.Enum('R', {'F': 'follower'}).F", "enum.Enum('R', {'L': 'leader'}).L"),
        ("type('Follower', (), {})()", "type('Leader', (), {})()"),
    ],
)
def test_role_may_be_spelled_in_many_ways(project, follower, leader):
    script = f"role, term = {follower}, 4\ntime.sleep(1)\nrole = {leader} if me < 2 else 'follower'"
    result = run(project, script, ELECTION, SAFETY)
    assert leaders(result) == [("n1", 4), ("n2", 4)] and result.verdict.verdict == "violated"


@pytest.mark.parametrize(
    ("script", "words"),
    [
        ("role, term = 2, 1", ["gave 2", "state == LEADER"]),
        ("role, term = 'leader', '1'", ["gave '1'", "an integer"]),
        ("role, term = 'primary', 1", ["'primary'", "compare"]),
        ("role = 'leader'", ["term", "NameError", "on a leader"]),
        ("state, term = 'leader', 1", ["no value", "NameError", "Likely variables: state"]),
        ("role, term = 'LEADER' == 'leader', 1", ["only followers"]),
        ("role, term = None, 1", ["was None"]),
        ("role, term = 'leader', me\ntime.sleep(1)\ndel role", ["at 1.0", "NameError"]),
    ],
)
def test_unusable_election_state_decides_no_check(project, script, words):
    checks = [*SAFETY, {"eventual-leader": {"bound": "1s"}}]
    assert_unknown(run(project, script, ELECTION, checks), *words)


def test_variable_that_is_missing_after_a_restart_makes_the_run_inconclusive(project):
    script = """
    if not os.path.exists("booted"):
        role, term = "leader", me
    open("booted", "w").close()
    """
    faults = [{"at": "500ms", "for": "100ms", "crash": "n2"}]
    result = run(project, script, ELECTION, SAFETY, {"crash": "kill"}, faults=faults)
    assert_unknown(result, "n2", "after the boot at 600ms")


def test_slow_start_and_restart_just_before_the_end_are_excused(project):
    script = "time.sleep(1.5)\nrole, term = 'leader', me"
    faults = [{"at": "2s", "for": "100ms", "crash": "n2"}]
    assert run(project, script, ELECTION, SAFETY, faults=faults).passed


def test_two_leaders_stand_although_the_variable_disappears_later(project):
    script = "role, term = 'leader', 1\ntime.sleep(1)\ndel role"
    assert run(project, script, ELECTION, SAFETY).verdict.verdict == "violated"


@pytest.mark.parametrize(
    "between", ["send()", "print('won')", "threading.Thread(target=int).start()", "os._exit(0)"]
)
def test_leadership_within_one_step_is_seen(project, between):
    script = f"role, term = 'candidate', 1\nsend()\ntime.sleep(1)\nrole = 'leader'\n{between}\n"
    result = run(project, script + "role = 'follower'", ELECTION, SAFETY)
    assert len(leaders(result)) == 3 and result.verdict.verdict == "violated"


@pytest.mark.parametrize(
    "between",
    [
        "send()",
        "print('deposed')",
        "threading.Thread(target=int).start()",
        "os.fsync(os.open('term', os.O_CREAT | os.O_WRONLY))",
    ],
)
def test_leader_that_adopts_a_term_before_it_steps_down_does_not_lead_it(project, between):
    script = f"""
    threading.Thread(target=time.sleep, args=[9]).start()
    role, term = "leader", me
    time.sleep(1)
    term = 7
    {between}
    role = "follower"
    """
    result = run(project, script, ELECTION, SAFETY, {"preemption": 1.0}, disk={"sync": "20ms"})
    assert leaders(result) == [("n1", 0), ("n2", 1), ("n3", 2)] and result.passed


def test_leader_that_adopts_a_term_and_stays_leads_it(project):
    result = run(project, "role, term = 'leader', me\ntime.sleep(1)\nterm = 7", ELECTION, SAFETY)
    assert "term 7" in result.verdict.why and result.verdict.verdict == "violated"


@pytest.mark.parametrize(("meanwhile", "verdict"), [("int", "ok"), ("send", "violated")])
def test_leader_that_awaits_the_write_of_a_term_leads_it_if_it_sends(project, meanwhile, verdict):
    script = f"""
    role, term = "leader", me
    def save():
        os.fsync(os.open("term", os.O_CREAT | os.O_WRONLY))
    async def main():
        global role, term
        await asyncio.to_thread(save)
        await asyncio.sleep(1)
        term = 7
        asyncio.get_running_loop().call_later(0.01, {meanwhile})
        await asyncio.to_thread(save)
        role = "follower"
    asyncio.run(main())
    """
    assert run(project, script, ELECTION, SAFETY, disk={"sync": "50ms"}).verdict.verdict == verdict


def test_leader_is_seen_although_the_node_crashes_before_its_thread_waits(project):
    script = """
    role, term = "candidate", 1
    time.sleep(1)
    role = "leader"
    os.fsync(os.open("log", os.O_CREAT | os.O_WRONLY))
    """
    fields = {"disk": {"sync": "900ms"}, "faults": [{"at": "1.5s", "crash": "all"}]}
    assert run(project, script, ELECTION, SAFETY, **fields).verdict.verdict == "violated"


@pytest.mark.parametrize(("role", "is_mixed"), [("me == 0", True), ("host < 'n3'", False)])
def test_leaders_of_different_kinds_are_rivals_and_the_message_says_so(project, role, is_mixed):
    kinds = {"protocol": {"a": "command", "b": "command"}, "nodes": {"a": 2, "b": 1}}
    script = f"host = socket.gethostname()\nrole, term = {role}, 1"
    verdict = run(project, script, ELECTION, SAFETY, **kinds).verdict
    assert verdict.verdict == "violated" and ("one group" in verdict.why) == is_mixed


def test_preempted_bystander_hides_no_leader(project):
    script = """
    def work():
        for _ in range(40):
            pass
    role, term = "candidate", 1
    for _ in range(3):
        threading.Thread(target=work).start()
    role = "leader"
    time.sleep(0.001)
    role = "follower"
    """
    assert len(leaders(run(project, script, ELECTION, SAFETY, {"preemption": 0.5}))) == 3


def test_class_stands_for_its_instance_and_globals_hide_builtins(project):
    script = """
    class Role:
        FOLLOWER, LEADER = 0, 1
    class Node:
        def __init__(self):
            self.state = Role.LEADER if me == 1 else Role.FOLLOWER
            time.sleep(100)
    id = 5
    Node()
    """
    watch = {"role": "Node.state == Role.LEADER", "term": "max(id for _ in 'ab')"}
    result = run(project, script, watch, SAFETY, faults=[{"at": "1s", "crash": "leader"}])
    assert leaders(result) == [("n2", 5)] and result.passed
    assert result.cluster.lifecycle == [(sb.SECOND, "n2", "crash")]


def test_several_instances_give_a_warning(project):
    script = "class Node:\n    role = 'follower'\nnodes = Node(), Node()"
    with pytest.warns(UserWarning, match="several instances of Node"):
        run(project, script, {"role": "Node.role"})


@pytest.mark.parametrize("crowded", ["Node", "Peer"])
def test_warning_of_several_instances_does_not_depend_on_the_order_of_names(project, crowded):
    classes = "class Node:\n    role = 'follower'\nclass Peer:\n    role = 'follower'\n"
    script = f"{classes}objects = Node(), Peer(), {crowded}()"
    with pytest.warns(UserWarning, match=f"several instances of {crowded}"):
        run(project, script, {"role": "Node.role and Peer.role"})


def test_expression_that_changes_the_state_makes_the_run_inconclusive(project):
    watch = {"role": "role", "term": "next(terms)"}
    script = "role, terms = 'follower', iter(range(10**6))"
    assert_unknown(run(project, script, watch, SAFETY), "changes its own value")


def test_expression_leaves_schedule_and_output_as_they_are(project):
    script = """
    lock = threading.Lock()
    def role():
        with lock:
            print("read")
            return "follower"
    def work(name):
        for number in range(20):
            with lock:
                print(name, number, time.monotonic())
    for name in "ab":
        threading.Thread(target=work, args=name).start()
    """
    plain, watched = (
        sb.run(scenario(project, script, watch, (), {"preemption": 0.2}, nodes=1))
        for watch in (None, {"role": "role()"})
    )
    assert project.output(watched) == project.output(plain) != []


def test_node_parameters_may_give_the_expressions_but_no_node_may_lack_them(project):
    script = "role, term, state = 'follower', me, 'leader'"
    own = {"n2": {"watch": {"role": "state", "term": "term"}}}
    assert leaders(run(project, script, ELECTION, SAFETY, node_parameters=own)) == [("n2", 1)]
    assert_unknown(run(project, script, None, SAFETY, node_parameters=own), "n1 has no")


# -- membership -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "peers",
    [
        "['n2', 'n3']",
        "{'10.0.0.2', '10.0.0.3'}",
        "['http://n2:80/', 'n3:7001']",
        "[7001, '7002']",
        "[('127.0.0.1', 7001), ['localhost', 7002]]",
        "{1: 'up', 2: 'up'}",
        "{0: False, 1: True, 2: True}",
        "dict.fromkeys([1, 2], {'alive': True, 'failed': False, 'seed': False, 'status': 'up'})",
    ],
)
def test_peers_may_be_named_in_many_ways(project, peers):
    result = run(project, f"alive = {peers}", {"alive": "alive"})
    trusted = sorted((node, seen.peer) for node, seen in emitted(result, "Trust"))
    assert trusted == [("n1", "n2"), ("n1", "n3"), ("n2", "n3"), ("n3", "n2")]


@pytest.mark.parametrize(
    ("peers", "words"),
    [
        ("[1, 2, 3]", ["lists '3'", "host name"]),
        ("[]", ["never listed a peer"]),
        ("{0: 'dead', 1: 'alive'}", ["failed peers"]),
        ("{0: 'offline', 1: 'online'}", ["failed peers"]),
        ("{0: {'status': 'DOWN'}, 1: {'status': 'UP'}}", ["failed peers"]),
        ("{0: [12, 'failed'], 1: [15, 'running']}", ["failed peers"]),
        ("{0: {'failed': True}, 1: {'failed': False}}", ["failed peers"]),
        ("{0: type(sys.implementation)(is_alive=False), 1: None}", ["failed peers"]),
        ("[True, True, False]", ["lists True"]),
        ("[object()]", ["type object"]),
        ("'n1'", ["a collection"]),
    ],
)
def test_unusable_member_list_decides_no_check(project, peers, words):
    checks, faults = [{"strong-completeness": {"bound": "1s"}}], [{"at": "1s", "crash": "n3"}]
    result = run(project, f"alive = {peers}", {"alive": "alive"}, checks, faults=faults)
    assert_unknown(result, *words)


def test_peer_that_has_not_joined_is_no_false_suspicion_but_must_join(project):
    script = "alive = []\ntime.sleep(0.5)\nalive = [0, 1, 2]"
    result = run(project, script, {"alive": "alive"}, ["strong-accuracy", *PERFECT])
    assert result.passed and "wrongly" not in str(result.timeline)
    assert run(project, "alive = [0, 1]", {"alive": "alive"}, PERFECT).verdict.verdict == "violated"


def test_list_that_is_emptied_and_refilled_suspects_nobody(project):
    script = """
    threading.Thread(target=time.sleep, args=[9]).start()
    alive = []
    for _ in range(3):
        alive.clear()
        for peer in range(3):
            print(peer)
            send()
            alive.append(peer)
        time.sleep(0.5)
    """
    assert run(project, script, {"alive": "alive"}, ["strong-accuracy"], {"preemption": 1.0}).passed


@pytest.mark.parametrize(
    "script",
    [
        "send()\ntime.sleep(1)\nalive = []\nsock.recv(1)\nalive = [0, 1, 2]",
        "async def main():\n    await asyncio.sleep(1)\n    alive.clear()\n"
        "    await asyncio.sleep(0)\n    alive.extend(range(3))\nasyncio.run(main())",
    ],
)
def test_suspicion_within_one_step_is_seen(project, script):
    script = f"alive = [0, 1, 2]\ntime.sleep(0.1)\n{script}"
    result = run(project, script, {"alive": "alive"}, ["strong-accuracy"])
    assert result.verdict.verdict == "violated"


# -- atomic commit --------------------------------------------------------------------------------

DECISIONS = {"decisions": "table"}


@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("table = {1: 'GLOBAL_COMMIT', 2: None}", "ok"),
        ("table = {1 if me else '1': 'Committed' if me else 'rolled back'}", "violated"),
        ("table = {1: 'commit' if me else 'VOTE_ABORT'}", "violated"),
        ("table = {1: True}\ntime.sleep(1)\ntable[1] = False", "violated"),
        ("table = {1: bool(me)}\nsend()\ntable.clear()", "violated"),
        ("table = {1: 'commit'}\ntime.sleep(1)\ntable[1] = 'done'", "ok"),
        ("table = {me: 'commit'}", "unknown"),
        ("table = {1: 'commit' if me else 'cancelled'}", "unknown"),
        ("table = {1: 'commit', 2: 'prepared'}\ntime.sleep(1)\ndel table[2]", "unknown"),
        ("table = 'commit'", "unknown"),
    ],
)
def test_decisions_feed_atomic_commit(project, script, verdict):
    result = run(project, script, DECISIONS, ["atomic-commit"])
    assert result.checks[0][1].verdict == verdict, result.verdict.why
    assert not emitted(result, "Began")


@pytest.mark.parametrize(
    ("coordinators", "may_block", "verdict"),
    [
        (1, "coordinator-down", "violated"),  # the coordinator stays up
        (2, "coordinator-down", "unknown"),
        (1, "all-uncertain", "unknown"),
    ],
)
def test_blocking_is_judged_only_against_a_single_coordinator(
    project, coordinators, may_block, verdict
):
    checks = [{"atomic-commit": {"bound": "1s", "may_block": may_block}}]
    kinds = {"protocol": {"coordinator": "command", "participant": "command"}}
    kinds["nodes"] = {"coordinator": coordinators, "participant": ["crashes", "waits"]}
    script = "table = {1: 'prepared' if me == 1 else 'commit'}"
    result = run(
        project, script, DECISIONS, checks, faults=[{"at": "1s", "crash": "crashes"}], **kinds
    )
    assert result.checks[0][1].verdict == verdict, result.verdict.why
    assert ("`watch` supports may_block" in result.verdict.why) == (verdict == "unknown")


def test_new_transaction_does_not_inherit_the_state_of_the_last(project):
    script = "tx, state = 1, 'commit'\ntime.sleep(1)\ntx = 2\nsend()\nstate = 'abort'"
    assert run(project, script, {"decisions": "{tx: state}"}, ["atomic-commit"]).passed


def test_decision_is_read_from_an_instance_that_is_freed_at_once(project):
    script = """
    class Participant:
        def run(self):
            self.state = "prepared"
            time.sleep(1)
            self.state = "commit" if me else "abort"
    Participant().run()
    """
    result = run(project, script, {"decisions": "{1: Participant.state}"}, ["atomic-commit"])
    assert result.verdict.verdict == "violated"


def test_participant_that_recovers_prepared_must_decide_again(project):
    script = """
    table = {1: "prepared"}
    if not os.path.exists("booted"):
        open("booted", "w").close()
        time.sleep(0.1)
        table[1] = "commit"
    """
    checks = [{"atomic-commit": {"bound": "1s"}}]
    faults = [{"at": "500ms", "for": "100ms", "crash": "n2"}]
    result = run(project, script, DECISIONS, checks, {"crash": "kill"}, faults=faults)
    assert result.verdict.rule == "AC5"


COMMIT_KINDS = {
    "protocol": {"coordinator": "command", "store": "command"},
    "nodes": {"coordinator": 1, "store": 2},
}


@pytest.mark.parametrize(
    ("before", "after", "verdict"),
    [
        ("{1: 'prepared'}", "{1: 'commit'}", "ok"),
        ("{1: 'prepared'}", "{1: 'prepared'}", "violated"),
        ("{1: 'prepared'}", "{1: 'commit'}; time.sleep(0.1); table[1] = 'prepared'", "violated"),
        ("{1: 'pending'}", "{1: 'pending'}", "unknown"),
        ("{}", "{}", "unknown"),
    ],
)
def test_participant_that_stays_in_doubt_never_passes_a_bound(project, before, after, verdict):
    script = f"table = {before}\ntime.sleep(0.1)\ntable = {{1: 'commit'}}\n"
    script += f"if me == 1: table = {after}"
    checks = [{"atomic-commit": {"bound": "1s"}}]
    assert run(project, script, DECISIONS, checks, **COMMIT_KINDS).verdict.verdict == verdict


def test_outcome_that_a_crash_erases_during_its_fsync_is_no_decision(project):
    script = """
    table = {1: "prepared"}
    time.sleep(1)
    if socket.gethostname() == "n1":
        table[1] = "commit"
        threading.Timer(0.1, sock.sendto, [b"x", ("n2", 7000)]).start()
        os.fsync(os.open("log", os.O_CREAT | os.O_WRONLY))
    time.sleep(1)
    table[1] = "abort"
    """
    fields = {"disk": {"sync": "900ms"}, "faults": [{"at": "1.5s", "crash": "n1"}]}
    assert run(project, script, DECISIONS, ["atomic-commit"], **fields, **COMMIT_KINDS).passed


@pytest.mark.parametrize("name", ["coordinator", "manager"])
def test_only_a_kind_named_coordinator_is_called_one(project, name):
    kinds = {"protocol": {name: "command", "store": "command"}, "nodes": {name: 1, "store": 2}}
    faults = [{"at": "1s", "crash": "n1"}]
    result = run(project, "table = {1: True}", DECISIONS, ["atomic-commit"], faults=faults, **kinds)
    assert result.passed and "transaction 1 commits" in str(result.timeline)
    assert ("coordinator" in str(result.timeline)) == (name == "coordinator")


def test_keys_can_be_combined(project):
    script = "role, term, alive, table = me == 0, 1, range(3), {1: 'abort'}"
    watch = {**ELECTION, **DECISIONS, "alive": "alive"}
    assert run(project, script, watch, [*SAFETY, *PERFECT, "atomic-commit"]).passed


# -- validation, trust and names ------------------------------------------------------------------


@pytest.mark.parametrize(
    ("watch", "parameters", "message"),
    [
        ({"rol": "role"}, {}, "did you mean"),
        ({"role": "role ="}, {}, "a Python expression"),
        ({"term": "term"}, {}, "only with `role`"),
        ({"role": "role"}, {"roles": {"leader": "leads"}}, "one source"),
        ({"role": "role"}, {"runtime": "ptrace"}, "roles: "),
    ],
)
def test_invalid_watch_is_rejected(project, watch, parameters, message):
    with pytest.raises(sb.ScenarioError, match=message):
        sb.load(scenario(project, "", watch, (), parameters))


def test_trust_covers_the_expressions_and_leaves_other_commands_their_marker(project, monkeypatch):
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    path = project.folder / "test.json"
    path.write_text(json.dumps(scenario(project, "", {"role": "role"})))
    trust_commands(path)
    sb.load(path)
    with pytest.raises(sb.ScenarioError, match="its `watch`"):
        sb.load(scenario(project, "", {"role": "other()"}))
    identities = []
    monkeypatch.setattr(keys, "is_command_trusted", lambda one: identities.append(one) or True)
    sb.load(scenario(project, "", None))
    assert identities[0][1] == '["python server.py {index}", [], [["0s", ""]]]'  # as in release 0.5


@pytest.mark.slow
@pytest.mark.long
def test_commands_that_read_a_run_evaluate_nothing(project, monkeypatch):
    path, folder = project.folder / "test.json", str(project.folder / "run")
    path.write_text(json.dumps(scenario(project, "role, term = 'leader', 1", ELECTION, SAFETY)))
    assert CliRunner().invoke(main, ["run", str(path), "--out", folder]).exit_code == 1
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    evaluate = "splitbrain.sim.programs.python.scripts.expressions.Expression.evaluate"
    calls = []
    monkeypatch.setattr(evaluate, calls.append)
    for command in ("explain", "view", "trace"):
        assert CliRunner().invoke(main, [command, folder]).exception is None, command
    assert CliRunner().invoke(main, ["replay", folder]).exit_code == 2 and not calls


def test_kind_named_watch_keeps_its_section(project):
    kinds = {
        "protocol": {"watch": "command", "other": "command"},
        "nodes": {"watch": 1, "other": 1},
    }
    section = {"env": {"A": "b"}, "watch": {"role": "True"}}
    result = run(project, "print(os.environ.get('A'))", section, trace=True, **kinds)
    assert (project.output(result), leaders(result)) == (["b"], [("n1", 0)])


@pytest.mark.parametrize("member", ["watch: int = 0", "def watch(self): pass", "watch = {'a': 1}"])
def test_driver_keeps_its_own_member_watch(project, member):
    project.write({"driver.py": f"import splitbrain as sb\nclass Own(sb.Command):\n    {member}"})
    parameters = {"watch": 3} if "int" in member else {}
    kinds = {"protocol": {"a": "driver:Own", "b": "command"}, "nodes": {"a": 1, "b": 1}}
    result = run(project, "print('up')", None, (), parameters, trace=True, **kinds)
    assert project.output(result) == ["up"]
    assert not parameters or result.cluster.nodes["n1"].process.watch == 3


def test_common_watch_leaves_out_clients(project):
    project.write({"client.py": "def connect(): pass\ndef put(c, k, v): pass\ndef get(c, k): pass"})
    kinds = {"protocol": {"server": "command", "user": "client"}, "nodes": {"server": 2, "user": 1}}
    parameters = {"user": {"command": "python client.py"}}
    assert run(project, "role, term = True, me", ELECTION, SAFETY, parameters, **kinds).passed


# -- messages for commands ------------------------------------------------------------------------

STATE = """
class Node:
    def __init__(self):
        self.name, self.retries, self.state, self.current_term = "a", 3, "LEADER", me
        self.config = {"peers": [0, 1, 2], "transactions": {1: "commit"}}
node = Node()
"""


@pytest.mark.parametrize(
    ("check", "line"),
    [
        ("one-leader-per-term", "{role: Node.state, term: Node.current_term}"),
        ({"eventual-leader": {"bound": "1s"}}, "{role: Node.state}"),
        (PERFECT[0], """{alive: "Node.config['peers']"}"""),
        ("atomic-commit", """{decisions: "Node.config['transactions']"}"""),
    ],
)
def test_check_without_its_input_prints_a_watch_line(project, check, line):
    assert_unknown(run(project, STATE, None, [check]), f"`watch: {line}`")


@pytest.mark.parametrize(("runtime", "key"), [("auto", "`watch: "), ("ptrace", "`roles: ")])
def test_fault_on_the_leader_names_the_key_that_supplies_one(project, runtime, key):
    faults = [{"at": "1s", "crash": "leader"}]
    with pytest.raises(sb.ScenarioError, match=key):
        sb.load(scenario(project, "", None, (), {"runtime": runtime}, faults=faults))


@pytest.mark.slow
@pytest.mark.skipif(bool(why_no_tracer()), reason="needs the tracer")
def test_check_without_its_input_names_roles_for_a_traced_command(project):
    result = project.run("sleep 9", checks=[{"eventual-leader": {"bound": "1s"}}])
    assert_unknown(result, "`roles: {leader: ")
    assert "watch" not in result.verdict.why


INVARIANTS = """
def of_all(state):
    return all(p.app.role for p in state.processes)
def of_servers(state):
    return [p.me for p in state.of_kind("server") if p.app.role] == ["n1", "n2"]
def of_nobody(state):
    return not state.of_kind("sever")
"""


def with_invariants(project, *names):
    project.write({"watch_rules.py": INVARIANTS, "user.py": PRELUDE + IDLE})
    kinds = {
        "protocol": {"server": "command", "user": "command"},
        "nodes": {"server": 2, "user": 1},
    }
    checks = [{"always": {"that": f"watch_rules:{name}"}} for name in names]
    parameters = {"user": {"command": "python user.py 2"}}
    return run(project, "role = 'leader'", None, checks, parameters, **kinds)


def test_invariant_that_cannot_read_a_node_names_it_and_is_not_ok(project):
    result = with_invariants(project, "of_all", "of_servers")
    assert [found.verdict for _, found in result.checks] == ["unknown", "ok"]
    assert "n3 (kind user)" in result.verdict.why and "of_kind('server')" in result.verdict.why


def test_unknown_kind_is_an_error(project):
    with pytest.raises((sb.ProtocolError, sb.RunError), match="one of server, user"):
        with_invariants(project, "of_nobody")


def test_check_on_the_fields_of_a_failing_probe_is_not_ok(project):
    driver = """
    import splitbrain as sb
    class Probed(sb.Command):
        role: str = sb.volatile("follower")
        def probe(self, app):
            self.role = app.role
    def no_leader(state):
        return all(p.role != "leader" for p in state.processes)
    """
    project.write({"driver.py": driver})
    checks = [{"always": {"that": "driver:no_leader"}}]
    assert_unknown(run(project, "state = 'leader'", None, checks, protocol="driver:Probed"), "role")
