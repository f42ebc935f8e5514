"""Delays the kernel work queue that completes new IPv6 addresses. All namespaces share it, so such a test has the marker `exclusive`."""

import kernel

from cluster import ip_batch

ADDRESSES = 3000  # The kernel needs about 0.2 s for them.


def prepare_backlog(netns):
    """Returns a function that fills the work queue. When an interface comes up, the kernel queues each address that it has kept."""
    ip_batch(["link add backlog0 type veth peer name backlog1", "link set backlog0 up", "link set backlog1 up"], netns)
    kernel.sysctl(netns, ipv6__conf__backlog0__keep_addr_on_down=1)
    ip_batch([f"addr add fd55::{number + 1:x}/128 dev backlog0 nodad noprefixroute" for number in range(ADDRESSES)], netns)
    return lambda: ip_batch(["link set backlog0 down", "link set backlog0 up"], netns)
