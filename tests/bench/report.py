"""Turns the results of tests/bench/run into tables and plots, for the terminal, the manual and the README."""

import textwrap

import drain
import idle
import interfaces
import overload
import packets
import plot
import storm
import tables
import targets
from scale import AIM, LEASE_MS
from split_brain import FAULT_S

SERIES = [("add", "add_ms"), ("failover", "failover_ms"), ("drain", "drain_ms"),
          ("kernel: add", "floor_add_ms"), ("kernel: move", "floor_move_ms"), ("ip -batch: add", "floor_ip_batch_add_ms")]  # fmt: skip
FAULTS = {
    "power": "Power loss",
    "leader too": "Power loss of the leader",
    "power, IPv6": "Power loss, IPv6",
    "stalling host": "Power loss of a host that stalls",
    "after a stall": "Power loss after another node's stall",
    "killed": "Daemon killed",
    "stopped": "Daemon hangs",
    "firewall": "Firewall between the nodes",
    "partition": "Partition of the network",
    "deaf": "Owner cannot receive",
    "drain": "Drain",
    "SIGTERM": "Daemon stopped",
    "move": "Move by hand",
    "pause 0.3": "Pause of 0.3 s",
    "pause 1.5": "Pause of 1.5 s",
    "server killed": "HAProxy killed",
    "server restarted": "HAProxy restarted after 1 s",
    "resolver killed": "dnsmasq killed",
}
SYSTEMS = {
    "vipd, auto": "vipd, exclusive VIP",
    "vipd, stateless": "vipd, stateless VIP",
    "vipd, default": "vipd, timing `default`",
    "keepalived, its defaults": "keepalived, default settings",
    "keepalived, advert_int 0.02": "keepalived, `advert_int 0.02`",
    "keepalived and BIRD, advert_int 0.1": "keepalived with BIRD, `advert_int 0.1`",
    "vipd, shared-folder": "vipd, arbiter `shared-folder`",
    "vipd, etcd": "vipd, arbiter `etcd`",
    "vipd, gateway": "vipd, arbiter `gateway`",
    "vipd, none": "vipd, stateless VIP, no arbiter",
}
CONDITIONS = {
    "2 %": "2 % packet loss",
    "10 %": "10 % packet loss",
    "busy": "CPUs saturated",
    "containers": "Interfaces created and deleted",
    "a node stopped": "Control: one daemon hangs",
    "all at work": "CPUs saturated, with checks and hooks",
}
PLAN_CASES = {
    "anew": "No VIP has an owner yet",
    "nothing to do": "All VIPs are placed, and nothing has changed",
    "the same without rebalance": "All VIPs are placed, and rebalancing is off",
    "one node gone": "One node has failed",
    "and back": "The failed node has returned",
    "two nodes each": "Each VIP is limited to two nodes, and has no owner yet",
    "of them one drained": "Each VIP is limited to two nodes, and one node is drained",
    "two for all one back": "All VIPs are limited to the same two nodes, and one of these holds them all",
    "every rule anew": "With constraints: no VIP has an owner yet",
    "every rule again": "With constraints: all VIPs are placed, and nothing has changed",
    "every rule one gone": "With constraints: one node has failed",
}
METHODS = {
    "dnat": "vipd, DNAT",
    "range": "vipd, DNAT, 10,000 ports",
    "nat": "vipd, SNAT",
    "IPVS": "IPVS, DSR",
    "IPVS, NAT": "IPVS, DNAT",
    "direct": "vipd, DSR",
    "nodes": "vipd, nodes as backends",
    "routed": "Router",
    "one way": "Router, one direction",
}
NOT_MEASURED = "-"
STALL_MS = 10  # Shorter stalls of the machine are not counted.
COMPARED_SYSTEMS = ["vipd, auto", "vipd, stateless", "keepalived, its defaults", "keepalived, advert_int 0.02"]
# Each row of the README's table has its title, the part that measures it, and the fault.
COMPARISON = [
    ("Outage when the active node loses power", "outage", "power"),
    ("The same in a pair without a tie-breaker", "pair", "power"),
    ("Connections that outlive a planned move", "connections", "move"),
    ("Clients refused when HAProxy crashes, at 100 a second", "refused", "server killed"),
    (f"Split brain in a partition of the network for {FAULT_S} s", "split-brain", "partition"),
    (f"Split brain while its daemon hangs for {FAULT_S} s", "split-brain", "stopped"),
]
ROUNDS_MIN = 5  # of a published figure


def duration(milliseconds):
    """Formats a time with its unit, and without a thousands separator."""
    if milliseconds is None:
        return None
    if milliseconds >= 1000:
        return f"{milliseconds / 1000:.1f} s"
    return f"{milliseconds:.0f} ms"


