"""Counts the clients that Debian's HAProxy and nginx refuse when they are restarted or killed, on a pair with real systemd."""

import pytest

from cluster import CALM
from debian_servers import Haproxy, Nginx, SteadyClient
from systemd_hosts import systemd_hosts
from waits import eventually

pytestmark = [pytest.mark.release, pytest.mark.exclusive, pytest.mark.limit(600)]

VIP = "10.77.1.1"
CONNECTIONS_PER_S = 100
N_FAULTS = 20
RECOVERY_S = 5  # A node that has nearly failed a check doubts it for up to four seconds, and gets no VIP by an early move.
FAULTS = {
    "restart": "systemctl restart {unit}",
    "kill": "systemctl kill --signal=KILL {unit}; sleep 1; systemctl start {unit}",
}


def wait_for_attempts(client, seconds):
    n_wanted = len(client.attempts) + seconds * client.rate
    eventually(lambda: len(client.attempts) >= n_wanted, what=f"the client has gone on for {seconds} s", every=0.1)


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("kind", [Haproxy, Nginx])
def test_no_client_is_refused(kind, fault, say):
    server = kind()
    with systemd_hosts(["a", "b"], CALM) as (cluster, hosts):
        a = hosts["a"]
        for host in hosts.values():
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
            server.install(host)
            # With cgroup v1, systemd in a container does not learn that the killed processes are gone, and waits for this timeout.
            host.write(f"/etc/systemd/system/{server.unit}.d/timeout.conf", "[Service]\nTimeoutStopSec=1\n")
            host.systemctl("daemon-reload")
            host.systemctl("start", server.unit)
        eventually(lambda: a.run("vipctl", "check", "add", "app", *server.check, "--every", "1s", check=False).returncode, 0, every=0.3)
        a.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--stateless", "yes", "--require", "app", "--wait")
        eventually(lambda: a.vipctl("check", "list")[0]["nodes"], {"a": "passes", "b": "passes"}, every=0.3)

        with SteadyClient(cluster.client, VIP, server, CONNECTIONS_PER_S) as client:
            wait_for_attempts(client, 1)
            for _ in range(N_FAULTS):
                holder = hosts[a.vipctl("vip", "show", "web")["owner"]]
                holder.run("sh", "-ec", FAULTS[fault].format(unit=server.unit))
                wait_for_attempts(client, RECOVERY_S)
        n_late = sum(attempt.result()[1] >= 1 for attempt in client.attempts)
        n_moves = sum(event.get("cause") == "clients-refused" for event in a.vipctl("history", "--vip", "web"))
        say(f"{server.unit}, {N_FAULTS} times {fault}: {client}; {n_late} waited for a second; {n_moves} early moves")
        assert client.count_outcomes().get("not connected, ConnectionRefusedError", 0) == 0
