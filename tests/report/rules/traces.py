"""Hand-built traces, for the cases that a scripted node cannot produce."""

from splitbrain.report.run_timeline.record import record_trace
from splitbrain.sim.cluster.recorder import encode_json


def event(ms, node, kind="timer", **keys):
    """Return an event with the keys of ``docs/trace.md``. Its id is its position in the trace."""
    return {"t": round(ms * 1000), "node": node, "kind": kind, "cause": None, **keys}


def trace_of(*events, **header):
    """Return the lines of a trace of n1, n2 and n3, header first."""
    header = {"nodes": ["n1", "n2", "n3"], "scenario": {"protocol": "user:Node"}, **header}
    numbered = [{"id": number, **one} for number, one in enumerate(events)]
    return [encode_json(line) for line in (header, *numbered)]


def record_of(*events, result=None, initial=None, **header):
    """Return the record of a stored run of 1 s."""
    return record_trace(trace_of(*events, **header), 1_000_000, result, initial)
