title: A replicated store whose leader reads under a lease
protocol: lease_class:LeaseHolder
nodes: 3
traffic: {clients: 3, think: 50ms}
nemesis: auto
checks: [linearizable]
duration: 5s
