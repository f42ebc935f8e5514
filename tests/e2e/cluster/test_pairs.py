"""Tests a cluster of two nodes: what each keeps when the other one fails, takeovers by a person and by each arbiter, and the return.

A test that needs only a story and the commands of `vipctl status` is a row of test_ordinary_outages.py."""

import time

import pytest

from cluster import CALM, DONE, HARNESS, NOT_FOUND, TOP, UNSAFE, Cluster, wait_until
from pairs import GATEWAY, Pair
from waits import stays
from witness import compiled

UNSTARTED = "10.77.0.241:7400"
LEASES_S = 2  # four leases of the timing `default`


def get_voters(node):
    return {row["name"] for row in node.rows("node", "list") if row["role"] == "voter"}


def get_event_kinds(node):
    return [row["kind"] for row in node.rows("history")]


def get_problem_texts(node):
    """Returns everything that `status` prints at the node, as one line."""
    return " ".join(node.vipctl_raw("status").stdout.split())


def wait_for_status(node, words):
    wait_until(lambda: words in get_problem_texts(node), f"status says '{words}'", every=0.1)


def add_vip_on(pair, number, node):
    vip = pair.vip4(number)
    pair.add_vip(vip)
    pair.move(vip, node)
    return vip


def assert_stays_answered(witness, vip, names, seconds=LEASES_S):
    """Watches for a time that is longer than a lease, because the absence of a change is what is tested."""
    time.sleep(seconds)
    wait_until(lambda: witness.answering(vip) == names, f"{names} answer for {vip}")


# ---------------------------------------------------------------- Without an arbiter


@pytest.mark.release
def test_a_node_keeps_its_vips_while_the_other_one_is_down():
    with Pair(profile=CALM) as pair:
        survivor = pair.form().leader()
        failed = pair.other(survivor)
        vip = add_vip_on(pair, 0, survivor)
        with pair.witness(vip) as witness:
            pair.wait_served(witness, vip)
            pair.power_off(failed)
            wait_for_status(survivor, "This node keeps its VIPs")
            assert f"vipctl takeover {failed.name}" in get_problem_texts(survivor)
            assert "holds no VIP" not in get_problem_texts(survivor)
            wait_until(lambda: witness.answering(vip) == [survivor.name], "the survivor answers without a quorum")
            pair.power_on(failed)
            pair.wait_paired()
            witness.assert_single()
        stays(lambda: "lease-lost" not in survivor.log_text())


def test_a_paused_node_learns_of_a_forced_takeover_before_it_serves():
    with Pair(profile=CALM) as pair:
        a, b = pair.form()
        vip = add_vip_on(pair, 0, a)
        with pair.witness(vip) as witness:
            a.stop()
            wait_for_status(b, "has no quorum")
            wait_until(lambda: not a.has(vip), "the address expires")
            done = b.vipctl_raw("takeover", "a", "--force")
            assert done.returncode == DONE and done.stderr.startswith("warning:")
            wait_until(lambda: witness.answering(vip) == ["b"], "b answers")
            a.cont()
            pair.wait_paired()
            witness.assert_never_on_two()


def test_a_person_takes_over_and_the_other_node_returns():
    with Pair(profile=CALM) as pair:
        a, b = pair.form()
        vip = add_vip_on(pair, 0, a)
        with pair.witness(vip) as witness:
            pair.wait_served(witness, vip)
            pair.power_off(a)
            assert b.vipctl("takeover", "a", "--dry-run") == {"changed": True, "node": "b", "peer": "a", "dry_run": True,
                                                              "would_change": True}
            assert get_voters(b) == {"a", "b"}
            assert b.vipctl("takeover", "a") == {"changed": True, "node": "b", "peer": "a"}
            assert pair.wait_served(witness, vip) is b
            assert b.vipctl("takeover", "a")["changed"] is False
            later = pair.vip4(1)
            pair.add_vip(later)

            pair.power_on(a)
            pair.wait_paired()
            assert get_voters(a) == {"a", "b"}
            kinds = get_event_kinds(a)
            assert kinds[kinds.index("takeover") + 1] == "fence"
            pair.move(later, a)
            witness.assert_single()


def test_takeover_is_refused_while_the_other_node_answers_in_any_way():
    def refusal(*words):
        done = b.vipctl_raw("takeover", *words)
        return done.returncode, " ".join(done.stderr.split())

    with Pair() as pair:
        a, b = pair.form()
        code, message = refusal("a", "--force")
        assert code == UNSAFE and "its vipd is sending messages" in message
        assert refusal("b")[0] == NOT_FOUND

        a.kill()
        code, message = refusal("a")
        assert code == UNSAFE and ("node a seems to be running" in message or "node a is still running" in message)

        pair.block(["a"], ["b"], everything=True)
        code, message = refusal("a")
        assert code == UNSAFE and "responds to" in message and "TCP" not in message
        stays(lambda: "takeover" not in b.log_text())
        assert refusal("a", "--force")[0] == DONE


