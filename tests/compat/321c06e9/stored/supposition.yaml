# The follower returns, so only the supposition that it stays down is violated.
protocol: changed:WaitsForAll
nodes: 3
duration: 2s
faults: [{at: 500ms, crash: {role: follower, random: 1}, for: 500ms}]
checks: [auto, {recovers: {bound: 2s}}]
