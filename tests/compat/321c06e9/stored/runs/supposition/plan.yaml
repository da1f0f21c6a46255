- at: 500ms
  crash: {role: follower, random: 1}
  optional: true
  supposed: true
