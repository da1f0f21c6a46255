name: partial-client
title: The clients keep their deadline, because client is written
protocol: abd
traffic: {think: 400ms, client: {timeout: 200ms}}
faults: [{at: 500ms, for: 500ms, crash: n2}]
checks: [linearizable]
duration: 3s