def median_and_worst(median_ms, worst_ms):
    if median_ms is None:
        return None
    if duration(median_ms) == duration(worst_ms):
        return duration(median_ms)
    return f"{duration(median_ms)} (worst {duration(worst_ms)})"


def describe_outage(row):
    if row["twice_worst_ms"] == float("inf"):
        return "split brain until repaired"
    outage = median_and_worst(row["median_ms"], row["worst_ms"])
    if not row.get("twice_rounds"):
        return outage
    if row["twice_rounds"] == row["rounds"]:
        return f"{outage}, split brain"
    return f"{outage}, split brain in {row['twice_rounds']} of {row['rounds']} rounds"


def describe_split_brain(row):
    if row["split_ms"] == 0:
        return "none"
    return duration(row["split_ms"]) + (", until repaired" if row["until_repair"] else "")


def list_systems(rows):
    return list(dict.fromkeys(row["system"] for row in rows))


def fault_table(rows, describe):
    """Returns a table with a row for each fault and a column for each system."""
    systems = list_systems(rows)
    cells = {(row["fault"], row["system"]): describe(row) for row in rows}
    faults = [fault for fault in FAULTS if any(row["fault"] == fault for row in rows)]
    body = [[FAULTS[fault], *[cells.get((fault, system), NOT_MEASURED) for system in systems]] for fault in faults]
    return ["Fault", *[SYSTEMS[system] for system in systems]], body


def outage_table(rows):
    columns, body = fault_table(rows, describe_outage)
    counts = [sorted({row["rounds"] for row in rows if row["system"] == system}) for system in list_systems(rows)]
    rounds = [f"{each[0]} to {each[-1]}" if len(each) > 1 else str(each[0]) for each in counts]
    return columns, [*body, ["Rounds for each fault", *rounds]]


def split_brain_table(rows):
    return fault_table(rows, describe_split_brain)


def describe_survivors(row):
    return f"{row['survivors']:,} of {row['opened']:,}"


def connections_table(rows):
    return fault_table(rows, describe_survivors)


def describe_refused_clients(row):
    return f"{row['refused']} refused, {row['broken']} broken, {row['late']} late"


def refused_table(rows):
    return fault_table(rows, describe_refused_clients)


def kept_table(rows):
    return ["Request to", "Instructions"], [[row["way"], row["instructions"]] for row in rows]


def instructions_table(rows):
    units = {"connect": "Connection", "request": "Request", "stream": "Megabyte"}
    return ["Instructions per", "Way", "Last release", "Now"], [[units[row["what"]], row["way"], row["before"], row["now"]] for row in rows]


def kubernetes_table(rows):
    return ["Measurement", "Result"], [[row["what"], row["value"]] for row in rows]


def list_compared_cells(part, rows):
    """Returns a part's cells of the README's table, by fault and system."""
    if part == "pair":
        outages = {row["system"]: duration(row["median_ms"]) for row in rows}
        return {
            ("power", "vipd, auto"): "until `vipctl takeover`",
            ("power", "vipd, stateless"): outages["vipd, none"],
            **{("power", system): outage for system, outage in outages.items() if system.startswith("keepalived")},
        }
    describe = {"outage": lambda row: duration(row["median_ms"]), "connections": describe_survivors, "split-brain": describe_split_brain,
                "refused": lambda row: str(row["refused"])}  # fmt: skip
    return {(row["fault"], row["system"]): describe[part](row) for row in rows}


def comparison_table(results, published):
    """Returns the README's table. A row whose part has no results keeps its cells in `published`."""
    body = []
    for title, part, fault in COMPARISON:
        if part in results:
            cells = list_compared_cells(part, results[part]["rows"])
            body.append([title, *[cells.get((fault, system), NOT_MEASURED) for system in COMPARED_SYSTEMS]])
        elif title in published:
            body.append([title, *published[title]])
    return ["Measurement", *[SYSTEMS[system] for system in COMPARED_SYSTEMS]], body


def of_aim(took, floor):
    """Returns a time as a fraction of its target: 1 means that the target is just met."""
    return took / (AIM * floor + LEASE_MS)


def moves_table(rows):
    columns = ["Planned move", "Rounds", "Lost pings, median", "Lost pings, worst", "Split brain"]
    return columns, [[r["by"], r["rounds"], r["lost"], r["lost_worst"], duration(r["twice_ms"]) if r["twice_ms"] else "none"] for r in rows]


def troubles_table(rows):
    columns = ["Situation", "Measured", "vipd, median", "vipd, worst", "keepalived", "Target for the median", "Met"]
    keys = ["trouble", "measure", "vipd", "vipd_worst", "keepalived", "target"]
    return columns, [[*[r[key] for key in keys], targets.describe_verdict(r["vipd"], r["target"])] for r in rows]


