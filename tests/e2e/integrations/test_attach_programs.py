"""Tests the programs hcloud and aws-route without a daemon. They run in a node's namespace, against the
imitations in providers.py."""

import importlib.machinery
import importlib.util
import sys
import types

import kernel
import pytest
from cluster import run
from providers import HOURLY_LIMIT, VIP, Cloud, aws_error, hetzner_error

VERIFY_INTERVAL_S = 30
AWS_KEY = "key=KEY\nsecret=SECRET\n"
RATE_LIMIT = hetzner_error(429, "rate_limit_exceeded", "limit of 3600 requests per hour reached")


@pytest.fixture(scope="module")
def hosts():
    with Cloud(5) as made:
        yield made


@pytest.fixture
def cloud(hosts):
    hosts.reset_provider()
    return hosts


def run_program(node, program, event="attach", address=VIP, reason="crash"):
    variables = {"EVENT": event, "ADDRESS": address, "NODE": node.name, "REASON": reason}
    environment = [f"VIPD_{name}={value}" for name, value in variables.items()]
    done = run("ip", "netns", "exec", node.netns, "env", "-i", *environment, node.folder / "hooks.d" / program, check=False)
    assert "Traceback" not in done.stderr and done.stderr.count("\n") == (done.returncode != 0), done.stderr
    return done


def run_successfully(*args, **kwargs):
    """Returns the program's output."""
    done = run_program(*args, **kwargs)
    assert done.returncode == 0, done.stderr
    return done.stdout


