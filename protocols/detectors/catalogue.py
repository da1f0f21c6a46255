"""The registry of failure detector estimators, by the names used in scenario files.

``estimator("phi", threshold=8, form="logistic")`` makes a fresh one.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from difflib import get_close_matches

from splitbrain.protocols.detectors import phi_presets
from splitbrain.protocols.detectors.bertier import Bertier
from splitbrain.protocols.detectors.chen import NfdE, NfdS
from splitbrain.protocols.detectors.estimator import ONE_INTERVAL, Estimator
from splitbrain.protocols.detectors.phi_accrual import PhiAccrual, PhiOptions
from splitbrain.protocols.detectors.timeouts import DEFAULT_TIMEOUT_US, Deadline, FixedTimeout
from splitbrain.protocols.detectors.window import Window

_PHI: dict[str, object] = {
    name: field.default for name, field in PhiOptions.__dataclass_fields__.items()
}


def _build_phi_accrual(**params: object) -> PhiAccrual:
    return PhiAccrual(PhiOptions(**params))  # type: ignore[arg-type]


def _windowed_estimator_factory(
    make: Callable[..., Estimator], size: int
) -> Callable[..., Estimator]:
    def build_with_window(*, window: int = size, **params: object) -> Estimator:
        return make(window=Window(window), **params)

    return build_with_window


_NFD_E = {"eta_us": ONE_INTERVAL, "alpha_us": ONE_INTERVAL, "window": 32}
_DEADLINE = {name: getattr(Deadline(), name) for name in ("interval_us", "acceptable_pause_us")}
_BERTIER = {
    "eta_us": ONE_INTERVAL,
    "gamma": 0.1,
    "beta": 1.0,
    "phi": 4.0,
    "first_margin_us": None,
    "window": 1000,
}

KINDS: dict[str, tuple[Callable[..., Estimator], Mapping[str, object]]] = {
    "fixed": (FixedTimeout, {"timeout_us": DEFAULT_TIMEOUT_US}),
    "deadline": (Deadline, _DEADLINE),
    "phi": (_build_phi_accrual, _PHI),
    "akka": (phi_presets.akka, _PHI),
    "pekko-remote-watch": (phi_presets.pekko_remote_watch, _PHI),
    "cassandra": (phi_presets.cassandra, _PHI),
    "hazelcast": (phi_presets.hazelcast, _PHI),
    "chitchat": (phi_presets.chitchat, _PHI),
    "greptime": (phi_presets.greptime, _PHI),
    "nfd-s": (NfdS, {"eta_us": ONE_INTERVAL, "delta_us": ONE_INTERVAL, "origin_us": 0}),
    "nfd-e": (_windowed_estimator_factory(NfdE, 32), _NFD_E),
    "bertier": (_windowed_estimator_factory(Bertier, 1000), _BERTIER),
}
"""The factory and the accepted parameters of each estimator, by name."""


def build_estimator(name: str, **params: object) -> Estimator:
    """Return a fresh estimator of the kind ``name``.

    Raises ValueError for an unknown kind or a value out of range. Raises TypeError for a parameter
    that is unknown, or not a number where a number is required.
    """
    if name not in KINDS:
        raise ValueError(
            f"no detector is called {name!r}{_did_you_mean_hint(name, KINDS)}; "
            f"choose one of {', '.join(KINDS)}"
        )
    make, takes = KINDS[name]
    for given in params:
        if given not in takes:
            raise TypeError(
                f"the detector {name!r} has no parameter {given!r}"
                f"{_did_you_mean_hint(given, takes)}; "
                f"it takes: {', '.join(takes)}"
            )
    for given, value in params.items():
        check_parameter_type(name, given, value, takes[given])
    return make(**params)


def check_parameter_type(name: str, parameter: str, value: object, default: object) -> None:
    """Raise TypeError for a parameter of the wrong type, which would otherwise fail much later."""
    if value is None and (default is None or parameter == "first_heartbeat_estimate_us"):
        return
    allowed: tuple[type, ...] = (int,)
    expected_type = "whole microseconds" if parameter.endswith("_us") else "a whole number"
    if isinstance(default, float):
        allowed, expected_type = (int, float), "a number"
    elif isinstance(default, str):
        allowed, expected_type = (str,), "a string"
    if not isinstance(value, allowed) or isinstance(value, bool):
        raise TypeError(
            f"the detector {name!r}: {parameter} = {value!r} is invalid, expected: {expected_type}"
        )


def _did_you_mean_hint(word: str, known: Mapping[str, object]) -> str:
    near = get_close_matches(word, known, n=1)
    return f"; did you mean {near[0]!r}?" if near else ""
