"""No option or key is ignored in silence: it changes some run, or is refused, or is reported."""

import pytest

from splitbrain.scenarios.reading import key_descriptions
from splitbrain.scenarios.reading.scenario import KEYS
from splitbrain.scenarios.traffic.parse import TRAFFIC_KEYS
from splitbrain.sim.faults.schema import TRIGGER_DESCRIPTIONS
from splitbrain.sim.faults.syntax import FAULT_SYNTAX
from splitbrain.sim.faults.targets import KEYED_SHAPES
from splitbrain.sim.links.links import LINK_KEYS
from splitbrain.sim.reasons import decode_drop_reason
from tests.laws.entries import Breaches, entries, for_each_fault, sample_values, without
from tests.laws.runs import BASES, BUSY_NODE, COMMIT, HEARTBEAT, RAFT, load, run

# -- the options of faults ------------------------------------------------------------------------


def circumstances(base):
    """Yield (other faults, other keys) under which an option may come to matter."""
    yield [], {}
    yield [{**base.window(start=-0.002, length=0.5), "hold": BUSY_NODE, "optional": True}], {}
    yield [], {"service": "1ms"}
    for start in (0.5, 0.01, 0.02, 0.03):
        crash = {**base.window(start, length=0.5), "crash": BUSY_NODE}
        yield [crash], {"disk": {"sync": "20ms"}}


def is_ignored_in_silence(keyword, option):
    is_accepted = False
    for base in BASES:
        with_option = [e for e in entries(base, keyword, with_options=True) if option.key in e]
        for others, keys in circumstances(base):
            for entry in with_option:
                is_accepted = True
                given = base.run(entry, *others, **keys)
                if given.reports_as_ignored(option.key):
                    return False
                values = sample_values(keyword, option, base)
                variations = [without(entry, option.key)]
                variations += [entry | {option.key: value} for value in values]
                rivals = (base.run(variation, *others, **keys) for variation in variations)
                if any(rival and rival.behaviour != given.behaviour for rival in rivals):
                    return False
    return is_accepted


@pytest.mark.moderate
@for_each_fault
def test_no_option_of_a_fault_is_ignored_in_silence(keyword):
    options = FAULT_SYNTAX[keyword].options
    ignored = [option.key for option in options if is_ignored_in_silence(keyword, option)]
    assert not ignored, f"these options of `{keyword}` change no run, and nothing says so"


# -- the keys of a scenario -----------------------------------------------------------------------


class Sample:
    """A value of a key, and the keys of the same section beside which it matters."""

    def __init__(self, value, **beside):
        self.value = value
        self.beside = beside


