"""Find the textbook's examples, and make edited copies of them."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
TEXTBOOK = ROOT / "examples" / "textbook"


def edited(example, *replacements):
    source = (TEXTBOOK / f"{example}.py").read_text(encoding="utf-8")
    for old, new in replacements:
        assert old in source
        source = source.replace(old, new)
    return source
