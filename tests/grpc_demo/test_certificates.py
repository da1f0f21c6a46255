"""The cluster's certificate authority and its command line."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path

import pytest

from splitbrain.grpc_demo.certificates import Authority, main
from splitbrain.grpc_demo.credentials import CLIENT, NODE, Identity, load

pytestmark = pytest.mark.moderate


def test_keys_are_private_and_valid_certificates_are_reused(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    for path in tmp_path.glob("*.key"):
        assert path.stat().st_mode & 0o077 == 0
    first = authority.credentials(NODE, "n1")
    assert Authority(tmp_path).credentials(NODE, "n1") == first
    authority.issue(NODE, "n1", lasts=timedelta(hours=1))
    assert authority.credentials(NODE, "n1") != first
    assert "PRIVATE" not in repr(first)


def test_the_command_makes_certificates_or_says_what_is_wrong(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main([str(tmp_path), "--node", "n1", "--client", "alice"]) == 0
    assert load(tmp_path, Identity("splitbrain", CLIENT, "alice")).certificate
    for more, why in (
        (["--cluster", "other"], "expected CN=other"),
        (["--node", "N 1"], "use a-z"),
    ):
        with pytest.raises(SystemExit) as ended:
            main([str(tmp_path), *more])
        assert ended.value.code == 2
        assert why in capsys.readouterr().err
