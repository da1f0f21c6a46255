name: register
title: A register in memory loses its value in a crash
protocol: {server: "register:serve", client: "register:client"}
parameters: {crash: power, boot: 10ms}
nodes: {server: 1, client: 1}
link: {latency: 1ms..10ms}
faults: [{at: 500ms, for: 100ms, crash: server}]
checks: [linearizable]
duration: 2s
