"""Compares a keepalived pair with a vipd cluster that has imported the pair's configuration. After the
same faults, each address must be on the same node in both.

VIPD_SEEDS=1-20 tests that range of random configurations and faults, to search for differences."""

import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time

import pytest

import kernel
from cluster import CALM, PATIENCE_S, VIPCTL, Cluster, run, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import rival  # noqa: E402
from programs import start_in  # noqa: E402

PORTS = {"service": 8080, "other": 8081}
SERVICE = "import socket\ns = socket.create_server(('127.0.0.1', %d))\nwhile True: s.accept()[0].close()"
# VRRP has its default timing, because a stall of three advertisements would change keepalived's master, which the tests rely on.
# A backup then takes over within 4 s, or 5 s with a preemption delay.
NOTICED_S, STEADY_S, POLL_S = 6, 2, 0.05

INSTANCE = """\
vrrp_instance VI_{number} {{
    state {state}
    interface eth0
    version 3
    virtual_router_id {number}
    priority {priority}
    advert_int 1
    {preempt}
    virtual_ipaddress {{
        {vip}
    }}
    {track}
}}
"""

GLOBAL = """\
global_defs {
    script_user root
    enable_script_security
}
"""

SCRIPT = """\
vrrp_script {name} {{
    script "/usr/bin/bash -c '</dev/tcp/127.0.0.1/{port}'"
    interval 1
    timeout 1
    weight {weight}
}}
"""


def format_vrrp_script(weight, what="service"):
    return SCRIPT.format(name=f"chk_{what}", port=PORTS[what], weight=weight)


def format_track_script(*what):
    return "track_script {\n" + "".join(f"        chk_{one}\n" for one in what) + "    }" if what else ""


def find_tracked_scripts(config):
    return set(re.findall(r"^ +(chk_\w+)$", config, re.MULTILINE))


def script_last_passed(log, name):
    """Returns whether keepalived's last log line about the script reports success, rather than a failure or a timeout."""
    return log.rpartition(f"VRRP_Script({name}) ")[2].startswith("succeeded")


def all_scripts_passed(node, config):
    """Returns whether keepalived has seen all its tracked scripts pass. Before that, its priorities are meaningless."""
    log = node.log_text()
    return all(script_last_passed(log, name) for name in find_tracked_scripts(config))


class Pair(contextlib.ExitStack):
    """Runs the monitored servers on the nodes a and b. It also runs keepalived there until
    stop_keepalived() is called."""

    def __init__(self, cluster, configs, vips):
        super().__init__()
        self.nodes, self.vips, self.services, self.daemons = [cluster["a"], cluster["b"]], vips, {}, []
        self.configs = configs
        for node in self.nodes:
            node.exec("ip", "link", "add", "uplink", "type", "veth", "peer", "name", "switch")
            self.callback(node.exec, "ip", "link", "del", "uplink")
            node.exec("ip", "link", "set", "uplink", "up")
            node.exec("ip", "link", "set", "switch", "up")
            for what in PORTS:
                self.set_service_running(what, node.name, True)
            daemon = rival.Keepalived(node, vips[0], 100, None)
            daemon.config.write_text(configs[node.name])
            self.callback(daemon.close)
            daemon.start()
            self.daemons.append(daemon)
        for node in self.nodes:
            wait_until(lambda: all_scripts_passed(node, configs[node.name]), f"keepalived's scripts pass on {node.name}")
        self.callback(lambda: [self.set_service_running(what, node.name, False) for node in self.nodes for what in PORTS])

    def set_service_running(self, what, name, on):
        node, running = next(node for node in self.nodes if node.name == name), self.services.pop((what, name), None)
        if on:
            self.services[what, name] = running or start_in(
                node.netns, "/usr/bin/python3", "-c", SERVICE % PORTS[what], stdin=subprocess.DEVNULL)  # fmt: skip
        elif running:
            running.send_signal(signal.SIGKILL)
            running.wait(PATIENCE_S)

    def set_service_or_link_up(self, what, name, on):
        node = next(node for node in self.nodes if node.name == name)
        if what in PORTS:
            self.set_service_running(what, name, on)
        elif what == "uplink":
            node.exec("ip", "link", "set", "switch", "up" if on else "down")
        else:
            node.link("up" if on else "down")

    def wait_until_keepalived_logs_service_state(self, what, name, on):
        """Waits until keepalived has logged the current state of the service."""
        node = next(node for node in self.nodes if node.name == name)
        if f"chk_{what}" in find_tracked_scripts(self.configs[name]):
            wait_until(lambda: script_last_passed(node.log_text(), f"chk_{what}") == on, f"keepalived notices {what} on {name}")

    def find_address_holders(self):
        """Returns the nodes that have each address. A node whose link is down is omitted, because its addresses are unreachable."""
        up = [node for node in self.nodes if is_link_up(node)]
        return {vip: [node.name for node in up if node.has(vip)] for vip in self.vips}

    def wait_holders_stable(self):
        """Waits until the addresses have stopped moving, and returns the nodes that have each."""
        time.sleep(NOTICED_S)
        last, since = self.find_address_holders(), time.monotonic()
        while time.monotonic() - since < STEADY_S:
            time.sleep(POLL_S)
            now = self.find_address_holders()
            last, since = now, since if now == last else time.monotonic()
        return last

    def stop_keepalived(self):
        """Stops keepalived, and removes the addresses that it has left. It kills a VRRP process that does not end within five seconds."""
        for daemon in self.daemons:
            daemon.terminate()
        for vip, names in self.find_address_holders().items():
            for node in self.nodes:
                if node.name in names:
                    node.exec("ip", "address", "del", vip, "dev", "eth0")


