"""Tests the configuration of services, and the health checks of their backends."""

import contextlib
import subprocess
import time

import pytest

import control
from backend_host import Host
from cluster import CALM, CONFLICT, NOT_FOUND, UNSAFE, USAGE, Cluster, ip, run, wait_until
from waits import wait_listening
from witness import spawn

SHOP = ["--vip", "web", "--port", "443", "--to", "10.77.0.201:8443,10.77.0.202:8443", "--http", "/GPL-2", "--every", "500ms", "--fall", "3"]


class Pool:
    """Runs web servers on additional addresses of the client's host."""

    def __init__(self, cluster, *numbers):
        self.cluster, self.servers = cluster, {}
        for number in numbers:
            ip("-n", cluster.client, "addr", "add", f"10.77.0.{number}/16", "dev", "eth0")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for number in list(self.servers):
            self.stop(number)

    def start(self, *numbers):
        for number in numbers:
            self.servers[number] = spawn(
                ["ip", "netns", "exec", self.cluster.client, "busybox", "httpd", "-f", "-p", f"10.77.0.{number}:8443",
                 "-h", "/usr/share/common-licenses"],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            )  # fmt: skip
            wait_listening(self.cluster.client, f"10.77.0.{number}:8443")

    def stop(self, number):
        server = self.servers.pop(number)
        with contextlib.suppress(ProcessLookupError):
            server.kill()
        server.wait()


def get_backend_states(node, name="shop"):
    # If the daemon does not reply, the service is treated as having no backends.
    row = next((row for row in node.rows("service", "list") if row["name"] == name), {"backends": []})
    return {backend["address"].rsplit(".", 1)[1]: backend["state"] for backend in row["backends"]}


