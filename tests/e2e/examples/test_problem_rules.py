"""Tests that the shipped Prometheus rules report every cause that a notification reports, with the same urgency."""

import json
import re
import shutil

import pytest
from cluster import TOP, run

RULES = TOP / "cluster-examples/monitoring/vipd.rules.yml"
URGENCY = {"critical": "page", "warning": "ticket"}
LATENESS_MAX_MIN = 5  # A rule may fire so much later than a notification is sent.

# These causes have a rule of their own. Each row has that rule, the series that it reads, and the causes.
OWN_RULES = [
    ("VipOutage", {"vipd_vip_outage": 1}, "vip-unheld vip-move-overdue vip-not-serving vip-unreachable"),
    ("VipdNoMajority", {"vipd_quorum": 0}, "no-quorum not-acknowledged"),
    ("VipdNodeDown", {"vipd_quorum": 1, "vipd_node_up": 0}, "node-down node-stopped"),
    ("VipdCheckFails", {"vipd_check_up": 0}, "check-failing"),
    ("VipdPortFails", {"vipd_vip_port_ready": 0}, "port-failing"),
    ("VipdRoleMissing", {"vipd_check_role_holders": 0}, "role-missing"),
    ("VipdRoleSplit", {"vipd_check_role_holders": 2}, "role-duplicated"),
    ("VipdRoleSplit", {"vipd_service_role_holders": 2}, "backend-role-duplicated"),
    ("VipdBackendDown", {"vipd_backend_up": 0}, "backend-failing"),
    ("VipdServiceDown", {"vipd_service_up": 0}, "backends-failing"),
]
RELEASED_URGENCY = {"role-missing": "page"}  # This rule was released as more urgent than the notification.


def list_notified_causes():
    """Yields (cause, alert, severity, delay in whole minutes) from the table that is generated from problem_catalogue.h."""
    page = (TOP / "docs/reference/messages.md").read_text()
    table = page.partition("<!-- table: alerts -->")[2].partition("<!-- end -->")[0]
    for row in table.strip().splitlines()[2:]:
        alert, severity, causes, delay = (cell.strip(" `") for cell in row.strip("|").split("|"))
        for cause in re.findall(r"[\w-]+", causes):
            yield cause, alert, severity, int(delay.split()[0]) if delay.endswith("min") else 0


def make_check(cause, minute, expected):
    query = f'count by (alertname, severity) (ALERTS{{alertstate="firing", cluster="{cause}"}})'
    return {"expr": query, "eval_time": f"{minute}m", "exp_samples": [{"labels": labels, "value": 1} for labels in expected]}


@pytest.mark.skipif(not shutil.which("promtool"), reason="no Prometheus here: tests/install monitoring")
def test_each_notified_cause_fires_one_rule(tmp_path):
    """Each cause gets a cluster of its name, which has that problem from the start."""
    own_rules = {cause: (rule, values) for rule, values, causes in OWN_RULES for cause in causes.split()}
    notified = list(list_notified_causes())
    assert {*own_rules, "disk-full", "address-conflict"} <= {cause for cause, *_ in notified}

    series, checks = [], []
    for cause, alert, severity, delay_min in notified:
        rule, values = own_rules.get(cause, ("VipdProblem", {}))
        series += [{"series": f'{name}{{cluster="{cause}"}}', "values": f"{value}x70"} for name, value in values.items()]
        if alert != "VipdNoQuorum":  # No leader counts these causes.
            series.append({"series": f'vipd_problems{{cluster="{cause}", cause="{cause}", severity="{severity}"}}', "values": "1x70"})
        urgency = RELEASED_URGENCY.get(cause, URGENCY[severity])
        if delay_min > 0:
            checks.append(make_check(cause, delay_min - 1, []))
        expected = [f'{{alertname="{rule}", severity="{urgency}"}}']
        checks.append(make_check(cause, delay_min + LATENESS_MAX_MIN, expected))

    test = {"interval": "1m", "input_series": series, "promql_expr_test": checks}
    (tmp_path / "causes.yml").write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": [test]}))
    run("promtool", "test", "rules", tmp_path / "causes.yml")


def test_the_page_for_an_outage_silences_every_rule_for_its_cause():
    """The other pages are for faults that an outage does not imply, or that no leader can report."""
    independent = {"VipHeldTwice", "VipdRoleSplit", "VipdNoMajority", "VipdNoLeader", "VipdClusterSilent", "VipDownWithoutQuorum"}
    pages = {rule.split()[0] for rule in RULES.read_text().split("- alert: ")[1:] if "{severity: page}" in rule}
    inhibited = re.search(r'alertname =~ "(.*)"', RULES.with_name("alertmanager.yml").read_text())[1].split("|")
    assert pages == {"VipOutage", *inhibited, *independent}
