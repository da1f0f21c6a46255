"""Helpers shared by the server interceptors."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest

from splitbrain.grpc_demo.interceptors.base import status_of

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("left_s", "code"),
    [
        (0.0, "DEADLINE_EXCEEDED"),
        (0.004, "DEADLINE_EXCEEDED"),
        (3.0, "CANCELLED"),
        (None, "CANCELLED"),
    ],
)
def test_expired_client_deadline_is_not_reported_as_cancelled(
    left_s: float | None, code: str
) -> None:
    """Regression: CANCELLED was logged when the client's deadline expired slightly earlier."""
    context = SimpleNamespace(code=lambda: None, time_remaining=lambda: left_s)
    try:
        raise asyncio.CancelledError
    except asyncio.CancelledError:
        assert status_of(context).name == code
