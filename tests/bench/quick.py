"""The short run in tests/run: ratios of figures of one run, so that a busy machine slows both sides; never absolute times."""

import time

import alarms
import commits
import outage
import planning
import renewal
import report
import rest
import scale
import services
import tables
from programs import Failed, side_by_side

SECONDS = 2
QUIET_S = 6  # of waiting for a cluster at rest
SPARE = 4  # times the aim: what a neighbour on the machine may take from one side of a ratio alone
RENEWAL_PERCENT_MAX = 2
ATTEMPTS = 3  # a neighbour may be worse than that, but not each time
AT_ONCE = {"no split brain"}  # what no neighbour excuses


def check_outage():
    """Nobody's VIP is held twice; a planned move costs a client less than a crash, a crash less than VRRP's with its defaults."""
    rows = side_by_side([
        lambda: outage.measure_system(lambda: outage.Vipd("default"), dict.fromkeys(["power", "killed", "deaf", "drain"], 1)),
        lambda: outage.measure_system(lambda: outage.Keepalived(None), {"power": 1}),
    ])  # fmt: skip
    ours = {row["fault"]: row for row in rows[:4]}
    return rows, {
        "no split brain": all(row["twice_worst_ms"] == 0 for row in ours.values()),
        "drain < power": ours["drain"]["median_ms"] < ours["power"]["median_ms"],
        "killed < power": ours["killed"]["median_ms"] < ours["power"]["median_ms"],
        "deaf < power": ours["deaf"]["median_ms"] < ours["power"]["median_ms"],
        "power < keepalived": ours["power"]["median_ms"] < rows[4]["median_ms"],
    }


def check_scale():
    row = scale.measure(1000, 1)
    share = report.of_aim
    return [row], {
        "add": share(row["add_ms"], row["floor_add_ms"]) < SPARE,
        "fail over": share(row["failover_ms"], row["floor_add_ms"]) < SPARE,
        "drain": share(row["drain_ms"], row["floor_move_ms"]) < SPARE,
    }


def check_rest():
    """Memory, packets and writes are flat in VIPs; the processor is left to the full run, whose times are long enough."""
    none, many = side_by_side([lambda vips=vips: [rest.measure(3, vips, SECONDS, QUIET_S)] for vips in (0, 2000)])
    return [none, many], {
        "memory flat": many["memory_mb"] < none["memory_mb"] * 1.5,
        # what it has room for takes none before it is used: its own pages are few beside those of the libraries
        "memory unused": none["own_mb"] < (none["memory_mb"] - none["own_mb"]) / 2,
        "packets flat": many["packets_s"] < none["packets_s"] * 1.5,
        "no write but the disk's test": max(none["disk_bytes"], many["disk_bytes"]) <= rest.TEST_WRITE_BYTES,
    }


def check_changes():
    """Many clients share what a commit costs, and what it costs to prove that a reading is not old; that is less, for no disk is in it."""
    row = commits.measure("memory", 2)
    return [row], {"many > one": row["many_s"] > row["one_s"], "one > vipctl": row["one_s"] > row["vipctl_s"],
                   "read < change": row["read_us"] < row["one_us"], "many readers > one": row["reads_s"] > row["read_s"]}  # fmt: skip


def check_alarms():
    """Nothing moves for a lost packet, for containers, or for checks and hooks on busy processors, which the loop does not wait for;
    and what moves for good reason is counted."""
    each = ["2 %", "containers", alarms.CONTROL]
    *troubles, control = side_by_side([lambda name=name: alarms.live_through([name], 0.1, ["default"]) for name in each])
    busy, = alarms.at_work(0.1)
    return [*troubles, busy, control], {
        "no move": all(row["moves"] == 0 for row in [*troubles, busy]),
        "no lease lost": busy["leases"] == 0,
        "loop pauses": busy["worked_ms"] <= alarms.HALF_INTERVAL_MS,
        "late by the machine alone": busy["late_over_ms"] <= busy["machine_stopped_ms"] + alarms.HALF_INTERVAL_MS,
        "control": control["moves"] > 0 and control["fences"] > 0,
    }


def check_plan():
    """20 ms where the asking takes 2.5, which no machine of these years is faster at: a ratio of 8."""
    rows = planning.measure()
    most = {row["case"]: row["ratio"] for row in rows}
    return rows, {
        "within 8 askings": all(ratio < 8 for ratio in most.values()),
        "at rest within 2": most["nothing to do"] < 2,
    }


def check_renewal():
    """The limit is a share of a core, and allows for a busy machine, whose caches are cold."""
    rows = renewal.measure(SECONDS)
    return rows, {"share of a core": all(row["percent"] < RENEWAL_PERCENT_MAX for row in rows)}


def check_services():
    """Arithmetic alone: what a client sees of services is tested in tests/e2e."""
    rows = services.spread()
    *shares, moved = (row["values"]["nat"] for row in rows)
    return rows, {"even": max(shares) <= services.EXCESS_LOAD_MAX_PERCENT, "nobody else moves": moved == 0}


CHECKS = {"outage": check_outage, "scale": check_scale, "rest": check_rest, "changes": check_changes, "alarms": check_alarms,
          "plan": check_plan, "renewal": check_renewal, "services": check_services}  # fmt: skip


def attempt(part):
    """The names of the checks that were not fulfilled."""
    start = time.monotonic()
    try:
        rows, checks = CHECKS[part]()
    except (AssertionError, Failed) as late:  # a Timeout, or a command whose own time was over
        print(f"  {part}: {late}\n", flush=True)
        return ["in time"]
    print(tables.as_text(*report.TABLES[part](rows)))
    told = ", ".join(f"{name}: {'ok' if fine else 'NO'}" for name, fine in checks.items())
    print(f"  {part}: {time.monotonic() - start:.0f} s: {told}\n", flush=True)
    return [name for name, fine in checks.items() if not fine]


def check(parts):
    """Exit status."""
    failed = []
    for part in parts:
        for _ in range(ATTEMPTS):
            wrong = attempt(part)
            if not wrong or set(wrong) & AT_ONCE:
                break
        failed += [f"{part}: {name}" for name in wrong]
    print("tests/bench/run --quick: " + ("FAILED: " + "; ".join(failed) if failed else "all ratios are as they should be"))
    return 1 if failed else 0
