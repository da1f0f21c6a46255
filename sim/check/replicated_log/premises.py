"""Classifies Raft steps, to count for each invariant the steps that could have violated it.

A step's kind is a set of flags, and the monitor only tallies kinds. That is one increment per step
however many rules there are, and it includes the steps that the fast path accepts.
"""

from __future__ import annotations

from splitbrain.sim.check.replicated_log.machines import SAMPLE_INTERVAL
from splitbrain.sim.check.replicated_log.state import Premise, Step

# Plain integers, because enum.Flag is too slow for the fast path.
LEADER, NON_LEADER, LOG, COMMIT, APPLY, PROGRESS, ACK, LEASE = (1 << n for n in range(8))
_TERM, _VOTE, _FOLLOW, _SNAPSHOT, _CONFIGURATION, _SAMPLE = (1 << n for n in range(8, 14))
_ELECTED, _AFTER_COMMIT, _AFTER_LEASE, _RESTART = (1 << n for n in range(14, 18))


# A step is an instance of a premise if its kind has all of the premise's flags.
STEPS = Premise("steps", 0)
TERM_CHANGES = Premise("term changes and restarts", _TERM)
RESTARTS = Premise("restarts", _RESTART)
VOTES = Premise("votes", _VOTE)
ELECTIONS = Premise("elections", _ELECTED)
ELECTIONS_AFTER_COMMIT = Premise("elections after a commit", _ELECTED | _AFTER_COMMIT)
ELECTIONS_AFTER_LEASE = Premise("elections after a lease", _ELECTED | _AFTER_LEASE)
LEADERS_LEARNED = Premise("leaders learned", NON_LEADER | _FOLLOW)
LOG_CHANGES = Premise("log changes", LOG)
LEADER_LOG_CHANGES = Premise("log changes on leaders", LEADER | LOG)
FOLLOWER_LOG_CHANGES = Premise("log changes on followers", NON_LEADER | LOG)
COMMITS = Premise("commit index changes", COMMIT)
LEADER_COMMITS = Premise("commits by leaders", LEADER | COMMIT)
FOLLOWER_COMMITS = Premise("commits by followers", NON_LEADER | COMMIT)
APPLIES = Premise("applied index changes", APPLY)
MACHINES = Premise("state machines compared", APPLY)  # `MachineRecord` counts these
SAMPLES = Premise("session samples", APPLY | _SAMPLE)
PROGRESS_CHANGES = Premise("match and next index changes", LEADER | PROGRESS)
ACKS = Premise("acknowledged rounds", LEADER | ACK)
SNAPSHOTS = Premise("snapshots", _SNAPSHOT)
CONFIGURATION_CHANGES = Premise("configuration changes", _CONFIGURATION)
LEASES = Premise("lease renewals", LEADER | LEASE)


def classify_step(s: Step) -> int:
    """Return the kind of a step. The fast path sets the same flags for the steps it accepts."""
    old, now = s.before, s.now
    kind = LEADER if now.is_leader else NON_LEADER
    if s.became_leader():
        kind |= _ELECTED
        if s.known.highest:
            kind |= _AFTER_COMMIT
        if any(state.lease_from_us is not None for state in s.known.latest_states.values()):
            kind |= _AFTER_LEASE
    if old is None:
        if s.earlier is not None:  # a restart
            kind |= _TERM | _RESTART
            if s.earlier.voted_for:
                kind |= _VOTE
        return kind
    is_new_term = now.term != old.term
    if is_new_term:
        kind |= _TERM
    if now.voted_for and (is_new_term or now.voted_for != old.voted_for):
        kind |= _VOTE
    if now.leader and (is_new_term or now.leader != old.leader):
        kind |= _FOLLOW
    if now.log is not old.log:
        kind |= LOG
    if now.commit_index != old.commit_index:
        kind |= COMMIT
    if now.applied != old.applied:
        kind |= APPLY
    if now.applied % SAMPLE_INTERVAL == 0:
        kind |= _SAMPLE
    if now.match is not old.match or now.following is not old.following:
        kind |= PROGRESS
    if now.acked is not old.acked:
        kind |= ACK
    if now.lease_from_us is not old.lease_from_us:
        kind |= LEASE
    if now.snapshot is not old.snapshot:
        kind |= _SNAPSHOT
    if now.configurations is not old.configurations:
        kind |= _CONFIGURATION
    return kind
