"""128-bit state fingerprints that are stable across interpreters and PYTHONHASHSEED values."""

from __future__ import annotations

import hashlib
import math
from typing import Any

from splitbrain.protocols import canonical

MASK = (1 << 128) - 1


def hash_to_16_bytes(value: Any) -> bytes:
    """Return the 16-byte BLAKE2b digest of a value's canonical encoding."""
    return hashlib.blake2b(canonical.encode(value), digest_size=16).digest()


def hash_to_int128(*parts: Any) -> int:
    """Hash several values to a 128-bit integer."""
    return int.from_bytes(hash_to_16_bytes(parts), "little")


def collision_odds(states: int) -> float:
    """Return the birthday probability that any two of ``states`` 128-bit fingerprints collide."""
    pairs = states * (states - 1) // 2
    return -math.expm1(-pairs / 2.0**128) if pairs else 0.0
