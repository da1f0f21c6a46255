- at: 116.6ms
  until: 1.7781s
  link: {from: all, to: n1}
  delay: 769ms
  both: false
  optional: true
- at: 1.403s
  until: 2.1332s
  partition: {from: n2, to: n3}
  optional: true
- at: 2.1108s
  until: 3.5461s
  link: {from: all, to: n4}
  delay: 518ms
  both: false
  optional: true
- at: 3.5408s
  until: 4.9513s
  link: {from: n2, to: n1}
  delay: 1.23s
  both: false
  optional: true
- at: 4.6557s
  until: 5.6961s
  partition: {bridge: n2}
  keep_in_flight: true
  optional: true
- at: 5.4649s
  until: 6.6122s
  partition: {from: n5, to: n2}
  keep_in_flight: true
  optional: true
- {at: 6.3705s, until: 7.2032s, link: n4, delay: 1.15s, both: false, optional: true}
- at: 7.172s
  until: 8.5s
  partition: {from: n5, to: all}
  optional: true
- at: 8.3457s
  until: 8.5s
  partition: {bridge: n5}
  optional: true
- {at: 0s, until: 8.099s, link: all, duplicate: 35%, duplicate_by: 401ms, optional: true}
- {at: 506.2ms, until: 506.201ms, crash: n4, optional: true}
- {at: 1.0124s, until: 1.012401s, crash: n1, optional: true}
- at: 1.5186s
  until: 1.518601s
  crash: [n4, n5]
  optional: true
- at: 2.0248s
  until: 2.024801s
  crash: [n1, n2, n3, n4, n5]
  optional: true
- at: 2.531s
  until: 2.531001s
  crash: [n1, n4]
  optional: true
- at: 3.0372s
  until: 3.037201s
  crash: [n1, n2, n3, n4, n5]
  optional: true
- {at: 3.5434s, until: 3.543401s, crash: n2, optional: true}
- at: 4.0496s
  until: 4.049601s
  crash: [n1, n2, n3, n4, n5]
  optional: true
- {at: 4.5558s, until: 4.555801s, crash: n5, optional: true}
- {at: 5.062s, until: 5.062001s, crash: n3, optional: true}
- {at: 5.5682s, until: 5.568201s, crash: n2, optional: true}
- {at: 6.0744s, until: 6.074401s, crash: n5, optional: true}
- {at: 6.5806s, until: 6.580601s, crash: n4, optional: true}
- {at: 7.0868s, until: 7.086801s, crash: n5, optional: true}
- {at: 7.593s, until: 7.593001s, crash: n2, optional: true}
