"""The project's targets. Each is a count, a time that timers determine, or a ratio of two figures, so it depends little on the machine."""

import math

import drain
import idle
import instructions
import interfaces
import kept
import kubernetes
import services
import outage
import overload
import packets
import release
import stateless
import storm

COLUMNS = ["Comparison", "Result", "Target, at most", "Met"]


def compare_outages(rows):
    own, rival = ({row["fault"]: row["median_ms"] for row in rows if row["system"] == system}
                  for system in (outage.STATELESS, "keepalived, advert_int 0.02"))  # fmt: skip
    return [
        ("Stateless VIP: power loss, to keepalived with `advert_int 0.02`", own["power"] / rival["power"], 1),
        ("Power loss of the leader, to the same", own["leader too"] / rival["power"], 1),
        ("Power loss of a host that stalls, to the same on such a host", own["stalling host"] / rival["stalling host"], None),
        ("Power loss after another node's stall, to before it", own["after a stall"] / own["power"], 1.2),
    ]


def compare_survivors(rows):
    broken = {(row["system"], row["fault"]): row["opened"] - row["survivors"] for row in rows}
    return [
        ("Stateless VIP: connections that a move by hand breaks", broken[outage.STATELESS, "move"], 0),
        ("Stateless VIP: connections that a pause of 1.5 s breaks", broken[outage.STATELESS, "pause 1.5"], 0),
        ("Exclusive VIP: connections that a first pause of 0.3 s breaks", broken[outage.EXCLUSIVE, "pause 0.3"], 0),
    ]


def compare_kept_costs(rows):
    counts = {row["way"]: row["instructions"] or math.inf for row in rows}
    return [
        ("Instructions per request: exclusive VIP, to the last release", counts[kept.EXCLUSIVE] / counts[kept.EXCLUSIVE_BEFORE], 1.01),
        ("Instructions per new connection, to the last release", counts[kept.CONNECT] / counts[kept.CONNECT_BEFORE], 1.1),
        ("Instructions per request: stateless VIP, to exclusive VIP", counts[kept.STATELESS] / counts[kept.EXCLUSIVE], 1.02),
        ("Instructions per request: watched VIP, to stateless VIP", counts[kept.WATCHED] / counts[kept.STATELESS], 1.01),
        ("Instructions per request: watched VIP, to the last release", counts[kept.WATCHED] / counts[kept.LAST_RELEASE], 1.01),
        ("Instructions per request: kept connection, to mode `direct`", counts[kept.KEPT] / counts[kept.DIRECT], 1),
    ]


def compare_releases(rows):
    ratios = {row["what"]: row["now"] / row["before"] for row in rows}
    return [
        ("CPU of the busiest node at rest, to the last release", ratios[release.IDLE_CPU], 1.2),
        ("CPU of all nodes at rest, to the last release", ratios[release.IDLE_TOTAL_CPU], 1.2),
        ("Memory at rest, to the last release", ratios[release.IDLE_MEMORY], 1.2),
        ("CPU for one HTTPS check, to the last release", ratios[release.HTTPS_CPU], 1.2),
    ]


def compare_pairs(rows):
    outages = {row["system"]: row["median_ms"] for row in rows}
    rival_ms = outages["keepalived, its defaults"]
    return [
        ("Arbiter `gateway` behind the ARP limit, to keepalived's default settings", outages["vipd, gateway"] / rival_ms, 0.5),
        ("Stateless VIP without an arbiter, to the same", outages["vipd, none"] / rival_ms, 0.5),
    ]


def compare_sizes(rows):
    return [(f"{many['vips']:,} IPv{many['family']} VIPs, to {few['vips']}", many["median_ms"] / few["median_ms"], 1.5)
            for few, many in zip(rows[::2], rows[1::2])]  # fmt: skip


def compare_connections(rows):
    survival = next(row for row in rows if "opened" in row)
    values = {row["what"]: row["values"] for row in rows}
    fewest = min(survival["values"][way] for way in services.VIPD_WAYS)
    return [
        ("Connections that a power loss breaks, in the worst mode", survival["opened"] - fewest, 0),
        (services.EXCESS_LOAD, values[services.EXCESS_LOAD]["nat"], services.EXCESS_LOAD_MAX_PERCENT),
        (services.MOVED_SLOTS, values[services.MOVED_SLOTS]["nat"], 0),
    ]


def compare_routed_outages(rows):
    own = {row["fault"]: row["median_ms"] for row in rows if row["system"] == "vipd, default"}
    return [("Longest outage of vipd in a fault (ms)", max(own.values()), 650), ("Outage in a drain (ms)", own["drain"], 250)]


def compare_route_changes(rows):
    return [(f"Time for {row['vips']:,} routed VIPs (s)", round(row["median_ms"] / 1000, 1), 2) for row in rows]


def compare_instructions(rows):
    costs = {row["what"].partition(",")[0]: row["values"] for row in rows if row["what"].startswith("Instructions")}
    return [
        *((f"{what}: DNAT, to IPVS with DNAT", cost["dnat"] / cost["IPVS, NAT"], 1) for what, cost in costs.items()),
        *((f"{what}: 10,000 ports, to one port", cost["range"] / cost["dnat"], 1.02) for what, cost in costs.items()),
    ]


def compare_with_last_release(rows):
    now = {(row["what"], row["way"]): row["now"] for row in rows}
    return [
        *((f"Instructions per {services.NAMES[row['what']]}: {row['way']}, to the last release", row["now"] / row["before"], 1.03)
          for row in rows if row["way"] != instructions.IPVS),
        *((f"Instructions per {name}: dnat, to IPVS with DNAT", now[what, "dnat"] / now[what, instructions.IPVS], 1)
          for what, name in services.NAMES.items()),
    ]


COMPARISONS = {"idle": idle.compare, "kubernetes": kubernetes.compare, "stateless": stateless.compare, "drain": drain.compare,
               "outage": compare_outages, "release": compare_releases, "pair": compare_pairs, "services": compare_connections,
               "growth": compare_sizes, "ipvs": compare_instructions, "connections": compare_survivors,
               "bgp": compare_routed_outages, "interfaces": interfaces.compare, "routes": compare_route_changes, "storm": storm.compare,
               "packets": packets.compare,
               "overload": overload.compare, "kept": compare_kept_costs, "instructions": compare_with_last_release}  # fmt: skip


def describe_verdict(result, target):
    if target is None:
        return "-"
    return "yes" if result <= target else "no"


def list_rows(part, rows):
    """Returns the rows of the part's table of targets."""
    if part not in COMPARISONS:
        return []
    return [[what, ratio, target, describe_verdict(ratio, target)] for what, ratio, target in COMPARISONS[part](rows)]
