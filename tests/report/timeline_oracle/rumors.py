"""Sentences about rumors."""

from tests.report.timeline_oracle.known_run import who, within
from tests.report.timeline_oracle.sentences import sentence


@sentence(r"the rumor “(\w+)” starts at (n\d)(?:, on the partition's side with (\d) nodes?)?")
def rumor_start(run, line, rumor, node, size):
    first = run.observed("Learned", rumor=rumor)[0]
    assert first["node"] == node and within(line, [first])
    sides = [side for cut in run.cuts(first["t"]) for side, _ in cut if node in side]
    assert not size or [int(size)] == [len(side) for side in sides]


@sentence(r"the rumor “(\w+)” reaches (?:all|(\d+) of) (\d+) (live )?nodes")
def spread(run, line, rumor, count, total, live):
    learned = [one for one in run.observed("Learned", rumor=rumor) if one["t"] <= line.to_us]
    up = {node for node in run.servers if not run.is_down(node, learned[-1]["step"])}
    assert (int(count or total), int(total)) == (len(who(learned) & up), len(up))
    assert bool(live) == (up != run.servers) and count != total


@sentence(r"the rumor “(\w+)” dies out after reaching (\d+) of (\d+) nodes")
def extinction(run, line, rumor, count, total):
    informed = who(run.observed("Learned", rumor=rumor))
    assert int(count) == len(informed) < int(total) == len(run.servers)
    assert informed <= who(run.observed("Removed", rumor=rumor)) | who(run.of_kind("crash"))
