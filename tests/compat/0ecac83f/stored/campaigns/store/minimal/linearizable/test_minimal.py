"""A minimal scenario for linearizable.

Property: every operation appears to take effect atomically between its invocation and response.
Violated at 0.345s: c2's get(k1) returned None; expected c4.1 or c1.1.
Fault: n1 crashes at 203.3ms and recovers at 337.3ms.

operations
  0.200s  0.202s  c4  put(k1, c4.1) → ok  (the write that it missed)
  0.273s  0.345s  c2  get(k1) → None  (expected c4.1 or c1.1)

steps
  #7   0.201s  n1  receives request 1 Put(key=k1, value=c4.1) from c4: machine.items[k1]=c4.1; sends response 1 (ok, None) to c4  [register.py:20]
  #10  0.203s  n1  crashes for 134ms: loses machine.items[k1]=c4.1
  #28  0.323s  n1  request 1 Get(key=k1) from c5 to n1 is dropped (destination down)
  #32  0.337s  n1  restarts
  #34  0.344s  n1  receives request 1 Get(key=k1) from c2: sends response 1 (ok, None) to c2  [register.py:20]

Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. The module register must be importable.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
SCENARIO = """\
name: fuzz-store-minimal
title: A minimal scenario for linearizable
link: {latency: 666us..1.333ms}
traffic:
  clients: 5
  machine: kv
  keys: 1
  client:
    deadline: null
    timeout: 27.4ms
    backoff: {base: 5ms, cap: 50ms}
  calls:
  - at: 199.553ms
    client: c4
    put: [k1, c4.1]
  - {at: 256.683ms, client: c5, get: k1}
  - {at: 273.478ms, client: c2, get: k1}
  - at: 288.159ms
    client: c1
    put: [k1, c1.1]
checks: [linearizable]
duration: 345.051ms
nodes: 1
node_parameters: {}
protocol: "register:Forgetful"
fitted:
  family: store
  refused: []
  unserved: []
faults:
- {at: 203.3ms, until: 337.3ms, crash: n1, optional: true}
seeds: [2]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="1.2")
