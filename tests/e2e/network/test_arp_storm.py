"""Tests that a storm of requests for a VIP does not wake the daemon of a standby."""

import pathlib
import re
import time

from arp_storm import send_storm
from cluster import CALM, Cluster
from waits import eventually

VIPS = ["10.77.1.1", "fd77::1:1"]
OTHER_ADDRESS = "10.77.2.1"
EXTRA_WAKE_UPS_PER_S = 100


def count_wake_ups(node):
    return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text(), re.MULTILINE)[1])


def test_a_storm_does_not_wake_a_standby():
    with Cluster(2, CALM) as cluster:
        holder, standby = cluster.start().wait_formed()
        holder.vipctl("vip", "add", cluster.vip4(0), cluster.vip6(0), "--prefer", "a=100", "--wait")

        def measure_wake_ups_per_s(address):
            before, start = count_wake_ups(standby), time.monotonic()
            send_storm(cluster.client, address, 1)
            return (count_wake_ups(standby) - before) / (time.monotonic() - start)

        for vip in VIPS:
            cluster.move(vip, holder)
        limit = measure_wake_ups_per_s(OTHER_ADDRESS) + EXTRA_WAKE_UPS_PER_S
        for vip in VIPS:
            eventually(lambda vip=vip: measure_wake_ups_per_s(vip), lambda rate: rate < limit)