def apply_when_addresses_are_free(node, document):
    """Applies the document. The cluster refuses it until each node has reported that keepalived's addresses are gone, and a node whose
    link was down may first report that it has them."""

    def is_applied():
        done = node.vipctl_raw("apply", "-f", str(document), "--wait", "--timeout", f"{PATIENCE_S}s")
        assert done.returncode == 0 or "is already an address of node" in done.stderr, done
        return done.returncode == 0

    wait_until(is_applied, "no node has keepalived's addresses")


def move_vips_to_keepalived_masters(cluster, pair, wanted):
    """Moves the VIPs to where keepalived had them initially. With nopreempt, that depends on which daemon started first."""
    rows = cluster["a"].rows("vip", "list")
    for row in rows:
        holders = wanted[row["address"]]
        if row["owner"] not in holders and holders:
            cluster["a"].vipctl("vip", "move", row["name"], "--to", holders[0], "--wait")
            cluster["a"].vipctl("vip", "set", row["name"], "--unpin")


def is_link_up(node):
    return kernel.links(node.netns)["eth0"].up


def health_check_reports_service_state(cluster, what, name, on):
    """Returns whether vipd's health check reports the current state of the monitored server. The test
    must wait for that before it injects the next fault."""
    rows = {row["name"]: row for row in cluster["c"].rows("check", "list")}
    return (f"chk_{what}" not in rows or not is_link_up(cluster[name])
            or rows[f"chk_{what}"]["nodes"].get(name) == ("passes" if on else "fails"))


def address_holders_match_keepalived(here, there):
    """Returns whether each address is on the same nodes with vipd (`here`) as with keepalived (`there`).
    One difference is accepted: if the check fails everywhere, keepalived drops the address while vipd
    keeps it (docs/recipes/from-keepalived.md)."""
    return all(not holders or here[vip] == holders for vip, holders in there.items())


