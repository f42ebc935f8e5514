"""Tests cluster-examples/monitoring: its alert rules behave as described, and every dashboard panel and
alert rule finds data in a real cluster."""

import json
import math
import re
import shutil
import urllib.parse

import pytest
from cluster import TOP, run, wait_until
from tour import Tour

HERE = TOP / "cluster-examples/monitoring"
PAGE = (TOP / "docs/repair/alerts.md").read_text()
RULES = (HERE / "vipd.rules.yml").read_text()
EXPECTED_OUTPUT = ["vip=\"web\"} => 1", "VipMovedUnplanned", 'alertname="VipdNodeDown"', "needs attention"]
VARIABLES = {"$cluster": ".*", "$vip": ".*", "$__rate_interval": "1m", "$__interval": "5s", "$__range": "5m"}
ROLE_METRICS = {"vipd_check_role_holders", "vipd_service_role_holders"}  # The example has no role; other tests read these.
BGP_METRICS = {"vipd_bgp_session_up", "vipd_bgp_session_faulty"}  # The example has no BGP; test_bgp_hosts.py tests these.
UNIT_METRICS = {"vipd_vip_unit_failed"}  # The example has no systemd unit; test_units.py tests this.
PORT_METRICS = {"vipd_vip_port_ready"}  # No client uses the VIPs of the example; test_broken_standby.py tests this.
installed = pytest.mark.skipif(not shutil.which("promtool"), reason="no Prometheus here: tests/install monitoring")


def list_panel_queries():
    """Yields the title and the query of each dashboard panel, with Grafana's variables substituted."""
    for panel in json.loads((HERE / "dashboard.json").read_text())["panels"]:
        for target in panel.get("targets", []):
            text = target["expr"]
            for name, value in VARIABLES.items():
                text = text.replace(name, value)
            assert "$" not in text, text
            yield panel["title"], text


@installed
def test_alert_rules_pass_promtool():
    run("promtool", "check", "rules", HERE / "vipd.rules.yml")
    run("promtool", "check", "config", "--syntax-only", HERE / "prometheus.yml")
    run("promtool", "test", "rules", TOP / "tests/e2e/examples/alerts.yml", TOP / "tests/e2e/examples/alerts_5s.yml")


def test_every_alert_and_metric_is_documented():
    alerts = re.findall(r"alert: (\w+)", RULES)
    assert re.findall(r"^\| `(Vip\w+)`", PAGE, re.MULTILINE) == alerts
    assert set(alerts) <= set(re.findall(r"Vip\w+", (TOP / "tests/e2e/examples/alerts.yml").read_text())), "an alert is not tested"
    asked = set(re.findall(r"\bvipd_[a-z_]+", RULES + (HERE / "dashboard.json").read_text()))
    documented = set(re.findall(r"`(vipd_[a-z_]+)", (TOP / "docs/reference/metrics.md").read_text()))
    assert {re.sub("_bucket$", "", name) for name in asked} <= documented


def request_prometheus_api(tour, questions):
    """Requests several API paths from the example's Prometheus with one curl process, and returns the data of each response."""
    urls = [f"http://127.0.0.1:9090/api/v1/{question}" for question in questions]
    lines = run("ip", "netns", "exec", f"{tour.tag}-monitor", "curl", "-s", "-w", "\\n", *urls).stdout.splitlines()
    answers = [json.loads(line) for line in lines if line]
    assert len(answers) == len(urls) and all(answer["status"] == "success" for answer in answers), answers
    return [answer["data"] for answer in answers]


def evaluate_queries(tour, queries):
    answers = request_prometheus_api(tour, [f"query?query={urllib.parse.quote(query)}" for query in queries])
    return [[float(sample["value"][1]) for sample in answer["result"]] for answer in answers]


def has_numeric_values(values):
    return values and not any(map(math.isnan, values))


@installed
def test_panels_and_rules_find_data_on_a_real_cluster():
    with Tour("monitoring", "--keep") as tour:
        assert tour.end() == 0, tour.text
        try:
            for words in EXPECTED_OUTPUT:
                assert words in " ".join(tour.text.split()), tour.text
            for panel, query in list_panel_queries():
                # Some queries compare with the previous scrape interval, and the example may finish within one interval.
                wait_until(lambda q=query: has_numeric_values(*evaluate_queries(tour, [q])), f"figures in {panel}: {query}")
            [[group]] = [answer["groups"] for answer in request_prometheus_api(tour, ["rules"])]
            assert {rule["name"]: rule["health"] for rule in group["rules"]} == dict.fromkeys(re.findall(r"alert: (\w+)", RULES), "ok")
            names = sorted(set(re.findall(r"\bvipd_[a-z_]+", RULES)) - ROLE_METRICS - BGP_METRICS - UNIT_METRICS - PORT_METRICS)
            found = evaluate_queries(tour, [f"count(last_over_time({name}[10m]))" for name in names])
            assert [name for name, values in zip(names, found) if not values] == [], "a rule asks for what is not there"
        finally:
            tour.clean()
        tour.assert_gone()
