"""Measures the processor time that the nftables fence takes to renew the lease with the timing `fast` (renewal.c)."""

from programs import clusters, program

INTERVAL_US = 20000
KINDS = {"persistent": "Linux 6.9 or later", "spare": "Before Linux 6.9"}


def measure(seconds):
    rows = []
    for kind, name in KINDS.items():
        median_us, mean_us = map(float, clusters.run(program("renewal"), seconds, kind).stdout.split())
        rows.append({"tables": name, "median_us": median_us, "mean_us": mean_us, "percent": round(100 * mean_us / INTERVAL_US, 2)})
    return rows
