"""Gives each node the program `primary` for a role check, whose answer a test chooses."""


def set_answer(node, answer):
    """The program is replaced at once, because it may be running."""
    program = node.folder / "checks" / "new"
    program.write_text(f"#!/bin/sh\necho {answer}\ntest {answer} = primary\n")
    program.chmod(0o755)
    program.replace(program.with_name("primary"))


def install_role_programs(cluster, primary):
    """Call this function before the nodes start. All nodes but the one named `primary` are replicas."""
    for node in cluster:
        node.extra["checks-dir"] = node.folder / "checks"
        node.extra["checks-dir"].mkdir(mode=0o755, parents=True)
        set_answer(node, "primary" if node.name == primary else "replica")
