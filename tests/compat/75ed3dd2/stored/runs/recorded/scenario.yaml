name: recorded
title: A gap in a ping recording causes a false suspicion
protocol: heartbeat
parameters:
  detectors:
    fixed: {timeout: 3s}
nodes: 2
link:
  recording: {interval: 1s, start: 1s, data: 
      QlpoOTFBWSZTWaOx4I4AAIZYAEAQAAJ/ACAAUIAYBSkKM02OVlarFWsWxkpedrg8Ho4urda/ujYe1vCmpXwu5IpwoSFHY8Ec}
checks: [strong-accuracy]
metrics: [qos]
duration: 15s