def compare_failover_with_keepalived(configs, vips, faults, say):
    with Cluster(3, profile=CALM) as cluster:
        cluster.folder.chmod(0o755)
        programs = cluster.folder / "checks.d"
        programs.mkdir(0o755)
        for node in cluster:
            node.extra["checks-dir"] = programs
        cluster.start().wait_formed()
        with Pair(cluster, configs, vips) as pair:
            expected = [pair.wait_holders_stable()]
            for fault in faults:
                pair.set_service_or_link_up(*fault)
                pair.wait_until_keepalived_logs_service_state(*fault)
                expected.append(pair.wait_holders_stable())
            for what, name, on in faults:  # Undo all faults before vipd takes over.
                if not on:
                    pair.set_service_or_link_up(what, name, True)
            pair.stop_keepalived()
            files = [f"{node.name}={node.folder / 'keepalived.conf'}" for node in pair.nodes]
            document = cluster.folder / "imported.yaml"
            document.write_text(run(VIPCTL, "import", *files, "--nodes", cluster.folder / "made").stdout)
            for program in (cluster.folder / "made").glob("checks.d/*"):
                shutil.copy(program, programs)
            apply_when_addresses_are_free(cluster["a"], document)
            move_vips_to_keepalived_masters(cluster, pair, expected[0])
            for step, wanted in enumerate(expected):
                if step > 0:
                    pair.set_service_or_link_up(*faults[step - 1])
                    what, name, on = faults[step - 1]
                    passes = on or f"chk_{what}" not in find_tracked_scripts(configs[name])
                    wait_until(lambda: health_check_reports_service_state(cluster, what, name, passes), "the checks know")
                try:
                    wait_until(lambda: address_holders_match_keepalived(pair.find_address_holders(), wanted),
                               "the same places", every=0.1)
                except AssertionError:
                    raise AssertionError(
                        f"{faults[:step]}: keepalived {wanted}, here {pair.find_address_holders()}\n{document.read_text()}"
                    ) from None
            say(f"{len(expected)} times the same places")


@pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")
def test_common_recipe_fails_over_like_keepalived(say):
    """This is the most common keepalived recipe, with each node being the master of one address."""
    vips = ["10.77.9.1/16", "10.77.9.2/16"]
    first = GLOBAL + format_vrrp_script(2) + "".join(
        INSTANCE.format(number=i + 1, state=state, priority=priority, preempt="", vip=vips[i], track=format_track_script("service"))
        for i, (state, priority) in enumerate((("MASTER", 101), ("BACKUP", 100)))
    )
    second = GLOBAL + format_vrrp_script(2) + "".join(
        INSTANCE.format(number=i + 1, state=state, priority=priority, preempt="", vip=vips[i], track=format_track_script("service"))
        for i, (state, priority) in enumerate((("BACKUP", 100), ("MASTER", 101)))
    )
    faults = [("service", "a", False), ("service", "a", True), ("link", "b", False)]
    compare_failover_with_keepalived({"a": first, "b": second}, vips, faults, say)


@pytest.mark.release
@pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")
def test_backup_takes_over_without_the_script_that_only_the_master_tracks(say):
    """The service runs only on the master, because the backup starts it when it gets the address."""
    vips = ["10.77.9.1/16"]
    master = INSTANCE.format(number=1, state="MASTER", priority=101, preempt="", vip=vips[0], track=format_track_script("service"))
    backup = INSTANCE.format(number=1, state="BACKUP", priority=100, preempt="", vip=vips[0], track="")
    faults = [("service", "b", False), ("service", "a", False), ("service", "a", True), ("service", "a", False)]
    compare_failover_with_keepalived({"a": GLOBAL + format_vrrp_script(0) + master, "b": GLOBAL + backup}, vips, faults, say)


def generate_random_scenario(seed):
    """Returns two random keepalived configurations, their VIPs, and random faults. It varies weights, states, priorities, preemption and
    its delay, sync groups, scripts and interfaces."""
    draw = random.Random(seed)
    weights = [draw.choice([0, 2, 5, 30, -2, -5, -30]) for _ in PORTS]
    vips = ["10.77.9.1/16", "10.77.9.2/16"][: draw.choice([1, 2])]
    tracked = draw.choice([("service",), ("service",), ("service", "other"), ("other",)])
    uplink = draw.choice(["", "", "\n    track_interface {\n        uplink\n    }"])
    sync = len(vips) > 1 and draw.choice([None, "", "sync_group_tracking_weight", "group"])
    group = ""
    if sync is not None and sync is not False:
        group = "vrrp_sync_group G {\n    group {\n        VI_1\n        VI_2\n    }\n    "
        group += (format_track_script(*tracked) if sync == "group" else sync) + "\n}\n"
    configs = {name: GLOBAL + "".join(format_vrrp_script(weight, what) for weight, what in zip(weights, PORTS)) + group for name in "ab"}
    first = None
    for i, vip in enumerate(vips):
        priorities = draw.sample([90, 99, 100, 101, 103, 120, 250, 254], 2)
        preempts = draw.choice([("", ""), ("", ""), ("nopreempt", "nopreempt"), ("nopreempt", ""), ("preempt_delay 1", "preempt_delay 1")])
        if group and i > 0:  # The members of a sync group need the same settings, or keepalived does not settle.
            priorities, preempts = first
        first = priorities, preempts
        for name, priority, preempt in zip("ab", priorities, preempts):
            state = "BACKUP" if group else draw.choice(["MASTER", "BACKUP", "BACKUP"])
            own = "" if sync == "group" else format_track_script(*tracked)
            configs[name] += INSTANCE.format(number=i + 1, state=state, priority=priority, preempt=preempt, vip=vip, track=own + uplink)
    down, faults = set(), []
    for _ in range(6):
        what = (draw.choice(["service", "service", "other", "link", "uplink"]), draw.choice("ab"))
        faults.append((*what, what in down))
        down ^= {what}
    return configs, vips, faults


