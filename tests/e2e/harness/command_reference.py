#!/usr/bin/python3
"""Writes docs/reference/commands.md from the help of the vipctl in VIPD_BIN. A test fails while that page is stale."""

import re
import textwrap

from cluster import TOP, VIPCTL, run

PAGE = TOP / "docs/reference/commands.md"
INTRODUCTION = """\
# Commands and their options

<!-- Do not edit this page. tests/e2e/harness/command_reference.py writes it from the help of vipctl. -->

This page has the text of `vipctl COMMAND --help` for every command. [Using vipctl](vipctl.md)
explains the syntax, the output and the exit codes."""


def list_groups(overview):
    """Returns the commands below each heading of `vipctl --help`."""
    groups = {}
    for section in overview.split("\n\nOptions of every command\n")[0].split("\n\n")[2:]:  # The first list only repeats commands.
        commands = re.findall(r"^  (explain|[a-z]+(?: [a-z]+)?)", section, re.MULTILINE)  # The word after "explain" is an argument.
        groups[section.splitlines()[0]] = commands
    return groups


def parse_options(text):
    """Returns each option of a list in the help as a pair of its syntax and its description."""
    entries = re.split(r"^ {2,6}(?=-)", text, flags=re.MULTILINE)[1:]
    matches = [re.fullmatch(r'((?:-\w, )?--\S+(?: "[^"]*"| \S+)?)\s+(.*)', entry, re.DOTALL) for entry in entries]
    return [(match[1], " ".join(match[2].split())) for match in matches]


def format_prose(text):
    escaped = re.sub(r"[*<\\]", r"\\\g<0>", " ".join(text.split()))
    return re.sub(r"docs/([\w/-]+\.md)", r"[\1](../\1)", escaped)


def format_paragraph(text):
    if "  " in text:  # It has columns.
        return f"```\n{text}\n```"
    return textwrap.fill(format_prose(text), 100, break_on_hyphens=False, break_long_words=False)


def format_options(options):
    rows = [(f"`{syntax}`", format_prose(description)) for syntax, description in options]
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in rows]
    return "\n".join(["| Option | Meaning |", "|---|---|", *lines])


def format_command(command, common_options):
    """Yields the paragraphs of a command's section."""
    text = run(VIPCTL, "help", *command.split()).stdout
    parts = re.fullmatch(r"usage: (.*?)\n\n(.*?)\n\nOptions\n(.*?)\n\nExamples\n(.*)", text, re.DOTALL)
    usage, description, options, examples = parts.groups()
    own_options = [option for option in parse_options(options) if option not in common_options]

    yield f"### {command}\n`{usage}`"
    yield from map(format_paragraph, description.split("\n\n"))
    if own_options:
        yield format_options(own_options)
    yield f"```sh\n{textwrap.dedent(examples)}```"


def make_page():
    overview = run(VIPCTL, "--help").stdout
    groups = list_groups(overview)
    common_options = parse_options(overview.split("\nOptions of every command\n")[1].split("\n\n")[0])

    contents = ["| Group | Commands |", "|---|---|"]
    sections = []
    for heading, commands in groups.items():
        links = ", ".join(f"[{command}](#{command.replace(' ', '-')})" for command in commands)
        contents.append(f"| {heading} | {links} |")
        sections.append(f"## {heading}")
        for command in commands:
            sections.extend(format_command(command, common_options))
    return "\n\n".join([INTRODUCTION, "\n".join(contents), "## Common options", format_options(common_options), *sections]) + "\n"


if __name__ == "__main__":
    PAGE.write_text(make_page())
