"""Tests that values are validated in one place. A vipctl option, a cluster document and a control socket
request must accept the same valid values. They must reject the same invalid values with the same
message, apart from the prefix that says where the value was."""

import json
import re
import secrets
import time

import control
import pytest
import yaml
from cluster import DONE, VIPCTL, Cluster, run

LONG = "x" * 5000
NUMBERS = ["", "x", "5x", "-1", "1.5", "999999", "99999999999999999999", "\u0663", "1\t2", LONG]
TIMES = ["", "soon", "5parsecs", "-1s", "99d", "1ms", "\uff15s", "1\ts", LONG]
WORDS = ["", "maybe", "ke\u0435p", "a\tb", LONG]
NODES = ["z", "a,a", "a,z", "\u0430", "a\tb", LONG]
NAMES = ["-x", "a b", "a/b", "w\u0435b", "a\tb", "x" * 64, LONG]
FILE_NAMES = ["../ca.pem", "a b", "a\tb", LONG]
HOSTS = ["a b", "http://a/", ".a", "a:0", "a:x", "[::1", "w\u0435b", "a\tb", LONG]
CHECK = {"file": "/run"}

# Each row has the kind of object, the attribute's three names (in documents, as a vipctl option and in
# requests), and a list of invalid values, written as in an option.
INVALID_VALUES = [
    ("vip", "name", "name", "name", NAMES),
    ("vip", "dev", "dev", "dev", ["a-name-too-long-for-it", "eth/0", "a b", "\u0435th0", "a\tb", LONG]),
    ("vip", "group", "group", "group", NAMES),
    ("vip", "nodes", "nodes", "nodes", NODES),
    ("vip", "prefer", "prefer", "prefer", ["z=1", "a=0", "a=65536", "a=x", "a=1,z=1", "a\tb=1"]),
    ("vip", "apart-from", "apart-from", "apart_from", ["nosuch", "other,other", "v", "a\tb", LONG]),
    ("vip", "probe", "probe", "probe", WORDS),
    ("vip", "conflict", "conflict", "conflict", WORDS),
    ("vip", "require", "require", "require", ["nosuch", "there,there", "a\tb", LONG]),
    ("vip", "hooks", "hook", "hooks",
     ["after-tak=x", "after-take=/bin/sh", "after-take=.x", "after-take=" + "x" * 32, "after-take=\u0435"]),
    ("vip", "reset-connections", "reset-connections", "reset_connections", WORDS),
    ("vip", "failback", "failback", "failback_ms", ["soon", "after lunch", "2d", "5parsecs", "\uff15s", "a\tb", LONG]),
    ("vip", "track", "track", "track", ["eth1,eth1", "a-name-too-long-for-it", "eth/0", "\u0435th0", "a\tb", LONG]),
    ("vip", "route", "route", "route", ["via", "default via nowhere", "default vi\u0430 10.77.0.1", "a\tb", LONG]),
    ("vip", "rule", "rule", "rule", ["from", "from nowhere table 1", "a\tb", LONG]),
    ("vip", "source", "source", "source", WORDS),
    ("vip", "stateless", "stateless", "stateless", WORDS),
    ("vip", "source-subnet", "source-subnet", "source_subnet", WORDS),
    *((kind, "managed-by", "managed-by", "managed_by", NAMES) for kind in ("vip", "check", "service")),
    ("vip", "bgp", "bgp", "bgp", WORDS),
    ("vip", "every-node", "every-node", "every_node", WORDS),
    ("vip", "community", "community", "community", ["1", "65536:1", "1:2:3:4", "a\tb", LONG]),
    ("vip", "ports", "ports", "ports", ["0", "65536", "080", "90-80", "80-", "80/icmp", "http", "80,all", "a\tb", LONG]),
    ("vip", "ignore-ports", "ignore-ports", "ignore_ports", ["0", "80/icmp", "ssh", "80,all", "a\tb", LONG]),
    ("vip", "unit", "unit", "unit", ["../a.service", "a b", "a.service,a.service", "\u0435.service", "a\tb", LONG]),
    ("vip", "attach", "attach", "attach", ["/bin/sh", ".x", "x" * 32, "\u0435"]),
    ("vip", "vmac", "vmac", "vmac", ["256", "maybe", "5x", "\u0663", "a\tb", LONG]),
    ("check", "every", "every", "every_ms", TIMES),
    ("check", "timeout", "time", "timeout_ms", TIMES),
    ("check", "fall", "fall", "fall", [*NUMBERS, "0", "101"]),
    ("check", "rise", "rise", "rise", [*NUMBERS, "0", "101"]),
    ("check", "weight", "weight", "weight", NUMBERS),
    ("check", "scope", "scope", "scope", WORDS),
    ("check", "all-failed", "all-failed", "all_failed", WORDS),
    ("check", "ca", "ca", "ca", FILE_NAMES),
    ("check", "insecure", "insecure", "insecure", WORDS),
    ("check", "role", "role", "role", WORDS),
    ("check", "host", "host", "host", HOSTS),
    ("check", "expect", "expect", "expect", ["a\tb", "x" * 256]),
    ("check", "unit", "unit", "unit", ["../a.service", "a b", "a\tb", LONG]),
    ("check", "dns", "dns", "dns", ["a..b", "a b", "a@b.test", "a\tb", LONG]),
    ("check", "file", "file", "file", ["relative", "/a b", "/a\tb", LONG]),
    ("service", "vips", "vip", "vips", ["nosuch", "other,other"]),
    ("service", "ports", "port", "ports", ["0", "70000", "8003-8000", "80/icmp", "http", "80,80", "\u0663", "a\tb"]),
    ("service", "to", "to", "to", ["web2", "10.77.5.1=0", "10.77.5.1:99999", "10.77.5.1,10.77.5.1", "a\tb"]),
    ("service", "backup", "backup", "backup", ["web2", "10.77.5.1:99999", "10.77.5.1,10.77.5.1", "a\tb"]),
    ("service", "all-failed", "all-failed", "all-failed", WORDS[1:]),
    ("service", "mode", "mode", "mode", WORDS[1:]),
    ("service", "sticky", "sticky", "sticky", WORDS[1:]),
    ("service", "on-fail", "on-fail", "on-fail", WORDS[1:]),
    ("service", "allow", "allow", "allow", ["10.77.0.0/33", "nowhere", "10.77.0.0/16,10.77.0.0/16", "a\tb"]),
    ("service", "http", "http", "http", ["healthz", "/a b", "/a\tb", LONG]),
    ("service", "dns", "dns", "dns", ["a..b", "a b", "a@10.0.0.1", "a\tb", LONG]),
    ("service", "https", "https", "https", ["healthz", "/a b", "/a\tb", LONG]),
    ("service", "ca", "ca", "ca", FILE_NAMES),
    ("service", "insecure", "insecure", "insecure", WORDS[1:]),
    ("service", "role", "role", "role", WORDS[1:]),
    ("service", "host", "host", "host", HOSTS[:2]),
    ("service", "expect", "expect", "expect", ["a\tb", "x" * 256]),
    ("service", "exec", "exec", "exec", ["../sh", "a b", "a\tb", LONG]),
    ("service", "port", "check-port", "port", ["x", "70000", "-1", "\u0663", "a\tb"]),
    ("service", "every", "every", "every", TIMES[1:]),
    ("service", "timeout", "time", "timeout", TIMES[1:]),
    ("service", "fall", "fall", "fall", [*NUMBERS[1:], "0", "101"]),
    ("service", "rise", "rise", "rise", [*NUMBERS[1:], "0", "101"]),
    ("notify", "mail", "mail", "mail", ["ops@", "a@b@c", "-x", "a\tb"]),
    ("notify", "webhook", "webhook", "webhook", ["ftp://host/", "http://", "http://host/a b", "http://host/a\tb"]),
    ("notify", "exec", "exec", "exec", ["../sh", "a b", "a\tb", LONG]),
    ("notify", "severity", "severity", "severity", WORDS[1:]),
    ("notify", "vips", "vip", "vips", ["a b", "a\tb", LONG]),
    ("notify", "groups", "group", "groups", ["a b", "a\tb", LONG]),
    ("notify", "nodes", "node", "nodes", ["a b", "a\tb", LONG]),
    ("settings", "failback", "failback", "failback", ["soon", "2d", "\uff15s", "a\tb", LONG]),
    ("settings", "rebalance", "rebalance", "rebalance", WORDS),
    ("settings", "announce.count", "announce.count", "count", [*NUMBERS, "0", "101"]),
    ("settings", "announce.interval", "announce.interval", "interval_ms", TIMES),
    ("settings", "announce.refresh", "announce.refresh", "refresh_ms", TIMES),
    ("settings", "announce.rate", "announce.rate", "rate", NUMBERS),
    ("settings", "hold-down.after", "hold-down.after", "after", NUMBERS),
    ("settings", "hold-down.window", "hold-down.window", "window_ms", TIMES[:5]),
    ("settings", "bgp.as", "bgp.as", "as", ["", "x", "-1", "99999999999999999999", LONG]),
]

