"""Scenarios whose runs end in an unusual way."""

HUNG = {
    "protocol": "raft",
    "nodes": 3,
    "link": "5ms",
    "disk": {"sync": "10ms"},
    "duration": "2s",
    "traffic": {"clients": 1, "think": "20ms", "mix": {"put": "100%"}},
    "faults": [
        {"at": "600ms", "disk": "n3", "fault": "slow", "delay": "1h"},
        {"at": "1500ms", "crash": "n3"},
    ],
    "checks": [],
}
