"""Open a run in the viewer, and read its picture."""

from __future__ import annotations

import json

READ_PICTURE = """(us) => {
  if (us !== null) splitbrain.goTime(us);
  splitbrain.drawNow();
  const place = (one) => (({e, f}) => [e, f])(one.transform.baseVal.consolidate().matrix);
  const all = (selector, read) => [...document.querySelectorAll(`.picture ${selector}`)].map(read);
  return {
    nodes: Object.fromEntries(all('.node', (one) => [one.dataset.key, one.ariaLabel])),
    places: Object.fromEntries(all(':is(.node, .client)', (one) => [one.dataset.key, place(one)])),
    messages: Object.fromEntries(all('.packet', (one) => [one.dataset.key, place(one)])),
    links: all('.link[data-key]:not(.call)', (one) => one.dataset.key),
    barriers: all('.barrier', (one) => one.dataset.key),
    curves: all('.partition', () => 1).length,
  };
}"""


def events_of(result):
    lines = map(json.loads, result.cluster.recorder.lines())
    return [line for line in lines if "id" in line]


def show(open_page, source, fragment="", **data):
    options = {"viewport": {"width": 1366, "height": 768}, "reduced_motion": "reduce"}
    return open_page(source, fragment, data={"picture": True, **data}, **options)


def deliveries(events):
    """Return (key, send time, event) for each message that arrives at another node."""
    return [
        (f"{one['cause']} {one['index']}", events[one["cause"]]["t"], one)
        for one in events
        if one["kind"] == "message" and one["src"] != one["node"]
    ]
