"""Identities, and certificates and tokens as files."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.grpc_demo.credentials import CLIENT, NODE, Identity, Tokens, load

pytestmark = pytest.mark.moderate


def test_an_identity_is_read_from_its_uri_or_refused() -> None:
    alice = Identity("splitbrain", CLIENT, "alice")
    assert Identity.of_uri(alice.uri) == alice
    for uri in ("https://splitbrain/node/n1", "spiffe://splitbrain/n1", "spiffe://a/root/n1"):
        with pytest.raises(ValueError, match=r"identity|role"):
            Identity.of_uri(uri)


def test_a_missing_certificate_is_named_with_the_command_that_makes_it(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError, match=r"grpc_demo\.certificates .* --node n1"):
        load(tmp_path, Identity("splitbrain", NODE, "n1"))


def test_a_token_has_one_owner_and_only_its_digest_is_stored(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_bytes(b"")
    tokens = Tokens(tmp_path, "splitbrain")
    assert tokens.owner("any") is None
    issued = {name: str(tokens.issue(name).token) for name in ("alice", "bob")}
    for name, token in issued.items():
        assert tokens.owner(token) == Identity("splitbrain", CLIENT, name)
        assert token not in (tmp_path / "tokens.json").read_text()
