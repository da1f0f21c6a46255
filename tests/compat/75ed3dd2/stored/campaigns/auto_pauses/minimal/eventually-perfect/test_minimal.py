"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 22.352s: n2 is up, n1 must trust it from 22.352015s on, and still did not at
  22.352015s.
Fault: n2 pauses at 9.057s and resumes at 12.352015s.

steps (bundled code is in splitbrain/protocols/detectors/)
  #39   9.057s  n2  pauses for 3.30s
  #42  11.310s  n1  timer Expire(detector=fixed, peer=n2): suspected [] → [[fixed, n2]]; emits Suspect(detector=fixed, peer=n2)  [heartbeat.py:242]
  #50  12.372s  n1  receives Heartbeat(generation=1, sequence=13) from n2: watched[n2].heard [1, 9] → [1, 13]; likewise at least 10 more times, until 22.310s  [heartbeat.py:193]
  #90  22.310s  n1  receives Heartbeat(generation=1, sequence=23) from n2: watched[n2].heard [1, 22] → [1, 23]  [heartbeat.py:193]

state at the violation
  n1  watched[n2]=Watch(heard=[1, 23], …)
  n2  watched[n2]=absent

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 57
SCENARIO = """\
name: auto-pauses-minimal
title: A minimal scenario for eventually-perfect
protocol: heartbeat
mistake: never-trusts-again
parameters:
  interval: 1s
  detectors:
    fixed: {timeout: 3s}
nodes: 2
link: {latency: 20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 40.75s
faults:
- {at: 9.057s, until: 12.352015s, pause: n2, optional: true}
seeds: [57]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30)