NOT_SIMULATED = "it concerns the report or the verdict"
NEEDS_FILE = "it needs a file of the user's, and has tests of its own"
AUTO = {"nemesis": "auto", "seeds": [4]}
NEMESIS = {"budget": 6, "kinds": ["crash", "pause", "partition"]}
SCENARIO = {
    **dict.fromkeys(("name", "title", "text", "checks", "metrics", "sometimes"), NOT_SIMULATED),
    **dict.fromkeys(("unavailable_after", "drawn", "fitted"), NOT_SIMULATED),
    "simpy": NEEDS_FILE,
    "episodes": "only a campaign reads it; see tests/search/campaign/test_episode_seeds.py",
    "script": "it excludes `faults`; see checks_auto/test_script_scenarios.py",
    "ends_early": "it only cuts a run short; see tests/verdicts/test_early_end.py",
    "ends_in_calm": "only a calm reads it; see tests/scenarios/verdict/test_lasting_conditions.py",
    "protocol": Sample("phi-accrual"),
    "nodes": Sample(5),
    "duration": Sample("25s"),
    "parameters": Sample({"interval": "2s"}),
    "node_parameters": Sample({"n1": {"interval": "2s"}}),
    "topology": Sample("ring"),
    "link": Sample("3ms"),
    "client_link": "only a run with clients has one; see tests/scenarios/test_client_links.py",
    "service": Sample("1ms"),
    "inbox": Sample(1, service="400ms"),
    "disk": Sample({"sync": "3ms"}),
    "clocks": Sample({"n1": {"ppm": 200_000}}),
    "workload": Sample([]),
    "traffic": Sample({"clients": 2, "think": "100ms"}),
    "faults": Sample([]),
    "nemesis": Sample(NEMESIS),
    "seeds": Sample([2]),
    "random_ties": Sample(True, link="10ms"),
    "mistake": Sample("counts-silence-as-yes", link={"loss": "40%"}),
    "draw": Sample({"link": ["2ms", "3ms"]}),
    "assumptions": Sample({"crashes": "stop"}, **AUTO),
    "time_scale": Sample("9ms", **AUTO),
    "release": "it only says which release wrote the file; see tests/compat",
    "loss_until": Sample("1s", link={"loss": "40%"}),
}
LINK = {
    "latency": Sample("2ms"),
    "jitter": Sample("3ms"),
    "loss": Sample("40%"),
    "burst": Sample({"loss": "40%", "length": 3}),
    "duplicate": Sample("40%"),
    "reorder": Sample("40%"),
    "corrupt": Sample("40%"),
    "corrupt_mode": Sample("deliver", corrupt="40%"),
    "bandwidth": Sample("10kbit/s"),
    "queue": Sample("100B", bandwidth="400bit/s"),
    "fifo": Sample(True, latency="1ms..900ms"),
    "recording": NEEDS_FILE,
}
NEMESIS_KEYS = {
    "intensity": Sample("100%"),
    "budget": Sample(1),
    "mode": Sample("liveness"),
    "kinds": Sample(["slow"]),
    "start": Sample("1s"),
    "stop": Sample("1500ms"),
    "heal_at": Sample("1500ms", mode="liveness"),
    "interval": Sample("400ms"),
    "max_down": Sample(0),
    "max_permanent": Sample(0, kinds=["crash:permanent", "pause"]),
    "sole_roles": Sample(["follower"], max_down=1, budget=30),
}
TRIGGER = {
    "sends": Sample("Decide"),
    "receives": Sample("Vote", sends=None),
    "observes": Sample("Decided", sends=None),
    "node": Sample("n3"),
    "skip": Sample(2),
    "delay": Sample("15ms"),
    "within": Sample("1ms"),
    "max_down": Sample(1),
}
CALL = [{"at": "600ms", "client": "c1", "put": ["k1", "x"]}]
TRAFFIC = {
    "clients": Sample(4),
    "loop": Sample("open", think=None, rate="20/s"),
    "think": Sample("150ms"),
    "rate": Sample("30/s", loop="open", think=None),
    "arrivals": Sample("even", loop="open", think=None, rate="20/s"),
    "operations": Sample(2),
    "machine": Sample("counter"),
    "workload": Sample("set"),
    "keys": Sample(2),
    "distribution": Sample("zipf"),
    "mix": Sample({"put": "100%"}),
    "unique": Sample(False),
    "unusual": "it needs a user's machine; see tests/scenarios/traffic/test_drawn_commands.py",
    "time_units": "it needs a user's machine; see tests/scenarios/traffic/test_drawn_commands.py",
    "balance": Sample(7, machine="bank"),
    "amount": Sample(50, machine="bank"),
    "from": Sample("800ms"),
    "until": Sample("1s"),
    "client": Sample({"timeout": "2ms"}),
    "pinned": Sample(True),
    "idle": Sample({"from": "800ms", "until": "1200ms"}),
    "bursts": Sample([{"from": "800ms", "until": "1200ms", "think": "5ms"}]),
    "calls": Sample(CALL),
    "also": Sample(CALL),
}
EDGES = [["n1", "n2", {"latency": "90ms"}], ["n2", "n3"], ["n3", "n1"], ["n3", "n4"]]
TOPOLOGY = {
    "full": "it is the default",
    **{shape: Sample(None) for shape in ("ring", "line", "star", "grid", "tree")},
    "random_regular": Sample({"degree": 2}),
    "erdos_renyi": Sample({"p": "60%", "seed": 1}),
    "watts_strogatz": Sample({"k": 2, "p": "10%"}),
    "barabasi_albert": Sample({"m": 1}),
    "edges": Sample(EDGES),
    "sites": Sample(["Dallas", "Frankfurt"]),
    "regions": Sample(["Dallas", "Frankfurt"]),
    "inside": Sample("3ms", sites=["a", "b"], between="9ms"),
    "between": Sample("9ms", sites=["Dallas", "Frankfurt"]),
    "servers_only": "it only changes what a fault's target means",
    "graph": NEEDS_FILE,
    "latency_unit": NEEDS_FILE,
    "link": Sample("3ms"),
    "zones": "it only names targets for faults",
    "racks": "it only names targets for faults",
    "labels": NOT_SIMULATED,
    "mode": Sample("hops", edges=EDGES),
    "weight": Sample("latency", edges=EDGES, mode="hops"),
    "directed": Sample(True, edges=EDGES),
}
REGIONS = {
    "place": Sample(["Dallas", "Tokyo"]),
    "matrix": Sample({"names": ["Dallas", "London"], "rtt": [["1ms", "9ms"], ["9ms", "1ms"]]}),
    "clients": Sample(["London"]),
    "jitter": Sample("20%"),
}


def merged(defaults, keys):
    """Combine two mappings. A key whose value is None in ``keys`` removes a default."""
    removed = [key for key in defaults if key in keys and keys[key] is None]
    return without({**defaults, **keys}, *removed)


def triggered_crash(keys):
    crash = {"at": "0s", "for": "1s", "crash": "trigger", "after": merged({"sends": "Vote"}, keys)}
    return {"faults": [*COMMIT.data["faults"], crash]}