# Each row has the kind of object, the attribute, a valid value as an option and in a document, and the value that `show` then returns.
VALID_VALUES = [
    ("vip", "dev", "eth0", "eth0", None),
    ("vip", "group", "g", "g", "g"),
    ("vip", "nodes", "a,b", ["a", "b"], ["a", "b"]),
    ("vip", "prefer", "a=100,b=50", {"a": 100, "b": 50}, {"a": 100, "b": 50}),
    ("vip", "apart-from", "other", ["other"], ["other"]),
    ("vip", "probe", "no", False, False),
    ("vip", "conflict", "yield", "yield", "yield"),
    ("vip", "require", "there", ["there"], ["there"]),
    ("vip", "reset-connections", "no", False, False),
    ("vip", "failback", "90m", "after 90m", "after 90m"),
    ("vip", "track", "eth0", ["eth0"], ["eth0"]),
    ("vip", "route", "192.0.2.0/24 via 10.77.0.1", ["192.0.2.0/24 via 10.77.0.1"], ["192.0.2.0/24 via 10.77.0.1"]),
    ("vip", "rule", "from 10.77.1.9 table 100", ["from 10.77.1.9 table 100"], ["from 10.77.1.9 table 100"]),
    ("vip", "source", "yes", True, True),
    ("vip", "bgp", "yes", True, True),
    ("vip", "every-node", "yes", True, True),
    ("vip", "community", "65000:7", ["65000:7"], ["65000:7"]),
    ("vip", "ports", "53/udp", ["53/udp"], ["53/udp"]),
    ("vip", "attach", "hcloud", "hcloud", "hcloud"),
    ("vip", "vmac", "51", 51, "00:00:5e:00:01:33"),
    ("check", "every", "1.5 min", "90s", 90000),
    ("check", "timeout", "250ms", "250ms", 250),
    ("check", "fall", "7", 7, 7),
    ("check", "rise", "9", 9, 9),
    ("check", "weight", "65535", 65535, 65535),
    ("check", "scope", "node", "node", "node"),
    ("check", "all-failed", "release", "release", "release"),
]
OPTIONS = {"timeout": "time"}
# These attributes of a service are keys within its `check`.
SERVICE_CHECK_KEYS = ("http", "https", "tcp", "exec", "dns", "port", "every", "timeout", "fall", "rise", "ca", "insecure", "role",
                      "host", "expect")  # fmt: skip


