name: presumptuous
title: A follower considers itself the leader
protocol: "presumptuous:Presumptuous"
nodes: 3
link: {latency: 1ms..5ms}
checks: [replicated-log]
duration: 100ms
