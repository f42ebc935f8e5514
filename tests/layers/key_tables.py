"""Makes the manual's tables of the keys of a document and of the node configuration file, from the rows that define the keys.

A key's meaning is its help. A comment `/** ... */` above the row replaces that, and may begin with "Default: VALUE." if the row does
not show the default.
"""

import re

from c_source import evaluate_expression, evaluate_string, format_duration, list_array_rows, name_fields, read_source, split_list

ATTRIBUTES = "table/attribute/attribute.c"
DOCUMENT_SECTIONS = {
    "settings": (ATTRIBUTES, "SETTING_ATTRIBUTES"),
    "voters": (ATTRIBUTES, "VOTING_ATTRIBUTES"),
    "checks": (ATTRIBUTES, "CHECK_ATTRIBUTES"),
    "groups": (ATTRIBUTES, "GROUP_ATTRIBUTES"),
    "vips": (ATTRIBUTES, "VIP_ATTRIBUTES"),
    "services": ("table/attribute/service_attributes.c", "SERVICE_ATTRIBUTES"),
    "notifications": ("table/notify/receiver.c", "RECEIVER_ATTRIBUTES"),
}
NODE_FILE_SECTIONS = {
    "keys": ("document/config.c", "CONFIG_KEYS"),
    "bgp": ("document/config_bgp.c", "BGP_KEYS"),
    "neighbors": ("document/config_bgp.c", "NEIGHBOR_KEYS"),
    "notify": ("document/config_notify.c", "NOTIFY_KEYS"),
}
NOT_IN_DOCUMENTS = {"name", "pinned"}
HEADER = ["| Key | Default | Values | Meaning |", "|---|---|---|---|"]


def format_sentence(text):
    text = re.sub(r'(?<![\w`-])--[a-z-]+|"[^"]+"', lambda match: "`" + match[0].strip('"') + "`", text)
    begins_with_keyword = re.match(r"systemd |\w+[:,] ", text)
    return text + "." if begins_with_keyword else text[0].upper() + text[1:] + "."


def format_row(key, default, values, help_text, comment):
    stated = re.match(r"Default: (.+?)\.(?: |$)", comment)
    if stated:
        default, comment = stated[1], comment[stated.end() :]
    cells = [f"`{key}`", default, values, comment or format_sentence(help_text)]
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


def list_check_options(arguments):
    """Yields the fields of the rows to which CHECK_ROWS expands."""
    macro = read_source("table/check_spec.h").partition("#define CHECK_ROWS(")[2].partition("/* clang-format on */")[0]
    macro = macro.replace("\\\n", "\n").replace("#every_s", f'"{arguments[3]}"').replace("(every_s)", arguments[3])
    for match in re.finditer(r"^ +(\w*ROW)(?=\()", macro, re.MULTILINE):
        if match[1] != "NODE_ROW" or arguments[2] != "CHECK_ROW_SKIPPED":
            yield name_fields(split_list(macro[match.end() :]), ["since", "c_type", "member", "name", "type"])


def list_attributes(file, array):
    """Yields the comment and the fields of each attribute."""
    for comment, _, text in list_array_rows(file, array):
        check_arguments, row = re.fullmatch(r"(?:CHECK_ROWS(\([^)]*\))\s*)?(.*)", text, re.DOTALL).groups()  # No comma follows that macro.
        if check_arguments:
            yield from (("", fields) for fields in list_check_options(split_list(check_arguments)))
        if row and not row.startswith("MANAGED_BY_ROW"):  # A document cannot contain a managed object.
            assert row.startswith("{"), f"{array} has a row of an unknown form: {row}"
            yield comment, name_fields(split_list(row), ["name", "bit", "type"])


def describe_words(fields):
    words = re.findall(r'"([^"]+)"', fields["words"])
    if not words:
        return "", ""  # The words are a macro, so the row's comment must name them and the default.
    standard = fields.get("standard", "0")
    if standard.isdigit():
        default = words[int(standard)]
    else:
        (default,) = (word for word in words if standard.endswith("_" + word.upper()))
    return f"`{default}`", ", ".join(f"`{word}`" for word in words)


def describe_range(fields, format_number):
    standard, low, high = (evaluate_expression(fields.get(name, "0")) for name in ("standard", "min", "max"))
    values = f"{format_number(low)} to {format_number(high)}"
    if "or_zero" in fields:
        values = f"{format_number(0)}, or {values}"
    if "odd" in fields:
        values = evaluate_string(fields["expected"])
    return f"`{format_number(standard)}`", values


def describe_values(fields):
    """Returns the default and the allowed values of an attribute."""
    match fields["type"].removeprefix("&"):
        case "ATTRIBUTE_WORD":
            return describe_words(fields)
        case "ATTRIBUTE_NUMBER":
            return describe_range(fields, str)
        case "ATTRIBUTE_TIME":
            return describe_range(fields, format_duration)
        case "ATTRIBUTE_BOOL":
            return f"`{fields.get('standard', 'false')}`", "`true`, `false`"
        case "ATTRIBUTE_NEGATED_BOOL":
            return "`true`", "`true`, `false`"
    stated = re.search(r"\(default: ([^)]+)\)$", evaluate_string(fields["help"]))
    return stated[1] if stated else "none", evaluate_string(fields.get("expected", ""))


def make_attribute_table(file, array):
    lines, prefix = [*HEADER], ""
    for comment, fields in list_attributes(file, array):
        key = evaluate_string(fields["name"])
        if fields["type"] == "&ATTRIBUTE_SECTION":
            prefix = "check." if key == "check" else ""  # The rows of other sections have the prefix in their names.
        elif key not in NOT_IN_DOCUMENTS:
            help_text = re.sub(r" \(default\b[^)]*\)", "", evaluate_string(fields["help"]))
            lines.append(format_row(prefix + key, *describe_values(fields), help_text, comment))
    return lines


def make_document_tables():
    return {section: make_attribute_table(*definition) for section, definition in DOCUMENT_SECTIONS.items()}


def make_node_file_table(file, array):
    initial_values = dict(re.findall(r'^ +\.(?:notify\.)?(\w+) = "(.+)",$', read_source("document/config.c"), re.MULTILINE))
    lines = [*HEADER]
    for comment, _, text in list_array_rows(file, array):
        fields = name_fields(split_list(text), ["name", "kinds", "required", "parse", "offset", "expected", "help"])
        key = evaluate_string(fields["name"])
        help_text, stated = re.fullmatch(r"(.+?)(?:; default:? (.+))?", evaluate_string(fields["help"])).groups()
        default = "required" if fields["required"] == "true" else stated or "none"
        if key.replace("-", "_") in initial_values:
            default = f"`{initial_values[key.replace('-', '_')]}`"
        lines.append(format_row(key, default, evaluate_string(fields["expected"]), help_text, comment))
    return lines


def make_node_file_tables():
    return {section: make_node_file_table(*definition) for section, definition in NODE_FILE_SECTIONS.items()}
