"""Hooks that record their calls."""

import contextlib
import json

from cluster import Cluster, wait_until


@contextlib.contextmanager
def with_hooks(profile):
    with Cluster(3, profile=profile) as made:
        made.scripts = made.folder / "hooks.d"
        made.scripts.mkdir(mode=0o755)
        made.notes = made.folder / "notes"
        made.notes.mkdir(mode=0o777)
        made.notes.chmod(0o777)
        for node in made:
            node.extra["hooks-dir"] = made.scripts
        # one line of JSON a run, with the environment as it was and the addresses of the node's kernel
        script(made, "note", f"""#!/bin/sh
json=$(cat)
here=$(ip -o addr show to "$VIPD_ADDRESS" | grep -c .)
echo "{{\\"json\\": $json, \\"here\\": $here, \\"env\\": \\"$(env | grep ^VIPD_ | sort | tr '\\n' ' ')\\"}}" >>{made.notes}/$VIPD_NODE
""")
        script(made, "hang", "#!/bin/sh\necho about to hang\nexec sleep 1000\n")
        script(made, "fail", "#!/bin/sh\necho no such luck\nexit 3\n")
        script(made, "flood", "#!/bin/sh\nexec cat /dev/zero\n")
        script(made, "fork", f"#!/bin/sh\nsleep 1000 & echo $! >>{made.notes}/forked\n")
        script(made, "loose", "#!/bin/sh\nexit 0\n", mode=0o777)
        script(made, "quarter", "#!/bin/sh\nsleep 0.25\n")
        made.start().wait_formed()
        yield made


def script(cluster, name, text, mode=0o755):
    path = cluster.scripts / name
    path.write_text(text)
    path.chmod(mode)
    return path


def notes(cluster, node, vip):
    path = cluster.notes / node
    text = path.read_text() if path.exists() else ""
    rows = [json.loads(line) for line in text.split("\n")[:-1]]  # The last line may still be incomplete.
    return [row for row in rows if row["json"]["vip"] == vip]


def events(cluster, node, vip):
    return [row["json"]["event"] for row in notes(cluster, node, vip)]


def wait_events(cluster, node, vip, wanted):
    wait_until(lambda: events(cluster, node, vip) == wanted, f"{node}: {wanted}, not {events(cluster, node, vip)}", every=0.05)
