"""``splitbrain maelstrom``: Maelstrom's options, the scenario that they stand for, and its runs."""
