- at: 356ms
  until: 824ms
  partition: {isolate: n1}
  keep_in_flight: true
  optional: true
- at: 1.779s
  until: 2.466s
  partition: {isolate: n2}
  optional: true
- at: 2.074s
  until: 2.425s
  partition: {isolate: n1}
  keep_in_flight: true
  optional: true
- at: 2.519s
  until: 3.419s
  partition: {isolate: n1}
  optional: true
- at: 2.944s
  until: 3.274s
  partition: {isolate: n2}
  keep_in_flight: true
  optional: true
- at: 4.178s
  until: 4.526s
  partition: {isolate: n3}
  optional: true
- at: 5.494s
  until: 5.772s
  partition: {isolate: n3}
  optional: true
- at: 6.561s
  until: 7.386s
  partition: {isolate: n3}
  keep_in_flight: true
  optional: true
- at: 7.587s
  until: 7.861s
  partition: {isolate: n2}
  optional: true
- at: 8.449s
  until: 8.881s
  partition: {isolate: n3}
  keep_in_flight: true
  optional: true
- at: 9.729s
  until: 10s
  partition: {isolate: n2}
  keep_in_flight: true
  optional: true
- at: 9.738s
  until: 10s
  partition: {isolate: n3}
  keep_in_flight: true
  optional: true
