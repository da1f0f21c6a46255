"""The error for an unknown parameter lists exactly the keys that the loader accepts."""

import re

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.catalogue import KINDS
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.parameter_types import written_name
from splitbrain.scenarios.process.parameters import accepted_keys, has_custom_parser, spellings
from splitbrain.scenarios.process.registry import PROTOCOLS
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.overrides import with_overrides

pytestmark = pytest.mark.moderate

OF_DETECTORS = {written_name(name) for _, defaults in KINDS.values() for name in defaults}


def error_of(protocol, parameters):
    with pytest.raises(ScenarioError) as caught:
        sb.load({"protocol": protocol, "duration": "1s", "parameters": parameters})
    return str(caught.value)


def listed(error):
    return set(
        re.search(r"allowed: the (?:parameters|keys) of \S+ ([^;\n]*)", error)[1].split(", ")
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", PROTOCOLS)
def test_list_has_every_key_that_the_loader_accepts_and_no_other(name):
    protocol = PROTOCOLS[name]
    assert not has_custom_parser(protocol)
    shown = listed(error_of(name, {"zzz": 1})) - {"none"}
    declared = {*accepted_keys(protocol), *map(written_name, spec_of(protocol.cls).params)}
    for key in sorted(shown | declared | (OF_DETECTORS if "detectors" in declared else set())):
        # An invalid value shows whether the key itself is known, without a valid one for each.
        error = error_of(name, {key: [[[]]], "zzz": 1})
        is_accepted = f"given '{key}'" not in error
        assert is_accepted == (not shown.isdisjoint(spellings(protocol.cls, key))), key


def test_list_omits_the_bare_names_beside_detectors():
    assert "timeout" in listed(error_of("heartbeat", {"timeout": "3s", "zzz": 1}))
    assert "timeout" not in listed(error_of("heartbeat", {"detectors": {"fixed": {}}, "zzz": 1}))


@pytest.mark.parametrize("protocol", ["raft", "heartbeat", "phi-accrual"])
def test_override_lists_the_same_keys_as_a_file(protocol):
    with pytest.raises(ScenarioError) as caught:
        with_overrides({"protocol": protocol}, {"parameters.zzz": 1})
    assert listed(str(caught.value)) == listed(error_of(protocol, {"zzz": 1}))


def test_unknown_parameter_of_two_phase_commit_leads_to_the_workload():
    assert "`workload: [{at: 1s, node: n1, invoke: Transact," in error_of(
        "2pc", {"transactions": 1}
    )
    assert "workload" not in error_of("2pc", {"cooperativ": True})
    assert "workload" not in error_of("2pc", {"cooperative": "sometimes"})
