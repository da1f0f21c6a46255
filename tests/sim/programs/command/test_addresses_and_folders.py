"""The keys `ip`, `hostnames` and `folders`, which exist only inside the simulation."""

import sys

import pytest

import splitbrain as sb
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.lifecycle import CannotRun, why_no_tracer

pytestmark = pytest.mark.moderate


GREETER = """
import socket, sys, time
own, target = sys.argv[1:]
sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
sock.bind((own, 7000))
time.sleep(0.5)
sock.sendto(socket.gethostname().encode(), (target, 7000))
while True:
    name, (ip, _) = sock.recvfrom(99)
    print(name.decode(), ip, socket.gethostbyaddr(ip)[0], flush=True)
"""
FIXED = {"ip": "192.0.2.{number+10}", "hostnames": ["vm-{number}.example.test", "raft{index}"]}
needs_tracer = pytest.mark.skipif(bool(why_no_tracer()), reason="needs the tracer")


@pytest.mark.parametrize("target", ["192.0.2.11", "VM-1.example.test", "raft0", "n1"])
def test_node_is_reached_at_its_fixed_addresses(project, target):
    project.write({"server.py": GREETER})
    run = project.run(f"python server.py {{ip}} {target}", FIXED, nodes=2)
    assert sorted(project.output(run)) == [
        "vm-1.example.test 192.0.2.11 vm-1.example.test",
        "vm-2.example.test 192.0.2.12 vm-2.example.test",
    ]


def test_partition_applies_to_a_fixed_address(project):
    project.write({"server.py": GREETER})
    faults = [{"at": "0s", "partition": {"isolate": "n2"}}]
    run = project.run("python server.py {ip} 192.0.2.11", FIXED, nodes=2, faults=faults)
    assert [line.split()[1] for line in project.output(run)] == ["192.0.2.11"]


def test_default_addresses_avoid_the_fixed_ones(project):
    project.write({"server.py": GREETER})
    own = {"n3": {"ip": "10.0.0.1"}}
    run = project.run("python server.py {ip} 10.0.0.1", nodes=3, node_parameters=own)
    senders = sorted(line.split()[:2] for line in project.output(run, node="n3"))
    assert senders == [["n1", "10.0.0.2"], ["n2", "10.0.0.3"], ["n3", "10.0.0.1"]]


def test_alive_may_list_peers_by_their_hostnames(project):
    script = "import time\npeers = ['vm-1.example.test:80', 'vm-2.example.test:80']\ntime.sleep(9)"
    project.write({"server.py": script})
    checks = [{"eventually-perfect": {"bound": "1s"}}]
    run = project.run(parameters={**FIXED, "watch": {"alive": "peers"}}, nodes=2, checks=checks)
    trusted = [(n, one.peer) for _, n, one, _ in run.observations if type(one).__name__ == "Trust"]
    assert sorted(trusted) == [("n1", "n2"), ("n2", "n1")]


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"ip": "192.0.2.7"}, "`ip` gives n2 the address 192.0.2.7, which n1 has too"),
        ({"hostnames": "db"}, "`hostnames` gives n2 the address db, which n1 has too"),
        ({"hostnames": "n{number+1}"}, "gives n1 the address n2, which n2 has too"),
    ],
)
def test_two_nodes_cannot_have_one_address(project, given, words):
    project.write({"server.py": ""})
    with pytest.raises(CannotRun, match=words):
        run_scenario(sb.load(project.scenario(parameters=given, nodes=2)), 1)


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"ip": "127.0.0.{number}"}, "localhost: cluster"),
        ({"ip": "0.0.0.0"}, "single machine"),
        ({"ip": "vm1"}, "belong in `hostnames`"),
        ({"ip": "{ip}"}, "cannot contain"),
        ({"hostnames": ["vm1:80"]}, "no port"),
        ({"hostnames": "192.0.2.7"}, "in `ip`"),
        ({"hostnames": "localhost"}, "localhost: cluster"),
        ({"folders": "server.py/state"}, "server.py is a file"),
        ({"folders": "/var/lib/raft", "runtime": "ptrace"}, "only under /data and /tmp"),
    ],
)
def test_invalid_value_is_rejected(project, given, words):
    project.write({"server.py": ""})
    with pytest.raises(sb.ScenarioError, match=words):
        sb.load(project.scenario(parameters=given))


def test_exception_for_an_unknown_address_names_it_and_the_remedy(project):
    project.write({"server.py": GREETER})
    scenario = sb.load(project.scenario("python server.py {ip} 192.0.2.11"))
    (note,) = run_scenario(scenario, 1, raises=False).error.__cause__.__notes__[:1]
    assert "192.0.2.11:7000" in note and "`ip`" in note


def test_users_own_parameter_of_the_same_name_does_not_reach_a_command(project):
    own = "async def main(node, ip: int = 0):\n    print(ip)"
    project.write({"server.py": "print('up')", "own.py": own})
    kinds = {"protocol": {"a": "own:main", "b": "command"}, "nodes": {"a": 1, "b": 1}}
    assert project.output(project.run(parameters={"ip": 4}, **kinds)) == ["4"]


@pytest.mark.parametrize(
    ("key", "field", "more"),
    [
        ("submit", "submit", ""),
        ("submit", "submit_us", ""),
        ("ip", "bind", "__aliases__ = {'ip': 'bind'}"),
    ],
)
def test_drivers_own_key_of_the_same_name_does_not_reach_a_command(project, key, field, more):
    own = f"import splitbrain as sb\nclass Own(sb.Command):\n    {field}: int = 0\n    {more}"
    project.write({"server.py": "print('up')", "own.py": own})
    kinds = {"protocol": {"a": "own:Own", "b": "command"}, "nodes": {"a": 1, "b": 1}}
    run = project.run(parameters={key: "4us" if field == "submit_us" else 4}, **kinds)
    assert getattr(run.cluster.nodes["n1"].process, field) == 4


def test_folders_exist_at_every_boot_but_not_on_the_real_disk(project, tmp_path):
    script = """
    import os, sys, time
    for folder in sys.argv[1:]:
        print(os.listdir(folder))
        open(folder + "/term", "w").close()
    time.sleep(9)
    """
    project.write({"server.py": script})
    volume = tmp_path / "volume"
    parameters = {
        "folders": [f"{volume.as_posix()}/raft", "state/{name}"],
        "crash": "power-discard",
    }
    command = ["python", "server.py", *parameters["folders"]]
    run = project.run(command, parameters, faults=[{"at": "1s", "for": "10ms", "crash": "n1"}])
    assert project.output(run) == ["[]"] * 4
    assert not volume.exists() and not (project.folder / "state").exists()


def test_folder_keeps_the_real_files_in_it(project):
    project.write({"server.py": "import os\nprint(os.listdir('conf'))", "conf/a.ini": ""})
    run = project.run(parameters={"folders": ["conf", "conf/new"]})
    assert project.output(run) == ["['a.ini', 'new']"]


@needs_tracer
def test_traced_command_has_the_addresses_and_folders(project):
    check = "import os; assert os.path.isdir('/data/state/raft')\n"
    project.write({"server.py": check + GREETER})
    parameters = {**FIXED, "folders": "state/raft", "runtime": "ptrace"}
    run = project.run([sys.executable, "server.py", "{ip}", "raft0"], parameters, nodes=2)
    assert sorted(line.split()[:2] for line in project.output(run)) == [
        ["vm-1.example.test", "192.0.2.11"],
        ["vm-2.example.test", "192.0.2.12"],
    ]
