"""Placeholders and the splitting of commands into words."""

import json
import shlex
from random import Random

import pytest

import splitbrain as sb
from splitbrain.sim.programs.command.placeholders import Scope
from splitbrain.sim.programs.command.words import split_command

pytestmark = pytest.mark.moderate


NODES = ("n1", "n2", "n3")
SCOPE = Scope(
    {"peers": ("n1", "n3"), "members": NODES, "none": ()},
    lambda node, field: {"name": node, "index": NODES.index(node)}[field],
)


def random_template(rng, node, depth=0):
    """Return a template and its expected expansion, as a function of the node."""
    texts, values = [], []
    for _ in range(rng.randrange(5)):
        kind = rng.choice(("text", "escape", "json", "field", "list")[: 5 - (depth > 1)])
        if kind == "field":
            offset = rng.randrange(-9, 6000)
            texts.append(f"{{index{offset:+}}}")
            values.append(lambda n, offset=offset: str(NODES.index(n) + offset))
        elif kind == "list":
            name, separator = rng.choice(list(SCOPE.lists)), rng.choice(("", " ", ";", ", ", "|"))
            text, item = random_template(rng, node, depth + 1)
            texts.append(f"{{{name}:{text}|{separator}}}")
            values.append(
                lambda n, a=(name, separator, item): a[1].join(map(a[2], SCOPE.lists[a[0]]))
            )
        else:
            text = {"text": "a=:/ ,", "escape": "\\{name\\}", "json": '{"a|": {}}'}[kind]
            texts.append(text)
            values.append(lambda n, text=text: text.replace("\\", ""))
    return "".join(texts), lambda n: "".join(value(n) for value in values)


def test_random_templates_expand_to_their_parts():
    rng = Random(1)
    for _ in range(500):
        text, expected = random_template(rng, "n2")
        assert SCOPE.expand(text, "n2") == expected("n2"), text


def test_arbitrary_text_expands_or_raises_value_error():
    rng, pieces = Random(2), ("{", "}", ":", "|", "\\", "+1", "name", "peers", "x", " ", "$")
    outcomes = set()
    for _ in range(2000):
        text = "".join(rng.choices(pieces, k=rng.randrange(9)))
        try:
            expanded = SCOPE.expand(text, "n2")
            assert "{" in text or "\\}" in text or expanded == text
            outcomes.add(expanded == text)
        except ValueError:
            outcomes.add("error")
    assert outcomes == {True, False, "error"}


def test_json_needs_no_escapes():
    text = '{"id": "{name}", "peers": {{peers:"{name}": {"index": {index}}}}}'
    expected = {"id": "n2", "peers": {"n1": {"index": 0}, "n3": {"index": 2}}}
    assert json.loads(SCOPE.expand(text, "n2")) == expected


def test_quoted_words_survive_splitting():
    rng = Random(3)
    for _ in range(300):
        words = ["x", *("".join(rng.choices("a '\"\\|&;<>$`=", k=rng.randrange(5))) for _ in "123")]
        assert list(split_command(shlex.join(words))) == words


@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("python server.py | tee log", "trace"),
        ("python server.py 2>&1", "redirection"),
        ("python server.py < in", "`stdin`"),
        ("python server.py &", "same time"),
        ("ID=1 python server.py", "`env`"),
        ("python server.py ${HOME}", "`env`"),
        ("cd src && python server.py", "`directory`"),
        ("python server.py 'a", "closing quotation"),
        ("python server.py {indexx}", "did you mean 'index'"),
        ("python server.py {peers:{name}", "closing brace"),
        ("python server.py {name+1}", "no number"),
        ("python server.py {name:x}", "no list"),
        ("python server.py {address}", "parameter `port`"),
        ("python servr.py", "did you mean 'server.py'"),
        ("python -c pass", "not -c"),
        ("", "a command such as"),
    ],
)
def test_invalid_command_is_rejected_with_advice(project, command, advice):
    project.write({"server.py": "", "notes.txt": "text"})
    with pytest.raises(sb.ScenarioError, match=r"parameters\.command") as raised:
        sb.load(project.scenario(command))
    assert advice in str(raised.value)


@pytest.mark.parametrize("port", [0, 70000, "http", "{port}"])
def test_invalid_port_is_rejected(project, port):
    project.write({"server.py": ""})
    with pytest.raises(sb.ScenarioError, match=r"parameters\.port"):
        sb.load(project.scenario(parameters={"port": port}))


@pytest.mark.slow
@pytest.mark.parametrize(("localhost", "hosts"), [("node", NODES), ("cluster", ["127.0.0.1"] * 3)])
def test_placeholders_see_other_kinds_and_overrides(project, localhost, hosts):
    project.write({"s.py": "import os, sys; print(sys.argv[1:], os.environ['ID'], input())"})
    server = {"command": "python s.py {peers| } '{n3:{ip} {port+1}}'", "port": "{index+5001}"}
    parameters = {
        "directory": str(project.folder),
        "localhost": localhost,
        "env": {"ID": "{name}/{index}/{number}"},
        "stdin": "{members}",
        "server": server,
        "client": {"command": ["python", "s.py", 7, "{server:{address}| }"]},
    }
    scenario = project.scenario(
        protocol={"server": "command", "client": "command"},
        nodes={"server": 3, "client": 1},
        node_parameters={"n3": {"port": 9000}},
    )
    run = sb.run({**scenario, "parameters": parameters})
    assert project.output(run, node="n2") == ["['n1', 'n3', '10.0.0.3 9001'] n2/1/2 n1,n2,n3"]
    addresses = "{}:5001 {}:5002 {}:9000".format(*hosts)
    assert project.output(run, node="n4") == [f"['7', '{addresses}'] n4/0/1 n4"]
