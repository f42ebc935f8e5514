#!/usr/bin/python3
"""Writes the tables of the pages in PAGES from the source. A test fails while they are stale.

A table stands between the lines `<!-- table: NAME -->` and `<!-- end -->`. The text around it is edited in the page.
In the source, a comment that begins with `/**` is text for the manual, in Markdown.
A cell that ends with the comment <!-- `NAME` --> or <!-- `NAME` in `FILE` --> gets the value of that constant.
"""

import collections
import re

from c_source import (
    MANUAL_COMMENT,
    TOP,
    evaluate_constant,
    evaluate_string,
    format_duration,
    list_catalogue_rows,
    name_fields,
    read_source,
    split_list,
    unwrap_comment,
)
from key_tables import format_sentence, make_document_tables, make_node_file_tables

CODE = r'"([a-z][a-z-]*)"'
MARKED_TABLE = re.compile(r"^<!-- table: ([^\n]+) -->\n.*?^<!-- end -->$", re.MULTILINE | re.DOTALL)
MARKED_CONSTANT = re.compile(r"(?<=\| )[\d.]+[a-z]* (<!-- `(\w+)`(?: in `([^`]+)`)? -->)")
EVENT_PLACEHOLDERS = {"$": "NAME", "@": "NODE", "#": "MAC", "^": "BACKEND"}

# Each entry has a table of the page, a source file, and the array or function in it that defines codes.
DEFINITIONS = [
    ("stopped maintenance", "api/cluster/maintenance.c", "STOP_CAUSE_WORDS"),
    ("vips", "api/request/vip_cause.c", "classify_held_vip"),
    ("vips", "api/request/vip_cause.c", "UNREACHABLE_CODES"),
    ("backends", "api/request/row_cause.c", "api_backend_cause_to_string"),
    ("clients", "api/request/row_cause.c", "api_service_cause_to_string"),
    ("timing", "api/request/row_cause.c", "api_timing_cause_to_string"),
    ("pending changes", "api/request/row_cause.c", "api_wait_cause_to_string"),
    ("events", "api/events/move_cause.c", "REASONS"),
    ("events", "api/events/event.c", "api_get_event_cause"),
]

# These views of a condition show its code. The values are their tables.
VIEWS = {
    "VIEW_NODE": "nodes",
    "VIEW_REQUIREMENT": "requirements",
    "VIEW_MAINTENANCE": "waiting maintenance",
    "VIEW_PLACEMENT": "placement",
    "VIEW_VIP": "vips",
    "VIEW_MOVE": "events",
    "HISTORY_REFUSED": "events",  # This event is no view, and has the code of the row itself.
}


def read_definition(file, name):
    """Returns the body of an array or a function."""
    return re.search(rf"^\S[^\n]*\b{name}(?:\[\] = |\([^;{{]*)\{{\n(.*?)^\}}", read_source(file), re.MULTILINE | re.DOTALL)[1]


def list_defined_causes():
    """Yields (table, code, meaning or None). The comments above a line describe its codes, in the same order."""
    for table, file, name in DEFINITIONS:
        meanings = []
        for comment, code in re.findall(rf"{MANUAL_COMMENT}|{CODE}", read_definition(file, name)):
            if comment:
                meanings.append(unwrap_comment(comment))
            else:
                yield table, code, meanings.pop(0) if meanings else None
        assert not meanings, f"{file}: no cause follows the comment {meanings[0]!r}"


def list_catalogue_causes():
    """Yields the same for errors, which have a table for each exit code, and for problems."""
    for comment, (_, word, exit_code) in list_catalogue_rows(read_source("base/error_catalogue.h")):
        yield f"errors {exit_code}", evaluate_string(word), comment
    for comment, (_, word, *_) in list_catalogue_rows(read_source("base/problem_catalogue.h")):
        yield "problems", evaluate_string(word), comment


def list_condition_rows():
    return re.split(r"^    \[CONDITION_\w+\] = ", read_definition("table/condition_types.c", "CONDITION_TYPES"), flags=re.MULTILINE)[1:]


def find_condition_code(row, view):
    own = re.search(rf'\.in\[{view}\] = \{{(?:"[^"]*"\s*)+,\s*\.code = {CODE}', row)
    return (own or re.search(rf"\.code = {CODE}", row))[1]


def list_condition_causes():
    """Yields the same for conditions, whose comments begin with the name of a view."""
    for row in list_condition_rows():
        meanings = dict(unwrap_comment(comment).split(": ", 1) for comment in re.findall(MANUAL_COMMENT, row))
        assert meanings.keys() <= VIEWS.keys(), f"a comment names a view without a table: {meanings}"
        for view, table in VIEWS.items():
            if view in meanings or f".in[{view}]" in row:
                yield table, find_condition_code(row, view), meanings.get(view)


def make_cause_tables():
    causes = collections.defaultdict(list)
    for table, code, meaning in [*list_condition_causes(), *list_catalogue_causes(), *list_defined_causes()]:
        causes[table, code] += [meaning] if meaning else []

    tables = collections.defaultdict(lambda: ["| Cause | Meaning |", "|---|---|"])
    for (table, code), meanings in causes.items():
        assert len(meanings) == 1, f"the cause {code} ({table}) needs one comment /** ... */ in the source, but has {len(meanings)}"
        tables[table].append(f"| `{code}` | {meanings[0]} |")
    return tables


def make_metric_tables():
    tables = {}
    for section in read_source("base/metric_catalogue.h").split("/* Table: ")[1:]:
        lines = ["| Metric | Type | Meaning |", "|---|---|---|"]
        for comment, (_, *strings) in list_catalogue_rows(section):
            name, kind, labels, help_text = map(evaluate_string, strings)
            series = f"vipd_{name}{{{labels}}}" if labels else f"vipd_{name}"
            meaning = f"{help_text} {comment}".strip()
            lines.append(f"| `{series}` | {kind} | {meaning} |")
        tables[section.partition(" */")[0]] = lines
    return tables


