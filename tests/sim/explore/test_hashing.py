"""Fingerprints of states."""

from __future__ import annotations

from splitbrain.sim.explore.hashing import collision_odds, hash_to_int128


def test_fingerprints_are_stable_and_unlikely_to_collide() -> None:
    assert (
        hash_to_int128(1, "a") == 125168390890346984486670703265354055925
    )  # BLAKE2b of b"T(i1;s1:a)"
    assert hash_to_int128(1, True) != hash_to_int128(True, 1) != hash_to_int128(1, 1)
    assert collision_odds(0) == collision_odds(1) == 0
    # A million states: 5e11 pairs in 3.4e38.
    assert 1.4e-27 < collision_odds(10**6) < 1.5e-27