def load_hcloud_with_clock(node, clock):
    loader = importlib.machinery.SourceFileLoader("hcloud", str(node.folder / "hooks.d" / "hcloud"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("hcloud", loader))
    loader.exec_module(module)
    module.time = clock
    return module


@pytest.mark.parametrize("n_nodes", [3, 5])
def test_100_floating_ips_at_rest_use_less_than_a_tenth_of_the_rate_limit(cloud, monkeypatch, n_nodes):
    """The program's own code verifies each address every 30 s, for 20 minutes of simulated time."""
    duration_s = 1200
    addresses = [f"203.0.113.{i}" for i in range(1, 101)]
    cloud.hetzner.floating_ips = addresses
    cloud.at.update({address: cloud.names[i % n_nodes] for i, address in enumerate(addresses)})

    def verify_repeatedly(node):
        clock = types.SimpleNamespace(now=0)
        clock.monotonic = lambda: clock.now
        hcloud = load_hcloud_with_clock(node, clock)
        own_addresses = [address for address in addresses if cloud.at[address] == node.name]
        for i in range(len(own_addresses) * duration_s // VERIFY_INTERVAL_S):
            clock.now = hcloud.STARTED = i * VERIFY_INTERVAL_S / len(own_addresses)
            monkeypatch.setenv("VIPD_ADDRESS", own_addresses[i % len(own_addresses)])
            hcloud.main()

    monkeypatch.setenv("VIPD_EVENT", "verify")
    monkeypatch.setenv("no_proxy", "*")
    for node in cloud.nodes[:n_nodes]:
        monkeypatch.setenv("VIPD_NODE", node.name)
        monkeypatch.setattr(sys, "argv", [str(node.folder / "hooks.d" / "hcloud")])
        kernel.inside(node.netns, lambda: verify_repeatedly(node))
    requests_per_hour = len(cloud.requests) * 3600 / duration_s
    assert HOURLY_LIMIT / 40 < requests_per_hour < HOURLY_LIMIT / 10


def test_hcloud_does_not_repair_by_an_old_list(cloud):
    cloud.hetzner.floating_ips = [f"203.0.113.{i}" for i in range(1, 101)]
    cloud.at.update({VIP: "b", "203.0.113.100": "a"})
    run_successfully(cloud["a"], "hcloud", "verify", "203.0.113.100")
    cloud.at[VIP] = "a"
    assert run_successfully(cloud["a"], "hcloud", "verify") == "" and not cloud.hetzner.actions


def test_hcloud_verifies_by_a_new_list_after_a_move(cloud):
    cloud.hetzner.floating_ips = [f"203.0.113.{i}" for i in range(1, 101)]
    cloud.at.update({VIP: "a", "203.0.113.6": "b"})
    run_successfully(cloud["a"], "hcloud")
    cloud.at[VIP] = "b"
    assert run_successfully(cloud["a"], "hcloud", "verify").startswith("repaired") and cloud.at[VIP] == "a"


def test_hcloud_waits_while_another_action_locks_the_address(cloud):
    cloud.hetzner.n_locked_replies = 2
    run_successfully(cloud["a"], "hcloud")
    assert cloud.at[VIP] == "a"


@pytest.mark.parametrize("holder", ["a", "b"])
def test_hcloud_handles_the_error_that_the_address_is_assigned(cloud, holder):
    cloud.hetzner.needs_unassign = True
    cloud.at[VIP] = holder
    run_successfully(cloud["a"], "hcloud")
    assert cloud.at[VIP] == "a"
    assert any(path.endswith("/unassign") for _, _, path in cloud.requests) == (holder == "b")


def test_hcloud_assigns_the_network_of_an_ipv6_address(cloud):
    run_successfully(cloud["b"], "hcloud", address="2001:db8::5")
    assert cloud.at == {"2001:db8::/64": "b"}


def test_only_failovers_wait_for_the_rate_limit(cloud):
    cloud.next_replies = [RATE_LIMIT] * 3
    assert "limit of 3600 requests" in run_program(cloud["a"], "hcloud", reason="drain").stderr
    assert "limit of 3600 requests" in run_program(cloud["a"], "hcloud", "verify").stderr
    assert len(cloud.requests) == 1
    run_successfully(cloud["a"], "hcloud")
    assert cloud.at[VIP] == "a"


def test_verifications_leave_the_last_requests_to_moves(cloud):
    cloud.hetzner.remaining = 100
    run_successfully(cloud["a"], "hcloud")
    cloud.requests.clear()
    assert "only 100 of 3600 requests left" in run_program(cloud["a"], "hcloud", "verify").stderr
    assert not cloud.requests


@pytest.mark.parametrize("program,settings", [("hcloud", "token=secret\n"), ("aws-route", f"table=rtb-1\n{AWS_KEY}")])
def test_program_works_without_its_cache_and_with_loosely_written_settings(cloud, program, settings):
    loose_settings = f"cache=/dev/null/none\n{settings}".replace("=", " = ").replace("\n", "\r\n")
    configure = cloud.configure_hcloud if program == "hcloud" else cloud.configure_aws_route
    configure(cloud["a"], loose_settings)
    run_successfully(cloud["a"], program)
    assert cloud.at[VIP] == "a" and run_successfully(cloud["a"], program, "verify") == ""


@pytest.mark.parametrize(
    "program,reply,message",
    [
        ("hcloud", hetzner_error(403, "token_readonly", "not allowed because token is readonly"), "token is readonly"),
        ("hcloud", (502, "<html>Bad Gateway<br></html>"), "HTTP status 502"),
        ("hcloud", (302, ""), "HTTP status 302"),
        ("hcloud", (200, {}), "not as expected"),
        ("hcloud", (200, {"servers": []}), "has no server a"),
        ("aws-route", aws_error("UnauthorizedOperation", "You are not authorized to do this", 403), "You are not authorized"),
        ("aws-route", (502, "<html>Bad Gateway<br></html>"), "HTTP status 502"),
        ("aws-route", (200, "<html>Please log in</html>"), "HTTP status 200"),
    ],
)
def test_error_of_the_provider_is_one_sentence(cloud, program, reply, message):
    cloud.next_replies = [reply]
    assert message in run_program(cloud["a"], program).stderr


@pytest.mark.parametrize("program", ["hcloud", "aws-route"])
def test_dry_run_asks_the_api_and_changes_nothing(cloud, program):
    run_successfully(cloud["a"], program)
    run_successfully(cloud["b"], program, "dry-run", reason="planned")
    assert cloud.at[VIP] == "a"
    cloud.unserved = {"b"}
    assert "503" in run_program(cloud["b"], program, "dry-run", reason="planned").stderr


def test_dry_run_of_aws_route_finds_a_missing_permission(cloud):
    cloud.aws.is_read_only = True
    assert "UnauthorizedOperation" in run_program(cloud["b"], "aws-route", "dry-run").stderr


def test_missing_setting_is_named(cloud):
    cloud.configure_hcloud(cloud["a"], "")
    cloud.configure_aws_route(cloud["a"], "table=rtb-1\nkey=KEY\n")
    assert "has no line token=" in run_program(cloud["a"], "hcloud").stderr
    assert "has no line secret=" in run_program(cloud["a"], "aws-route").stderr
    assert not cloud.requests


@pytest.mark.parametrize("address", [VIP, "2001:db8::5"])
def test_aws_route_writes_and_repairs_several_tables(cloud, address):
    cloud.configure_aws_route(cloud["a"], f"table=rtb-1, rtb-2\ninstance=i-a\n{AWS_KEY}")
    cloud.aws.tables["rtb-2"][address] = "b"
    run_successfully(cloud["a"], "aws-route", address=address)
    assert cloud.aws.tables == {"rtb-1": {address: "a"}, "rtb-2": {address: "a"}}
    assert run_successfully(cloud["a"], "aws-route", "verify", address) == ""

    cloud.aws.tables["rtb-2"][address] = "b"
    assert run_successfully(cloud["a"], "aws-route", "verify", address).startswith("repaired")
    assert cloud.aws.tables["rtb-2"] == {address: "a"}


def test_aws_route_does_not_trust_an_old_reply(cloud):
    cloud.at[VIP] = "b"
    cloud.aws.stale_tables = {"rtb-1": {VIP: "a"}}
    run_successfully(cloud["a"], "aws-route")
    assert cloud.at[VIP] == "a"

    run_successfully(cloud["b"], "aws-route")
    assert run_successfully(cloud["b"], "aws-route", "verify") == "", "an old reply is reported as a repair"
    assert cloud.at[VIP] == "b"


def test_aws_route_names_the_interface_of_an_instance_that_has_two(cloud):
    cloud.aws.has_two_interfaces = True
    error = run_program(cloud["a"], "aws-route").stderr
    assert "multiple interfaces" in error and "interface=" in error
    cloud.configure_aws_route(cloud["a"], f"table=rtb-1\ninterface=eni-a\n{AWS_KEY}")
    run_successfully(cloud["a"], "aws-route")
    assert cloud.at[VIP] == "a"


def test_aws_route_uses_the_role_and_the_interface_of_the_instance(cloud):
    cloud.aws.has_two_interfaces = True
    cloud.configure_aws_route(cloud["b"], "table=rtb-1\n")
    run_successfully(cloud["b"], "aws-route")
    assert cloud.at[VIP] == "b"
    cloud.aws.has_role = False
    assert "no IAM role" in run_program(cloud["b"], "aws-route").stderr


def test_aws_route_repeats_a_throttled_request(cloud):
    cloud.next_replies = [aws_error("RequestLimitExceeded", "Request limit exceeded", 503)] * 2
    run_successfully(cloud["a"], "aws-route")
    assert cloud.at[VIP] == "a"