def list_alert_rules():
    """Yields (cause, severity, alert, delay in seconds) for the causes that are not silent."""
    source = read_source("base/problem_cause.c")
    names = dict(re.findall(r'#define (ALERT_NAME_\w+) ("\w+")', read_source("base/problem_cause.h")))
    macros = {name: (parameters, body) for name, parameters, body in re.findall(r"#define (\w+)(?:\((.*?)\))?[\s\\]+\{([^\n]*)", source)}
    for _, (_, word, _, rule) in list_catalogue_rows(read_source("base/problem_catalogue.h")):
        name, bracket, arguments = rule.partition("(")
        if name in macros:
            parameters, body = macros[name]
            values = dict(zip(parameters.split(", "), split_list(bracket + arguments))) if parameters else {}
            fields = [values.get(field, field) for field in body.rstrip("}").split(", ")]
        else:
            fields = split_list(rule)
        if fields[0] != "ALERT_SOURCE_NONE":
            severity, alert, delay_s = fields[1:4]
            yield evaluate_string(word), severity.removeprefix("SEVERITY_").lower(), names.get(alert, alert).strip('"'), int(delay_s)


def make_alert_tables():
    causes = collections.defaultdict(list)
    for cause, *columns in list_alert_rules():
        causes[tuple(columns)].append(f"`{cause}`")

    lines = ["| Alert | Severity | Causes | Delay |", "|---|---|---|---|"]
    for (severity, alert, delay_s), words in sorted(causes.items(), key=lambda item: (item[0][0], item[0][2])):
        delay = f"{delay_s // 60} min" if delay_s >= 60 else f"{delay_s} s"
        lines.append(f"| `{alert}` | {severity} | {', '.join(words)} | {delay if delay_s else 'none'} |")
    return {"alerts": lines}


def describe_delivery(flags):
    if "EVENT_NOTIFIED" not in flags and "VIP_ON_NODE" not in flags:
        return "no"
    return "as an alert" if "_PROBLEM" in flags else "yes"


def make_event_tables():
    rows = {}
    for comment, items in list_catalogue_rows(read_source("base/event_catalogue.h")):
        fields = name_fields(items, ["name", "word"])
        word = evaluate_string(fields["word"])
        meaning = comment or format_sentence(evaluate_string(fields["message"]).translate(str.maketrans(EVENT_PLACEHOLDERS)))
        severity = fields.get("severity", "info").removeprefix("SEVERITY_").lower()
        rows[word] = f"| `{word}` | {severity} | {describe_delivery(fields.get('flags', ''))} | {meaning} |"
    return {"events": ["| Kind | Severity | Sent | Meaning |", "|---|---|---|---|", *(rows[word] for word in sorted(rows))]}


def make_prometheus_tables():
    rules = (TOP / "cluster-examples/monitoring/vipd.rules.yml").read_text().replace("{{ $value }}", "*N*").replace("}}{{", "}} or {{")
    rules = re.sub(r"'\{\{ if .*?\}\}(\w+)\{\{ else \}\}(\w+)\{\{ end \}\}'", r"\1 or \2", rules)
    rules = re.sub(r"\{\{ \$labels\.(\w+) \}\}", r"*\1*", rules)
    lines = ["| Alert | Severity | Fires after | Meaning | What to do |", "|---|---|---|---|---|"]
    for rule in rules.split("- alert: ")[1:]:
        fields = dict(re.findall(r'\b(for|severity|summary|action): "?([^"}\n]+)', rule))
        cells = [f"`{rule.split()[0]}`", fields["severity"], fields.get("for", "0s"), fields["summary"] + ".", fields["action"]]
        lines.append("| " + " | ".join(cells) + " |")
    return {"rules": lines}


PAGES = {
    TOP / "docs/reference/causes.md": make_cause_tables,
    TOP / "docs/reference/cluster-document.md": make_document_tables,
    TOP / "docs/reference/configuration.md": make_node_file_tables,
    TOP / "docs/reference/json.md": make_event_tables,
    TOP / "docs/reference/limits.md": dict,
    TOP / "docs/reference/messages.md": make_alert_tables,
    TOP / "docs/reference/metrics.md": make_metric_tables,
    TOP / "docs/reference/waits.md": dict,
    TOP / "docs/repair/alerts.md": make_prometheus_tables,
}


def format_marked_constant(match):
    mark, name, file = match.groups("")
    value = evaluate_constant(name, file)
    if name.endswith("_MS"):
        return f"{format_duration(value)} {mark}"
    if name.endswith("_S"):
        return f"{format_duration(value * 1000)} {mark}"
    return f"{value} {mark}"


def make_page(page):
    text, tables = page.read_text(), PAGES[page]()
    assert sorted(MARKED_TABLE.findall(text)) == sorted(tables), f"{page.name} must have these tables: {sorted(tables)}"
    text = MARKED_CONSTANT.sub(format_marked_constant, text)
    return MARKED_TABLE.sub(lambda match: "\n".join([f"<!-- table: {match[1]} -->", *tables[match[1]], "<!-- end -->"]), text)


# Helm reads only files inside the chart.
CHART_RULES = TOP / "src/packages/chart/rules/vipd.yml"


def make_chart_rules():
    source = "cluster-examples/monitoring/vipd.rules.yml"
    return f"# tests/layers/reference_tables.py copies this file from {source}.\n" + (TOP / source).read_text()


if __name__ == "__main__":
    CHART_RULES.write_text(make_chart_rules())
    for path in PAGES:
        path.write_text(make_page(path))
