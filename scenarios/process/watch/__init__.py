"""Turns the expressions of a command's ``watch`` into the fields and observations that checks read.

`sampling` decides when to evaluate them, and `feeds` what their values mean. `peers` matches the
entries of ``alive`` to nodes. `logs` is the feed of a Raft's log, `entries` parses its entries, and
`submit` gives it commands.
"""
