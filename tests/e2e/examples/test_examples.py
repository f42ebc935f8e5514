"""Each example ends well, shows what it promises, and leaves nothing behind, also when it is interrupted at any of its steps."""

import pathlib
import random
import re
import signal

import pytest

from cluster import CALM, TOP, VIPCTL, VIPD, run, wait_until
from seeds import RUN_SEED
from tour import EXAMPLES, Tour

# What a tour must say, besides ending well; it checks itself what it claims.
SAYS = {
    "active-active": ["Node b now also serves the shop. The outage lasted", "The shop is back on node a",
                      "the VIP is pinned to another node", "The mail group is on node a. The outage lasted"],
    "bgp": ["the nodes have AS 65100", "The VIP has moved. The outage lasted"],
    "dual-stack": ["Both VIPs moved from", "ms for IPv4 and", "IPv4: ", "after the other VIP had left that node: 0"],
    "from-keepalived": ["sent to a: a response to a request sent to b: b", "now holds the VIP. The outage lasted",
                        "because it has a quorum together with the witness", "move web b > a placement rule"],
    "haproxy": ["of the health check; no node failed. The outage lasted", "web is still on", "although its check fails",
                "where the check passes. The outage lasted", "a required check fails"],
    "load-balancer": ["New connections go to s2 and s3", "24 of 24 downloads completed, each over its original connection",
                      "can now be switched off"],
    "pair": ["Both nodes were rebooted. The longest time between two answers was", "kept the VIP", "after the manual takeover",
             "took over automatically. The outage lasted", "is back and votes again",
             "holds the VIP. The longest time between two answers was"],
    "postgresql": ["from node a to node b. Nobody could write for", "from node b to node a. Nobody could write for",
                   "pg-failover on a: started PostgreSQL as a standby", "acknowledged rows, 0 are missing", "| streaming | sync"],
    "routers": ["gateway 10.0.0.254, name server 10.0.0.254", "default via fe80::1 dev eth0 proto ra",
                "20 of 20 NAT connections and 20 of 20 IPv6 connections survived the drain", "kept its IPv6 router through the drain",
                "20 of 20 NAT connections and 20 of 20 IPv6 connections survived the power loss",
                "kept its IPv6 router through the power loss", "has fetched all 40 connections"],
    "three-nodes": ["nothing to change", "took over the VIP web. The outage lasted", "has no quorum",
                    "The longest time between two answers was", "done: 3 nodes", "applied and in effect", "every VIP is held again"],
    "two-nodes-witness": ["now holds all VIPs. The outage lasted", "it is a witness: it votes and never holds a VIP",
                          "has no quorum", "The witness never held a VIP"],
    "unit": ["stopped the shop before", "suspending shop.service", "without the daemon's help", "because its unit failed"],
}  # fmt: skip
TOURS = sorted(SAYS)
LONG = ["load-balancer", "postgresql"]  # whose pages let readers begin what goes on for long: a server's drain, a switch of databases
ELSEWHERE = ["container", "kubernetes", "monitoring", "patroni"]  # test_container.py and so on
# A router that loses its lease on a busy machine also loses the connections that it has masqueraded.
# A node of a pair that loses its lease while the other node is off does not get it back.
# A unit is stopped when its node loses the lease.
# A standby of PostgreSQL promotes itself when the primary's node loses the lease.
ENVIRONMENTS = {example: {"TOUR_TIMING": CALM} for example in ("routers", "pair", "unit", "postgresql")}
# These type a move, a drain or `doctor`, which fail while a stall has a node fenced. test_two_at_a_time runs them with their own timing.
NEED_ALL_NODES = ["active-active", "bgp", "dual-stack", "haproxy", "load-balancer", "three-nodes", "two-nodes-witness"]


def text_of(tour):
    return " ".join(tour.text.split())