def test_service_can_be_added_checked_drained_exported_and_deleted(say):
    with Cluster(3, profile=CALM) as cluster, Pool(cluster, 201, 202, 203) as pool:
        pool.start(201, 202)
        cluster.start().wait_formed()
        a, b = cluster["a"], cluster["b"]
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        assert a.rows("service", "list") == []
        assert a.vipctl("service", "add", "shop", "--allow", "all", *SHOP, "--dry-run")["changed"] is False
        added = a.vipctl("service", "add", "shop", "--allow", "all", *SHOP, "--wait")
        assert added["changed"] and added["service"]["vips"] == ["web"], added
        run("ip", "netns", "exec", cluster.watcher, "curl", "-s", "-f", "-m", "5", "-o", "/dev/null", "http://10.77.1.1:443/GPL-2")
        wait_until(lambda: get_backend_states(a) == {"201": "up", "202": "up"}, "both are up")
        touched = a.vipctl("plan", "--fail", cluster.owner("web").name)["services"]
        assert [(row["name"], row["ended"]) for row in touched] == [("shop", 0)] and "would continue through" in touched[0]["text"], touched
        touched = a.vipctl("service", "drain", "shop", "10.77.0.201", "--dry-run")["services"]
        assert 40 < touched[0]["moved_percent"] < 60, touched
        assert any(row["check"] == "services" and row["ok"] for row in a.vipctl("doctor")["rows"])
        row = b.vipctl("service", "show", "shop")
        assert {"name", "vips", "ports", "protocol", "mode", "backends"} <= set(row)
        assert (row["ports"], row["protocol"], row["mode"], row["node"]) == ([443], "tcp", "nat", cluster.owner("web").name)
        assert {"address", "port", "weight", "state", "connections", "why"} <= set(row["backends"][0])

        for code, cause, named, *args in [
            (CONFLICT, "address-in-use", "443/tcp", "add", "x", "--allow=all", "--vip", "10.77.1.1", "--port=80,443", "--to", "10.77.0.9"),
            (NOT_FOUND, "not-found", "web", "add", "x", "--allow=all", "--vip", "wbe", "--port", "80", "--to", "10.77.0.9"),
            (USAGE, "invalid-argument", "IPv6", "add", "x", "--allow=all", "--vip", "web", "--port", "80", "--to", "fd77::9"),
            (USAGE, "invalid-argument", "10.77.1.1", "add", "x", "--allow=all", "--vip", "web", "--port", "80", "--to", "10.77.1.1"),
            (USAGE, "invalid-argument", "--port", "add", "x", "--allow=all", "--vip", "web", "--to", "10.77.0.9"),
            (CONFLICT, "name-in-use", "shop", "add", "shop", *SHOP),
            (NOT_FOUND, "not-found", "shop", "show", "shp"),
            (NOT_FOUND, "not-found", "10.77.0.9", "drain", "shop", "10.77.0.9"),
        ]:  # fmt: skip
            refusal = a.vipctl("service", *args, code=code)
            assert refusal["cause"] == cause and named in f"{refusal['error']} {refusal.get('hint')}", refusal
        refusal = a.vipctl("vip", "del", "web", code=CONFLICT)
        assert refusal["cause"] == "still-in-use" and "shop" in refusal["error"]
        a.vipctl("vip", "set", "web", "--name", "www")
        assert a.rows("service", "list")[0]["vips"] == ["www"]

        # A new backend waits for its first passed check. A failing backend gets no new connections, unless all backends fail.
        a.vipctl("service", "set", "shop", "--to", "10.77.0.201:8443,10.77.0.202:8443,10.77.0.203:8443")
        wait_until(lambda: get_backend_states(a) == {"201": "up", "202": "up", "203": "down"}, "the new one fails")
        used = {row["address"]: row["used"] for row in a.vipctl("explain", "service", "shop", "--client", "10.77.0.9:5000")["backends"]}
        assert used == {"10.77.0.201": True, "10.77.0.202": True, "10.77.0.203": False}
        # Draining the last healthy backend is rejected.
        a.vipctl("service", "drain", "shop", "10.77.0.202")
        last = ["service", "drain", "shop", "10.77.0.201", "--dry-run"]
        wait_until(lambda: a.vipctl_raw(*last).returncode == UNSAFE, "the leader has heard that the third one fails")
        assert a.vipctl(*last, code=UNSAFE)["cause"] == "last-backend"
        a.vipctl("service", "undrain", "shop", "10.77.0.202")
        # `explain` reports a client that the service's allow list excludes, and the value "all" removes the
        # restriction.
        asked = ["explain", "service", "shop", "--client", "10.77.0.9:5000"]
        a.vipctl("service", "set", "shop", "--allow", "10.99.0.0/16")
        assert (a.vipctl(*asked)["allowed"], a.vipctl(*asked)["backend"]) == (False, None)
        a.vipctl("service", "set", "shop", "--allow", "all")
        assert a.vipctl(*asked)["allowed"] and a.vipctl(*asked)["backend"]
        pool.stop(201)
        pool.stop(202)
        wait_until(lambda: set(get_backend_states(b).values()) == {"down"}, "all fail")
        wait_until(lambda: "backends-failing" in [row["cause"] for row in b.vipctl("status")["problems"]], "status says so")
        a.vipctl("service", "set", "shop", "--rise", "100")
        pool.start(201, 202, 203)
        whys = lambda: [backend["why"] for backend in a.vipctl("service", "show", "shop")["backends"]]  # noqa: E731
        wait_until(lambda: all("check passes again, but" in str(why) for why in whys()), "they are down no more, but not up yet")
        a.vipctl("service", "set", "shop", "--rise", "2")
        wait_until(lambda: set(get_backend_states(a).values()) == {"up"}, "all pass again")

        # A drained backend gets no new connections, and stays drained across other changes.
        assert a.vipctl("service", "drain", "shop", "10.77.0.203", "--wait")["changed"]
        assert get_backend_states(b)["203"] == "draining"
        a.vipctl("service", "drain", "shop", "10.77.0.202:8443")
        assert a.vipctl("service", "drain", "shop", "10.77.0.201", code=UNSAFE)["cause"] == "last-backend"
        a.vipctl("service", "undrain", "shop", "10.77.0.202")

        # A check must end before the next one starts, so shortening the interval also shortens the timeout and prints a warning.
        for args in (["service", "set", "shop"], ["check", "add", "own", "--file", "/"]):
            assert "400ms" in a.vipctl_raw(*args, "--every", "400ms").stderr
        assert a.vipctl("check", "set", "own", "--every", "2s")["check"]["timeout_ms"] == 400
        a.vipctl("check", "del", "own")

        # Services can be exported, applied and rolled back as a document.
        document = a.folder / "cluster.yaml"
        document.write_text(a.vipctl_raw("export").stdout)
        assert a.vipctl("diff", "-f", str(document))["differs"] is False
        revision = a.vipctl("diff", "-f", str(document))["revision"]
        document.write_text("services: {dns: {vips: [www], ports: [53/udp], to: [10.77.0.201], allow: all}}\n")
        changes = {row["name"]: row["change"] for row in a.vipctl("apply", "--prune", "-f", str(document))["changes"]}
        assert changes == {"dns": "add", "shop": "delete"}
        assert [row["name"] for row in b.rows("service", "list")] == ["dns"]
        a.vipctl("rollback", str(revision))
        assert [row["name"] for row in b.rows("service", "list")] == ["shop"]
        kinds = [row["kind"] for row in a.rows("history")]
        assert {"service-add", "service-set", "service-drain", "service-undrain", "service-delete"} <= set(kinds)
        a.vipctl("service", "del", "shop")
        a.vipctl("vip", "del", "www", "--wait")


