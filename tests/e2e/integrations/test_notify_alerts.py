"""Tests that Alertmanager keeps getting the alerts that still fire."""

import json

import pytest

from cluster import CALM, Cluster, wait_until
from receivers import WEB, run_inbox


@pytest.mark.release
def test_alert_of_a_dead_node_is_repeated_with_the_same_labels():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        with run_inbox(cluster) as came:

            def list_labels():
                alerts = [alert for message in came("http", "VipdNodeDown") for alert in json.loads(message["body"])]
                return [alert["labels"] for alert in alerts if alert["labels"].get("node") == "c" and alert["status"] == "firing"]

            cluster["a"].vipctl("notify", "add", "alerts", "--webhook", f"{WEB}/api/v2/alerts")
            cluster["c"].kill()
            wait_until(lambda: len(list_labels()) >= 2, "the alert is repeated")
            first, second, *_ = list_labels()
            assert first == second
