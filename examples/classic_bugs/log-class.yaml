title: A store on a replicated log
protocol: log_class:Server
nodes: 3
traffic: {clients: 3, think: 50ms}
nemesis: auto
checks: [{always: {that: "log_class:committed_entries_agree"}}]
duration: 5s
