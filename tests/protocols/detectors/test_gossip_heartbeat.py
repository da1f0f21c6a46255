"""Failure detection by gossip: van Renesse, Minsky and Hayden, Middleware 1998, §2."""

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.gossip_heartbeat import Forgot, Gossip, GossipHeartbeat
from splitbrain.protocols.detectors.observations import Suspect, Trust
from splitbrain.protocols.detectors.phi_presets import akka, cassandra
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.process_state import durable_state, explicit_parameters, recovered
from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.loader import ScenarioError
from tests.protocols.detectors.single_process import Alone
from tests.tiers import long_except

MEMBERS = ("n1", "n2", "n3")
T_FAIL = 30 * SECOND  # above the default, so that it is also the cleanup time


def member(**options):
    defaults = {"peers": MEMBERS[1:], "members": MEMBERS, "fanout": 2}
    defaults["detectors"] = (("d", FixedTimeout(T_FAIL)),)
    return GossipHeartbeat(me="n1", **defaults | options)


def hear(node, src, **counters):
    node.hear(src, Gossip(tuple((name, (1, count)) for name, count in counters.items())))


def next_table(node):
    node.advance(node.now_us + SECOND)
    return dict(node.sent[-1][2].table)


def about_n3(node):
    return [(at // SECOND, type(seen)) for at, seen in node.observed if seen.peer == "n3"]


def test_a_member_raises_its_counter_and_relays_the_highest_that_it_has_heard():
    node = Alone(member())
    hear(node, "n2", n2=4, n3=7, n1=99, stranger=1)
    hear(node, "n2", n2=5, n3=6)
    assert next_table(node) == {"n1": (1, 2), "n2": (1, 5), "n3": (1, 7)}


@pytest.mark.parametrize(("fanout", "messages"), [(1, 1), (2, 2), (9, 2)])
def test_fanout_is_the_number_of_distinct_partners(fanout, messages):
    node = Alone(member(fanout=fanout))
    node.advance(0)
    assert len({dst for _, dst, _ in node.sent}) == len(node.sent) == messages


def test_push_pull_is_answered_once():
    node = Alone(member(mode="push-pull"))
    node.advance(0)
    assert node.sent[0][2].pull
    node.sent.clear()
    node.hear("n2", Gossip((("n2", (1, 1)),), pull=True))
    hear(node, "n2", n2=2)
    assert node.sent == [(0, "n2", Gossip((("n1", (1, 1)), ("n2", (1, 1)))))]


def test_a_member_fails_after_t_fail_and_is_forgotten_after_twice_that():
    node = Alone(member())
    hear(node, "n2", n3=7)
    for second in (20, 40, 59):  # an equal counter changes nothing
        node.advance(second * SECOND)
        hear(node, "n2", n3=7)
        assert ("n3" in next_table(node)) == (second < 30)
    node.advance(100 * SECOND)
    assert about_n3(node) == [(30, Suspect), (60, Forgot)]
    assert ("d", "n3") in node.process.suspected and node.process.table == ()


def test_a_counter_that_rises_before_the_cleanup_is_not_forgotten():
    node = Alone(member())
    hear(node, "n2", n3=7)
    node.advance(45 * SECOND)
    hear(node, "n2", n3=8)
    node.advance(70 * SECOND)
    assert about_n3(node) == [(30, Suspect), (45, Trust)]
    assert next_table(node)["n3"] == (1, 8)


def test_cleanup_counts_from_the_suspicion_of_the_last_detector():
    detectors = (("short", FixedTimeout(5 * SECOND)), ("long", FixedTimeout(9 * SECOND)))
    node = Alone(member(detectors=detectors, cleanup_us=2 * SECOND))
    hear(node, "n2", n3=7)
    node.advance(20 * SECOND)
    assert about_n3(node) == [(5, Suspect), (9, Suspect), (11, Forgot)]


def test_a_new_generation_outranks_any_counter():
    node = Alone(member())
    hear(node, "n2", n3=700)
    node.hear("n2", Gossip((("n3", (2, 1)),)))
    assert next_table(node)["n3"] == (2, 1)


@pytest.mark.parametrize("is_restart", [False, True])
@pytest.mark.parametrize(("src", "counts"), [("n2", (7, 8)), ("n3", (7,))])
def test_a_forgotten_counter_is_relayed_once_it_rises_or_comes_firsthand(is_restart, src, counts):
    node = Alone(member())
    hear(node, "n2", n3=7)
    node.advance(70 * SECOND)
    if is_restart:
        node = Alone(recovered(node.process, durable_state(node.process)))
    for count in counts:
        assert "n3" not in next_table(node)
        hear(node, src, n3=count)
        assert not node.process.has_failed("n3")
    assert next_table(node)["n3"] == (1, counts[-1])


def test_an_adaptive_detector_does_not_prolong_the_relaying_of_a_counter():
    node = Alone(member(detectors=(("d", akka(acceptable_pause_us=500 * SECOND)),)))
    hear(node, "n2", n3=7)
    node.advance(24 * SECOND)
    assert "n3" in next_table(node)
    node.advance(27 * SECOND)  # the default T_fail for three members is 26.7 s
    assert "n3" not in next_table(node)


def test_an_adaptive_detector_learns_from_every_risen_counter():
    node, alone = Alone(member(detectors=(("d", akka()),))), akka()
    for counter, second in enumerate((1, 2, 4, 5), 1):
        node.advance(second * SECOND)
        hear(node, "n2", n3=counter)
        alone = alone.heartbeat(counter, second * SECOND)
    assert node.process.watched["n3"].estimators["d"].deadline_us() == alone.deadline_us()


def test_a_failed_partner_does_not_take_the_place_of_a_live_one():
    node = Alone(member(peers=("n3", "n2"), fanout=1))  # the test's first choice is always n3
    for second in range(40):
        hear(node, "n2", n2=second + 1)
        node.advance(second * SECOND)
    assert [dst for at, dst, _ in node.sent if at == 10 * SECOND] == ["n3"]
    assert [dst for at, dst, _ in node.sent if at == 39 * SECOND] == ["n3", "n2"]


def test_the_default_timeout_follows_the_size_and_the_interval_and_survives_serialization():
    names = tuple(f"n{number}" for number in range(1, 21))
    detectors = (("a", FixedTimeout()), ("b", FixedTimeout(3 * SECOND)), ("c", cassandra()))
    first = member(members=names, interval_us=2 * SECOND, detectors=detectors)
    for process in (first, GossipHeartbeat(**dict(explicit_parameters(first)))):
        derived, given, adaptive = dict(process.detectors).values()
        assert (derived.timeout_us, given.timeout_us) == (52_400_000, 3 * SECOND)  # 524 rounds
        assert adaptive.options.first_heartbeat_estimate_us == 4 * SECOND
        assert process.monitored_peers == names[1:]


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        *(({"detectors": {kind: {}}}, "evenly spaced") for kind in ("nfd-s", "nfd-e", "bertier")),
        ({"fanout": 0}, "at least 1"),
        ({"mode": "pull"}, "push-pull"),
    ],
)
def test_settings_that_cannot_work_are_refused(parameters, words):
    with pytest.raises(ScenarioError, match=words):
        sb.load("gossip-heartbeat", parameters=parameters)


