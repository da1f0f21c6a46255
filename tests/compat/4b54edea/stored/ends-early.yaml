# Most seeds end once every check is decided.
protocol: changed:SlowRaft
nodes: 3
nemesis: auto
checks: auto
