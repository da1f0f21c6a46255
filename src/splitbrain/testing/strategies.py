"""The Hypothesis strategy for whole scenarios."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hypothesis import strategies as st

from splitbrain._api.importable_names import with_references
from splitbrain._api.loading import dotted
from splitbrain.scenarios.checks.declared_checks import declared_in, kinds_after
from splitbrain.scenarios.loader import lasting_name
from splitbrain.scenarios.process.core_protocols import core_protocol
from splitbrain.scenarios.process.registry import PROTOCOLS
from splitbrain.scenarios.searches.class_scenarios import scenario_of_class
from splitbrain.scenarios.searches.family_choice import choose_family
from splitbrain.scenarios.searches.table import FAMILY_SEARCHES, fuzzed_name
from splitbrain.scenarios.traffic.declared_callers import have_assertions
from splitbrain.sim.testing.arguments import Argument, has_strategy
from splitbrain.sim.testing.strategies import Raw
from splitbrain.sim.validation import FieldError
from splitbrain.testing.local_code import with_named_code
from splitbrain.testing.protocol_examples import ProtocolExamples
from splitbrain.testing.scenario_examples import ScenarioExamples
from splitbrain.testing.search import examples

Subject = str | Path | type | Mapping[str, Any]
_OWN_EXPERIMENT = ("checks", "workload", "traffic", "faults")


def scenarios(*subject: Argument[Subject], **keys: Any) -> st.SearchStrategy[Raw]:
    """Return a strategy for scenarios, each with a seed and faults of its own.

    Given a scenario, it generates what ``splitbrain fuzz`` would run: the scenario's load, checks
    and ``draw``, under its nemesis or else ``nemesis: auto``. Given a protocol, it generates a link
    and faults, and takes everything else from ``keys``.

    A bundled protocol's name, or a class that declares properties with `contract`, gets its fuzzing
    scenario, as under `fuzz`. If you pass ``checks``, ``workload``, ``traffic`` or ``faults``, it
    is treated like any protocol, and a class's properties are the default ``checks``.

    Every argument takes a plain value or a strategy, also within a dict or a list. Functions may be
    lambdas or nested.

    The five core fuzzing scenarios, such as ``"fuzz-raft"``, adapt to a ``protocol`` of your own:

    * Your class gets only their sizes, links, client load, faults and checks. A subclass of the
      bundled class also gets their parameters, administrative operations and invariants.
    * The load, the faults and the checks' deadlines are multiples of your time scale, which is
      about your longest timeout. A trial run measures it, unless you pass ``time_scale``.
      ``"fuzz-phi-accrual"`` gives some links a jitter of half a time scale.
    * With a class for each node kind, a kind such as ``coordinator`` gets one node if another class
      has a parameter ``coordinator: NodeId``. Other kinds get several, unless you pass ``nodes``.
    * If a participant has a parameter ``refuses``, one node gets the names of a few transactions on
      which to vote no. Otherwise only your own code can cause such a vote.

    Args:
        *subject: What to test. Either a bundled scenario such as ``"fuzz-raft"`` or a scenario
            file, which may be beside the test; or a protocol's name, class or ``module:Class``, or
            one for each node kind. A name of both a scenario and a protocol means the protocol.
        **keys: Scenario keys, with ``__`` for the dot of a nested one, as in ``link__loss``.

            With a scenario, they override its keys. The loss of ``link=networks()`` ends with the
            faults.

            With a protocol, ``nodes`` defaults to 3 and ``duration`` to 10 s, which some examples
            exceed in order to wait for the class's own timers and durations. The default
            ``faults`` are those of ``nemesis: auto``, and end by the middle of the run; to have
            them in addition to your own, pass ``nemesis="auto"``. The default ``link`` has the
            latencies and losses of ``networks()``, as far as the protocol's assumptions allow them.
            Its loss ends with the faults. With ``checks="auto"``, a core protocol is checked for
            its own guarantees, and each example lasts for as long as their bounds need.

    Raises:
        ScenarioError: If there is no such scenario or protocol.
        FieldError: If ``nodes`` is invalid, a fault or call could fall after the run's end, or
            ``traffic`` is given for a protocol that serves no clients; that takes ``workload=``.

    Example:
        ::

            scenarios("fuzz-raft", nodes=st.integers(3, 5))
            scenarios("fuzz-raft", protocol=MyServer)
            scenarios(MyLock, workload=CALLS, checks=["mutual-exclusion"])
    """
    calling_file = sys._getframe(1).f_globals.get("__file__", "")
    folder = Path(calling_file).parent
    if len(subject) > 1:
        raise TypeError(f"scenarios() takes one scenario or protocol, got {len(subject)}")
    tested = subject[0] if subject else None  # the protocol may also be given by keyword
    if not isinstance(tested, st.SearchStrategy):
        return examples(_generator(tested, keys, folder))
    generators: dict[str, ProtocolExamples | ScenarioExamples] = {}

    def generate(draw: st.DrawFn, seed: int) -> Raw:
        drawn = draw(tested)
        # The classes that one function creates have the same repr.
        key = repr(with_named_code(drawn))
        if key not in generators:
            generators[key] = _generator(drawn, keys, folder)
        return generators[key](draw, seed)

    return examples(generate)


def _generator(
    subject: Subject | None, keys: Raw, folder: Path
) -> ProtocolExamples | ScenarioExamples:
    if isinstance(subject, str | Path) and not _names_protocol(subject):
        beside_test = folder / subject
        is_beside = bool(beside_test.suffix) and beside_test.is_file()
        return ScenarioExamples(lasting_name(beside_test if is_beside else subject), keys)
    if subject is None and "protocol" not in keys:
        raise FieldError(None, 'a scenario such as "fuzz-raft", or a protocol')
    if subject is not None and "protocol" in keys:
        core = core_protocol(subject)
        hint = f'write "{core.fuzz}"' if core else "give the protocol only once"
        raise FieldError(subject, "a scenario, whose protocol is to be replaced", hint=hint)
    keys = {"protocol": subject, **keys}
    if keys.keys().isdisjoint(_OWN_EXPERIMENT):
        protocol = keys["protocol"]
        others = {key: value for key, value in keys.items() if key != "protocol"}
        if isinstance(protocol, str) and (name := fuzzed_name(protocol)) != protocol:
            return ScenarioExamples(name, others)
        if search := _search_with_properties(keys):
            name, path = search
            return ScenarioExamples(name, {path: protocol, **others})
    return ProtocolExamples(keys)


def _search_with_properties(keys: Raw) -> tuple[str, str] | None:
    """Return the search of classes that declare properties, and their path in that search."""
    plain = {key: value for key, value in keys.items() if not has_strategy(value)}
    protocol = with_references(with_named_code(plain.get("protocol")))
    kinds = kinds_after({"protocol": protocol}, {})
    if not (declared_in(kinds) or have_assertions(kinds)):
        return None
    changes = dotted(with_references(with_named_code(plain)))
    if isinstance(protocol, str):
        return scenario_of_class(protocol, changes)
    return FAMILY_SEARCHES[choose_family(changes)].scenario, "protocol"


def _names_protocol(subject: str | Path) -> bool:
    if isinstance(subject, Path):
        return False
    is_reference = subject.partition(":")[2].isidentifier()  # unlike a path with a drive letter
    return is_reference or subject in PROTOCOLS.names
