- at: 500ms
  crash: {random: 2}
