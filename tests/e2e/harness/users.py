"""Runs vipctl as users with and without rights."""

from cluster import run

DAEMON, CONTROL, ADMIN, USER = 64100, 64111, 64112, 64200


def as_user(uid, gid, groups=(), capabilities=()):
    """The command that starts another as that user, with those ambient capabilities."""
    names = "".join(f",+{name}" for name in capabilities)
    return [
        "setpriv", "--reuid", str(uid), "--regid", str(gid),
        *(["--groups", ",".join(map(str, groups))] if groups else ["--clear-groups"]),
        f"--inh-caps=-all{names}", f"--ambient-caps=-all{names}",
    ]  # fmt: skip


def vipctl_as(node, groups, *args, uid=USER, timeout=30):
    command = [*as_user(uid, uid, groups), node.cluster.folder / "vipctl", "-s", node.control, *args]
    return run(*command, check=False, timeout=timeout)
