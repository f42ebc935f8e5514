"""vipd in Kubernetes with real pods: a failover beside that of a plain stateless VIP, and the addresses of many Services.

Both failovers are measured in turn and in the same way, while the lab's API server is off."""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import socket
import time
from statistics import median

import outage
import rest
from programs import CALM_S, clusters, sleep_until

# programs has put the harness on the path.
import kernel
import pods

IN_PODS, PLAIN = "Failover in pods, ms", "Failover of a plain stateless VIP, ms"
SIZES = [250, 1000, 2000]
GROWTH_ROUNDS = 3
DAEMON = ["vipd", "-c", "/run/vipd-pod/vipd.yaml"]
CONTROLLER = ["vipd-kubernetes", "control"]
ECHO_REQUEST = bytes([8, 0, 0xF7, 0xFF, 0, 0, 0, 0])
BIG_POOL = {"big": {"addresses": ["10.77.16.0/20"]}}


def record_replies(address, seconds):
    """Sends an ICMP echo request every millisecond, and returns the times of the replies. ping slows down when replies stop."""
    replies, end = [], time.monotonic() + seconds
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as icmp:
        icmp.connect((address, 0))
        while time.monotonic() < end:
            icmp.send(ECHO_REQUEST)
            time.sleep(0.001)
            with contextlib.suppress(BlockingIOError):
                while icmp.recv(128, socket.MSG_DONTWAIT):
                    replies.append(time.monotonic())
    return replies


def measure_gap_ms(netns, address, strike):
    """Returns the longest time without a reply, from the fault until the replies go on."""
    with concurrent.futures.ThreadPoolExecutor() as threads:
        recording = threads.submit(kernel.inside, netns, lambda: record_replies(address, 2))
        time.sleep(0.3 + random.uniform(0, 0.02))  # The fault comes after the first replies, at any moment between two heartbeats.
        struck = time.monotonic()
        strike()
        times = recording.result()
    assert times and times[-1] > struck + 1, f"{address} does not answer again"
    return 1000 * max(later - earlier for earlier, later in zip(times, times[1:]) if later > struck)


def fail_over_in_pods(lab, address):
    """Pulls a follower's cable and kills its daemon, as outage.py does for a power loss."""
    rows = lab.rows("node")
    victim = random.choice([name for name, row in rows.items() if not row["leader"]])
    lab.vipctl("vip", "move", address, "--to", victim, "--wait")
    time.sleep(outage.EARLIER_PROMISES_S)  # No command shows when the voters' longer promises have expired.
    gap_ms = measure_gap_ms(lab.client, address, lambda: lab.pull_cable(victim))
    lab.on(victim, "kill", "-KILL", lab.find_pids(victim, DAEMON)[0])
    clusters.ip("-n", f"{lab.folder.name}-lan", "link", "set", f"p-{victim}", "up")
    lab.wait_members("abc")
    return gap_ms


def fail_over_plainly(system):
    owner = system.ready("power")
    gap_ms = measure_gap_ms(system.cluster.client, system.vip.partition("/")[0], lambda: system.strike("power", owner))
    system.heal()
    return gap_ms


def measure_failovers(lab, rounds):
    lab.helm_upgrade(cluster={"settings": {"hold-down": {"max": "0s"}}})
    lab.expose("web")
    address = lab.wait_addresses("web")[0]
    clusters.wait_until(lambda: lab.list_holders(address), "a node holds the address")
    lab.power_off("api")
    gaps = {IN_PODS: [], PLAIN: []}
    with contextlib.closing(outage.Vipd("auto", is_stateless=True)) as plain:
        for _ in range(rounds):
            healed = time.monotonic()
            gaps[PLAIN].append(fail_over_plainly(plain))
            sleep_until(healed + CALM_S)
            gaps[IN_PODS].append(fail_over_in_pods(lab, address))
    lab.power_on("api")
    lab.delete("services", "web")
    for what, values in gaps.items():
        print(f"  {what}: {', '.join(f'{ms:.0f}' for ms in values)}", flush=True)
    return [{"what": what, "value": median(values)} for what, values in gaps.items()]


