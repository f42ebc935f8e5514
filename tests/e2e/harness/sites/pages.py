"""Compares the pages and the reported lengths of a story with the outages of its client. Nothing here touches the machine.

Times are those of sites.client.Clock, unless their names say that they are on the wall clock."""

import dataclasses
import math

OUTAGE_S, PAGE_S = 15, 30  # A longer outage than the first must be paged within the second.
TOLERANCE_S = 3
GRACE_S = 10
PAGED_OUTAGE_MIN_S = GRACE_S - TOLERANCE_S  # vipd must decide before it knows the length, so an outage from here to OUTAGE_S may page.
OWN_EVENT_S = 60
ALL_VIPS = "*"


@dataclasses.dataclass(frozen=True)
class Outage:
    vip: str
    first: float
    last: float
    wall_first: float
    wall_last: float

    @property
    def wall_length_s(self):
        return self.wall_last - self.wall_first

    @property
    def is_long(self):
        return self.last - self.first > OUTAGE_S

    def __str__(self):
        return f"the outage of {self.vip} from {self.first:.0f} s to {self.last:.0f} s"


@dataclasses.dataclass
class Page:
    """One incident at a pager. It wakes a person once, however many alerts join it while it is open."""

    title: str
    start: float
    end: float = math.inf
    vips: dict = dataclasses.field(default_factory=dict)  # It has the time at which the page first named each VIP, or ALL_VIPS.

    def find_naming_time(self, vip):
        return min(self.vips.get(vip, math.inf), self.vips.get(ALL_VIPS, math.inf))

    def announces(self, outage):
        return outage.first <= self.find_naming_time(outage.vip) <= outage.last + PAGE_S

    def is_still_open_in(self, outage):
        """A page for an earlier outage also serves for this one, if it stays open for as long as a new page might take."""
        return self.find_naming_time(outage.vip) < outage.first and self.end >= min(outage.last, outage.first + PAGE_S)

    def __str__(self):
        return f"the page '{self.title}' from {self.start:.0f} s to {self.end:.0f} s"


@dataclasses.dataclass(frozen=True)
class Length:
    """What vipd has reported about an outage that is over."""

    source: str
    vip: str  # This is ALL_VIPS if the report has only the number of its VIPs.
    wall_first: float
    wall_last: float
    is_upper_bound: bool = False

    @property
    def seconds(self):
        return self.wall_last - self.wall_first

    def overlaps(self, outage):
        is_same_vip = self.vip in (outage.vip, ALL_VIPS)
        return is_same_vip and outage.wall_first <= self.wall_last and self.wall_first <= outage.wall_last + TOLERANCE_S


def find_deadline(outage, mute_times):
    """Returns when the page is due. A pager that depends on the nodes can get nothing at the `mute_times`."""
    return max([outage.first, *(at for at in mute_times if at < outage.last)]) + PAGE_S


def judge_pages(pages, outages, mute_times=()):
    """Returns a sentence for each page that is missing, late or without a reason. An outage may have several pages."""
    texts = []
    for outage in outages:
        if not outage.is_long or any(page.is_still_open_in(outage) for page in pages):
            continue
        naming_times = [page.find_naming_time(outage.vip) for page in pages if page.announces(outage)]
        if not naming_times:
            texts.append(f"no page for {outage}")
        elif min(naming_times) > find_deadline(outage, mute_times):
            texts.append(f"a page at {min(naming_times):.0f} s, too late for {outage}")
    reasons = [outage for outage in outages if outage.wall_length_s >= PAGED_OUTAGE_MIN_S]
    for page in pages:
        if not any(page.announces(outage) and outage.first <= page.start for outage in reasons):
            texts.append(f"{page} without an outage")
    return texts


def join_parts(lengths):
    """Returns the lengths of the history. A fault of more than a minute has its own event, which is joined to the one beside it."""
    joined = []
    for length in sorted(lengths, key=lambda each: (each.vip, each.wall_first)):
        last = joined[-1] if joined else None
        is_next_part = last and last.vip == length.vip != ALL_VIPS and abs(length.wall_first - last.wall_last) < 0.01
        if is_next_part and max(last.seconds, length.seconds) > OWN_EVENT_S:
            is_upper_bound = last.is_upper_bound or length.is_upper_bound
            joined[-1] = dataclasses.replace(last, wall_last=length.wall_last, is_upper_bound=is_upper_bound)
        else:
            joined.append(length)
    return joined


def find_unrecorded_outages(lengths, outages):
    """Returns the long outages that none of the lengths is about."""
    return [outage for outage in outages if outage.is_long and not any(length.overlaps(outage) for length in lengths)]


def judge_length(length, outages):
    """Returns a sentence if the client has had no outage of that length at that time, and otherwise None."""
    overlapping = [outage for outage in outages if length.overlaps(outage)]
    if any(abs(outage.wall_length_s - length.seconds) <= TOLERANCE_S for outage in overlapping):
        return None
    if not overlapping and length.seconds <= TOLERANCE_S:
        return None
    within = [outage for outage in overlapping if outage.wall_last > length.wall_first + TOLERANCE_S]
    if length.is_upper_bound and all(outage.wall_length_s <= length.seconds for outage in within):
        return None
    seen = ", ".join(
        f"{outage.wall_length_s:.1f} s in {outage} (the report begins {length.wall_first - outage.wall_first:+.1f} s from it)"
        for outage in overlapping
    )
    return f"{length.source} reports {length.seconds:.1f} s for {length.vip}, but the client had {seen or 'no outage'}"
