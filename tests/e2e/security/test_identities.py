"""Tests that each member has its own credential, so that it can act only as itself (docs/reference/threat-model.md)."""

import json
import sqlite3

from cluster import CALM, FAILED, UNSAFE, USAGE, VIPD, Cluster, ip, run, wait_until
from empty_hosts import build_setup_command
from reported import has_logged
from waits import eventually


def compute_crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def swap_database_value(node, key, value=None):
    """Returns the stored value of `key` in the node's database. If `value` is given, it is stored
    instead, and the previous value is returned."""
    with sqlite3.connect(node.data / "vipd.db") as database:
        kept = database.execute("SELECT value FROM meta WHERE key = ?", (key,)).fetchone()[0]
        if value is not None:
            crc = compute_crc32c(key.encode() + b"\0" + value)
            assert database.execute("UPDATE meta SET value = ?, crc = ? WHERE key = ?", (value, crc, key)).rowcount == 1
    database.close()
    return kept


def get_nodes_by_name(node):
    return {row["name"]: row for row in node.rows("node", "list")}


def count_refused_connections(node):
    return node.vipctl("status")["counters"]["connections_refused"]


def test_member_cannot_impersonate_another_node(say):
    with Cluster(4, profile=CALM, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        a, b, c, d = cluster
        wait_until(lambda: all(row["credential"] for row in get_nodes_by_name(a).values()), "each has one")
        token = c.vipctl("invite")["token"]

        b.terminate()
        others = swap_database_value(c, "credential")
        own = swap_database_value(b, "credential", others)
        b.start()  # This imitates another member that has the cluster key and everything that members know about b.
        wait_until(lambda: "node b has the wrong credential" in b.log_text(), "it is told")
        wait_until(lambda: "node b has the wrong credential" in a.log_text() + c.log_text(), "who refused it says so")
        cluster.wait_fenced(b, a)
        b.kill()
        swap_database_value(b, "credential", own)
        b.start()
        cluster.wait_formed()
        say("who has the key, but not the node's credential, is not heard as that node")

        a.vipctl("node", "remove", "c", "--force", "--wait")
        wait_until(lambda: not c.running, "c was removed")
        told = run(*build_setup_command(d, "join", token), check=False)
        assert told.returncode == FAILED and "no current member created it" in told.stderr and "vipctl invite" in told.stderr, told
        assert "d" not in get_nodes_by_name(a)
        swap_database_value(c, "node-id", b"99")
        before = count_refused_connections(a)
        c.start()
        wait_until(lambda: count_refused_connections(a) > before, "it comes under an id that nobody has")
        assert set(get_nodes_by_name(a)) == {"a", "b"} and get_nodes_by_name(a)["b"]["status"] == "up"
        c.kill()
        say("who was removed comes back neither by its invitation nor under another id")


def test_new_node_is_accepted_only_from_its_own_address(say):
    """Another host has the cluster key, and connects with the name and id of a new node that has never connected."""
    with Cluster(5, profile=CALM, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        a, d, e = cluster["a"], cluster["d"], cluster["e"]
        a.vipctl("node", "add", "d", d.endpoint)
        e.extra.update(node="d", join=json.dumps([a.endpoint]))
        e.write_config()
        e.start()
        wait_until(lambda: has_logged(e, "joined"), "it is told the id")
        e.kill()
        del e.extra["join"]
        members = {node.name: node.endpoint for node in cluster.founders} | {"d": e.endpoint}
        e.write_config(peers=json.dumps(members))
        before = count_refused_connections(a)
        e.start()  # This time the impostor connects to the members itself.
        wait_until(lambda: count_refused_connections(a) > before, "it is refused")
        wait_until(lambda: f"new node d must connect from its address {d.ip4}" in a.log_text(), "it is told")
        assert get_nodes_by_name(a)["d"]["status"] == "down" and not get_nodes_by_name(a)["d"]["credential"]

        d.extra["join"] = json.dumps([a.endpoint])
        d.write_config()
        d.start()
        wait_until(lambda: get_nodes_by_name(a)["d"]["status"] == "up" and get_nodes_by_name(a)["d"]["credential"],
                   "the node itself is up")
        say("its place is kept for who is at its address")


def test_invited_host_cannot_be_impersonated_before_it_starts(say):
    """The log entry that adds the host contains its credential. An impostor that connects first is rejected, even from the right
    address."""
    with Cluster(4, profile=CALM, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        a, d = cluster["a"], cluster["d"]
        wait_until(lambda: all(row["credential"] for row in get_nodes_by_name(a).values()), "each member has one")
        token = a.vipctl("invite")["token"]
        run(*build_setup_command(d, "join", token, start=False))
        assert get_nodes_by_name(a)["d"]["credential"] and get_nodes_by_name(a)["d"]["status"] == "down"
        (added,) = [row for row in a.rows("history") if row["kind"] == "node-add" and row["subject"] == "d"]
        assert added["who"] == "invitation on a", added  # The history attributes the change to the invitation, not to a user of node a.
        wait_until(lambda: has_logged(a, "invitation", f'node="d" from={d.ip4}'), "the request is logged")
        kept = d.data / "credential"
        assert kept.stat().st_mode & 0o777 == 0o600
        genuine = d.data.rename(d.folder / "genuine")

        d.start()  # This imitates an impostor that has the cluster key and the node's address.
        wait_until(lambda: "node d was added with a different credential" in d.log_text(), "it is told")
        assert get_nodes_by_name(a)["d"]["status"] == "down"
        d.kill()
        d.data.rename(d.folder / "other")
        genuine.rename(d.data)

        d.config.rename(d.folder / "before")  # The host joins a second time, as if the first reply had been lost.
        (d.folder / "cluster.key").unlink()
        run(*build_setup_command(d, "join", token, start=False))
        d.start()
        wait_until(lambda: get_nodes_by_name(a)["d"]["status"] == "up", "the node itself is up")
        assert not kept.exists()
        say("its place is its own from the entry on that adds it")


def test_joining_host_trusts_only_the_members_in_its_invitation(say):
    """Another host that has the cluster key takes over the member's address. It could reply with a different key and different members."""
    with Cluster(4, profile=CALM, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        a, b, c, d = cluster
        wait_until(lambda: all(row["credential"] for row in get_nodes_by_name(a).values()), "each member has one")
        token = a.vipctl("invite")["token"]
        a.kill()
        a.link("down")
        ip("-n", b.netns, "addr", "add", f"{a.ip4}/32", "dev", "eth0")
        b.exec("nft", "-f", "-", input=f"""
            add table ip other
            add chain ip other pre {{ type nat hook prerouting priority -100; }}
            add rule ip other pre ip daddr {a.ip4} tcp dport 7400 dnat to {b.ip4}
        """)
        ip("-n", d.netns, "neigh", "replace", a.ip4, "lladdr", b.mac(), "dev", "eth0")
        for node in (b, c):
            ip("-n", d.netns, "route", "add", "unreachable", f"{node.ip4}/32")
        wait_until(lambda: cluster.leader(b) is not a, "another leader")
        told = run(*build_setup_command(d, "join", token, start=False), check=False)
        assert told.returncode == FAILED and f"{a.endpoint}: the host at this address is not the expected member" in told.stderr, told
        assert not (d.folder / "cluster.key").exists() and not (d.data / "voters").exists()

        ip("-n", d.netns, "route", "del", "unreachable", f"{b.ip4}/32")
        run(*build_setup_command(d, "join", token, start=False))
        say("only the member that the invitation names is believed")
        known = (d.data / "voters").read_bytes()
        # This corrupts the stored credentials of the other members.
        (d.data / "voters").write_bytes(bytes(byte ^ (at % 48 == 20) for at, byte in enumerate(known)))
        d.start()
        wait_until(lambda: "is not one of the voters" in d.log_text(), "b is refused")
        assert get_nodes_by_name(b)["d"]["status"] == "down"
        say("and the new node believes nobody else who has the key")


def test_node_added_with_a_credential_cannot_be_impersonated(say):
    """Another host has the cluster key and the new node's address, and connects before the real node."""
    with Cluster(4, profile=CALM, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        a, d = cluster["a"], cluster["d"]
        d.extra["join"] = json.dumps([a.endpoint])
        d.write_config()
        wait_until(lambda: all(row["credential"] for row in get_nodes_by_name(a).values()), "each member has one")

        def run_credential_command(check=True):
            return run(VIPD, "-c", d.config, "--credential", check=check)

        own = run_credential_command().stdout.strip()
        assert run_credential_command().stdout.strip() == own and len(own) == 66
        for wrong in "", "04" + own[2:], own[:-2], own + "00":
            assert a.vipctl_raw("node", "add", "d", d.endpoint, "--credential", wrong).returncode == USAGE, wrong
        assert "d" not in get_nodes_by_name(a)
        a.vipctl("node", "add", "d", d.endpoint, "--credential", own)
        assert get_nodes_by_name(a)["d"]["credential"]

        genuine = d.data.rename(d.folder / "genuine")
        d.start()
        wait_until(lambda: "node d was added with a different credential" in d.log_text(), "it is told")
        assert get_nodes_by_name(a)["d"]["status"] == "down"
        told = run_credential_command(check=False)
        assert told.returncode == UNSAFE and "in use by another process" in told.stderr, told
        other = d.vipctl_raw("status").stderr.partition("--credential ")[2].split()[0]
        eventually(lambda: other != own and f"credential={other}" in d.log_text())
        d.kill()
        assert run_credential_command().stdout.strip() == other
        d.data.rename(d.folder / "other")
        genuine.rename(d.data)
        d.start()
        wait_until(lambda: get_nodes_by_name(a)["d"]["status"] == "up", "the node itself is up")
        d.terminate()
        assert run_credential_command().stdout.strip() == own
        say("who is there first is not taken for the node")
