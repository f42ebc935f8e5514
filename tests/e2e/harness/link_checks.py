"""Tells whether the nodes' link checks have their first results (docs/design/reachability.md).

A node begins to check a link when it starts, when the link comes up, and when the link's subnet gets its first VIP. The results reach
the leader one after the other, and until the last one a failover avoids the nodes that are late, whatever the VIP prefers. The harness
therefore waits for all results wherever it waits for a cluster or for a new VIP, so that tests can predict a VIP's next node."""


def adds_vips_and_waits(words):
    """Returns whether these arguments of vipctl may give a subnet its first VIP, and wait until that is held."""
    return "--wait" in words and (words[:2] == ("vip", "add") or words[:1] == ("apply",))


def are_links_checked(rows, show_node, skipped=()):
    """`rows` is the answer of `node list`, and show_node(name) returns that of `node show` or None. The nodes in `skipped` cannot report.

    A cluster without a leader cannot record a result. A single node has no other to be compared with, and may need
    seconds for its result."""
    names = [row["name"] for row in rows if row["lease_ms"] > 0 and not row["witness"] and row["name"] not in skipped]
    if len(names) < 2 or not any(row["leader"] for row in rows):
        return True
    return not any(link.get("untested") for name in names for link in (show_node(name) or {}).get("links", []))
