"""Parses a channel's service config: the JSON that sets timeouts, retries and limits per method.

The parser is as strict as grpcio's.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any

from grpc import StatusCode
from msgspec import Struct, convert, structs

_DURATION = re.compile(r"\s*\+?(\d+(\.\d{1,9})?)s", re.ASCII)
_MAX_SECONDS = 315_576_000_000  # the longest protobuf duration: 10,000 years
# The model always balances in this way, so these settings need no report.
_PICK_FIRST = {"loadBalancingPolicy": "pick_first", "loadBalancingConfig": [{"pick_first": {}}]}


class Seconds(float):
    """A protobuf JSON duration such as "0.5s"."""


class Count(int):
    """A non-negative integer, which protobuf JSON allows to be quoted."""


class _Object(Struct, rename="camel"):
    """A JSON object whose fields are the modelled keys."""


class RetryPolicy(_Object):
    """The retry policy of gRFC A6."""

    max_attempts: Count
    initial_backoff: Seconds
    max_backoff: Seconds
    backoff_multiplier: float | str
    retryable_status_codes: list[str]

    def __post_init__(self) -> None:
        codes = self.retryable_status_codes
        if self.max_attempts < 2:
            raise ValueError(f"maxAttempts: expected at least 2, got {self.max_attempts}")
        if min(self.initial_backoff, self.max_backoff) < 0.001:
            raise ValueError('initialBackoff and maxBackoff: expected at least "0.001s"')
        if not float(self.backoff_multiplier) > 0:
            raise ValueError(f"backoffMultiplier: expected over 0, got {self.backoff_multiplier}")
        if not codes or not set(codes) <= set(StatusCode.__members__):
            raise ValueError(f'retryableStatusCodes: expected e.g. ["UNAVAILABLE"], got {codes}')


class _Name(_Object):
    service: str | None = None
    method: str | None = None

    def __post_init__(self) -> None:
        if self.service is None and self.method is not None:
            raise ValueError(f"expected a service for the method {self.method!r}")


class MethodConfig(_Object):
    """The settings of the methods in ``name``."""

    name: list[_Name] | None = None
    timeout: Seconds | None = None
    wait_for_ready: bool | None = None
    retry_policy: RetryPolicy | None = None
    max_request_message_bytes: Count | None = None
    max_response_message_bytes: Count | None = None


class _Document(_Object):
    method_config: list[MethodConfig] = []


class ServiceConfig:
    """The method configs of one channel. ``report`` gets each key that is not modelled.

    Raises:
        ValueError: If grpcio rejects ``text``.
    """

    def __init__(self, text: str, report: Callable[[str], None]) -> None:
        raw = json.loads(text, object_pairs_hook=_reject_duplicate_keys)
        document = convert(raw, _Document, dec_hook=_parse_scalar)
        # By (service, method). An empty string matches any service or method.
        self._methods: dict[tuple[str, str], MethodConfig] = {}
        for entry in document.method_config:
            for name in entry.name or ():
                path = (name.service, name.method or "") if name.service else ("", "")
                if path in self._methods:
                    raise ValueError(f"expected one method config for {'/'.join(path)}, got two")
                self._methods[path] = entry
        for key in _unmodelled_keys(raw, document):
            if key not in _PICK_FIRST or raw.get(key) != _PICK_FIRST[key]:
                report(f"{key} in a gRPC service config")

    def for_method(self, method: str) -> MethodConfig:
        """Return the most specific entry for ``/service/method``."""
        service, _, name = method.lstrip("/").partition("/")
        find = self._methods.get
        return find((service, name)) or find((service, "")) or find(("", "")) or MethodConfig()


def _reject_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    if len(dict(pairs)) < len(pairs):
        raise ValueError(f"expected distinct keys, got {[key for key, _ in pairs]}")
    return dict(pairs)


def _parse_scalar(kind: type, value: object) -> Seconds | Count:
    if kind is Count:
        if not str(value).isdecimal():
            raise ValueError(f"expected a non-negative integer, got {value!r}")
        return Count(str(value))
    match = _DURATION.fullmatch(str(value))
    if match is None or float(match[1]) > _MAX_SECONDS:
        raise ValueError(f'expected a duration in seconds, such as "0.1s", got {value!r}')
    return Seconds(match[1])


@cache
def _attributes_by_key(cls: type[_Object]) -> dict[str, str]:
    return {field.encode_name: field.name for field in structs.fields(cls)}


def _unmodelled_keys(raw: Any, parsed: object) -> Iterator[str]:
    """Yield the keys of the JSON data ``raw``, at any depth, for which ``parsed`` has no field."""
    if isinstance(parsed, list):
        for pair in zip(raw, parsed, strict=True):
            yield from _unmodelled_keys(*pair)
    elif isinstance(parsed, _Object):
        attributes = _attributes_by_key(type(parsed))
        for key, value in raw.items():
            if key in attributes:
                yield from _unmodelled_keys(value, getattr(parsed, attributes[key]))
            else:
                yield key
