"""Tests that processes and containers on a node keep their connections through a VIP when the VIP arrives
at or leaves that node, in every forwarding mode of services."""

import contextlib
import time

import pytest
import attached
from cluster import wait_until
from local_clients import PORTS, Scene
from traffic import run_script

SETTLE_S = 3


@pytest.mark.in_ci("True-4")
@pytest.mark.parametrize(("translated", "family"), [
    (True, 4),
    (False, 6),
    pytest.param(False, 4, marks=pytest.mark.release),
    pytest.param(True, 6, marks=pytest.mark.release),
])
def test_local_clients_keep_connections_when_the_vip_moves(say, family, translated):
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, family, translated)
        for mode in PORTS:
            scene.add_service(mode)
            scene.start_clients(mode)
        scene.wait_all_connections_work("before")
        for turn, to in enumerate(("b", "a", "b", "a")):
            scene.a.vipctl("vip", "move", "web", "--to", to, "--wait")
            scene.wait_all_connections_work(f"the VIP is on {to}")
            for mode in PORTS if turn == 0 else []:
                scene.start_clients(mode, ", begun on b")
            # Meanwhile the previous owner ends the handover, and the nodes exchange their flows.
            until = time.monotonic() + SETTLE_S
            while time.monotonic() < until:
                scene.wait_all_connections_work(f"the VIP has been on {to} for a while")
        scene.a.link("down")
        scene.a.kill()
        scene.cluster.wait_held("web", but=("a",))
        # Connections in mode "nodes" are not checked, because some had their backend on the owner that died.
        scene.wait_all_connections_work("the owner has died", but=("nodes",))
        assert attached.has_balancer(scene.b, "lo")
        for mode in PORTS:
            scene.b.vipctl("service", "del", mode)
        scene.b.stop()  # After this pause all the daemon's timers expire together, and stay aligned.
        until = time.monotonic() + 1.1
        wait_until(lambda: time.monotonic() > until, "the time is over")
        scene.b.cont()
        wait_until(lambda: not attached.list_kinds(scene.b, "lo"), "no program is left on lo")
        wait_until(lambda: "clsact" not in scene.b.exec("tc", "qdisc", "show", "dev", "lo").stdout, "no qdisc is left on lo")


# This client sends fragmented datagrams back to back, and prints how many are answered.
FRAGMENTING_CLIENT = """
import socket
answered = 0
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.connect(("10.77.1.1", 53))
    one.settimeout(2)
    for _ in range(10):
        try:
            one.send(bytes(3000))
            answered += len(one.recv(100)) == 100
        except OSError: pass
print(answered)
"""


def test_consecutive_fragmented_datagrams_are_forwarded(say):
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, 4)
        scene.add_service("nat")  # This adds the backend addresses that the UDP service uses too.
        scene.add_service("udp")
        assert run_script(scene.cluster.watcher, FRAGMENTING_CLIENT) == "10\n"