def count_services(lab, is_counted):
    return sum(map(is_counted, lab.list("services", query="fieldSelector=spec.type=LoadBalancer")))


def read_peak_mb(lab):
    node = lab.find_controller()
    status = lab.on(node, "cat", f"/proc/{lab.find_pids(node, CONTROLLER)[0]}/status").stdout
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


def read_own_cpu_s(lab):
    """Returns the processor time of vipd's daemons and controller on all nodes."""
    total = 0
    for node in lab.nodes:
        for pid in clusters.run("ip", "netns", "pids", f"{lab.folder.name}-{node}").stdout.split():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if pathlib.Path(f"/proc/{pid}/comm").read_text().startswith("vipd"):
                    total += rest.cpu_s(pid)
    return total


def measure_services(lab, size):
    """The Services exist before their pool does, so the time is the controller's, and not that of their creation."""
    lab.helm_upgrade(pools={}, classOnly=True)
    for number in range(size):
        lab.expose(f"s{number}", selector=None, allocateLoadBalancerNodePorts=False)
    # The oldest Services come first, and a tie goes by the name.
    _, last = max((each["metadata"]["creationTimestamp"], each["metadata"]["name"]) for each in lab.list("services"))
    lab.helm_upgrade(wait=False, pools=BIG_POOL)
    begun = time.monotonic()
    cpu_before_s = read_own_cpu_s(lab)
    clusters.wait_until(lambda: lab.read_addresses(last), "the last Service has its address", timeout=pods.SLOW_S, every=0.1)
    # The nodes finish their probes in any order. Listing all Services is too costly for the first wait.
    clusters.wait_until(lambda: count_services(lab, lambda each: bool(each["status"]["loadBalancer"])) == size,
                        "all Services have their addresses", timeout=pods.SLOW_S, every=0.1)
    seconds = time.monotonic() - begun
    cpu_s = read_own_cpu_s(lab) - cpu_before_s
    clusters.wait_until(lambda: sum(len(kernel.addresses(f"{lab.folder.name}-{node}")) for node in "abc") > size, "the VIPs are held",
                        every=1)
    print(f"  {size:,} Services: {seconds:.2f} s, {cpu_s:.2f} s of vipd's processor time", flush=True)
    result = {"size": size, "seconds": seconds, "cpu_s": cpu_s, "peak_mb": read_peak_mb(lab)}
    for number in range(size):
        lab.delete("services", f"s{number}")
    clusters.wait_until(lambda: lab.vipctl("vip", "list") == [], "the VIPs are deleted", timeout=pods.SLOW_S, every=1)
    return result


def measure_growth(lab):
    """Single runs differ by half, so the sizes take turns, and the medians count."""
    runs = [measure_services(lab, size) for _ in range(GROWTH_ROUNDS) for size in SIZES]
    rows = []
    for size in SIZES:
        own = [each for each in runs if each["size"] == size]
        rows += [{"what": f"{size:,} Services get their addresses, s", "value": median(each["seconds"] for each in own), "size": size},
                 {"what": f"Processor time of the controller and the daemons for {size:,} Services, s",
                  "value": median(each["cpu_s"] for each in own)}]
    peak_mb = max(each["peak_mb"] for each in runs)
    return rows + [{"what": f"Peak memory of the controller with {SIZES[-1]:,} Services, MB", "value": peak_mb}]


def measure(rounds):
    obstacle = pods.find_obstacle()
    if obstacle:
        raise SystemExit(obstacle)
    with contextlib.closing(pods.Lab()) as lab:
        rows = measure_failovers(lab, 3 * rounds)
        return rows + measure_growth(lab)


def compare(rows):
    values = {row["what"]: row["value"] for row in rows}
    sizes = [row for row in rows if "size" in row]
    return [
        ("Failover in pods without the API server, to a plain stateless VIP", values[IN_PODS] / values[PLAIN], 1.2),
        *((f"Time for each of {many['size']:,} Services, to that for each of {few['size']:,}",
           many["value"] / many["size"] / (few["value"] / few["size"]), 1.2) for few, many in itertools.pairwise(sizes)),
        ("Peak memory of the controller, MB", rows[-1]["value"], 50),
    ]
