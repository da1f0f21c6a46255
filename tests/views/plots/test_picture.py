"""A run's picture, at single instants and as a GIF."""

import weakref

import pytest

import splitbrain as sb
from splitbrain.views.plots.picture import Picture
from splitbrain.views.plots.plot_filters import Choice
from splitbrain.views.plots.single_run_results import view

pytest.importorskip("matplotlib")
pytestmark = pytest.mark.moderate


@pytest.fixture(scope="module")
def run():
    return sb.run("two-phase-coordinator-crash")


def texts_at(picture, at_us):
    picture.show(at_us)
    return [
        [" ".join(one.get_text().split()) for one in axes.texts] for axes in picture.figure.axes
    ]


def test_a_frame_shows_the_states_the_messages_and_the_events_up_to_its_time(run):
    picture = Picture(view(run), Choice())
    ring, story = texts_at(picture, 1_005_000)
    assert sorted(ring) == ["n1", "n2", "n3", "n4", "n5"]
    assert "● Prepare(T2)" in story and "crashes" not in story[-1]
    ring, story = texts_at(picture, 2_100_000)
    assert (ring.count("down"), ring.count("in doubt about T2")) == (1, 3)
    assert story[0] == "2.100s" and story[-1].endswith("n1 (coordinator) crashes")


def test_a_node_is_labelled_with_its_site_and_the_clients_there():
    topology = {"sites": ["paris", "oslo", "rome"], "between": "20ms"}
    file = {"protocol": "raft", "nodes": 3, "topology": topology, "traffic": {"clients": 3}}
    done = sb.run({**file, "checks": [], "duration": "1s"})
    ring, _ = texts_at(Picture(view(done), Choice()), 0)
    assert "rome, with c3" in ring
    rows = sb.figure(done).axes
    assert "n3 (rome, with c3)" in [one.get_text() for ax in rows for one in ax.get_yticklabels()]


def test_a_message_is_in_flight_for_several_frames_although_the_wait_is_400_times_as_long(run):
    times_us = Picture(view(run), Choice()).frame_times_us()
    assert times_us == sorted(times_us) and len(times_us) <= 200
    assert times_us[0] < 1_000_000 and times_us[-1] > 5_030_000
    assert sum(1_000_000 <= at_us < 1_010_000 for at_us in times_us) >= 5


@pytest.mark.slow
def test_a_gif_moves_and_loops(run, tmp_path):
    from PIL import Image

    result = sb.plot(run, out=tmp_path / "run.gif", window="1s..1.02s", dpi=30)
    with Image.open(result.path) as image:
        assert (image.format, image.info["loop"], result.kind) == ("GIF", 0, "picture")
        assert image.n_frames >= 30


@pytest.mark.slow
def test_a_gif_keeps_few_frames_in_memory(run, tmp_path, monkeypatch):
    from PIL import Image

    frames, most_alive = [], 0

    def frame(picture, at_us, dpi):
        nonlocal most_alive
        image = Image.new("RGB", (8, 8), (len(frames), 0, 0))
        frames.append(weakref.ref(image))
        most_alive = max(most_alive, sum(one() is not None for one in frames))
        return image

    monkeypatch.setattr(Picture, "frame", frame)
    sb.plot(run, out=tmp_path / "run.gif", dpi=30)
    assert len(frames) >= 40 and most_alive <= 4


def test_too_little_memory_for_a_plot_is_no_internal_error(run, tmp_path, monkeypatch):
    def exhaust(*_, **__):
        raise MemoryError

    monkeypatch.setattr("matplotlib.figure.Figure.savefig", exhaust)
    with pytest.raises(sb.PlotError, match=r"too little memory.*lower the size or the dpi"):
        sb.plot(run, out=tmp_path / "run.gif")
    assert not (tmp_path / "run.gif").exists()


def test_a_gif_of_another_kind_is_refused(run, tmp_path):
    with pytest.raises(sb.ArgumentError, match="only the kind picture is animated"):
        sb.plot(run, "in-doubt", out=tmp_path / "run.gif")