@pytest.fixture(scope="module")
def node():
    with Cluster(3, profile="wan") as cluster:
        node = cluster.start().wait_formed()["a"]
        node.vipctl("check", "add", "there", "--file", "/")
        node.vipctl("vip", "add", "10.77.1.8/16", "--name", "other")
        node.vipctl("vip", "add", "10.77.1.9/16", "--name", "v")
        node.vipctl("check", "add", "c", "--file", "/run")
        node.vipctl("service", "add", "s", "--allow", "all", "--vip", "other", "--port", "80", "--to", "10.77.5.9")
        node.vipctl("notify", "add", "n", "--exec", "x")
        yield node


def send_change_request(node, op, args, dry_run=True):
    """Sends a change directly to the control socket, as any program could, and returns the reply."""
    request = {"v": 1, "id": secrets.randbits(63), "op": op, "args": args, "dry_run": dry_run, "timeout_ms": 5000}
    return control._send_request(node.control, request, time.monotonic() + 10)


def convert_option_value(text, key):
    """Converts the text of an option to the equivalent value in a document or a request."""
    if key in ("prefer", "hooks"):
        pairs = (item.split("=") for item in text.split(","))
        return {name: int(value) if value.isdigit() else value for name, value in pairs}
    if key in ("nodes", "apart-from", "require", "track", "route", "rule", "community", "vips", "ports", "to", "backup", "allow",
               "ignore-ports"):
        return text.split(",")
    if key == "unit" and "," in text:
        return text.split(",")
    return int(text) if re.fullmatch("[0-9]+", text) else text


