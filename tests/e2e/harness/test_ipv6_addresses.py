"""Tests that an IPv6 address that a test adds works as soon as ip() or ip_batch() has returned."""

import pytest

from cluster import Cluster, ip, ip_batch
from ipv6_backlog import prepare_backlog


def list_local_routes(netns):
    return ip("-6", "-n", netns, "route", "show", "table", "local").stdout


@pytest.mark.exclusive
def test_added_address_works_although_the_kernel_work_queue_is_behind():
    with Cluster(1) as cluster:
        fill_work_queue = prepare_backlog(cluster["a"].netns)

        fill_work_queue()
        ip("-n", cluster.client, "addr", "add", "fd56::1/128", "dev", "eth0", "nodad")
        assert "local fd56::1 " in list_local_routes(cluster.client)

        fill_work_queue()
        ip_batch(["addr add fd56::2/128 dev eth0 nodad"], cluster.client)
        assert "local fd56::2 " in list_local_routes(cluster.client)
