"""Tests that `status` and the messages say one fault once."""

import json

import pytest

from cluster import CALM, Cluster
from outage_stories import OutageStage
from receivers import WEB, run_inbox
from role_programs import install_role_programs, set_answer
from waits import after, eventually, stays

# Each fault has its story, the cause of its one problem, and the names of the alerts in its one page.
FAULTS = {
    "a server stops on a standby": ("stop_server b web", "check-failing", []),
    "a server stops everywhere": ("stop_server abc web", "check-failing", ["VipdVipNotServing"]),
    "a server without a check stops": ("vipctl vip set web --require none --force; stop_server c web", "vip-not-serving",
                                       ["VipdVipNotServing"]),
    "all backends fail": ("vipctl service add shop --allow all --vip web --port 80 --to 10.77.0.250:9 --force", "backends-failing",
                          ["VipdServiceDown", "VipdVipNotServing"]),
    "a node dies": ("cut_power c", "node-down", []),
    "the quorum is lost": ("cut_power bc", "no-quorum", ["VipdNoQuorum"]),
}  # fmt: skip
LAST_ALERT_S = 20  # A failing port has been found, and has had its delay, by then.


@pytest.mark.release
@pytest.mark.parametrize(("story", "cause", "alerts"), FAULTS.values(), ids=FAULTS)
def test_a_common_fault_is_one_problem_and_at_most_one_page(story, cause, alerts):
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a = cluster["a"]

        def list_shown_causes():
            return [problem["cause"] for problem in a.vipctl("status")["problems"] if not problem.get("duplicate")]

        def list_pages():
            messages = {each["id"]: each for each in (json.loads(row["body"]) for row in received("http"))}
            pages = [each for each in messages.values() if each["severity"] == "critical"]
            labels = [[alert["labels"] for alert in page["alerts"]] for page in pages]
            return [sorted(each["alertname"] for each in page if each["severity"] == "critical") for page in labels]

        with OutageStage(cluster, {"web": ["--prefer", "c"]}).serve_clients() as stage:
            eventually(lambda: [row["state"] for row in a.vipctl("vip", "show", "web")["readiness"]], ["works"] * 3)
            eventually(lambda: cluster.owner(cluster.vip4(0)).name, "c")
            a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
            stage.play(story)
            eventually(list_shown_causes, [cause])
            eventually(lambda: received("http"))
            eventually(list_pages, [alerts] if alerts else [])
            stays(lambda: (list_shown_causes(), len(list_pages())), ([cause], len(alerts[:1])), until=after(LAST_ALERT_S), every=1)
            print(a.vipctl_raw("status").stdout, *(json.loads(row["body"])["text"] for row in received("http")), sep="\n")
            assert received("http", "port-failing") == []


@pytest.mark.release
def test_a_dead_primary_is_one_problem_and_hides_no_other():
    with Cluster(3, CALM) as cluster:
        a, _, c = cluster
        install_role_programs(cluster, "a")

        def list_shown_causes():
            return {problem["cause"] for problem in a.vipctl("status")["problems"] if not problem.get("duplicate")}

        with run_inbox(cluster.start().wait_formed()) as received:
            a.vipctl("check", "add", "primary", "--exec", "primary", "--role", "--rise", "1", "--every", "1s")
            cluster.add_vip(cluster.vip4(0), "--name", "db", "--require", "primary")
            cluster.add_vip(cluster.vip6(0), "--name", "db6", "--require", "primary")
            cluster.add_vip(cluster.vip4(1), "--name", "web", "--nodes", "c")
            a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")

            set_answer(a, "down")
            moves = eventually(lambda: received("http", "VipdMoved"))
            assert "nobody" not in json.loads(moves[0]["body"])["text"]
            eventually(list_shown_causes, {"role-missing"})
            assert "UNHELD" not in a.vipctl_raw("status").stdout

            c.kill()
            eventually(list_shown_causes, lambda causes: {"role-missing", "node-down", "vip-unheld"} <= causes)
            eventually(lambda: "UNHELD" in a.vipctl_raw("status").stdout, True)
