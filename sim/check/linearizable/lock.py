"""The sequential model of a lock, with or without fencing tokens.

* ``acquire`` returns True or an integer token on success, and False or None if the lock is held. A
  holder that acquires again gets the same token, or False if there are no tokens.
* ``release`` returns whether the caller held the lock.
* ``holder`` returns ``(owner, token)``, or None if the lock is free.

The owner is the call's value, or its first element if it is a tuple (``(owner, token)`` for a
release). Without a value the owner is the client, which may release with the token alone.

After an indeterminate acquire the token is unknown until a later result reveals it. The tokens of
one lock increase. Leases are not modelled.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from splitbrain.sim.check.linearizable.model import PENDING, Call, Model, key_of_call


class LockState(NamedTuple):
    """A lock's owner (None if free), current fencing token (if known) and last issued token."""

    owner: Any = None
    token: int | None = None
    last: int = 0


def _is_fencing_token(value: Any) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


def _owner_of_call(call: Call) -> Any:
    if isinstance(call.value, tuple):
        return call.value[0]
    return call.client if call.value is None else call.value


def _lock_model_step(state: LockState, call: Call, result: Any) -> tuple[bool, Any]:
    if call.op == "acquire":
        return _acquire_step(state, _owner_of_call(call), result)
    if call.op == "release":
        return _release_step(state, call, result)
    if result is PENDING:
        return True, state
    if result is None or state.owner is None:
        return result is None and state.owner is None, state
    owner, token = result
    return _observe_holder_step(state, owner, token)


def _acquire_step(state: LockState, owner: Any, result: Any) -> tuple[bool, Any]:
    if result is PENDING:
        after = LockState(owner, token=None, last=state.last) if state.owner is None else state
        return True, after
    if result is None or result is False:
        may_fail = state.owner is not None and (state.owner != owner or state.token is None)
        return may_fail, state
    if state.owner is None:
        if not _is_fencing_token(result):
            return True, LockState(owner, token=None, last=state.last)
        return result > state.last, LockState(owner, token=result, last=result)
    if not _is_fencing_token(result):
        return False, state
    return _observe_holder_step(state, owner, result)


def _observe_holder_step(state: LockState, owner: Any, token: Any) -> tuple[bool, Any]:
    """Check that the owner and fencing token seen by an operation match the lock's state.

    If the lock's current token was unknown, the next state records the token that was seen.
    """
    if owner != state.owner:
        return False, state
    if state.token is not None or token is None:
        return token is None or token == state.token, state
    return token > state.last, LockState(owner, token=token, last=token)


def _release_step(state: LockState, call: Call, result: Any) -> tuple[bool, Any]:
    owner, token = _owner_of_call(call), None
    if isinstance(call.value, tuple) and len(call.value) > 1:
        token = call.value[1]
    elif _is_fencing_token(call.value) and state.owner == call.client:  # the owner is the client
        owner, token = call.client, call.value
    holds = state.owner is not None and state.owner == owner
    if token is None or state.token is not None:
        may_succeed = holds and token in (None, state.token)
        may_fail = not may_succeed
        last = state.last
    else:  # the token is unknown: any token above all earlier ones is possible
        may_succeed = holds and token > state.last
        may_fail = True
        last = token
    if result is False:
        return may_fail, state
    after = LockState(last=last) if may_succeed else state
    return result is PENDING or may_succeed, after


def _expected_result(state: LockState, call: Call) -> Any:
    if call.op == "acquire":
        if state.owner is None:
            return True
        if state.owner == _owner_of_call(call) and state.token is not None:
            return state.token
        return False
    if call.op == "release":
        may_succeed, _ = _release_step(state, call, result=True)
        return may_succeed
    return None if state.owner is None else (state.owner, state.token)


def _validate_call(call: Call, result: Any) -> None:
    value = call.value
    if call.op == "acquire" and isinstance(value, tuple) and any(value[1:]):
        raise ValueError(f"locks with leases are not modelled, got {value!r}")
    if isinstance(value, tuple) and not value:
        raise ValueError(
            "a lock operation takes (owner, token), an owner or no value, got an empty list"
        )
    if call.op == "release" and isinstance(value, tuple) and len(value) > 1:
        _validate_fencing_token(value[1], "argument")
    if call.op == "holder" and result is not PENDING and result is not None:
        if not (isinstance(result, tuple) and len(result) == 2):
            raise ValueError(
                f"the lock operation 'holder' must return (owner, token) or None, got {result!r}"
            )
        _validate_fencing_token(result[1], "result")


def _validate_fencing_token(token: Any, what: str) -> None:
    if token is not None and not _is_fencing_token(token):
        raise ValueError(f"the fencing token in the {what} must be an integer, got {token!r}")


LOCK = Model(
    "lock",
    LockState(),
    _lock_model_step,
    _expected_result,
    ops=("acquire", "release", "holder"),
    partition=key_of_call,
    by_client=True,
    check=_validate_call,
    about="a lock: acquire, release, holder; with or without fencing tokens",
    succeeds=("acquire", "release"),
)