def pair_table(rows):
    return ["System", "Rounds", "Outage"], [[SYSTEMS[r["system"]], r["rounds"], describe_outage(r)] for r in rows]


def stateless_table(rows):
    body = [[row["setup"], SYSTEMS[row["system"]], f"IPv{row['family']}", row["rounds"], median_and_worst(row["median_ms"], row["worst_ms"])]
            for row in rows if "median_ms" in row]  # fmt: skip
    return ["Setup", "System", "Family", "Rounds", "Outage"], sorted(body, key=lambda row: row[0])


def scale_table(rows):
    columns = ["VIPs", "Add", "Failover", "Drain", "Kernel alone: add", "Kernel alone: move"]
    keys = ["add_ms", "failover_ms", "drain_ms", "floor_add_ms", "floor_move_ms"]
    return columns, [[r["vips"], *[duration(r.get(key)) for key in keys]] for r in rows]


def growth_table(rows):
    body = [[f"IPv{r['family']}", r["vips"], median_and_worst(r["median_ms"], r["worst_ms"]), duration(r["held_ms"])] for r in rows]
    return ["Family", "VIPs", "All reply", "All are held"], body


def routes_table(rows):
    columns = ["Routed VIPs", "Rounds", "Time after the lease expires"]
    return columns, [[r["vips"], r["rounds"], median_and_worst(r["median_ms"], r["worst_ms"])] for r in rows]


def rest_table(rows):
    columns = ["Timing", "Nodes", "VIPs", "CPU (% of a core)", "Wake-ups/s", "Memory (MB)", "Packets/s"]
    keys = ["timing", "nodes", "vips", "cpu_median_percent", "wakeups_s", "memory_mb", "packets_s"]
    return columns, [[r.get(key, 0) for key in keys] for r in rows]


def rest_summary_table(rows):
    keys = ["timing", "nodes", "vips", "cpu_median_percent", "memory_mb", "kbytes_s"]
    body = [[r.get(key, 0) for key in keys] for r in rows]
    return ["Timing", "Nodes", "VIPs", "CPU (% of a core)", "Memory (MB)", "Sent (kB/s)"], body


def changes_table(rows):
    lines = {
        "floor_us": "One `fdatasync` (µs)",
        "one_us": "One change, sent to the leader, median (µs)",
        "one_p99_us": "One change, sent to the leader, 99th percentile (µs)",
        "follower_us": "One change, sent to another node, median (µs)",
        "one_s": "Changes per second, one client of the C library",
        "many_s": "Changes per second, 16 such clients",
        "vipctl_s": "Changes per second, one `vipctl` after another",
    }
    columns = ["Measurement", *["Data directory on disk" if r["where"] == "disk" else "Data directory on tmpfs" for r in rows]]
    return columns, [[title, *[r[key] for r in rows]] for key, title in lines.items()]


def alarms_table(rows):
    profiles = list(dict.fromkeys(r["profile"] for r in rows))
    moves = {(r["trouble"], r["profile"]): r["moves"] for r in rows}
    seconds = {r["trouble"]: round(60 * r["minutes"]) for r in rows}
    body = [[CONDITIONS[trouble], n, *[moves.get((trouble, profile)) for profile in profiles]] for trouble, n in seconds.items()]
    return ["Condition", "Duration (s)", *[f"Moves with `{profile}`" for profile in profiles]], body


def plan_table(rows):
    return ["Case", "Moves", "Planning time (ms)"], [[PLAN_CASES[r["case"]], r["moves"], r["plan_ms"]] for r in rows]


def renewal_table(rows):
    keys = ("tables", "median_us", "mean_us", "percent")
    return ["Kernel", "Renewal, median (µs)", "Renewal, mean (µs)", "CPU (% of a core)"], [[r[key] for key in keys] for r in rows]


def release_table(rows):
    body = [[r["what"], r["before"], r["now"], r["now"] / r["before"]] for r in rows]
    return ["Measurement", "Last release", "This version", "Ratio"], body


def services_table(rows):
    """Leaves out the detail rows, whose titles begin with "..."."""
    methods = dict.fromkeys(method for r in rows for method in r["values"])
    main_rows = [r for r in rows if not r["what"].startswith("...")]
    columns = ["Measurement", *[METHODS.get(method, method) for method in methods]]
    return columns, [[r["what"], *[r["values"].get(method) for method in methods]] for r in main_rows]


