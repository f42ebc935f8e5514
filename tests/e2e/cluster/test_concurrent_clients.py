"""Tests concurrent clients: the same command sent to several nodes, and long listings while the leader changes."""

import contextlib
import json
import socket
import subprocess
import threading

import pytest
import kernel
from cluster import CALM, CONFLICT, DONE, FAILED, NOT_FOUND, PATIENCE_S, UNSAFE, VIPCTL, Cluster, wait_until

VIPS = 16384
ETH_P_ARP = 0x0806
ARP_REQUEST = 1

# Each command is sent to all nodes at once, and exactly one client makes the change. The columns are the command, the exit codes allowed
# for the other clients, and the event in the history. The other clients find the change already made (exit code 0), or impossible to
# repeat.
COMMANDS = """
vip add 10.77.1.1/16 --name web             | 7 | vip-add web
vip set web --prefer a=3                    | 0 | vip-set web
vip disable web --wait                      | 0 | vip-set web
vip enable web --wait                       | 0 | vip-set web
check add up --process init                 | 7 | check-set up
check del up                                | 6 | check-delete up
service add s --allow all --vip web --port 80 --to 10.77.0.1,10.77.0.2 --every 1h | 7 | service-add s
service drain s 10.77.0.1                   | 0 | service-drain s
service del s                               | 6 | service-delete s
notify add n --exec tell                    | 7 | notify-add n
notify del n                                | 6 | notify-delete n
node add z 10.77.0.99:7400                  | 7 | node-add z
node set z --role spare                     | 0 | node-set z
node remove z                               | 0 6 | node-remove z
drain c --wait                              | 0 | drain c
undrain c --wait                            | 0 | undrain c
settings set announce.count=4               | 0 | settings settings
apply -f {document}                         | 0 | apply cluster.yaml
vip set web --name site                     | 6 | vip-set site
vip del site                                | 6 | vip-delete site
"""


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        yield running.start().wait_formed()


