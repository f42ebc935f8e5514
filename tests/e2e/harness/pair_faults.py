"""The cluster of `tests/nemesis --nodes 2`, and the stories that the nemesis draws for it in the vocabulary of stories.py.

Every story keeps the assumption of each arbiter (docs/design/pairs.md). A program's storage is never lost. Two nodes that both reach
the gateway always answer each other's ARP requests. A person takes over only from a host that is off, and only once in a story.
"""

from faults import TWO_FAULTS_CHANCE, Freeze
from ground import Ground
from pairs import Pair
from stories import SWITCHED_GATEWAY, DaemonStage, split_story

NAMES = "ab"
PERSON_CHANCE = 0.8
HOLD_S = (0.7, 2.2)
POWER_HOLD_S = (0.2, 2.5)  # The host returns before, during or after the takeover.
BOTH_HOLD_S = (0.5, 3.5)  # A restarted node asks its arbiter after two seconds.
PAUSE_HOLD_S = (1.0, 3.0)
TAKEOVER_S = 15
KINDS = {}


class PairGround(Pair, Ground):
    """A pair with the guests and the control groups of a Ground."""

    def __init__(self, arbiter, rng, **options):
        super().__init__(arbiter, SWITCHED_GATEWAY, rng=rng, **options)

    def form(self):
        GroundStage(self).gateway("on")
        super().form()
        for node in self:
            self.enter_cgroups(node)
        return self

    def find_yielded(self):
        """Returns the node that has saved its configuration because both nodes took over, or None."""
        return next((node for node in self if any(node.data.glob("split-brain-*.yaml"))), None)


class GroundStage(DaemonStage):
    """Keeps the daemons of a Ground in their control groups."""

    def _start_daemon(self, node):
        self.network.start_node(node)

    def _set_frozen(self, name, is_frozen):
        if is_frozen:
            self.network.freeze(self.network[name])
        else:
            self.network.thaw(self.network[name])


class Draft:
    """A story while it is drawn. It depends only on the random numbers, so a seed always gives the same line."""

    def __init__(self, rng, arbiter):
        self.rng = rng
        self.has_arbiter = arbiter != "none"
        self.may_call_person = not self.has_arbiter
        self.steps = []
        self.time_s = 0  # This is the sum of the waits so far.
        self.awake = set(NAMES)  # The daemons of these nodes run, and react to signals.
        self.connected = set(NAMES)

    def add(self, story):
        self.steps.append(story)
        for word, arguments in split_story(story):
            if word in ("cut_power", "shut_down", "terminate", "kill", "suspend", "pause", "freeze"):
                self.awake.difference_update(arguments[0])
            elif word in ("boot", "start"):
                self.awake.update(arguments[0])
            elif word in ("link", "port") and arguments[1] == "off":
                self.connected.discard(arguments[0])
            elif word in ("link", "port"):
                self.connected.add(arguments[0])

    def wait(self, seconds):
        if round(seconds, 2) <= 0:
            return
        self.time_s += seconds
        if self.steps and self.steps[-1].startswith("wait "):
            seconds += float(self.steps.pop().removeprefix("wait "))
        self.add(f"wait {seconds:.2f}")

    def wait_up_to(self, seconds):
        """The next step then meets the nodes in another state in each story."""
        self.wait(self.rng.uniform(0, seconds))

    def call_person(self, failed):
        """Without an arbiter, a person may take over. A second takeover could go back to a table from before the first one."""
        if self.may_call_person and self.rng.random() < PERSON_CHANCE:
            self.may_call_person = False
            if self.awake:
                self.add(f"take_over_from {failed}")

    def boot_one(self):
        first, second = self.rng.sample(NAMES, 2)
        self.add(f"boot {first}")
        self.call_person(second)


class Kind:
    """A kind of fault, and the decorator of the function that draws it.

    That function gets the Draft and `n_victims` names of nodes whose daemons run. It adds the steps that begin the fault, and returns
    the step that ends it, or None if the fault lasts until `mend`."""

    by_name = False

    def __init__(self, weight, hold_s=HOLD_S, n_victims=1, needs_links=False, missing=lambda: None):
        self.weight, self.hold_s, self.n_victims, self.needs_links, self.missing = weight, hold_s, n_victims, needs_links, missing

    def __call__(self, draw):
        self.draw, self.kind = draw, draw.__name__.removeprefix("draw_").replace("_", "-")
        KINDS[self.kind] = self
        return draw


@Kind(7, POWER_HOLD_S, needs_links=True)
def draw_power_loss(draft, name):
    draft.add(f"cut_power {name}")
    draft.call_person(name)
    return f"boot {name}"


@Kind(4, (0, 0.5), n_victims=2, needs_links=True)
def draw_failover(draft, failed, survivor):
    """The host returns only after the takeover, however long the leases have become."""
    ending = draw_power_loss(draft, failed)
    if draft.has_arbiter:
        draft.add(f"await_takeover {survivor} {TAKEOVER_S}")
    return ending


@Kind(3, POWER_HOLD_S, needs_links=True)
def draw_reboot(draft, name):
    draft.add(f"shut_down {name}")
    return f"boot {name}"


