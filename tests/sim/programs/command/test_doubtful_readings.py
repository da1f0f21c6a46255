"""The variables that are suggested for `watch`, and nodes that run several watched servers."""

import re
import warnings

import pytest

from splitbrain.sim.programs.python.scripts.suggestions import VariableHistory
from tests.sim.programs.command.watched_scripts import SAFETY, assert_unknown, run

pytestmark = pytest.mark.moderate


# Each server leads the term of its number. `step` runs after each election.
ELECTIONS = """
for turn in range(1, 4):
    time.sleep(0.3)
    node.mood, node.{term} = "leader" if turn == me + 1 else "follower", turn
    {step}
    send()
"""
NODE = """
class Node:
    def __init__(self):
        self.mood, self.{term} = "follower", 0
        {fields}
node = Node()
"""


def run_elections(project, before="", step="", fields="", term="term", watch=None):
    script = before + NODE.format(term=term, fields=fields) + ELECTIONS.format(term=term, step=step)
    return run(project, script, watch, SAFETY, duration="1500ms")


def suggested_watch(result):
    return dict(re.findall(r"(role|term): ([\w.]+)", result.verdict.why))


@pytest.mark.parametrize(
    ("before", "step"),
    [
        ("import dataclasses as d\n@d.dataclass\nclass M:\n  current_term: int\nm = M(1)", ""),
        (
            "class M:\n  def __init__(self, term): self.current_term = term\n  def pack(self): ...",
            "m = M(turn)",
        ),
        (
            "class M:\n  def __init__(self): self.current_term = 1\n  def pack(self): ...",
            "m = M() if turn == 1 else m",
        ),
        ("", "m = {'role': 'leader', 'current_term': turn}"),
        ("", "node.last = {'current_term': turn}"),
    ],
)
def test_field_of_a_message_is_never_suggested(project, before, step):
    watch = suggested_watch(run_elections(project, before, step))
    assert watch == {"role": "Node.mood", "term": "Node.term"}
    assert run_elections(project, before, step, watch=watch).passed
    result = run_elections(project, before, step, watch={**watch, "term": "Node.misspelled"})
    assert "current_term" not in result.verdict.why


@pytest.mark.parametrize(
    ("fields", "step"),
    [
        ("self.current_term = 9", "node.current_term -= 1"),
        ("self.current_term = 1", ""),
        ("self.role = 'server'", ""),
    ],
)
def test_behaviour_outranks_a_better_name(project, fields, step):
    result = run_elections(project, fields=fields, step=step, term="epoch")
    assert suggested_watch(result) == {"role": "Node.mood", "term": "Node.epoch"}


def test_state_in_a_dataclass_is_suggested_because_it_changes_in_place(project):
    before = "import dataclasses as d\n@d.dataclass\nclass Disk:\n  current_term: int\nd = Disk(0)"
    result = run_elections(project, before, "d.current_term = turn", term="n")
    assert suggested_watch(result)["term"] == "Disk.current_term"


def test_no_term_is_suggested_if_no_integer_behaves_like_one(project):
    script = "role, port, last_term = 'leader', 7000 + me, 0"
    assert suggested_watch(run(project, script, None, SAFETY))["term"] == "EXPRESSION"


def test_log_and_commit_index_are_ranked_by_behaviour(project):
    before = """
class Append:
    def __init__(self, log):
        self.log, self.commit_index = log, len(log)
"""
    fields = "self.logs, self.history, self.commit_index, self.committed = [], [], 9, 0"
    step = (
        "node.logs.append('voted'); node.history.append({'term': turn}); node.committed += 1; "
        "node.commit_index -= 1; m = Append(node.history[:]); node.entries = node.history"
    )
    result = run_elections(project, before, step, fields)
    history = result.cluster.get_or_create_shared_state(VariableHistory)
    assert history.suggest(["n1"], "log") == ["Node.entries", "Node.logs"]
    assert history.suggest(["n1"], "commit") == ["Node.committed"]


SERVERS = """
class Server:
    def __init__(self):
        self.state = {"role": "follower", "term": 0}
old, new = Server(), Server()
time.sleep(0.3)
new.state.update(role="leader", term=1)
send()
"""


def run_servers(project, more, watch):
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".*several instances of Server")
        return run(project, SERVERS + more, watch, SAFETY)


@pytest.mark.parametrize("term", ["Server.state['term']", "max(0, Server.state.get('term'))"])
def test_violation_is_inconclusive_if_an_older_instance_is_still_active(project, term):
    watch = {"role": "Server.state['role']", "term": term}
    result = run_servers(project, "old.state['term'] = 1", watch)
    assert_unknown(result, "several instances of Server", "one server on each node")


@pytest.mark.parametrize("more", ["", "old.ticks = 1", "del old"])
def test_violation_stands_if_the_older_instance_keeps_its_watched_values(project, more):
    watch = {"role": "Server.state['role']", "term": "Server.state['term']"}
    assert run_servers(project, more, watch).verdict.verdict == "violated"