def read_seeds_from_environment():
    first, _, last = os.environ.get("VIPD_SEEDS", "").partition("-")
    return range(int(first), int(last or first) + 1) if first else [1]


@pytest.mark.release
@pytest.mark.parametrize("seed", read_seeds_from_environment())
def test_random_configuration_fails_over_like_keepalived(seed, say):
    compare_failover_with_keepalived(*generate_random_scenario(seed), say)


# These check scripts come from real keepalived configurations. They find the process by a part of its name,
# by a pid file that is not named after it, or by its whole name.
SCRIPTS = {
    "part": "pgrep {name:.10}",
    "signal": "pkill -0 {name:.10}",
    "file": "kill -0 $(cat {folder}/15-main.pid)",
    "whole": "pidof {name}",
}


def test_imported_process_checks_pass_when_the_scripts_would(tmp_path):
    """The imported checks must pass exactly while the process runs."""
    name = f"sqld{os.getpid()}"[:15]
    program = shutil.copy(shutil.which("sleep"), tmp_path / name)
    config, made = tmp_path / "a.conf", tmp_path / "made"
    scripts = {check: script.format(name=name, folder=tmp_path) for check, script in SCRIPTS.items()}
    config.write_text(
        "".join(f'vrrp_script {check} {{\n    script "{script}"\n}}\n' for check, script in scripts.items())
        + INSTANCE.format(number=1, state="BACKUP", priority=100, preempt="", vip="10.77.1.1/16",
                          track="track_script {\n" + "".join(f"        {check}\n" for check in scripts) + "    }")
    )  # fmt: skip
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        cluster.folder.chmod(0o755)
        document = cluster.folder / "cluster.yaml"
        document.write_text(run(VIPCTL, "import", f"a={config}", "--nodes", made).stdout)
        node.extra["checks-dir"] = shutil.copytree(made / "checks.d", cluster.folder / "checks.d")
        cluster.start().wait_formed()
        node.vipctl("apply", "-f", document)

        def list_passing_checks():
            return {row["name"] for row in node.rows("check", "list") if row["nodes"].get("a") == "passes"}

        assert list_passing_checks() == set()
        process = subprocess.Popen([program, "600"])
        try:
            (tmp_path / "15-main.pid").write_text(f"{process.pid}\n")
            wait_until(lambda: list_passing_checks() == set(scripts), "all pass")
            cluster.wait_held("VI_1")
        finally:
            process.kill()
            process.wait()
        wait_until(lambda: list_passing_checks() == set(), "none passes")


@pytest.mark.parametrize(("address", "has_note"), [("10.77.0.1", False), ("10.78.0.1", True)])
def test_a_network_for_heartbeats_alone_gets_a_note(tmp_path, address, has_note):
    config = tmp_path / "a.conf"
    config.write_text(
        INSTANCE.format(number=1, state="BACKUP", priority=100, preempt="", vip="10.77.1.1/16", track=f"unicast_src_ip {address}")
    )
    done = run(VIPCTL, "import", f"a={config}", "--nodes", tmp_path / "made")
    assert ("listen:" in done.stderr) == has_note, done.stderr
