"""What the user learns when a traced command cannot run."""

import json
import pickle

import pytest

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux.syscalls import container

pytestmark = pytest.mark.slow


THREAD = """
    #define _GNU_SOURCE
    #include <pthread.h>
    #include <linux/futex.h>
    #include <sys/syscall.h>
    void *work(void *spins) {
        pthread_setname_np(pthread_self(), "flusher");
        while (spins) {}
        syscall(SYS_futex, &spins, FUTEX_LOCK_PI, 0, 0);
    }
    int main(int count, char **words) {
        pthread_t thread;
        pthread_create(&thread, 0, work, words[1]);
        pthread_join(thread, 0);
    }
"""


def test_refusal_names_the_child_and_its_thread(traced, monkeypatch):
    traced.compile(THREAD, "queue")
    with pytest.raises(CannotRun, match=r"^queue uses futex operation 6") as raised:
        traced.shell("printf 'phase two'; /project/queue; sleep 9")
    assert "thread 4 (flusher) of process 3: /project/queue\n" in str(raised.value)
    assert str(raised.value).endswith("phase two")
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)
    monkeypatch.setattr(container, "SPIN_S", 0.2)
    with pytest.raises(CannotRun, match=r"thread 4 \(flusher\) of process 3: /project/queue spin"):
        traced.shell("/project/queue spin; sleep 9")


OPENS = "cat a/found /etc/server.conf 2>&-; echo >found; echo starting"


def _failed_opens(text):
    return [line.strip() for line in text.partition("failed to open")[2].splitlines()[1:]]


@pytest.mark.parametrize(
    ("script", "keys"),
    [
        (f"{OPENS}; exit 1", {"ready": "serving"}),
        (f"{OPENS}; kill -STOP $$", {}),
        ("sleep 9", {"setup": f"sh -c '{OPENS}; exit 1'"}),
    ],
)
def test_error_lists_the_files_that_were_never_found(traced, script, keys):
    with pytest.raises(CannotRun, match="starting") as raised:
        traced.shell(script, keys)
    assert _failed_opens(str(raised.value)) == ["/etc/server.conf: No such file or directory"]


def test_error_names_the_asynchronous_io_that_the_server_tried(traced):
    source = "#include <sys/syscall.h>\n#include <unistd.h>\n#include <errno.h>\n"
    traced.compile(source + "int main() { syscall(SYS_io_setup, 1, 0); return errno; }", "aio")
    with pytest.raises(CannotRun, match=r"(?s)status 38.*io_setup, which is not simulated"):
        traced.shell("/project/aio", {"ready": "serving"})


def test_server_that_is_never_ready_lists_them_too(traced):
    run = traced.shell(f"{OPENS}; sleep 99", {"ready": "serving"})
    assert _failed_opens(run.verdict.why)[0].startswith("/etc/server.conf: No such file")


def test_refused_run_is_stored_with_its_logs_and_without_a_verdict(traced, tmp_path, capsys):
    traced.write({"main.sh": "echo one; sleep 1; echo two; kill -STOP $$"})
    scenario = traced.scenario("sh main.sh")
    traced.write({"a.yaml": json.dumps(scenario)})
    with pytest.raises(CannotRun):
        sb.run(scenario, out=tmp_path / "api")
    with pytest.raises(SystemExit) as exited:
        main(["run", str(traced.folder / "a.yaml"), "--out", str(tmp_path / "cli")])
    assert exited.value.code == 2
    assert str(tmp_path / "cli") in capsys.readouterr().err
    for folder in (tmp_path / "api", tmp_path / "cli"):
        assert (folder / "node-logs/n1.log").read_text() == "one\ntwo\n"
        result = json.loads((folder / "result.json").read_text())
        assert result["verdict"] == "unknown"
        assert "SIGSTOP" in result["why"]


ADVICE = "`files: {cluster.conf: {from: cluster.conf}}`"


@pytest.mark.parametrize(
    "script",
    [
        "cat cluster.conf || exit 1",
        "test -f cluster.conf || exit 1",
        "cat ./cluster.conf; sleep 0.1; test -f cluster.conf || exit 1",
        "sleep 2; read line <cluster.conf || exit 1",
    ],
)
def test_program_that_misses_a_file_beside_it_is_not_blamed(traced, script):
    traced.write({"cluster.conf": '{"first": "n1"}\n'})
    with pytest.raises(CannotRun, match=r"did not find cluster\.conf, which exists in") as raised:
        traced.shell(f"{script}; sleep 9")
    assert ADVICE in str(raised.value) and not hasattr(raised.value, "__notes__")
    files = {"cluster.conf": {"from": "cluster.conf"}}
    assert traced.shell(f"{script}; sleep 9", {"files": files}).cluster.nodes["n1"].up


@pytest.mark.parametrize(
    ("script", "names_file"),
    [
        ("cat other.conf; exit 1", False),
        ("cat cluster.conf || cat /project/cluster.conf; exit 1", False),
        ("cat cluster.conf || echo >cluster.conf; exit 1", False),
        ("cat cluster.conf; sleep 2; exit 1", True),
    ],
)
def test_program_that_fails_for_another_reason_is_still_blamed(traced, script, names_file):
    traced.write({"cluster.conf": "n1"})
    with pytest.raises(sb.RunError, match="exited with status 1") as raised:
        traced.shell(script)
    assert not isinstance(raised.value, CannotRun)
    assert (ADVICE in str(raised.value)) == names_file


def test_file_that_is_missed_only_after_a_crash_is_the_program_s_loss(traced):
    traced.write({"state": "left over from a terminal"})
    script = "if test -f booted; then cat state || exit 1; fi; echo >booted; sleep 9"
    faults = [{"at": "1s", "for": "100ms", "crash": "n1"}]
    with pytest.raises(sb.RunError, match="exited with status 1") as raised:
        traced.shell(script, {"crash": "kill"}, faults=faults)
    assert not isinstance(raised.value, CannotRun)


def test_missed_file_is_named_if_the_program_keeps_restarting_or_violates_a_check(traced):
    traced.write({"cluster.conf": "n1"})
    run = traced.shell("cat cluster.conf", {"restart": "on-failure"})
    assert run.verdict == "unknown" and ADVICE in run.verdict.why
    script = "test -f cluster.conf || echo I lead; while sleep 0.5; do echo I lead; done"
    checks = [{"eventual-leader": {"bound": "1s"}}]
    run = traced.shell(script, {"roles": {"leader": "I lead"}}, nodes=2, checks=checks)
    assert run.verdict == "violated"
    assert [note for note in run.notes if ADVICE in note]
