"""Compares the main figures with those of the last release. The same code measures both versions."""

import contextlib
import functools
from statistics import median

import commits
import https_checks
import outage
import rest
import scale
from programs import TOP, clusters, side_by_side

from releases import GIT, LAST_RELEASE  # isort: skip  # `programs` has put tests/e2e on the path.

BUILD_S = 1800
CHANGE_TURNS, CHANGE_TURN_S = 20, 0.05  # for each round
IDLE_CPU, IDLE_TOTAL_CPU = "CPU at rest, busiest node (% of a core)", "CPU at rest, all nodes (% of a core)"
IDLE_MEMORY, HTTPS_CPU = "Memory at rest (MB)", "CPU for one HTTPS check (ms)"


def build():
    """Builds the last release, and returns the folder with its programs. The end-to-end tests' build of it is not optimised."""
    source = TOP / "build" / "baseline" / LAST_RELEASE
    programs = source / "build" / "release"
    if not (programs / "build.ninja").exists():
        source.mkdir(parents=True, exist_ok=True)
        clusters.run(*GIT, "archive", "-o", source / "source.tar", LAST_RELEASE)
        clusters.run("tar", "-xf", "source.tar", cwd=source)
        clusters.run("cmake", "--preset", "release", cwd=source, timeout=BUILD_S)
    clusters.run("ninja", "-C", programs, "vipd", "vipctl", timeout=BUILD_S)
    return programs


def measure_rest(rounds):
    row = rest.measure(3, 1, 2 * rounds * rest.LOOK_S, timing="auto")
    return {IDLE_CPU: row["cpu_median_percent"], IDLE_TOTAL_CPU: row["cpu_total_percent"], IDLE_MEMORY: row["memory_mb"]}


def measure_outages(rounds):
    power, killed = outage.measure_system(lambda: outage.Vipd("fast"), {"power": rounds, "killed": rounds})
    return {"Power loss, timing `fast` (ms)": power["median_ms"], "Daemon killed, timing `fast` (ms)": killed["median_ms"]}


def measure_https(rounds):
    return {HTTPS_CPU: https_checks.measure(4 * rounds)["cpu_ms"]}  # The kernel counts processor time in steps of 10 ms.


def measure_many_vips(rounds):
    row = scale.measure(1000, rounds)
    return {f"1,000 VIPs: {what} (ms)": row[f"{what}_ms"] for what in ("add", "failover", "drain")}


def measure_version(programs, measure_figures, rounds):
    """Makes the harness use the programs in that folder, and so must run in a process of its own."""
    clusters.VIPD, clusters.VIPCTL = programs / "vipd", programs / "vipctl"
    clusters.Node.start = functools.partialmethod(clusters.Node.start, vipd=clusters.VIPD)
    return [measure_figures(rounds)]


def measure_changes(versions, rounds):
    """Returns the figures of each version. The machine's speed changes within seconds, so running clusters take many short turns."""
    with contextlib.ExitStack() as stack:
        leaders = [commits.start_on_tmpfs(stack.enter_context(clusters.Cluster(3, profile="default")), programs / "vipd")
                   for programs in versions]

        def take_turn(programs, leader):
            clusters.VIPCTL = programs / "vipctl"
            _, library_us, _ = commits.through_library(leader, [commits.CHANGED_VIP], CHANGE_TURN_S)
            return library_us, 1000 / commits.through_vipctl(leader, commits.CHANGED_VIP, CHANGE_TURN_S)

        turns = [list(map(take_turn, versions, leaders)) for _ in range(rounds * CHANGE_TURNS)]
    names = ("One change, on tmpfs (µs)", "One change with `vipctl`, on tmpfs (ms)")
    return [dict(zip(names, map(median, zip(*figures)))) for figures in zip(*turns)]


def list_rows(before, now):
    return [{"what": what, "before": before[what], "now": now[what]} for what in now]


def measure(earlier, rounds):
    """The versions run at the same time, so that the machine treats them alike, unless they would compete for the processors."""
    versions = [earlier.resolve(), clusters.BIN]

    def list_jobs(measure_figures):
        return [functools.partial(measure_version, programs, measure_figures, rounds) for programs in versions]

    rows = []
    for measure_figures in (measure_rest, measure_outages, measure_https):
        rows += list_rows(*side_by_side(list_jobs(measure_figures)))
    rows += list_rows(*(side_by_side([job])[0] for job in list_jobs(measure_many_vips)))
    return rows + list_rows(*side_by_side([functools.partial(measure_changes, versions, rounds)]))