@pytest.mark.release
def test_a_stall_during_a_takeover_is_no_sign_of_life_and_no_silence():
    def count_stalls():
        return b.log_text().count("the takeover request has stalled")

    library = compiled(TOP / "build" / "e2e", HARNESS / "stalled_takeover.c", ["-shared", "-fPIC"])
    with Pair(profile=CALM) as pair:
        a, b = pair.form()
        b.kill()
        b.start(before=("env", f"LD_PRELOAD={library}"))
        pair.wait_paired()

        assert b.vipctl("takeover", "a", "--force", "--timeout", "120s", code=UNSAFE)["cause"] == "peer-alive"
        wait_until(lambda: count_stalls() >= 1, "the first request has stalled")
        pair.wait_paired()
        pair.power_off(a)
        assert b.vipctl("takeover", "a")["changed"] is True
        wait_until(lambda: count_stalls() >= 2, "the second request has stalled")


@pytest.mark.release
def test_a_restarted_node_waits_for_the_other_one_or_a_person():
    with Pair() as pair:
        a, b = pair.form()
        vip = add_vip_on(pair, 0, b)
        pair.power_off(a)
        b.kill()
        b.start()
        wait_for_status(b, "If a is off, run vipctl takeover a")
        with pair.witness(vip) as witness:
            assert_stays_answered(witness, vip, [])
            b.vipctl("takeover", "a")
            assert pair.wait_served(witness, vip) is b


def test_three_voters_refuse_a_takeover():
    with Cluster(3) as cluster:
        a, _, c = cluster.start().wait_formed()
        c.kill()
        assert a.vipctl_raw("takeover", "c").returncode == UNSAFE


def test_a_third_node_ends_the_terms():
    with Cluster(3, founders=2) as cluster:
        a, _, c = cluster
        cluster.start("a", "b").wait_formed()
        wait_until(lambda: "pair" in a.vipctl("status"), "terms are in force")
        a.vipctl("node", "add", "c", c.endpoint)
        c.extra["join"] = f'["{a.endpoint}"]'
        c.write_config()
        c.start()
        wait_until(lambda: len(get_voters(a)) == 3, "three voters")
        assert "pair" not in a.vipctl("status")


# ---------------------------------------------------------------- With an arbiter


@pytest.mark.in_ci("gateway")
@pytest.mark.parametrize("arbiter", ["shared-folder", "gateway"])
def test_one_node_holds_the_vip_when_the_nodes_cannot_reach_each_other(arbiter):
    with Pair(arbiter, profile=CALM) as pair:
        a, b = pair.form()
        vip = add_vip_on(pair, 0, b)
        with pair.witness(vip) as witness:
            pair.wait_served(witness, vip)
            pair.block(["a"], ["b"], everything=True)
            wait_for_status(a, "still answers on the link" if arbiter == "gateway" else "refuses the takeover: b has taken over")
            assert_stays_answered(witness, vip, ["b"], seconds=4)
            pair.heal()
            pair.wait_paired()
            witness.assert_single()


@pytest.mark.release
def test_a_restarted_node_goes_on_alone_only_if_its_table_is_current():
    with Pair("shared-folder", profile=CALM) as pair:
        a, b = pair.form()
        vip = add_vip_on(pair, 0, a)
        with pair.witness(vip) as witness:
            for node in pair:
                node.stop()
            for node in pair:
                pair.power_off(node)
            pair.power_on(b)
            assert pair.wait_served(witness, vip) is b
            later = pair.vip4(1)
            pair.add_vip(later)

            pair.power_off(b)
            pair.power_on(a)
            wait_for_status(a, "the arbiter shared-folder refuses the takeover")
            assert a.vipctl_raw("takeover", "b").returncode == UNSAFE
            wait_until(lambda: witness.answering(vip) == [], "nobody answers")

            pair.power_on(b)
            pair.wait_paired()
            pair.wait_held(vip, later)
            witness.assert_single()


def test_a_node_that_has_lost_the_gateway_waits_for_the_other_one():
    with Pair("gateway", profile=CALM) as pair:
        a, b = pair.form()
        assert f"the gateway {GATEWAY}" in get_problem_texts(a)
        vip = add_vip_on(pair, 0, a)
        with pair.witness(vip) as witness:
            a.carry(False)
            assert pair.wait_served(witness, vip, but=["a"]) is b
            pair.power_off(b)
            a.carry(True)
            wait_for_status(a, "so b may have taken over")
            wait_until(lambda: not a.has(vip), "a has released the VIP")
            witness.assert_single()


@pytest.mark.in_ci("missing")
@pytest.mark.parametrize(
    ("program", "words"),
    [
        (None, "cannot be run here"),
        ("echo the disk is full; exit 7", "failed or timed out, which counts as a refusal: exit 7: the disk is full"),
        ("exec sleep 60", "failed or timed out, which counts as a refusal"),
    ],
    ids=["missing", "fails", "hangs"],
)
def test_an_arbiter_without_an_answer_means_no(program, words):
    with Pair("broken", profile=CALM) as pair:
        a, b = pair.form()
        if program is not None:
            pair.install_program("broken", f"#!/bin/sh\n{program}\n")
        else:
            wait_until(lambda: a.vipctl("status")["survives"] is False, "status says not survived")
        vip = add_vip_on(pair, 0, a)
        pair.power_off(a)
        wait_for_status(b, words)
        stays(lambda: get_voters(b) == {"a", "b"} and not b.has(vip))

        b.vipctl("takeover", "a")
        assert pair.wait_held(vip) == [b]