def run_concurrently(nodes, words):
    """Runs the same command on all nodes concurrently. Returns (exit code, whether it changed something) for each client."""
    clients = [subprocess.Popen([VIPCTL, "-s", node.control, *words, "-o", "json"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
               for node in nodes]  # fmt: skip
    told = []
    for client in clients:
        out, _ = client.communicate(timeout=PATIENCE_S)
        told.append((client.returncode, json.loads(out).get("changed", False)))
    return told


@pytest.mark.release
def test_same_command_sent_to_every_node_is_applied_once(cluster, tmp_path):
    document = tmp_path / "cluster.yaml"
    document.write_text("vips:\n  web: {address: 10.77.1.1/16}\n  more: {address: 10.77.1.2/16}\n")
    for line in COMMANDS.strip().splitlines():
        command, code, event = (part.strip() for part in line.split("|"))
        before = cluster["a"].vipctl("history", "--limit", "1")[0]["number"]
        told = run_concurrently(list(cluster) * 2, command.format(document=document).split())
        others = {(int(one), False) for one in code.split()}
        assert told.count((DONE, True)) == 1 and set(told) <= others | {(DONE, True)}, (command, told)
        events = [f"{row['kind']} {row['subject']}" for row in cluster["a"].vipctl("history") if row["number"] > before]
        assert events.count(event) == 1, (command, events)


def test_partly_rejected_command_lists_the_changed_vips(cluster):
    """A command may use an exit code that means "nothing was changed" only if it changed none of its
    VIPs. If it fails after changing some, it exits with 1 and lists the changed VIPs."""
    a = cluster["a"]
    a.vipctl("vip", "add", "10.77.9.1/16", "--name", "bound", "--nodes", "a,b")
    a.vipctl("vip", "add", "10.77.9.2/16", "--name", "free", "--wait")
    told = a.vipctl("vip", "move", "free", "bound", "--to", "c", code=FAILED)
    assert (told["cause"], told["done"]) == ("partly-done", ["free"]) and "bound" in told["error"]
    # The first VIP is already on c, so nothing changes.
    assert "done" not in a.vipctl("vip", "move", "free", "bound", "--to", "c", code=UNSAFE)


def test_a_list_that_needs_several_requests_is_validated_first(cluster):
    a = cluster["a"]
    many = [f"10.77.{10 + i // 250}.{1 + i % 250}" for i in range(17000)]
    a.vipctl("vip", "add", many[1099], "--disabled")
    before = a.vipctl("export")
    for flags in ((), ("--dry-run",)):
        assert a.vipctl("vip", "add", *many[:1100], *flags, code=CONFLICT)["cause"] == "address-in-use"
        assert "given twice" in a.vipctl("vip", "add", *many[:1050], many[0], *flags, code=CONFLICT)["error"]
        assert a.vipctl("vip", "add", *many, *flags, code=FAILED)["cause"] == "limit-reached"
    assert a.vipctl("export") == before


def open_arp_socket():
    """Returns a socket that keeps the ARP packets of eth0 until they are read."""
    link = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    link.setsockopt(socket.SOL_SOCKET, kernel.SO_RCVBUFFORCE, kernel.RECEIVE_BUFFER_BYTES)
    link.bind(("eth0", ETH_P_ARP))
    return link


def read_probed_addresses(link):
    """Returns the target of each ARP request that is no announcement, in the order of arrival."""
    packets = []
    with contextlib.suppress(BlockingIOError):
        while True:
            packets.append(link.recv(64))
    return [socket.inet_ntoa(packet[24:28]) for packet in packets if packet[7] == ARP_REQUEST and packet[14:18] != packet[24:28]]


def test_enabling_many_vips_waits_for_them_in_parallel(cluster):
    """Before an enabled VIP is added, its address is probed for conflicts for 210 ms. The probes of
    different VIPs must overlap."""
    a = cluster["a"]
    names = [f"10.77.8.{number}" for number in range(1, 41)]
    a.vipctl("vip", "add", *(f"{name}/16" for name in names), "--nodes", "a", "--disabled")
    with kernel.inside(cluster.client, open_arp_socket) as link:
        told = a.vipctl("vip", "enable", *names, "--wait")
        probed = [address for address in read_probed_addresses(link) if address in names]
    assert set(probed) == set(names)
    n_overlapping = sum(probed[probed.index(name) + 1] != name for name in names)
    assert n_overlapping > len(names) / 2, "the first probe of a VIP is followed by its second one, not by that of another VIP"
    assert told["changed"] and told["settled"] and told["index"] > 0
    assert [(row["name"], row["state"]) for row in told["vips"]] == [(name, "held") for name in names]
    told = a.vipctl_raw("vip", "disable", *names, "--wait")
    assert told.returncode == DONE and told.stdout.count(": disabled") == len(names)
    assert a.vipctl("vip", "disable", *names, "--wait")["changed"] is False


def test_command_for_many_vips_is_one_log_entry(cluster):
    """The VIPs share one log entry, but each still gets its own result."""
    a = cluster["a"]
    names = [f"10.77.{60 + number // 250}.{1 + number % 250}" for number in range(1100)]
    a.vipctl("vip", "add", *names, "--disabled")
    a.vipctl("vip", "enable", names[0], "--wait")
    before = a.vipctl("history", "--limit", "1")[0]
    told = a.vipctl("vip", "disable", *names[:2], names[0])
    assert told["unchanged"] == [names[1]] and [row["enabled"] for row in told["vips"]] == [False] * 3
    for word, done in (("enable", "enabled"), ("disable", "disabled")):
        lines = a.vipctl_raw("vip", word, names[5]).stdout + a.vipctl_raw("vip", word, *names).stdout
        wanted = [f"{names[5]}: {done}"] + [f"{name}: {'already in that state' if name == names[5] else done}" for name in names]
        assert lines.splitlines() == wanted
    events = [row for row in a.vipctl("history", "--limit", "8000") if row["number"] > before["number"]]
    changes = {row["index"] for row in events if row["kind"] != "move"}
    assert len(changes) == 1 + 2 * 3 and {row["kind"] for row in events} == {"vip-set", "move"}
    assert "nix" in a.vipctl("vip", "enable", *names[:3], "nix", code=NOT_FOUND)["error"]
    assert not a.vipctl("vip", "show", names[0])["enabled"]
    a.vipctl("vip", "del", *names)


def test_moving_many_vips_is_one_log_entry(cluster):
    """The command moves the VIPs up to the first one that is rejected, and reports its reason, as if each were moved separately."""
    a = cluster["a"]
    names = [f"10.77.70.{number}" for number in range(1, 81)]
    a.vipctl("vip", "add", *names, "--nodes", "a,b", "--wait")
    before = a.vipctl("history", "--limit", "1")[0]
    for node in ("a", "b"):
        a.vipctl("vip", "move", *names, "--to", node, "--wait")
        assert {cluster.vip(name)["owner"] for name in names[:3]} == {node}
    events = [row for row in a.vipctl("history", "--limit", "8000") if row["number"] > before["number"]]
    assert len({row["index"] for row in events if row["kind"] == "vip-set"}) == 2
    a.vipctl("vip", "disable", names[50], "--wait")
    told = a.vipctl("vip", "move", *names, "--to", "a", code=FAILED)
    assert names[50] in told["error"] and "disabled" in told["error"] and told["done"] == names[:50]
    assert [row["pinned"] for row in a.rows("vip", "list") if row["address"].split("/")[0] in names].count("a") == 50
    assert "nix" in a.vipctl("vip", "move", *names[:3], "nix", "--to", "b", code=NOT_FOUND)["error"]
    assert cluster.vip(names[0])["pinned"] == "a"
    a.vipctl("vip", "del", *names)


@pytest.mark.release
def test_long_listing_is_complete_while_the_leader_changes(tmp_path):
    """Successive pages of one listing may come from different leaders. They may also come from a node
    that has no leader, which marks them as local."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        names = sorted(f"v{number}" for number in range(VIPS))
        document = tmp_path / "cluster.yaml"
        document.write_text("vips:\n" + "".join(f"  {name}: {{address: 10.77.{1 + i // 250}.{1 + i % 250}/16, enabled: false}}\n"
                                                for i, name in enumerate(names)))  # fmt: skip
        cluster.any().vipctl("apply", "-f", str(document))
        lists, over = [], threading.Event()

        def list_vips_until_stopped(node):
            while not over.is_set():
                lists.append(node.vipctl_raw("vip", "list", "-o", "json"))

        kept = cluster.any(but=[cluster.leader().name])  # This node is never killed, because a client whose own daemon dies gets an error.
        clients = [threading.Thread(target=list_vips_until_stopped, args=(kept,)) for _ in range(2)]
        for client in clients:
            client.start()
        for _ in range(3):
            leader, so_far = cluster.leader(), len(lists)
            if leader is kept:
                leader.vipctl("leader", "transfer")
            else:
                leader.kill()
                wait_until(lambda gone=leader: cluster.leader(at=kept) is not gone, "another leader")
                leader.start()
            cluster.wait_formed()
            wait_until(lambda n=so_far: len(lists) >= n + 4, "lists of before and after")
        over.set()
        for client in clients:
            client.join()
        for done in lists:
            assert done.returncode == DONE, done.stderr
            rows = json.loads(done.stdout)
            assert sorted(row["name"] for row in rows) == names
            assert any(row.get("local") for row in rows) == ("there is no leader" in done.stderr)
