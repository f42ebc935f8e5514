"""Counts the TCP connections that outlive a move by hand, or a first pause of the owner's host. A server runs on every node."""

import contextlib
import functools
import os
import subprocess
import time

import outage
import services
from programs import CALM_S, clusters, program, side_by_side, sleep_until, start_in

MOVE = "move"
PAUSES_S = {"pause 0.3": 0.3, "pause 1.5": 1.5}
EVENTS = [MOVE, *PAUSES_S]
SYSTEMS = [lambda: outage.Vipd("auto"), lambda: outage.Vipd("auto", is_stateless=True), lambda: outage.Keepalived(None)]
N_CONNECTIONS = len(services.KINDS) * services.N_PER_KIND


@contextlib.contextmanager
def run_traffic(netns, *arguments):
    process = start_in(netns, program("traffic"), *arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


def wait_until_connected(client):
    if client.stdout.readline() != "ready\n":
        raise clusters.Timeout("the client could not connect")


@contextlib.contextmanager
def real_time_priority():
    """Keeps the other clusters' load from lengthening a pause. The commands that end it inherit the priority."""
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
    try:
        yield
    finally:
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


def pause_host(system, node, seconds):
    """Suspends the node's daemon and drops its frames, so that its kernel and its server are silent too."""
    daemon = system.get_daemon(node)
    with real_time_priority():
        start = time.monotonic()
        daemon.stop()
        node.carry(False)
        sleep_until(start + seconds)
        node.carry(True)
        daemon.cont()
        print(f"  {system.name}: the pause took {time.monotonic() - start:.2f} s", flush=True)


def count_survivors(system, event):
    """The system must be new, because vipd remembers a pause."""
    with contextlib.ExitStack() as stack:
        for node in system.cluster:
            stack.enter_context(run_traffic(node.netns, "serve", services.PORT))
        time.sleep(CALM_S)  # The event must meet the shortest lease.
        owner = system.ready(event)
        address = system.vip.split("/")[0]
        client = stack.enter_context(run_traffic(system.cluster.client, "live", address, services.PORT, services.N_PER_KIND, "0.0.0.0"))
        wait_until_connected(client)
        time.sleep(1.5)  # The other nodes may take this long to learn of a connection.
        if event == MOVE:
            system.move_away(owner)
        else:
            pause_host(system, owner, PAUSES_S[event])
        services.notify_clients_of_fault({event: client})
        report = services.collect_client_reports({event: client})[event]
    return sum(report[kind] for kind in services.KINDS)


def measure_event(make_system, event, rounds):
    counts = []
    for _ in range(rounds):
        with contextlib.closing(make_system()) as system:
            counts.append(count_survivors(system, event))
    print(f"  {system.name}: {event}: {', '.join(map(str, counts))}", flush=True)
    return [{"system": system.name, "fault": event, "rounds": rounds, "opened": N_CONNECTIONS, "survivors": min(counts)}]


def measure(rounds):
    """Returns the worst round of each system and event."""
    return side_by_side([functools.partial(measure_event, make, event, rounds) for make in SYSTEMS for event in EVENTS])
