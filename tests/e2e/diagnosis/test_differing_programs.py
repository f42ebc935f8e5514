"""`doctor` names a check or hook that was edited on only one node, and a document finds a new one."""

from cluster import CALM, Cluster, wait_until


def install(path, text):
    path.parent.mkdir(mode=0o755, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def test_doctor_names_the_program_and_the_nodes():
    with Cluster(3, profile=CALM) as cluster:
        for node in cluster:
            node.extra |= {"hooks-dir": node.folder / "hooks", "checks-dir": node.folder / "checks"}
            install(node.folder / "hooks/reload", "exit 0")
            install(node.folder / "checks/probe", "exit 0")
        cluster.start().wait_formed()

        def notes():
            return [row["text"] for row in cluster["a"].rows("doctor") if row.get("cause") == "program-differs"]

        install(cluster["b"].folder / "hooks/reload", "exit 1")
        install(cluster["c"].folder / "checks/probe", "exit 1")
        expected = [
            "program reload in hooks-dir differs between the nodes: the file on b is not the one on a and c",
            "program probe in checks-dir differs between the nodes: the file on c is not the one on a and b",
        ]
        wait_until(lambda: notes() == expected, "doctor names both")
        install(cluster["b"].folder / "hooks/reload", "exit 0")
        wait_until(lambda: notes() == expected[1:], "the hook is the same again")


def test_a_document_sees_a_program_that_was_just_installed(tmp_path):
    path = tmp_path / "c.yaml"
    with Cluster(1, profile=CALM) as cluster:
        (node,) = cluster
        node.extra |= {"checks-dir": node.folder / "checks"}
        install(node.folder / "checks/old", "exit 0")
        cluster.start().wait_formed()

        def warnings(command, program):
            path.write_text(f"checks: {{c: {{exec: {program}}}}}\nvips: {{v: {{address: {cluster.vip4(0)}, require: c}}}}\n")
            return node.vipctl(*command, "-f", str(path)).get("warnings", [])

        warnings(["apply", "--wait"], "old")
        wait_until(lambda: warnings(["diff"], "missing"), "a missing program gets a warning")
        for command in "diff", "apply":
            install(node.folder / "checks" / command, "exit 0")
            assert warnings([command], command) == []
