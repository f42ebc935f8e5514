"""Tests VIPs with --attach, for which a program notifies the cloud provider of the node that owns the
VIP. The fake provider is an HTTP server in the namespace of the nodes' gateway, and routes the VIP to
the node that the program has named."""

import pathlib

import pytest
from cluster import CALM, UNSAFE, USAGE, wait_until
from providers import VIP, Cloud
from reported import get_placement_causes
from waits import stays

SUCCEEDS_ONLY_ON_C = '#!/bin/sh\necho "$VIPD_EVENT" >>%s/picky\n[ $VIPD_NODE = c ] || { echo no such luck; exit 3; }\n'


@pytest.fixture(scope="module")
def cloud():
    with Cloud(3, profile=CALM) as made:
        made.start().wait_formed()
        yield made


@pytest.fixture
def empty_cloud(cloud):
    names = [row["name"] for row in cloud.any().rows("vip", "list")]
    if names:
        cloud.any().vipctl("vip", "del", *names, "--wait")
    cloud.reset_provider()
    return cloud


@pytest.mark.in_ci("hcloud")
@pytest.mark.parametrize("program", ["hcloud", "aws-route"])
def test_provider_routes_the_vip_to_its_owner(empty_cloud, program):
    """The provider must switch the route only after the previous owner has released the VIP."""
    any_node = empty_cloud.any()
    any_node.vipctl("vip", "add", VIP, "--name", "web", "--attach", program, "--wait")
    first = empty_cloud.wait_held("web")[0].name
    assert empty_cloud.at[VIP] == first and empty_cloud.answers_ping()
    row = empty_cloud.vip("web")
    assert row["attach"] == program and row["address"] == f"{VIP}/32" and row["dev"] == "eth0"
    other = next(node.name for node in empty_cloud if node.name != first)
    any_node.vipctl("vip", "move", "web", "--to", other, "--wait")
    assert empty_cloud.at[VIP] == other and empty_cloud.answers_ping()
    empty_cloud[other].kill()
    third = empty_cloud.wait_held("web", but=[other])[0].name
    assert empty_cloud.at[VIP] == third and empty_cloud.answers_ping()
    empty_cloud[other].start()
    empty_cloud.wait_formed()
    assert not empty_cloud.had


def test_wrong_attachment_at_the_provider_is_repaired(empty_cloud):
    empty_cloud.any().vipctl("vip", "add", VIP, "--name", "web", "--attach", "hcloud", "--wait")
    owner = empty_cloud.wait_held("web")[0].name
    empty_cloud.at[VIP] = next(node.name for node in empty_cloud if node.name != owner)
    wait_until(lambda: empty_cloud.at[VIP] == owner, "the provider was told again")
    assert empty_cloud.wait_held("web")[0].name == owner


def test_vip_moves_to_another_node_after_three_failed_attachments(empty_cloud):
    for node in empty_cloud:
        empty_cloud.install_program(node, "picky", SUCCEEDS_ONLY_ON_C % node.folder)
    empty_cloud.any().vipctl("vip", "add", VIP, "--name", "web", "--attach", "picky", "--prefer", "a=100,b=50")
    row = wait_until(lambda: (row := empty_cloud.vip("web"))["state"] == "attaching" and row, "it is attaching")
    stays(lambda: "picky" in row["why"] and not empty_cloud["a"].has(VIP))
    assert empty_cloud.wait_held("web")[0].name == "c"
    assert [(empty_cloud["a"].folder / "picky").read_text(), (empty_cloud["b"].folder / "picky").read_text()] == ["attach\n" * 3] * 2
    assert "program picky, which makes the provider route VIP web to a, fails" in run_vipctl_unwrapped(empty_cloud["a"], "events")
    assert get_placement_causes(empty_cloud["a"], "web")["a"] == "attach-failed"
    assert "exit 3: no such luck" in run_vipctl_unwrapped(empty_cloud["a"], "doctor")


def run_vipctl_unwrapped(node, *command):
    """Returns the output of a vipctl command as a single line, because vipctl wraps long lines."""
    return " ".join(node.vipctl_raw(*command).stdout.split())


def install_world_writable_program(node):
    path = node.folder / "hooks.d" / "bad"
    path.write_text("#!/bin/sh\n")
    path.chmod(0o777)


def install_failing_program(node):
    Cloud.install_program(node, "bad", "#!/bin/sh\necho no such luck\nexit 3\n")


@pytest.mark.release
@pytest.mark.parametrize("make,why", [(None, "it cannot be executed"), (install_world_writable_program, "it cannot be executed"),
                                      (install_failing_program, "exit code 3")])
def test_broken_attach_program_is_reported(empty_cloud, make, why):
    for node in empty_cloud:
        (node.folder / "hooks.d" / "bad").unlink(missing_ok=True)
        if make is not None:
            make(node)
    empty_cloud.any().vipctl("vip", "add", VIP, "--name", "web", "--attach", "bad")
    wait_until(lambda: why in empty_cloud.vip("web").get("why", "") and "a, b, c" in empty_cloud.vip("web")["why"],
               "all have tried")
    owner = empty_cloud[empty_cloud.vip("web")["owner"]]
    stays(lambda: empty_cloud.vip("web")["state"] == "unheld" and not any(node.has(VIP) for node in empty_cloud))
    for command in (["status"], ["explain", "vip", "web"], ["doctor"]):
        shown = run_vipctl_unwrapped(owner, *command)
        assert "program bad" in shown and why in shown, shown


def test_attach_program_is_killed_when_the_lease_ends(empty_cloud):
    """An attach program that outlived its node's lease would give the provider outdated information."""
    for node in empty_cloud:
        Cloud.install_program(node, "slow", f"#!/bin/sh\necho $$ >{node.folder}/slow\n[ $VIPD_NODE = a ] && exec sleep 1000\nexit 0\n")
    empty_cloud.any().vipctl("vip", "add", VIP, "--name", "web", "--attach", "slow", "--prefer", "a=100")
    note = empty_cloud["a"].folder / "slow"
    wait_until(lambda: note.exists() and note.read_text().strip(), "it runs")
    process = pathlib.Path("/proc") / note.read_text().strip()
    empty_cloud.isolate("a")
    try:
        wait_until(lambda: not process.exists(), "it was killed")
        empty_cloud.wait_held("web", but=["a"])
    finally:
        empty_cloud.heal()
    empty_cloud.wait_formed()


def test_invalid_or_missing_attach_option_is_rejected(empty_cloud):
    done = empty_cloud["a"].vipctl_raw("vip", "add", VIP, "--attach", "../evil")
    assert done.returncode == USAGE and "../evil" in done.stderr
    done = empty_cloud["a"].vipctl_raw("vip", "add", VIP)
    assert done.returncode == UNSAFE and "--attach" in done.stderr