def suspicions(run, detector):
    seen = ((at, node, one) for at, node, one, _ in run.observations if type(one) is not Forgot)
    return [(at, node, one) for at, node, one in seen if one.detector == detector]


@pytest.mark.slow
def test_shared_fixed_timeouts_decide_as_separate_ones_do():
    """A second detector that never suspects first forces the general path."""
    fixed = {"fixed": {"timeout": "4s"}}
    same = {"deadline": {"interval": "1s", "acceptable_pause": "3s"}}
    runs = [
        sb.run("gossip-heartbeat", nodes=5, parameters=parameters, trace=False)
        for parameters in (
            {"detectors": fixed, "initial_grace": "5s"},
            {"detectors": fixed | same, "initial_grace": "5s"},
        )
    ]
    assert suspicions(runs[0], "fixed") == suspicions(runs[1], "fixed") != []


def test_one_broken_link_causes_no_suspicion():
    faults = [{"at": "0s", "partition": {"from": "n1", "to": "n2"}}]
    changes = {"nodes": 4, "faults": faults, "checks": ["strong-accuracy"], "duration": "60s"}
    assert sb.run("gossip-heartbeat", trace=False, **changes).passed


@pytest.mark.slow
def test_the_ghost_member_needs_the_early_cleanup():
    def revivals(cleanup):
        run = sb.run("gossip-ghost-member", trace=False, **{"parameters.cleanup": cleanup})
        return sum(type(one) is Trust for _, _, one in suspicions(run, "fixed")), run.passed

    count, passed = revivals("0s")
    assert count and not passed
    assert revivals(None) == (0, True)


@pytest.mark.slow
@pytest.mark.long  # CI runs the manual's example, which shows these figures
def test_cassandras_detector_is_faster_than_the_timeout_and_more_accurate_than_phi():
    qos = sb.run("gossip-detectors", trace=False).metrics["qos"]
    assert qos["fixed"]["mistakes"] == qos["cassandra"]["mistakes"] == 0 < qos["phi"]["mistakes"]
    phi, accrual, fixed = (qos[name]["t_d"]["value"] for name in ("phi", "cassandra", "fixed"))
    assert phi < accrual < fixed


@pytest.mark.slow
@pytest.mark.parametrize("seeds", long_except([3], [3, 1000]))
def test_fuzzing_finds_no_violation(seeds):
    campaign = sb.campaign("fuzz-gossip-heartbeat", seeds=range(1, seeds + 1))
    for row in campaign.rows:
        if row["verdict"] != "ok":  # a lone survivor has no live peer to suspect wrongly
            assert (row["verdict"], row["drawn"]["nodes"]) == ("unknown", 2), row["seed"]
            assert row["has_lasting_crash"]
            assert all(one["rule"].endswith("strong-accuracy") for one in row["undecided"])
    assert len(campaign.rows) == seeds