def format_document(kind, key, value):
    """Returns a document in which the test object of that kind has the given attribute value."""
    wanted = {
        "checks": {"there": {"file": "/"}, "c": {**CHECK}},
        "vips": {"other": {"address": "10.77.1.8/16"}, "v": {"address": "10.77.1.9/16"}},
    }
    if kind == "vip" and key == "name":
        wanted["vips"][value] = wanted["vips"].pop("v")
    elif kind in ("vip", "check"):
        wanted[kind + "s"][kind[0]][key] = value
    elif kind == "service":
        service = {"vips": ["other"], "ports": [80], "to": ["10.77.5.9"], "allow": "all", "check": {}}
        (service["check"] if key in SERVICE_CHECK_KEYS else service)[key] = value
        wanted = {"services": {"s": service}}
    elif kind == "notify":
        wanted = {"notifications": {"n": {"exec": "x", key: value} if key not in ("mail", "webhook") else {key: value}}}
    else:
        section, _, within = key.partition(".")
        wanted = {"settings": {section: {within: value} if within else value}}
    return json.dumps(wanted, ensure_ascii=False)


def set_attribute_by_option(node, kind, option, text):
    """Sets the attribute with an option of vipctl, and returns the completed process."""
    words = ["set", f"{option}={text}"] if kind == "settings" else ["set", kind[0], f"--{option}", text]
    return node.vipctl_raw(kind, *words)


def set_attribute_by_request(node, kind, key, asked, value):
    """Sends a dry-run request that sets the attribute, and returns the reply."""
    value = {when: {"run": program} for when, program in value.items()} if key == "hooks" else value
    if kind == "settings":
        section, _, within = key.replace("-", "_").partition(".")
        return send_change_request(node, "settings.set", {section: {asked: value} if within else value})
    of_one = {"vips": ["v"]} if kind == "vip" else {"name": kind[0]}
    return send_change_request(node, f"{kind}.set", {**of_one, "check" if kind == "check" else "set": {asked: value}})


def test_every_option_has_invalid_values_to_test():
    """This fails if a new attribute has no row in INVALID_VALUES."""
    for kind in ("vip", "check", "service", "notify"):
        shown = run(VIPCTL, kind, "set", "--help", check=False).stdout
        known = {option for of, _, option, _, _ in INVALID_VALUES if of == kind}
        known |= {"unpin", "no-probe", "when-free", "http", "tcp", "exec", "process", "ping", "add", "remove", "name"}
        own = shown.split("\n\n")[0] if "--fall" not in shown and "--group" not in shown else shown
        options = set(re.findall(r"^ +(?:-\w, )?--([a-z-]+)", own, re.MULTILINE))
        of_all = set(re.findall(r"--([a-z-]+)", run(VIPCTL, "version", "--help", check=False).stdout))
        assert options - of_all - known - {"force", "dry-run", "wait", "timeout", "id"} == set(), kind


