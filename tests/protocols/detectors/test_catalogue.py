import pytest

from splitbrain.protocols.detectors.bertier import Bertier
from splitbrain.protocols.detectors.catalogue import KINDS, build_estimator
from splitbrain.protocols.detectors.chen import NfdE, NfdS
from splitbrain.protocols.detectors.phi_accrual import PhiAccrual, PhiOptions
from splitbrain.protocols.detectors.phi_presets import akka
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.detectors.window import Window

NEEDED = {
    "fixed": {"timeout_us": 5},
    "nfd-s": {"eta_us": 5, "delta_us": 0},
    "nfd-e": {"eta_us": 5, "alpha_us": 0},
    "bertier": {"eta_us": 5},
}


@pytest.mark.parametrize("kind", KINDS)
def test_every_kind_can_be_made_and_used(kind: str) -> None:
    fresh = build_estimator(kind, **NEEDED.get(kind, {}))
    assert fresh.last_us is None
    assert fresh.heartbeat(1, 7).last_us == 7


def test_parameters_are_passed_to_the_estimator() -> None:
    assert build_estimator("fixed", timeout_us=5) == FixedTimeout(5)
    assert build_estimator("phi", threshold=3, form="exponential") == PhiAccrual(
        PhiOptions(threshold=3, form="exponential")
    )
    assert build_estimator("akka", window=9) == akka(window=9)
    assert build_estimator("nfd-s", eta_us=5, delta_us=6) == NfdS(5, 6)
    assert build_estimator("nfd-e", eta_us=5, alpha_us=6, window=7) == NfdE(5, 6, Window(7))
    assert build_estimator("nfd-e", eta_us=5, alpha_us=6) == NfdE(5, 6)
    assert build_estimator("bertier", eta_us=5, window=9, gamma=0.2) == Bertier(
        5, gamma=0.2, window=Window(9)
    )
    assert build_estimator("akka", first_heartbeat_estimate_us=None) == akka(
        first_heartbeat_estimate_us=None
    )


def test_an_unknown_kind_gets_a_hint() -> None:
    with pytest.raises(ValueError, match="no detector is called 'bertie'; did you mean 'bertier'"):
        build_estimator("bertie")
    with pytest.raises(ValueError, match="choose one of fixed, deadline, phi"):
        build_estimator("xxxxx")


def test_an_unknown_parameter_lists_the_allowed_ones() -> None:
    hint = r"no parameter 'timeout'; did you mean 'timeout_us'\?; it takes: timeout_us$"
    with pytest.raises(TypeError, match=hint):
        build_estimator("fixed", timeout=5)


def test_a_duration_that_is_left_out_assumes_an_interval_of_one_second() -> None:
    estimator = build_estimator("nfd-s")
    assert (estimator.eta_us, estimator.delta_us) == (1_000_000, 1_000_000)


@pytest.mark.parametrize(
    ("kind", "params", "message"),
    [
        (
            "fixed",
            {"timeout_us": "2s"},
            "timeout_us = '2s' is invalid, expected: whole microseconds",
        ),
        ("fixed", {"timeout_us": 2.5}, "whole microseconds"),
        ("fixed", {"timeout_us": True}, "whole microseconds"),
        ("fixed", {"timeout_us": None}, "whole microseconds"),
        ("phi", {"window": 2.0}, "a whole number"),
        ("phi", {"threshold": "high"}, "expected: a number"),
        ("phi", {"form": 3}, "expected: a string"),
    ],
)
def test_parameter_of_the_wrong_type_is_rejected(
    kind: str, params: dict[str, object], message: str
) -> None:
    with pytest.raises(TypeError, match=message):
        build_estimator(kind, **params)