def type_what_the_page_says(tour):
    """Each command of "What to try", on the first node of a tour that runs on: it is done, or refused where the page says so."""
    netns, shell = re.search(r"sudo ip netns exec (\S+) bash --rcfile (\S+)", tour.text).groups()
    block = (EXAMPLES / tour.example / "README.md").read_text().split("## What to try")[1].split("```")[1]

    def type_command(command):
        return run("ip", "netns", "exec", netns, "bash", "-c", f". {shell}; set -e; {command}", check=False)

    if "vipctl doctor" in block:
        wait_until(lambda: type_command("vipctl doctor").returncode == 0, "the node that the tour started last has settled")
    for line in block.strip().splitlines():
        command, _, comment = line.partition("  #")
        if "on the client" in comment or "your own file" in comment:
            continue
        done = type_command(command)
        assert (done.returncode == 0) != ("refused" in comment), f"{line}: exit {done.returncode}\n{done.stdout}{done.stderr}"


def check_to_its_end(whole):
    assert whole.end() == 0, whole.text
    try:
        for words in SAYS[whole.example]:
            assert words in text_of(whole), whole.text
        assert not re.search(r"\S.{100,}", whole.text.split("The cluster is still running")[0]), "a line that no terminal shows whole"
        if whole.example not in LONG:
            type_what_the_page_says(whole)
    finally:
        whole.clean()
    whole.assert_gone()


@pytest.mark.in_ci("haproxy", "routers")  # Other tests in CI cover what the other tours show.
@pytest.mark.parametrize("example", TOURS)
def test_an_example_shows_what_it_promises(example, say):
    environment = {"TOUR_TIMING": CALM} if example in NEED_ALL_NODES else ENVIRONMENTS.get(example, {})
    with Tour(example, "--keep", **environment) as whole:
        check_to_its_end(whole)
    outages = whole.figures(r"(?:outage lasted|could write for|between two \w+ was) (\d+) ms")
    say("; ".join(f"{ms} ms" for ms in outages))


@pytest.mark.release
@pytest.mark.parametrize("example", TOURS)
def test_two_at_a_time(example):
    """One goes on to its end, while another one of its kind is interrupted. Neither disturbs the other, and nothing stays of them."""
    steps = len(re.findall(r"^title ", (EXAMPLES / example / "run").read_text(), re.MULTILINE))
    rng = random.Random(f"{RUN_SEED}/{example}")
    step = min(rng.randint(4, steps) for _ in range(2))  # any, and more often an early one, which takes less time
    environment = ENVIRONMENTS.get(example, {})
    with Tour(example, "--keep", **environment) as whole, Tour(example, **environment) as interrupted:
        interrupted.read_until(rf"^{step}\. ")
        interrupted.signal(signal.SIGINT)
        assert interrupted.ended_by(signal.SIGINT), f"interrupted at step {step}\n{interrupted.text}"
        interrupted.assert_gone()
        check_to_its_end(whole)


def test_every_example_is_tested():
    assert sorted(p.parent.name for p in EXAMPLES.glob("*/run")) == sorted([*TOURS, "quickstart", *ELSEWHERE])


@pytest.mark.parametrize("file", sorted(EXAMPLES.glob("*/nodes/*.yaml")), ids=lambda p: f"{p.parts[-3]}/{p.name}")
def test_a_nodes_file_is_valid(file, tmp_path):
    key = tmp_path / "key"
    run(VIPCTL, "keygen", key)
    copy = tmp_path / file.name
    copy.write_text(file.read_text().replace("/etc/vipd/cluster.key", str(key)))
    run(VIPD, "--check", "-c", copy)


@pytest.mark.parametrize("example", [*TOURS, *ELSEWHERE])
def test_a_reader_finds_the_way(example):
    readme = (EXAMPLES / example / "README.md").read_text()
    for part in ("## What it shows", "## What to try", "## On real machines"):
        assert part in readme
    assert len(readme.splitlines()) <= 80, "longer than a page"
    assert f"cluster-examples/{example}" in (TOP / "docs/start/examples.md").read_text()
    for target in re.findall(r"\]\(([^)#]+)", readme):
        assert (EXAMPLES / example / pathlib.Path(target)).exists(), target
