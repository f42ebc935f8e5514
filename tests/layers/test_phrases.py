"""An assertion that a phrase is absent can no longer fail once the message is reworded. So the phrase must be in the source."""

import ast
import errno
import os
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]


def list_asserted_expressions(path):
    for node in ast.walk(ast.parse(path.read_text())):
        match node:
            case ast.Assert(test=expression) | ast.Call(func=ast.Name(id="stays" | "eventually"), args=[expression, *_]):
                yield expression


def list_absent_phrases(path):
    """Yields the line and the text of each assertion of the form `"several words" not in ...`."""
    for node in (node for expression in list_asserted_expressions(path) for node in ast.walk(expression)):
        match node:
            case ast.Compare(left=ast.Constant(value=str(text)), ops=[ast.NotIn()]) if re.search("[a-z] [a-z]", text, re.IGNORECASE):
                yield node.lineno, text


def test_each_phrase_that_must_be_absent_can_be_printed():
    source = "".join(path.read_text(errors="replace") for path in (TOP / "src").rglob("*") if path.is_file())
    printable = re.sub(r'"\s*\n\s*"', "", source) + " ".join(map(os.strerror, errno.errorcode))
    phrases = [(f"{path.name}:{line}", text) for path in TOP.glob("tests/e2e/*/test_*.py") for line, text in list_absent_phrases(path)]
    assert phrases
    unprintable = [f"'{text}' at {place}" for place, text in phrases if text not in printable]
    assert not unprintable, f"src/ has no such phrase, so use the current wording or a log id: {', '.join(unprintable)}"