TABLES = {"idle": idle.make_table, "overload": overload.make_table,
          "outage": outage_table, "growth": growth_table, "split-brain": split_brain_table,
          "bgp": outage_table, "scale": scale_table, "rest": rest_table, "changes": changes_table, "drain": drain.make_table,
          "moves": moves_table, "alarms": alarms_table, "plan": plan_table, "services": services_table,
          "ipvs": services_table, "troubles": troubles_table, "pair": pair_table, "connections": connections_table, "kept": kept_table,
          "packets": packets.make_table, "cores": packets.make_cores_table,
          "instructions": instructions_table, "refused": refused_table, "interfaces": interfaces.make_table, "storm": storm.make_table, "stateless": stateless_table,
          "renewal": renewal_table, "routes": routes_table, "release": release_table, "kubernetes": kubernetes_table}  # fmt: skip


def list_tables(part, result):
    """Returns the part's table, and that of its targets if it has any."""
    ratios = targets.list_rows(part, result["rows"])
    return [TABLES[part](result["rows"]), *([(targets.COLUMNS, ratios)] if ratios else [])]


def describe_stalls(result):
    """Returns a line about the machine's stalls during a part, or "" if they were not watched."""
    stalls = result.get("stalls")
    if not stalls:
        return ""
    return f"Stalls of the machine above {STALL_MS} ms: {stalls['count']}. The longest took {duration(stalls['longest_ms'])}.\n"


def as_text(part, result):
    shown = [tables.as_text(*table) for table in list_tables(part, result)]
    return "\n\n".join([*shown, describe_stalls(result)]).rstrip()


def as_section(shown, result):
    """Returns tables as Markdown. Each section names its own version, because parts can be measured separately."""
    origin = f"Measured with {result['version']} on {result['machine']['date']}.\n{describe_stalls(result)}"
    return "\n\n".join([*(tables.as_markdown(*table) for table in shown), origin])


def as_markdown(part, result):
    return as_section(list_tables(part, result), result)


def plot_outages(rows):
    outages = [{**row, "fault": FAULTS[row["fault"]], "system": SYSTEMS[row["system"]].replace("`", "")} for row in rows]
    outages.sort(key=lambda row: list(FAULTS.values()).index(row["fault"]))
    return plot.outages(outages)


PLOTS = {"outage": plot_outages, "scale": lambda rows: plot.scale(rows, SERIES), "services": lambda rows: plot.services(rows, METHODS)}


def write_plots(page, results):
    """Writes the plots for which there are results into the page's directory."""
    for part in PLOTS.keys() & results.keys():
        page.with_name(f"{part}.svg").write_text(PLOTS[part](results[part]["rows"]))


def write(folder, results):
    """Writes performance.md and its plots into the folder."""
    parts = [f"### {part}\n\n{as_markdown(part, results[part])}" for part in TABLES if part in results]
    (folder / "performance.md").write_text("\n".join(parts))
    write_plots(folder / "performance.md", results)


def describe_machine(machine):
    text = (f"The tables come from `tests/bench/run` on a machine with {machine['cpus']} CPUs ({machine['cpu']}) and "
            f"Linux {machine['kernel']}, where a system call takes {machine['syscall_us']} µs.")  # fmt: skip
    return textwrap.fill(text, 100, break_on_hyphens=False) + "\n"


def read_rows(page, name):
    """Returns the rows of the table after <!-- NAME -->, by their first cells."""
    section = page.read_text().partition(f"<!-- {name} -->\n")[2].partition("<!-- end -->")[0]
    rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in section.splitlines()]
    return {row[0]: row[1:] for row in rows}


def replace_section(page, name, section):
    """Replaces the text between <!-- NAME --> and <!-- end -->."""
    before, mark, rest = page.read_text().partition(f"<!-- {name} -->\n")
    assert mark, f"{page} has no <!-- {name} -->"
    page.write_text(before + mark + section + rest[rest.index("<!-- end -->"):])


SUMMARIES = {"outage": lambda rows: fault_table(rows, describe_outage), "split-brain": split_brain_table, "rest": rest_summary_table,
             "connections": connections_table}  # fmt: skip


def write_docs(top, results):
    """Puts the results that have enough rounds into the manual and the README, and returns their parts. Other tables stay as they are."""
    results = {part: result for part, result in results.items() if result["rounds"] >= ROUNDS_MIN}
    details, summary = top / "docs/dev/benchmarks.md", top / "docs/reference/performance.md"
    for part, result in results.items():
        replace_section(details, part, as_markdown(part, result))
        if part in SUMMARIES:
            replace_section(summary, part, as_section([SUMMARIES[part](result["rows"])], result))
    if "outage" in results:
        for page in (details, summary):
            replace_section(page, "about", describe_machine(results["outage"]["machine"]))
    readme = top / "README.md"
    replace_section(readme, "comparison", tables.as_markdown(*comparison_table(results, read_rows(readme, "comparison"))) + "\n")
    write_plots(details, results)
    return list(results)