@pytest.mark.release
def test_the_leader_takes_over_when_a_failed_arbiter_returns():
    with Pair("shared-folder", profile=CALM) as pair:
        leader = pair.form().leader()
        vip = add_vip_on(pair, 0, leader)
        marker = pair.shared_folder / "vipd-arbiter"
        marker.unlink()
        pair.power_off(pair.other(leader))
        wait_until(lambda: not leader.has(vip), "the lease ends")
        marker.touch()
        assert pair.wait_held(vip) == [leader]


def owes_claim(node):
    return '"takeover-unrecorded"' in node.vipctl_raw("doctor", "-o", "json").stdout


def take_over_without_arbiter(pair, *others):
    a, b = pair
    (pair.shared_folder / "vipd-arbiter").unlink()
    pair.power_off(a)
    wait_for_status(b, "is the directory mounted?")
    b.vipctl("takeover", "a", *others)


@pytest.mark.release
def test_a_persons_takeover_is_recorded_when_the_arbiter_returns():
    with Pair("shared-folder", profile=CALM) as pair:
        a, b = pair.form()
        take_over_without_arbiter(pair)
        b.vipctl("settings", "set", "arbiter=none")  # a would still query the folder.
        b.restart("kill")
        (pair.shared_folder / "vipd-arbiter").touch()
        wait_until(lambda: any("trial" not in path.name for path in pair.shared_folder.glob("*-[0-9]*")), "b claims the lock")
        wait_until(lambda: not owes_claim(b), "doctor reports no owed claim", every=0.1)

        pair.block(["a"], ["b"])
        pair.power_on(a)
        wait_for_status(a, "the arbiter shared-folder refuses the takeover")


@pytest.mark.release
def test_a_takeover_that_names_a_third_node_is_recorded_too():
    with Pair("shared-folder", profile=CALM) as pair:
        a, b = pair.form()
        a.vipctl("node", "add", "c", UNSTARTED)
        take_over_without_arbiter(pair, "c")
        assert owes_claim(b)
        (pair.shared_folder / "vipd-arbiter").touch()
        wait_until(lambda: not owes_claim(b), "doctor reports no owed claim", every=0.1)


@pytest.mark.release
def test_doctor_reports_an_owed_claim_until_the_other_node_is_back():
    with Pair("shared-folder", profile=CALM) as pair:
        a, b = pair.form()
        take_over_without_arbiter(pair)
        assert owes_claim(b)
        b.restart()
        wait_until(lambda: owes_claim(b), "doctor reports the owed claim", every=0.1)
        pair.power_on(a)
        pair.wait_paired()
        wait_until(lambda: not owes_claim(b), "doctor reports no owed claim", every=0.1)


def test_the_gateway_arbiter_needs_a_common_gateway():
    with Pair("gateway") as pair:
        a, b = pair.form()
        b.exec("ip", "route", "del", "default")
        wait_for_status(a, "have no gateway in common")
        assert a.vipctl("status")["survives"] is False


def test_the_setting_is_part_of_the_document():
    with Pair("gateway") as pair:
        a, _ = pair.form()
        assert "arbiter: gateway" in a.vipctl_raw("export").stdout
        assert a.vipctl_raw("settings", "set", "arbiter=/bin/true").returncode != DONE
        a.vipctl("settings", "set", "arbiter=none")
        assert a.vipctl("settings")["arbiter"] == ""
        assert "arbiter: none" in a.vipctl_raw("export").stdout


# ---------------------------------------------------------------- A wrong word


def test_after_a_split_brain_one_node_yields_and_saves_its_changes():
    with Pair() as pair:
        a, b = pair.form()
        shared, of_a, of_b = (pair.vip4(number) for number in range(3))
        pair.add_vip(shared)
        pair.block(["a"], ["b"], everything=True)
        for node, vip in ((b, of_b), (a, of_a)):  # The later change wins.
            wait_for_status(node, "has no quorum")
            node.vipctl("takeover", pair.other(node).name, "--force")
            node.vipctl("vip", "add", vip)

        pair.heal()
        wait_until(lambda: not b.running, "b ends")
        assert b.process.returncode == 1
        (saved,) = b.data.glob("split-brain-*.yaml")
        assert of_b.split("/")[0] in saved.read_text()
        assert of_b.split("/")[0] in a.vipctl_raw("diff", "-f", saved).stdout

        b.start()
        pair.wait_paired()
        assert {row["address"] for row in b.rows("vip", "list")} == {shared, of_a}
        assert get_event_kinds(b).count("split-brain") == 1
        with pair.witness(shared) as witness:
            pair.move(shared, b)
            assert pair.wait_served(witness, shared) is b
