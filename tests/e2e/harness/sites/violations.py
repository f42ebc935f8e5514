"""A violation of a rule, and the list of those that vipd is known to commit."""

import dataclasses
import tomllib

from cluster import TOP

KNOWN_FILE = TOP / "tests" / "known-violations.toml"
# These rules assume that no other node fails during the step, so a lease that is lost in a stall can explain a violation.
FAILOVER_RULES = {"redundancy", "planned-work", "independence", "bystander", "refusal"}
# A long stall can explain a violation of these rules. Nothing excuses the other rules.
TIMED_RULES = FAILOVER_RULES | {"status", "notification", "paging", "advice", "recovery", "stateless"}
RULES = TIMED_RULES | {"one-holder", "nothing-lost", "host", "arp-limit"}
# A pair cannot see that such routers are redundant. A fault of a room then breaks the assumption that its status has stated.
LIMIT_RULES, LIMIT_FACTS = {"one-holder", "redundancy"}, {"routers:unicast", "fault-of-room", "conditional-promise"}
# A pair takes no exclusive VIP from a failed node for which the switch answers ARP (docs/reference/arbiters.md).
PROXY_FACTS = {"arbiter:gateway", "switch:arp-cache", "conditional-promise"}
UNKNOWABLE = "unknowable"  # This fact says that the nodes could not have known that the client was served.


@dataclasses.dataclass
class Violation:
    rule: str
    text: str
    facts: set  # These words describe the circumstances, so that a known violation does not hide others of the same rule.

    def __post_init__(self):
        assert self.rule in RULES

    def __str__(self):
        return f"{self.rule}: {self.text} [{' '.join(sorted(self.facts))}]"

    @property
    def is_documented_limit(self):
        if self.rule == "redundancy" and self.facts >= PROXY_FACTS:
            return True
        return UNKNOWABLE in self.facts or (self.rule in LIMIT_RULES and self.facts >= LIMIT_FACTS)

    def find_entry(self, known):
        """Returns the name of the first entry of `known` that covers this violation, or None."""
        return next((name for name, entry in known.items() if self.rule in entry["rules"] and self.facts >= set(entry["when"])), None)


def read_known():
    """Returns the entries by their names."""
    return tomllib.loads(KNOWN_FILE.read_text()) if KNOWN_FILE.exists() else {}
