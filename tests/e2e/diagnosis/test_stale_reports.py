"""doctor, status and explain say what is true now, not what was true before a key rotation or a node's failure."""

import secrets

import pytest

from cluster import CALM, FAILED, Cluster, wait_until


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        yield running.start().wait_formed()


def list_key_problems(node):
    done = node.vipctl_raw("doctor")
    return [line for line in done.stdout.splitlines() if line.startswith("!!") and "key" in line]


def test_doctor_reports_a_key_file_that_still_begins_with_the_old_key(cluster):
    a, new_key = cluster["a"], secrets.token_hex(32) + "\n"
    cluster.key.write_text(cluster.key.read_text() + new_key)
    assert not list_key_problems(a)
    a.vipctl("key", "rotate")
    assert all(list_key_problems(node) for node in cluster)
    answer = a.vipctl("doctor", code=FAILED)
    assert not answer["healthy"] and (answer["rows"][0]["check"], answer["rows"][0]["ok"]) == ("key", False)
    cluster.key.write_text(new_key)
    assert not list_key_problems(a)


def test_node_behind_a_firewall_suggests_the_firewall_and_its_checks_are_unknown(cluster):
    def list_check_results():
        return [(row["cause"], row["ok"]) for row in a.vipctl("explain", "node", "c")["checks"] if "alive" in row["text"]]

    a, c = cluster["a"], cluster["c"]
    a.vipctl("check", "add", "alive", "--file", "/", "--scope", "node")
    wait_until(lambda: list_check_results() == [("check-fails", True)], "c passes the check")
    cluster.isolate("c")
    cluster.wait_fenced(c, at=a)
    assert list_check_results() == [("check-unknown", False)]
    advice = "firewalls must allow TCP and UDP"
    wait_until(lambda: advice in " ".join(c.vipctl_raw("status").stdout.split()), "c names the firewall")
