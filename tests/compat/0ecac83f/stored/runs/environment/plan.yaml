- {at: 0s, until: 813.9ms, disk: n3, fault: slow, delay: 214ms, optional: true}
- at: 224.1ms
  until: 1.6233s
  message: {from: all, to: n7}
  does: drop
  type: Answer
  times: all
  optional: true
- {at: 813.8ms, until: 813.9ms, crash: n3, optional: true}
- {at: 814ms, until: 2.2659s, disk: n3, fault: slow, delay: 214ms, optional: true}
- at: 1.1138s
  until: 2.4223s
  message: {from: all, to: n2}
  does: drop
  type: Push
  times: all
  optional: true
- {at: 2.2658s, until: 2.2659s, crash: n3, optional: true}
- {at: 2.266s, until: 3.0594s, disk: n3, fault: slow, delay: 214ms, optional: true}
- {at: 3.0593s, until: 3.0594s, crash: n3, optional: true}