@pytest.mark.release
def test_direct_backend_without_the_vip_fails_its_check(say):
    """In mode direct the backend must have the VIP configured. A health check of the backend's own
    address would not notice a missing VIP, so the check is addressed to the VIP."""
    with Cluster(3, profile=CALM) as cluster:
        servers = [Host(cluster, number) for number in (201, 202)]
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        for name, port in (("shop", "80"), ("dns", "53/udp")):
            a.vipctl("service", "add", name, "--allow", "all", "--vip", "web", "--port", port, "--mode", "direct",
                     "--to", "10.77.0.201,10.77.0.202", "--every", "500ms", "--wait")  # fmt: skip
        for name in ("shop", "dns"):
            wait_until(lambda: get_backend_states(a, name) == {"201": "up", "202": "up"}, "both have the VIP")
        ip("-n", servers[0].netns, "addr", "del", "10.77.1.1/32", "dev", "lo")
        for name in ("shop", "dns"):  # This must also work for a UDP port that never replies.
            wait_until(lambda: get_backend_states(a, name) == {"201": "down", "202": "up"}, "one has lost it")
        owner = cluster.owner("web")
        checked = [line for line in owner.vipctl_raw("metrics").stdout.splitlines() if line.startswith("vipd_backend_check_failures_total")]
        assert [line.rsplit(" ", 1)[0].split("{")[1] for line in checked] == [
            f'service="{name}",backend="10.77.0.{number}:{port}"}}' for name, port in (("shop", 80), ("dns", 53)) for number in (201, 202)
        ]
        assert all(int(line.rsplit(" ", 1)[1]) > 2 for line in checked[::2]), checked
        down = lambda: next(row for row in a.vipctl("service", "show", "shop")["backends"] if row["state"] == "down")  # noqa: E731
        assert "check that the backend has the VIP on its interface lo" in down()["why"]
        wait_until(lambda: not down().get("elsewhere"), "the other nodes see it, too")
        ip("-n", servers[0].netns, "addr", "add", "10.77.1.1/32", "dev", "lo")
        for name in ("shop", "dns"):
            wait_until(lambda: get_backend_states(a, name) == {"201": "up", "202": "up"}, "it is back")


def test_node_that_cannot_run_services_reports_it(say):
    """The node behaves like one whose kernel rejects the eBPF programs of services."""
    with Cluster(1, profile=CALM) as cluster:
        cluster["a"].extra["fence"] = "addresses"
        a = cluster.start()["a"]
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        done = a.vipctl_raw("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201", "--wait")
        assert "the VIP's node cannot run services: services need the eBPF packet fence" in done.stderr, done


