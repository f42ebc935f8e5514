"""Tests that tests/threats.md names existing tests for each attacker of the threat model in docs/reference/threat-model.md."""

import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
TEST_LIST = (TOP / "tests/threats.md").read_text()


def list_claims(section):
    """Returns each top-level list item of the section as one line, including its nested items."""
    return [" ".join(item.split()) for item in section.split("\n- ")[1:]]


def test_threat_model_and_test_list_name_the_same_attackers():
    model = (TOP / "docs/reference/threat-model.md").read_text().split("\n## Threat model\n")[1].split("\n## ")[0]
    attackers = re.findall(r"^### (.+)$", model, re.MULTILINE)
    assert attackers and attackers == re.findall(r"^## (.+)$", TEST_LIST, re.MULTILINE)


def test_each_threat_names_tests_that_exist():
    for section in TEST_LIST.split("\n## ")[1:]:
        claims = list_claims(section)
        assert claims, section
        for claim in claims:
            files = re.findall(r"`([a-z0-9/]+/\w+\.\w+)`: ((?:`\w+`(?:, )?)+)", claim)
            assert files or claim.endswith("`sim --faulty`"), claim
            for file, names in files:
                text = (TOP / "tests" / file).read_text()
                for name in re.findall(r"\w+", names):
                    assert re.search(rf"(def|void) {name}\(", text), f"{file} has no {name}"
