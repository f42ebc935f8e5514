"""Decides which violations a stall of the machine explains."""

from sites.violations import FAILOVER_RULES, TIMED_RULES

LONG_STALL_MS = 1500  # No timing tolerates a longer stall (docs/reference/timing.md).
FENCE_DELAY_S = 0.5  # A fence is recorded this soon after the stall that has caused it, even if it needs an election.
FAILOVER_DELAY_S = 2  # The VIPs of a node that was fenced this long before a step may move during the step.
STALL_SHARE_MIN = 1 / 3  # A stall explains a node's silence only if it has lasted for this share of it.
LAPSE_STALL_S = 0.15  # This is that share of the shortest lease of an exclusive VIP.
HOLD_S = 0.8  # The packet fence holds refusals back for this long.
HOLD_START_S = 1  # A hold has begun this soon after the command that stops a server.


def measure_stall_ms(site, since_s):
    """Returns the longest delay of the clock since that monotonic time.

    The observer's delays do not count. On older kernels it waits for the rtnl lock, which vipd itself may be holding."""
    return max([0, *(late_s * 1000 for at, late_s in site.clock.delays if at > since_s)])


def find_causing_stall_ms(event, stalls):
    """Returns the length of the stall that has caused an event of the history, or 0. Each stall is a start and an end."""
    if event["kind"] != "fence" or event["cause"] == "shut-down":
        return 0
    at_s, silent_s = event["at_ms"] / 1000, event.get("silent_ms", 0) / 1000
    longest_s = max([0, *(end - start for start, end in stalls if start < at_s < end + silent_s + FENCE_DELAY_S)])
    return longest_s * 1000 if longest_s >= silent_s * STALL_SHARE_MIN else 0


def excuse_long_stall(site, since_s):
    """Returns the rules that a long stall has suspended. The time is monotonic."""
    stall_ms = measure_stall_ms(site, since_s)
    if stall_ms <= LONG_STALL_MS:
        return set()
    print(f"  stall: the machine stood still for {stall_ms:.0f} ms")
    return TIMED_RULES


def excuse_lost_lease(site, since_s):
    """Returns the rules that are suspended because a working node was fenced in a stall. The time is that of the wall clock."""
    events = site.console.try_vipctl("history") or []
    stalls = site.read_stalls()
    for event in events:
        stall_ms = find_causing_stall_ms(event, stalls)
        if stall_ms and event["subject"] in site.state.reachable and event["at_ms"] / 1000 > since_s - FAILOVER_DELAY_S:
            print(f"  stall: {event['subject']} was fenced when a processor stood still for {stall_ms:.0f} ms")
            return FAILOVER_RULES
    return set()


def excuse_lapsed_lease(site, since_s):
    """Returns the rules that are suspended because a lease has ended in a stall, even without a fence. The time is the wall clock's."""
    lapses = [at_s for name in site.state.connected for at_s in site.hosts[name].list_log_times("lease-lost", since_s)]
    for start, end in site.read_stalls():
        if end - start >= LAPSE_STALL_S and any(start < at_s < end + FENCE_DELAY_S for at_s in lapses):
            print(f"  stall: a lease ended when a processor stood still for {(end - start) * 1000:.0f} ms")
            return {"bystander"}
    return set()


def find_stall_in_hold_ms(struck_at, stalls):
    """Returns the length of the stall that has used up much of the hold after a server's fault, or 0. Each stall is a start and an end."""
    longest_s = max([0, *(end - start for start, end in stalls if end > struck_at and start < struck_at + HOLD_START_S + HOLD_S)])
    return longest_s * 1000 if longest_s >= HOLD_S * STALL_SHARE_MIN else 0


def excuse_late_move(site, step):
    """Returns the rules that are suspended because a stall has delayed an early move."""
    stall_ms = step.struck_at and find_stall_in_hold_ms(step.struck_at, site.read_stalls())
    if not stall_ms:
        return set()
    print(f"  stall: a processor stood still for {stall_ms:.0f} ms when the server had stopped")
    return {"refusal"}
