"""Compares the outages that a VIP's history lists with those of its client. Nothing here touches the machine.

A period is a pair of Unix times in seconds."""

MISSING_MIN_S = 3  # The history must have every longer outage.


def get_period(event):
    return event["from"] / 1000, event["until"] / 1000


def overlap(one, other):
    return one[0] < other[1] and other[0] < one[1]


def is_covered(period, periods, tolerance_s):
    """Returns whether each moment of `period` is within the tolerance of one of `periods`."""
    reached = period[0]
    for first, last in sorted(periods):
        if first - tolerance_s <= reached:
            reached = max(reached, last + tolerance_s)
    return reached >= period[1]


def is_true(event, gaps, failed_checks, tolerance_s):
    first, last = period = get_period(event)
    if event.get("at_most") or any(abs(first - gap[0]) <= tolerance_s and abs(last - gap[1]) <= tolerance_s for gap in gaps):
        return True
    return any(overlap(period, failure) for failure in failed_checks) and is_covered(period, [*gaps, *failed_checks], tolerance_s)


def judge_outages(vip, history, gaps, failed_checks, check_interval_s):
    """Returns a sentence for each outage in the VIP's `history` that its client did not have, and for each that the history lacks.

    `gaps` are the client's outages, and `failed_checks` the periods in which a required check of the VIP failed on some node."""
    events = [event for event in history if event["kind"] == "outage"]
    texts = []
    for event in events:
        first, last = get_period(event)
        if vip not in event["vips"]:
            texts.append(f"{vip} lists an outage of {event['vips']}")
        elif not is_true(event, gaps, failed_checks, check_interval_s + 1):
            near = ", ".join(f"{gap[0] - first:+.1f} s to {gap[1] - first:+.1f} s" for gap in gaps if overlap(gap, (first, last)))
            texts.append(f"{vip} lists an outage of {last - first:.1f} s ({event['cause']}), but its client had {near or 'none'}")
    for gap in gaps:
        if gap[1] - gap[0] > MISSING_MIN_S and not any(overlap(gap, get_period(event)) for event in events):
            texts.append(f"{vip} lacks its client's outage of {gap[1] - gap[0]:.1f} s")
    return texts
