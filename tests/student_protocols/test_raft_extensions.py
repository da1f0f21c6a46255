"""The textbook Raft, extended as a user might: no false violation, and no seeded bug passes."""

import re

import pytest
import yaml

import splitbrain as sb
from tests.student_protocols.textbook_examples import TEXTBOOK, edited

pytestmark = pytest.mark.moderate


# Single-server changes (Ongaro's dissertation, §4.1). Each leader keeps adding and removing voters.
MEMBERSHIP = edited(
    "raft",
    ("command: sb.Request | None\n", "command: sb.Request | tuple[sb.NodeId, ...] | None\n"),
    ("assert m is not None and self.machine is not None", "if type(m) is not sb.Request: return"),
    ('"leader":\n            return\n', '"leader" or self.me not in self.voters(): return\n'),
    (
        "len(self.votes) > len(self.peers) + 1",
        "len(self.votes & {*self.voters()}) > len(self.voters())",
    ),
    (
        "[len(self.log) - 1, *self.match_index.values()]",
        "self.match_index.get(p, len(self.log) - 1) for p in self.voters()",
    ),
    ("matches[len(self.peers) // 2]", "matches[(len(matches) - 1) // 2]"),
    (
        "            ctx.set_timer(t,",
        "            self.reconfigure(ctx)\n            ctx.set_timer(t,",
    ),
) + """
    def voters(self):
        configurations = (e.command for e in reversed(self.log) if type(e.command) is tuple)
        return next(configurations, (self.me, *self.peers))

    def reconfigure(self, ctx):
        is_settled = self.log[self.commit_index].term == self.current_term
        if is_settled and self.commit_index == len(self.log) - 1:
            voters = {*self.voters()} ^ {ctx.choose(self.peers)}
            self.log += (Entry(self.current_term, tuple(sorted(voters))),)
            self.maybe_commit(ctx)
"""  # fmt: skip

# Snapshots (§7). `log[0]` stands for the entry at the index `base`.
COMPACTION = edited(
    "raft",
    ("    leader_commit: int\n", "    leader_commit: int\n    saved: tuple | None = None\n"),
    (
        "    commit_index: int",
        "    base: int = sb.durable(0)\n    saved: tuple | None = sb.durable(None)\n"
        "    commit_index: int",
    ),
    ("self.machine = self.initial", "self.restore()"),
    ("len(self.log)", "(self.base + len(self.log))"),
    ("self.log[:i]", "self.log[:i - self.base]"),
    ("self.log[i:]", "self.log[i - self.base:]"),
    ("i = self.next_index[peer]", "i = max(self.next_index[peer], self.base + 1)"),
    (
        "entries, self.commit_index)",
        "entries, self.commit_index, self.saved if i == self.base + 1 else None)",
    ),
    ("        # If the logs agree at prev,", """\
        self.install(m)
        if prev < self.base:
            return ctx.send(src, AppendReply(self.current_term, True, self.base))
        #"""),
    ("        if self.log[n].term", "        if n > self.commit_index and self.log[n].term"),
    ("\n    def apply(", "        self.compact()\n\n    def apply("),
)  # fmt: skip
COMPACTION = re.sub(r"self\.log\[([a-z][^]:]*)\]", r"self.log[\1 - self.base]", COMPACTION) + """
    def compact(self):
        if self.last_applied >= self.base + 5:
            self.log = self.log[self.last_applied - self.base:]
            self.base, self.saved = self.last_applied, (self.machine, self.sessions)

    def install(self, m):
        i = m.prev_log_index - self.base
        if m.saved and i > 0 and (i >= len(self.log) or self.log[i].term != m.prev_log_term):
            self.log = (Entry(m.prev_log_term, None),)
            self.base, self.saved = m.prev_log_index, m.saved
            self.restore()

    def restore(self):
        self.machine, self.sessions = self.saved or (self.initial, sb.Map())
        self.commit_index = self.last_applied = self.base
"""  # fmt: skip


def run(folder, source, declaration="", seeds=(1,), **keys):
    source = source.replace("@sb.process\n", f"@sb.contract({declaration})\n@sb.process\n")
    (folder / f"{folder.name}.py").write_text(source, encoding="utf-8")
    scenario = yaml.safe_load((TEXTBOOK / "raft.yaml").read_text(encoding="utf-8"))
    scenario |= {"protocol": f"{folder.name}:Server", "checks": ["replicated-log"], **keys}
    (folder / "raft.yaml").write_text(yaml.safe_dump(scenario), encoding="utf-8")
    return [sb.run(folder / "raft.yaml", seed, trace=False).verdict for seed in seeds]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("declaration", "verdict"), [("", "unknown"), ("membership='changing'", "ok")]
)
def test_membership_changes_hold_once_declared(tmp_path, declaration, verdict):
    (found,) = run(tmp_path, MEMBERSHIP, declaration, nodes=5, faults=[])
    assert found.verdict == verdict, found.why


def test_compaction_by_slicing_is_unknown(tmp_path):
    (found,) = run(tmp_path, COMPACTION)
    assert found.verdict == "unknown" and "`base`" in found.why


def test_change_of_several_voters_at_once_is_a_violation(tmp_path):
    source = MEMBERSHIP.replace("{*self.voters()} ^ {ctx.choose(self.peers)}", "{self.me}")
    faults = [{"at": "390ms", "for": "2s", "partition": {"isolate": "leader"}}]
    source = source.replace("is_settled and ", "len(self.voters()) > 1 and ")
    source = source.replace("self.commit_index == len(self.log) - 1", "len(self.log) > 1")
    (found,) = run(tmp_path, source, "membership='changing'", faults=faults)
    assert found.verdict == "violated", found.why