SECTIONS = {  # the loader's keys, their samples, and the scenario's keys for a section's content
    "scenario": (KEYS, SCENARIO, lambda keys: keys),
    "link": (LINK_KEYS, LINK, lambda keys: {"link": {"latency": "5ms..9ms", **keys}}),
    "nemesis": (key_descriptions.NEMESIS, NEMESIS_KEYS, lambda keys: {"nemesis": NEMESIS | keys}),
    "after": (TRIGGER_DESCRIPTIONS, TRIGGER, triggered_crash),
    "traffic": (TRAFFIC_KEYS, TRAFFIC, lambda keys: {"traffic": merged({"think": "90ms"}, keys)}),
    "topology": (
        [*key_descriptions.SHAPES, *key_descriptions.TOPOLOGY_OPTIONS],
        TOPOLOGY,
        lambda keys: {"topology": keys or None},
    ),
    "regions": (
        key_descriptions.REGIONS,
        REGIONS,
        lambda keys: {"topology": {"regions": {"place": ["Dallas", "London"], **keys}}},
    ),
}
KEY_EXCEPTIONS = {
    "scenario.mistake is silent without link": "a seeded bug shows only under some faults",
    "nemesis.sole_roles is silent without max_down": "it also offers roles that are plain strings",
}


SILENT_BESIDE_CALLS = {"keys": "it is also the number of accounts with which a bank starts"}


def outcome_of(place, key, value, beside):
    """Return whether a key ``matters`` somewhere, or is ``reported``, ``refused`` or ``silent``."""
    outcome = "refused"
    for base in BASES:
        given = run(base.data | place({**beside, key: value}))
        if given is None:
            continue
        omitted = run(base.data | place(beside))
        has_effect = omitted is None or omitted.behaviour != given.behaviour
        if given.reports_as_ignored(key):
            assert omitted is None or not has_effect, f"`{key}` is wrongly said to have no effect"
            outcome = "reported"
        elif has_effect:
            return "matters"
        elif outcome == "refused":
            outcome = "silent"
    return outcome


@pytest.mark.moderate
@pytest.mark.parametrize(
    "section",
    [pytest.param(name, marks=() if name == "link" else pytest.mark.slow) for name in SECTIONS],
)
def test_no_key_is_ignored_in_silence(section):
    keys, samples, place = SECTIONS[section]
    assert set(keys) == set(samples), f"each key of `{section}` needs a sample, or a reason"
    breaches = Breaches()
    for key, sample in samples.items():
        if not isinstance(sample, Sample):
            continue
        outcome = outcome_of(place, key, sample.value, sample.beside)
        if outcome != "matters":
            breaches.add(f"{section}.{key} is {outcome} in every run", repr(vars(sample)))
        for needed in sample.beside:
            beside = without(sample.beside, needed)
            if outcome_of(place, key, sample.value, beside) == "silent":
                breaches.add(f"{section}.{key} is silent without {needed}", repr(vars(sample)))
    breaches.assert_only([name for name in KEY_EXCEPTIONS if name.startswith(f"{section}.")])


@pytest.mark.slow
def test_no_key_of_traffic_is_ignored_in_silence_beside_calls():
    def place(keys):
        return {"traffic": merged({"think": None}, {"think": None, **keys})}

    silent = [
        key
        for key, sample in TRAFFIC.items()
        if key != "calls" and isinstance(sample, Sample)
        if outcome_of(place, key, sample.value, {"calls": CALL, **sample.beside}) == "silent"
    ]

    assert silent == list(SILENT_BESIDE_CALLS)


@pytest.mark.parametrize("key", [key for key in LINK if isinstance(LINK[key], Sample)])
@pytest.mark.parametrize("place", ["link", "topology", "edge"])
def test_no_link_loses_a_message_after_loss_until(place, key):
    link = {"latency": "5ms", **LINK[key].beside, key: LINK[key].value}
    keys = {
        "link": {"link": link},
        "topology": {"topology": {"link": link}},
        "edge": {"topology": {"edges": [["n1", "n2", link], ["n2", "n3"], ["n3", "n4"]]}},
    }[place]

    events = HEARTBEAT.run(loss_until="4s", duration="12s", **keys).events

    drops = [event for event in events if event["kind"] == "drop"]
    losses = [d for d in drops if decode_drop_reason(d["reason"]).kind in ("loss", "burst loss")]
    assert bool(losses) == (key in ("loss", "burst"))
    assert all(loss["t"] <= 4_000_000 for loss in losses)


# -- targets --------------------------------------------------------------------------------------

SINGLE_TARGETS = ["n1", "c1", "leader", "trigger", {"random": 1}, {"role": "follower", "random": 1}]
GROUP_TARGETS = [["n1", "n2"], ["n1", "c1"], "n1..n2", {"rack": "r1"}, {"random": 2}]


@pytest.mark.parametrize("target", [*SINGLE_TARGETS, *GROUP_TARGETS], ids=str)
def test_every_partition_shape_accepts_the_same_targets(target):
    shapes = [
        [target if isinstance(target, list) else [target]],
        {"from": target, "to": "n3"},
        {"from": "n3", "to": target},
        *({shape: target} for shape in (KEYED_SHAPES if target in SINGLE_TARGETS else ["isolate"])),
    ]
    racks = {"racks": {"r1": ["n1", "n2"], "r2": ["n3", "n4"]}}
    when = {"at": "1s", "after": {"sends": "AppendEntries"}}

    refused = [
        shape
        for shape in shapes
        if load(RAFT.with_faults({**when, "partition": shape}, topology=racks)) is None
    ]

    assert refused == []
