- {at: 0s, until: 23.529s, link: all, loss: 3.57%, duplicate: 11.9%, duplicate_by: 891ms, reorder: 
    3.53%, reorder_by: 5.58s, optional: true}
- {at: 5.28s, until: 11.58s, hold: n1, both: false, optional: true}
- {at: 9.915s, crash: n3, optional: true}
- {at: 20.038s, until: 23.758s, pause: n1, optional: true}
- {at: 22.049s, until: 24.155s, pause: n3, optional: true}
- {at: 22.151s, until: 30s, pause: n1, optional: true}
