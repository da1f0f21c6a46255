"""Writes copies of the textbook Raft and of the benchmarks' stores, with edits and other names."""

import re
from pathlib import Path
from zlib import crc32

ROOT = Path(__file__).parents[2]
RAFT = ROOT / "examples/textbook/raft.py"
SCRATCH = ROOT / "benchmarks/changes/scratch"

RAFT_BUGS = {
    "volatile vote": (
        "voted_for: sb.NodeId | None = sb.durable",
        "voted_for: sb.NodeId | None = sb.volatile",
    ),
    "votes twice": (" and self.voted_for in (None, src)", ""),
    "votes for any log": ("can_vote and self.is_up_to_date(m)", "can_vote"),
    "longer log wins": (
        "(m.last_log_term, m.last_log_index) >= mine",
        "m.last_log_index >= mine[1]",
    ),
    "counts old votes": ('"candidate" or m.term != self.current_term', '"candidate"'),
    "skips the term check": (" or self.log[prev].term != m.prev_log_term", ""),
    "figure 8": ("if self.log[n].term == self.current_term:", "if True:"),
}


def write_store(folder, source, names, *edits, declared=""):
    """Write a module, and return its name. ``names`` maps words, or quoted strings, to new ones."""
    text = source.read_text(encoding="utf-8")
    for old, new in edits:
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    for old, new in names.items():
        text = re.sub(rf"(?<!\w){old}(?!\w)", new, text)
    if declared:
        text = text.replace("@sb.process\n", f"@sb.contract({declared})\n@sb.process\n")
    module = f"store_{crc32(text.encode()):08x}"  # Python imports each name only once
    (folder / f"{module}.py").write_text(text, encoding="utf-8")
    return module
