"""A user's check that reads ``traitors``."""


def has_a_twin(run):
    return len(run.cluster.traitors) == 2 and "n1" in run.cluster.traitors
