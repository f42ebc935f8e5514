"""A row of the table of faults, and the readers that must report it: vipctl, the web page, the metrics and a notification.

Each reader has its own delay, so every check waits until its reader shows all that is expected at once."""

import dataclasses
import json

import browser as chromium
import scenes
from cluster import FAILED, VIPCTL
from waits import eventually, stays
from web_page import get_page_text

POLL_S = 0.2
PAGE_WIDTHS = (1280, 390)


class Problem:
    """A problem with this cause and these JSON members, for which status, doctor and the page show these phrases."""

    def __init__(self, cause, *phrases, **members):
        self.members = {"cause": cause, **members}
        self.phrases = phrases


@dataclasses.dataclass
class Fault:
    """`story` causes the fault in a healthy Shop, and `mend` ends it.

    others        The problems that the other nodes report. The first is the cause, and its text begins with its first phrase.
    own           The problems that c reports, or None if it does not run.
    replies       For a node and a command, such as "a: explain node c", what the reply has. A string is a phrase of the text. A
                  dictionary has members of one object in the JSON. A function must accept the JSON.
    metrics       Lines of the metrics of a.
    notification  A phrase of a message, or None if the fault sends none.
    then          A second fault that follows before anything is mended.
    sizes         The numbers of nodes with which the row runs.
    separate      Whether the cluster's own traffic uses eth1 instead of the VIPs' eth0.
    """

    story: str
    mend: str
    others: list
    own: list | None = None
    replies: dict = dataclasses.field(default_factory=dict)
    metrics: tuple = ()
    notification: str | None = None
    then: "Fault | None" = None
    sizes: tuple = (3,)
    separate: bool = True


def read_text(node, *command):
    """Returns the output of vipctl as a single line."""
    return " ".join(node.vipctl_raw(*command).stdout.split())


def read_json(node, *command):
    return json.loads(node.vipctl_raw(*command, "-o", "json").stdout or "{}")


def list_objects(value):
    """Returns all objects in a JSON value, at any depth."""
    if isinstance(value, dict):
        return [value, *list_objects(list(value.values()))]
    return [found for item in value for found in list_objects(item)] if isinstance(value, list) else []


def list_phrases(problems):
    return [phrase for problem in problems for phrase in problem.phrases]


def expect_phrases(read, phrases, reader):
    eventually(read, lambda text: all(phrase in text for phrase in phrases), f"{reader} shows {phrases}", every=POLL_S)


def expect_reply(node, command, expected):
    """`expected` is a list like those of Fault.replies."""
    phrases = [item for item in expected if isinstance(item, str)]
    others = [item for item in expected if not isinstance(item, str)]

    def has(reply, item):
        if callable(item):
            return bool(reply) and "error" not in reply and item(reply)
        return any(item.items() <= found.items() for found in list_objects(reply))

    reader = f"`{command}` on {node.name}"
    if phrases:
        expect_phrases(lambda: read_text(node, *command.split()), phrases, reader)
    if others:
        eventually(lambda: read_json(node, *command.split()), lambda reply: all(has(reply, item) for item in others),
                   f"{reader} has {others}", every=POLL_S)  # fmt: skip


def expect_problems(node, problems):
    for command in ("status", "doctor"):
        expect_reply(node, command, [*list_phrases(problems), *(problem.members for problem in problems)])
    eventually(lambda: node.vipctl_raw("doctor").returncode, FAILED)
    stays(lambda: read_text(node, "status"), lambda text: "healthy" not in text, "status without the word healthy")


def expect_cause_first(node, problem):
    """Only the news that a VIP does not serve its clients may come before the cause."""

    def read_first_text():
        problems = read_json(node, "status").get("problems", [])
        return next((row["text"] for row in problems if row["cause"] != "vip-not-serving"), "")

    return eventually(read_first_text, lambda text: text.startswith(problem.phrases[0]), "the cause comes first", every=POLL_S)


def expect_page(chrome, node, phrases):
    """The page shows the phrases on a desktop and on a phone, and nothing is wider than the window. `chrome` may be None."""
    if chrome is None:
        return
    with scenes.Web(VIPCTL, node.control) as web:
        for width in PAGE_WIDTHS:
            chromium.set_viewport(chrome, width, 800)
            chrome.get(web.url)
            expect_phrases(lambda: get_page_text(chrome), phrases, f"the page of {node.name}, {width} wide,")
            assert chrome.execute_script("return document.documentElement.scrollWidth") <= width
        chrome.get("about:blank")  # The page would go on polling.


def expect_reports(shop, chrome, fault):
    """Waits until every reader reports the fault. Returns the text of its cause."""
    cluster = shop.network
    a, c = cluster["a"], cluster["c"]
    for node in (a, cluster.nodes[-2]):  # The second one is the leader of three nodes, and has no vote among more.
        expect_problems(node, fault.others)
    if fault.own is not None:
        expect_problems(c, fault.own)
    text = expect_cause_first(a, fault.others[0])
    for request, expected in fault.replies.items():
        name, command = request.split(": ")
        expect_reply(cluster[name], command, expected)
    eventually(lambda: a.vipctl_raw("metrics").stdout.splitlines(), lambda lines: is_in_metrics(fault, lines),
               f"the metrics have {fault.metrics} and a warning", every=POLL_S)  # fmt: skip
    if fault.notification is not None:
        expect_phrases(lambda: "\n".join(shop.list_messages()), [fault.notification], "a notification")
    expect_page(chrome, a, list_phrases(fault.others))
    if fault.own not in (None, fault.others):
        expect_page(chrome, c, list_phrases(fault.own))
    return text


def is_in_metrics(fault, lines):
    return set(fault.metrics) <= set(lines) and any(line.startswith("vipd_warnings ") and line != "vipd_warnings 0" for line in lines)