def test_new_leader_learns_backend_states_immediately():
    """The VIP's owner sends the results of backend checks to each new leader immediately, not just with
    its next periodic report a second later."""

    def list_states(node):
        """Starts no process, whose delay would be measured too."""
        return [backend["state"] for row in control.rows(node.control, "service.list") for backend in row["backends"]]

    with Cluster(3, profile=CALM) as cluster, Pool(cluster, 201) as pool:
        pool.start(201)
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--nodes", "a", "--wait")

        def outruns_periodic_reports():
            """Two periodic reports are a second apart, so they can never make this true. The service must be new, because a former
            leader keeps the reports that it has received."""
            a.vipctl("leader", "transfer", "a", "--wait")
            a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "443", "--to", "10.77.0.201:8443", "--wait")
            wait_until(lambda: get_backend_states(a) == {"201": "up"}, "it is up")
            start = time.monotonic()
            for name in "bc":
                a.vipctl("leader", "transfer", name, "--wait")
                wait_until(lambda: list_states(cluster[name]) == ["up"], "the new leader knows it")
            took_s = time.monotonic() - start
            a.vipctl("service", "del", "shop", "--wait")
            return took_s < 0.9

        wait_until(outruns_periodic_reports, "two new leaders in a row learn the state within one period of the reports")


# This server accepts each connection and resets it.
RESETS = """
import socket, struct, sys
with socket.create_server((sys.argv[1], 8443)) as server:
    while True:
        one, _ = server.accept()
        one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        one.close()
"""


@pytest.mark.release
def test_flapping_and_resetting_backends_are_handled(say):
    """One backend flaps, and another accepts connections only to reset them."""
    with Cluster(3, profile=CALM) as cluster, Pool(cluster, 201, 202, 203) as pool:
        pool.start(201, 202)
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        often = ["--every", "200ms", "--time", "150ms", "--fall", "1", "--rise", "1"]
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "443",
                 "--to", "10.77.0.201:8443,10.77.0.202:8443", *often, "--wait")

        def build_curl_command():
            return ["curl", "-s", "-f", "-m", "5", "-o", "/dev/null", "http://10.77.1.1:443/GPL-2"]

        def get_reason_for_first_backend_state():
            return str(a.vipctl("service", "show", "shop")["backends"][0]["why"])

        wait_until(lambda: get_backend_states(a) == {"201": "up", "202": "up"}, "both are up")
        for turn in range(3):
            pool.stop(201)
            wait_until(lambda: get_backend_states(a)["201"] == "down", "it is down")
            run("ip", "netns", "exec", cluster.watcher, *build_curl_command())
            pool.start(201)
            if turn < 2:
                wait_until(lambda: get_backend_states(a)["201"] == "up", "it is up")
        wait_until(lambda: "check passes again, but" in get_reason_for_first_backend_state(),
                   "the third failure within a minute counts for longer")
        run("ip", "netns", "exec", cluster.watcher, *build_curl_command())
        wait_until(lambda: get_backend_states(a)["201"] == "up", "that is over")

        resets = spawn(["ip", "netns", "exec", cluster.client, "/usr/bin/python3", "-c", RESETS, "10.77.0.203"])
        try:
            a.vipctl("service", "add", "rude", "--allow", "all", "--vip", "web", "--port", "444", "--to", "10.77.0.203:8443", *often,
                     "--wait")
            wait_until(lambda: get_backend_states(a, "rude") == {"203": "up"}, "it accepts connections")
            asked = ["ip", "netns", "exec", cluster.watcher, "curl", "-s", "-m", "5", "http://10.77.1.1:444/"]
            assert subprocess.run(asked, check=False).returncode in (7, 52, 55, 56), "the client hears of it at once"
            wait_until(lambda: a.vipctl("service", "show", "rude")["backends"][0]["connections"] == 0, "none is open")
            a.vipctl("service", "set", "rude", "--http", "/")
            wait_until(lambda: get_backend_states(a, "rude") == {"203": "down"}, "it answers nothing")
        finally:
            resets.kill()
            resets.wait()
