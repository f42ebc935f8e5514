"""Checks histories of client operations for linearizability. It uses the search of Wing and Gong, with Lowe's memoisation.

Each object is checked separately, which is equivalent to checking all together. An operation with an unknown outcome may have taken
effect at any time after it began, or never.
"""

import dataclasses
import math

UNKNOWN = math.inf  # end time of an operation whose outcome is unknown


@dataclasses.dataclass
class Operation:
    begin: float
    end: float
    kind: str  # either "read" or "write"
    value: object  # the value that was read or written

    def __str__(self):
        return f"{self.begin:.3f}..{self.end:.3f} {self.kind} {self.value}"


def is_linearizable(operations, state):
    """Returns whether a register with the initial value `state` could have produced these operations."""
    operations = sorted(operations, key=lambda o: o.begin)
    everything = (1 << len(operations)) - 1
    certain = sum(1 << i for i, o in enumerate(operations) if o.end != UNKNOWN)
    # A search state is a tuple: the bit set of the operations that are applied, an index below which all
    # operations are applied, and the register's value.
    tried, left = set(), [(0, 0, state)]
    while left:
        done, first, state = left.pop()
        while done >> first & 1:
            first += 1
        if done & certain == certain or done == everything:
            return True
        if (done, state) in tried:
            continue
        tried.add((done, state))
        soonest, at = UNKNOWN, first
        while at < len(operations) and operations[at].begin <= soonest:
            if not done >> at & 1:
                soonest = min(soonest, operations[at].end)
            at += 1
        for i in range(first, at):
            operation = operations[i]
            if done >> i & 1 or operation.begin > soonest:
                continue
            if operation.kind == "write":
                left.append((done | 1 << i, first, operation.value))
            elif operation.value == state:
                left.append((done | 1 << i, first, state))
    return False


def find_lost_updates(conditional, changes):
    """Finds conditional changes that were applied although another change came after their required revision.

    `conditional` has pairs of (required revision, resulting revision), and `changes` has the indexes of all acknowledged changes.
    """
    indexes = sorted(set(changes))
    return [(was, own) for was, own in conditional if any(was < index < own for index in indexes)]
