"""Build the suspicions of one monitor about one target."""

from splitbrain.sim.check.suspicion_timeline import PairRecord

S, T = True, False  # an S-transition turns to suspected, a T-transition to trusted


def pair(*transitions, end=100, **more):
    return PairRecord("n1", "n2", more.pop("start", 0), end, transitions, **more)
