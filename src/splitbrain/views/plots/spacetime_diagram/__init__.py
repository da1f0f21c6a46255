"""The space-time diagram: one line per node, and one arrow per message."""
