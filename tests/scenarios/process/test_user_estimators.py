"""Tests of a detector whose ``use`` names a user's class."""

from __future__ import annotations

import sys
from dataclasses import dataclass, replace

import pytest
from jsonschema import Draft202012Validator

import splitbrain as sb
from splitbrain.protocols.detectors.catalogue import KINDS, build_estimator
from splitbrain.protocols.detectors.chen import NfdE
from splitbrain.protocols.detectors.estimator import Estimator, feed_heartbeats, first_timeout_us
from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.protocols.detectors.phi_accrual import PhiAccrual, PhiOptions
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.scenarios.process.detectors import (
    configured_detectors,
    detectors_schema,
    parse_detectors,
)
from splitbrain.scenarios.runs.code_digest import modules_named
from splitbrain.sim.validation import FieldError


@dataclass(frozen=True)
class Patient(Estimator):
    wait_us: int
    factor: float = 1.0
    last_us: int | None = None

    def __post_init__(self):
        if self.factor <= 0:
            raise ValueError("factor must be positive")

    def heartbeat(self, sequence, now_us):
        return replace(self, last_us=now_us)

    def deadline_us(self):
        return None if self.last_us is None else self.last_us + round(self.factor * self.wait_us)


class Fractional(Patient):
    def deadline_us(self):
        return self.last_us + self.factor * self.wait_us


class Later(PhiAccrual):
    def deadline_us(self):
        due_us = super().deadline_us()
        return None if due_us is None else due_us + sb.SECOND


@dataclass(frozen=True)
class Eager(PhiAccrual):
    options: PhiOptions = PhiOptions(threshold=2)  # noqa: RUF009
    cap_us: int = sb.SECOND


@dataclass(frozen=True)
class KeepsCap(Eager):
    def heartbeat(self, sequence, now_us):
        return replace(super().heartbeat(sequence, now_us), cap_us=self.cap_us)


@dataclass(frozen=True)
class Slow(FixedTimeout):
    timeout_us: int = 9 * sb.SECOND


class Windowed(NfdE):
    pass


class Incomplete(Estimator):
    def heartbeat(self, sequence, now_us):
        return self


class Mutable(Incomplete):
    def deadline_us(self):
        return None


@dataclass(frozen=True)
class Forgetful(Mutable):
    pass


PATIENT = {"use": f"{__name__}:Patient", "wait": "2s"}


def parsed(cls, **options):
    ((_, estimator),) = parse_detectors({"mine": {"use": f"{__name__}:{cls}", **options}})
    return estimator


def test_fields_are_parameters_and_are_parsed_by_their_annotations():
    assert parsed("Patient", wait="2s", factor=1.5) == Patient(2 * sb.SECOND, 1.5)


def test_subclass_of_a_bundled_estimator_takes_its_parameters():
    later = parsed("Later", threshold=3, min_std="200ms")
    phi = build_estimator("phi", threshold=3, min_std_us=200 * sb.MS)
    assert first_timeout_us(later, sb.SECOND) == first_timeout_us(phi, sb.SECOND) + sb.SECOND
    assert parsed("Windowed", window=5).window == build_estimator("nfd-e", window=5).window


def test_subclass_keeps_its_own_defaults_and_added_parameters():
    assert parsed("Slow").timeout_us == 9 * sb.SECOND
    assert parsed("Eager", window=10).options == PhiOptions(threshold=2, window=10)
    assert feed_heartbeats(parsed("KeepsCap", cap="3s"), [1, 2]).cap_us == 3 * sb.SECOND


@pytest.mark.parametrize(
    ("cls", "options", "key", "words"),
    [
        ("Latr", {}, "use", "Later"),
        ("", {}, "use", "module:Class"),
        ("PhiOptions", {}, "use", "a subclass of"),
        ("Incomplete", {}, "use", "define deadline_us()"),
        ("Mutable", {}, "use", "@dataclass(frozen=True)"),
        ("Forgetful", {}, "mine", "add `last_us"),
        ("Patient", {}, "wait", "no default"),
        ("Patient", {"wait": "2s", "last": "1s"}, "last", "wait, factor"),
        ("Patient", {"wait": "2s", "factor": "big"}, "factor", "number"),
        ("Patient", {"wait": "2s", "factor": 0}, "factor", "must be positive"),
        ("Fractional", {"wait": "2s"}, "mine", "round()"),
        ("Later", {"threshold": "high"}, "threshold", "a number"),
        ("Eager", {"cap": "3s"}, "mine", "cap_us=self.cap_us"),
    ],
)
def test_error_names_the_key_and_the_remedy(cls, options, key, words):
    with pytest.raises(FieldError) as caught:
        parsed(cls, **options)
    (error,) = caught.value.errors
    assert error.path[-1] == key
    assert words in f"{error.allowed} {error.hint}"


@pytest.mark.moderate
@pytest.mark.parametrize("protocol", ["heartbeat", "gossip-heartbeat"])
def test_estimator_that_copies_the_fixed_timeout_suspects_at_the_same_times(protocol):
    detectors = {"fixed": {"timeout": "1500ms"}, "mine": {"use": Patient, "wait": "1500ms"}}
    run = sb.run(
        {
            "protocol": protocol,
            "parameters": {"detectors": detectors, "initial_grace": "5s"},
            "nodes": 3,
            "link": {"latency": "5ms", "loss": "20%"},
            "faults": [{"at": "10s", "crash": "n3"}],
            "duration": "15s",
        }
    )
    suspicions = {"fixed": [], "mine": []}
    for time_us, node, seen, _ in run.observations:
        if isinstance(seen, Suspect):
            suspicions[seen.detector].append((time_us, node, seen.peer))
    assert suspicions["mine"] == suspicions["fixed"] != []


@pytest.mark.parametrize(
    "section",
    [
        {"parameters": {"detectors": {"mine": PATIENT}}},
        {"parameters": {"monitor": {"detectors": {"v1.2": PATIENT}}}},
        {"node_parameters": {"n1": {"detectors": {"mine": PATIENT}}}},
        {"faults": [{"at": "1s", "restart": "n1", "parameters": {"detectors": {"a": PATIENT}}}]},
        {"draw": {"parameters.detectors.mine.use": ["fixed", PATIENT["use"]]}},
        {"draw": {"parameters.detectors": [{"phi": {}}, {"mine": PATIENT}]}},
    ],
)
def test_module_is_among_those_hashed_and_shipped(section):
    assert modules_named({"protocol": "heartbeat", **section}) == ("heartbeat", PATIENT["use"])


def test_use_that_is_no_estimator_is_not_code():
    raw = {"protocol": "heartbeat", "parameters": {"detectors": {"smoke": {"use": "rack:a"}}}}
    assert modules_named(raw) == ("heartbeat",)


def test_viewing_keeps_the_bundled_detectors_and_imports_no_module(tmp_path, monkeypatch):
    (tmp_path / "unseen_estimator.py").write_text(f"from {__name__} import Later")
    monkeypatch.syspath_prepend(tmp_path)
    detectors = {"mine": {"use": "unseen_estimator:Later"}, "phi": {"threshold": 3}}
    ((name, phi),) = configured_detectors({"parameters": {"detectors": detectors}})
    assert (name, phi.options.threshold) == ("phi", 3)
    assert "unseen_estimator" not in sys.modules


def test_schema_allows_unknown_parameters_only_for_a_class():
    schema = Draft202012Validator({**detectors_schema(), "$defs": {"duration": {}}})
    assert schema.is_valid({"mine": PATIENT})
    assert not any(schema.is_valid({"mine": PATIENT | {"use": kind}}) for kind in KINDS)
