"""vipctl validate finds the errors of a document without a daemon."""

import json
import re
import subprocess

import pytest
from cluster import DONE, USAGE, VIPCTL

VALID = """\
settings: {arbiter: my-arbiter, timing: wan}
nodes: {a: {capacity: 200}}
checks:
  ok: {exec: my-check}
groups:
  front: {prefer: {b: 100, "*": 10}}
vips:
  web: {address: 10.0.0.50/24, group: front, nodes: [a, b], require: [ok], dev: eth7}
  db: {address: 10.0.0.51/24, apart-from: [web], unit: db.service}
  six: {address: "2001:db8::50/64"}
services:
  web: {vips: [web], ports: [80], to: [10.0.0.11, "a:8080"], allow: all}
  six: {vips: [six], ports: [80], to: [a], backup: [b], allow: all}
notifications:
  chat: {webhook: "https://chat.example.com/***", nodes: [c]}
"""

# Each line with a mark has that many errors, and the other lines have none.
INVALID = {
    "values": """\
settings: {failback: soon, rebalance: often} #!!
checks:
  bad: {tcp: "127.0.0.1:80", every: 5} #!
groups:
  front: {prefer: {a: 0}} #!
vips:
  web: {address: 10.0.0.500/24} #!
  db: {address: 10.0.0.51/24, stateless: perhaps, colour: red} #!!
  copy: {address: 10.0.0.51/24} #!
  user: {address: 10.0.0.52/24, require: [bad], group: front, apart-from: [web, db]}
  lost: {address: 10.0.0.53/24, group: back, apart-from: [nobody]} #!!
services:
  web: {vips: [web], ports: [80], to: [10.0.0.11], allow: all}
  port: {vips: [db], ports: [80000], to: [10.0.0.11], allow: all} #!
  open: {vips: [db], ports: [80], to: [10.0.0.11]} #!
  twin: {vips: [db], ports: [80], to: [10.0.0.12], allow: all} #!
  typo: {vips: [db], ports: [81], to: [10.0.0.256], allow: all} #!
vipz: {} #!
""",
    "table": """\
vips:
  a: {address: 10.0.0.50/24, unit: a.service}
  b: {address: 10.0.0.51/24, unit: a.service} #!
  c: {address: 10.0.0.52/24, unit: c.service, apart-from: [d]}
  d: {address: 10.0.0.53/24, unit: c.service} #!
  e: {address: 10.0.0.54/24, colour: red} #!
""",
    "review": """\
vips:
  a: {address: 10.0.0.50/24, group: g, apart-from: [b]} #!
  b: {address: 10.0.0.51/24, group: g, stateless: true} #!
  c: {address: 10.0.0.52/24, stateless: true, unit: c.service} #!
  d: {address: 10.0.0.53/24, colour: red} #!
""",
    "syntax": "vips:\n\tweb: {} #!\n",
    "list": "- vips #!\n",
    "empty": "#!\n",
}


def validate(text, *options):
    command = [VIPCTL, "--socket", "/nonexistent", "validate", "-", *options]
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=60)


def test_what_only_a_cluster_knows_is_accepted():
    done = validate(VALID)
    assert (done.returncode, done.stdout, done.stderr) == (DONE, "stdin is valid\n", "")


@pytest.mark.parametrize("name", INVALID)
def test_each_error_is_reported_once_with_its_position(name):
    lines = INVALID[name].splitlines()
    expected = [number for number, line in enumerate(lines, 1) for _ in range(line.count("!"))]
    done = validate(INVALID[name], "-o", "json")
    assert done.returncode == USAGE
    errors = json.loads(done.stdout)["errors"]
    assert [int(re.match(r"stdin:(\d+):\d+: ", error)[1]) for error in errors] == expected, done.stderr


def test_one_error_is_found_among_ten_thousand_vips():
    vips = "".join(f"  v{i}: {{address: 10.1.{i // 250}.{i % 250 + 1}/16}}\n" for i in range(10000))
    text = "vips:\n" + vips + "  first: {address: 10.2.0.1/16, unit: a.service}\n"
    assert validate(text).returncode == DONE
    done = validate(text + "  second: {address: 10.2.0.2/16, unit: a.service}\n")
    assert done.returncode == USAGE and re.findall(r"^stdin:(\d+):", done.stderr, re.MULTILINE) == ["10003"]
