"""Measures what clients of Debian's servers get during a maintenance and a reboot, on two nodes and a witness with real systemd."""

import contextlib
import json

import pytest

from cluster import BIN, CALM, DONE, FAILED, PATIENCE_S, run, wait_until
from debian_servers import CONNECTIONS_PER_S, Haproxy, Nginx, Postgresql, SteadyClient
from systemd_hosts import CONTAINER, systemd_hosts
from waits import stays

pytestmark = [pytest.mark.release, pytest.mark.exclusive, pytest.mark.limit(600)]

VIP = "10.77.1.1"


@contextlib.contextmanager
def boot_site(profile):
    with systemd_hosts(["a", "b", "c"], profile) as (cluster, hosts):
        witness = hosts["c"]
        witness.write("/etc/vipd/vipd.yaml", witness.path("/etc/vipd/vipd.yaml").read_text() + "witness: true\n")
        for host in hosts.values():
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        wait_redundant(witness)
        try:
            yield cluster, *hosts.values()
        finally:
            for host in hosts.values():
                print(f"--- {host.name}\n{host.read_journal('-n', '40')}")


def wait_redundant(host):
    def is_redundant():
        return json.loads(host.run("vipctl", "status", "-o", "json", check=False).stdout).get("survives")

    wait_until(is_redundant, "any one node can fail", every=0.3)


def wait_for_more_attempts(client):
    n_wanted = len(client.attempts) + CONNECTIONS_PER_S
    wait_until(lambda: len(client.attempts) >= n_wanted, "the client has gone on for a second")


def assert_all_served(client, n_resets_max):
    """A VIP without units moves at once, so each move may reset the one request that is under way."""
    outcomes = client.count_outcomes()
    assert outcomes.pop("connected, ConnectionResetError", 0) <= n_resets_max, str(client)
    # PostgreSQL itself gives this reply if it has not finished its start after a second.
    assert outcomes.pop("told to wait, starting up", 0) < CONNECTIONS_PER_S / 2, str(client)
    assert set(outcomes) == {"served"}, str(client)


def run_maintenance(host, script, *options):
    """Runs a maintenance of a and b through the host's daemon, and returns the exit code. `container run` takes the place of ssh."""
    init = host.root.with_suffix(".init").read_text().strip()
    vipctl = (BIN / "vipctl", "--socket", f"/proc/{init}/root/run/vipd/control.sock")
    command = (CONTAINER, "run", host.node.cluster.folder / "{node}/root", "sh", "-c", script)
    done = run(*vipctl, "maintenance", "run", "--yes", "--nodes", "a,b", *options, "--", *command, check=False, timeout=PATIENCE_S)
    print(done.stdout, done.stderr)
    return done.returncode


@pytest.mark.parametrize("layout", ["everywhere", "unit"])
@pytest.mark.parametrize("kind", [Nginx, Haproxy, Postgresql])
def test_maintenance_keeps_clients_served_and_stops_at_the_node_that_it_breaks(kind, layout, say):
    server = kind()
    follows_vip = layout == "unit"
    with boot_site(CALM) as (cluster, a, b, c):
        for host in (a, b):
            server.install(host)
            host.systemctl("daemon-reload")
            if follows_vip:
                host.write(f"/etc/vipd/units.d/{server.unit}", "")
            else:
                host.systemctl("start", server.unit)
        c.vipctl("leader", "transfer", "b", "--wait")
        c.vipctl("check", "add", "app", *server.check, "--scope", "owner" if follows_vip else "vip")
        c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--require", "app", "--unit", server.unit if follows_vip else "none", "--wait")
        wait_redundant(c)
        c.vipctl("vip", "move", "web", "--to", "a", "--wait")
        restart = f"systemctl try-restart {server.server_unit}"

        with SteadyClient(cluster.client, VIP, server) as during_good:
            wait_for_more_attempts(during_good)
            assert run_maintenance(c, restart) == DONE
            wait_for_more_attempts(during_good)
        c.vipctl("leader", "transfer", "b", "--wait")
        with SteadyClient(cluster.client, VIP, server) as during_bad:
            assert run_maintenance(c, f"echo a typing error >>{server.config}; {restart}; true", "--return-timeout", "10s") == FAILED
        with SteadyClient(cluster.client, VIP, server) as afterwards:
            wait_for_more_attempts(afterwards)
        say(f"{server.unit}, {layout}: good command {during_good}; bad command {during_bad}; afterwards {afterwards}")

        assert ["typing error" in host.path(server.config).read_text() for host in (a, b)] == [True, False]
        assert set(afterwards.count_outcomes()) == {"served"}
        assert_all_served(during_good, n_resets_max=0 if follows_vip else 2)
        assert_all_served(during_bad, n_resets_max=0 if follows_vip else 1)


@pytest.mark.parametrize("timing", ["auto", "wan"])
def test_reboot_of_the_owner_refuses_no_client_in_the_tutorials_setup(timing, say):
    server = Haproxy()
    with boot_site(timing) as (cluster, a, b, c):
        for host in (a, b):
            host.run("sh", "-ec", server.prepare(host))
            host.path("/etc/systemd/system/multi-user.target.wants/haproxy.service").symlink_to("/lib/systemd/system/haproxy.service")
        c.vipctl("check", "add", "haproxy", *server.check, "--every", "1s")
        c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--require", "haproxy", "--wait")
        wait_redundant(c)
        c.vipctl("vip", "move", "web", "--to", "a", "--wait")

        with SteadyClient(cluster.client, VIP, server) as client:
            for host in (a, b):
                wait_for_more_attempts(client)
                stays(lambda: host.node.has(VIP))
                host.run("systemctl", "reboot", check=False)  # The shutdown may kill this command.
                host.process.wait(PATIENCE_S)
                host.power_off()
                host.power_on()
                host.wait_booted()
                wait_redundant(c)
        say(f"two reboots of the owner, timing {timing}: {client}")
        assert_all_served(client, n_resets_max=2)