@Kind(3, POWER_HOLD_S, needs_links=True)
def draw_power_loss_in_shutdown(draft, name):
    """The host loses power while its daemon hands its VIPs and its vote over."""
    draft.add(f"terminate {name}")
    draft.wait_up_to(0.05)
    return draw_power_loss(draft, name)


@Kind(6, BOTH_HOLD_S, n_victims=2, needs_links=True)
def draw_power_loss_in_turn(draft, first, second):
    """The second host loses power after it may have taken over. The node that returns first may have an outdated table."""
    draw_power_loss(draft, first)
    draft.wait_up_to(2)
    draft.add(f"cut_power {second}")
    draft.boot_one()


@Kind(3, BOTH_HOLD_S, n_victims=2, needs_links=True)
def draw_power_loss_both(draft, first, second):
    draft.add(f"cut_power {first}{second}")
    draft.boot_one()


@Kind(3, BOTH_HOLD_S, n_victims=2, needs_links=True)
def draw_shutdown_both(draft, first, second):
    """The second shutdown may begin while the first node hands its vote over."""
    draft.add(f"shut_down {first}{second} {draft.rng.uniform(0, 0.5):.2f}")
    draft.boot_one()


@Kind(4, BOTH_HOLD_S, n_victims=2, needs_links=True)
def draw_kill_in_turn(draft, first, second):
    """The daemons start again in any order. Their hosts answer ARP requests all the time."""
    draft.add(f"kill {first}")
    draft.wait_up_to(1.5)
    draft.add(f"kill {second}; start {draft.rng.choice(NAMES)}")


@Kind(2, needs_links=True)
def draw_link_down(draft, name):
    draft.add(f"link {name} off")
    return f"link {name} on"


@Kind(1, needs_links=True)
def draw_link_flaps(draft, name):
    for state in ("off", "on") * draft.rng.randint(2, 5):
        draft.add(f"link {name} {state}")
        draft.wait_up_to(0.2)


@Kind(4, needs_links=True)
def draw_port_dead(draft, name):
    draft.add(f"port {name} off")
    return f"port {name} on"


@Kind(4)
def draw_kill(draft, name):
    draft.add(f"kill {name}; start {name}" if draft.rng.random() < 0.4 else f"kill {name}")


@Kind(2)
def draw_crash_loop(draft, name):
    """The daemon is killed again and again, at any moment of its start."""
    for _ in range(draft.rng.randint(2, 6)):
        draft.add(f"kill {name}; start {name}")
        draft.wait_up_to(0.15)


@Kind(2, n_victims=2)
def draw_kill_all(draft, first, second):
    draft.add(f"kill {first}{second}")


@Kind(1)
def draw_terminate(draft, name):
    draft.add(f"terminate {name}")


@Kind(3)
def draw_restart_keeping(draft, name):
    draft.add(f"restart {name}" if draft.rng.random() < 0.7 else f"suspend {name}")


@Kind(4, PAUSE_HOLD_S)
def draw_stop(draft, name):
    draft.add(f"pause {name}")
    return f"resume {name}"


@Kind(4, (0.3, 0.9))
def draw_stop_shortly(draft, name):
    """The daemon wakes when the other one has just taken over, or is about to."""
    return draw_stop(draft, name)


@Kind(1, n_victims=2)
def draw_stop_all(draft, first, second):
    return draw_stop(draft, first + second)


@Kind(3, PAUSE_HOLD_S, missing=Freeze.missing)
def draw_freeze(draft, name):
    draft.add(f"freeze {name}")
    return f"thaw {name}"


@Kind(3)
def draw_partition(draft, name):
    draft.add(f"{draft.rng.choice(['partition', 'firewall'])} {name}")


@Kind(3)
def draw_partition_one_way(draft, name):
    draft.add(f"mute {name}")


@Kind(3, (1.5, 3.0), n_victims=0)
def draw_loss(draft):
    draft.add(f"lose {draft.rng.randint(5, 30)}")


@Kind(2, n_victims=0)
def draw_changes_only(_draft):
    """Nothing happens but the users' changes."""


def draw_story(rng, arbiter, kinds, first_kind=None):
    """Returns the names of the one or two faults that it has drawn from `kinds`, and their story. The story ends with `mend`."""
    draft, drawn, endings = Draft(rng, arbiter), [], []
    chosen = rng.choices(kinds, [kind.weight for kind in kinds], k=2 if rng.random() < TWO_FAULTS_CHANCE else 1)
    for kind in [first_kind or chosen[0], *chosen[1:]]:
        candidates = sorted(draft.awake & draft.connected if kind.needs_links else draft.awake)
        if len(candidates) < kind.n_victims:
            continue
        if drawn:
            draft.wait_up_to(0.6)
        ending = kind.draw(draft, *rng.sample(candidates, kind.n_victims))
        endings.append((draft.time_s + rng.uniform(*kind.hold_s), ending))
        drawn.append(kind.kind)
    for time_s, ending in sorted(endings, key=lambda entry: entry[0]):
        draft.wait(time_s - draft.time_s)
        if ending is not None:
            draft.add(ending)
    return drawn, "; ".join([*draft.steps, "mend"])