def test_options_documents_and_requests_reject_invalid_values_alike(node, tmp_path):
    path, wrong, n = tmp_path / "c.yaml", [], 0
    for kind, key, option, asked, values in INVALID_VALUES:
        for text in values:
            value = convert_option_value(text, key)
            by_option = set_attribute_by_option(node, kind, option, text)
            path.write_text(format_document(kind, key, value))
            applied = node.vipctl_raw("apply", "-f", path)
            value = str(value) if isinstance(value, int) and value >= 1 << 64 else value
            reply = set_attribute_by_request(node, kind, key, asked, value)
            place = f"(--)?({option}|{key.replace('-', '_')})[^ :]*: "
            said = [
                re.sub(rf"^vipctl: {place}", "", by_option.stderr.splitlines()[0]) if by_option.stderr else None,
                re.sub(rf"^vipctl: {re.escape(str(path))}:\d+:\d+: ", "", applied.stderr.splitlines()[0]) if applied.stderr else None,
                re.sub(rf"^({re.escape(key)}|{key.replace('-', '_')}|{asked})[^ :]*: ", "", reply.get("error") or "") or None,
            ]
            if key == "managed-by":  # A document is refused for this key, whatever its value.
                assert said.pop(1) is not None
            n += 1
            if None in said or len({sentence[:200] for sentence in said}) != 1 or said[0].startswith("vipctl"):
                wrong.append((kind, key, text[:40], *(str(sentence)[:160] for sentence in said)))
    assert not wrong, f"{len(wrong)} of {n}\n" + "\n".join(map(str, wrong))


def test_options_documents_and_requests_reject_invalid_names_alike(node, tmp_path):
    path, wrong = tmp_path / "c.yaml", []
    for kind, section, more, asked in (("check", "checks", ["--file", "/"], {"check": {"file": "/"}}), ("service", "services", [], {}),
                                       ("notify", "notifications", ["--exec", "x"], {"set": {"exec": "x"}})):  # fmt: skip
        for text in ("none", "a b", "a/b", "w\u0435b", "a\tb", "x" * 64, LONG):
            path.write_text(json.dumps({section: {text: {"file": "/"} if kind == "check" else {}}}, ensure_ascii=False))
            said = [
                node.vipctl_raw(kind, "add", text, *more).stderr.partition("\n")[0].removeprefix("vipctl: ").removeprefix("name: "),
                re.sub(rf"^vipctl: {re.escape(str(path))}:\d+:\d+: ", "", node.vipctl_raw("apply", "-f", path).stderr.partition("\n")[0]),
                (send_change_request(node, f"{kind}.add", {"name": text, **asked}).get("error") or "").removeprefix("name: "),
            ]
            if "" in said or len({sentence[:200] for sentence in said}) != 1:
                wrong.append((kind, text[:40], *(sentence[:160] for sentence in said)))
    assert not wrong, "\n".join(map(str, wrong))


def test_valid_values_round_trip_through_show_and_export(node, tmp_path):
    path = tmp_path / "c.yaml"
    for kind, key, text, written, shown in VALID_VALUES:
        name = "v" if kind == "vip" else "c"
        path.write_text(format_document(kind, key, written))
        node.vipctl("apply", "-f", path, "--force")
        row = node.vipctl(kind, "show", name)
        asked = key.replace("-", "_") + ("_ms" if key in ("every", "timeout") else "")
        assert shown is None or row[asked] == shown, (key, row)
        exported = yaml.safe_load(run(VIPCTL, "-s", node.control, "export").stdout)[kind + "s"][name]
        assert exported[key] == written, (key, exported)
        # The option and the request set the same value as the document, so they change nothing.
        before = node.vipctl("diff", "-f", path)
        assert not before["differs"], (key, before)
        assert node.vipctl_raw(kind, "set", name, f"--{OPTIONS.get(key, key)}", text, "--force").returncode == DONE, key
        assert node.vipctl("diff", "-f", path)["changes"] == [], key
        said = {key.replace("-", "_"): written}
        args = {"vips": ["v"], "set": said} if kind == "vip" else {"name": "c", "check": said}
        reply = send_change_request(node, f"{kind}.set", args, dry_run=False)
        assert reply["code"] == 0, (key, reply)
        assert node.vipctl("diff", "-f", path)["changes"] == [], key
