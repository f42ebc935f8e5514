"""The cluster in which an operator meets one fault, and the verbs that its faults add to stories (stories.py).

Node b is the leader, and node c holds the VIP web, which requires the check shop. Five other VIPs are spread over the nodes. In a cluster
of more than three nodes, c does not vote. The notification pager records each message."""

import contextlib
import json

from cluster import DONE, NAMES, PORT, Cluster, wait_until
from stories import DaemonStage, verb
from waits import eventually

VIPS = ["web", *(f"other{number}" for number in range(1, 6))]


class Shop(DaemonStage):
    """`separate` gives the nodes a second interface, eth1, for the cluster's own traffic."""

    def __init__(self, size=3, separate=True):
        names = [name for name in NAMES[:size] if name != "c"] + ["c"]
        super().__init__(Cluster(size, founders=3, separate=separate, name="prod", names=names))
        self.inbox = self.network.folder / "inbox"

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self._install_programs()
            self._start_nodes()
            self._configure()
            self.wait_healthy()
            on_failure.pop_all()
        return self

    def __exit__(self, *failure):
        self.network.__exit__(*failure)

    def _install_programs(self):
        folder = self.network.folder / "programs"
        folder.mkdir(mode=0o755)
        self.inbox.touch()
        for name, script in {
            "shop": f"[ ! -e {self.network.folder}/$VIPD_NODE/broken ] || {{ echo connection refused; exit 1; }}",
            "page": f'printf "%s\\n" "$VIPD_SEVERITY $VIPD_STATUS $VIPD_TITLE $(tr -d "\\n")" >> {self.inbox}',
        }.items():
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)
        for node in self.network:
            node.extra |= {"checks-dir": folder, "hooks-dir": folder}

    def _start_nodes(self):
        cluster = self.network
        cluster.start(*(node.name for node in cluster.founders)).wait_formed()
        for node in cluster.nodes[len(cluster.founders) :]:
            node.extra["join"] = json.dumps([founder.endpoint for founder in cluster.founders])
            self.vipctl("node", "add", node.name, node.endpoint)
            node.start()
        cluster.wait_formed()
        wait_until(lambda: cluster["a"].vipctl_raw("leader", "transfer", "b", "--wait").returncode == DONE, "b is the leader")

    def _configure(self):
        cluster = self.network
        self.vipctl("check", "add", "shop", "--exec", "shop", "--every", "1s", "--fall", "1", "--rise", "1")
        self.vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--require", "shop", "--nodes", "c")
        for number, name in enumerate(VIPS[1:], 1):
            self.vipctl("vip", "add", cluster.vip4(number), "--name", name)
        cluster.wait_held(*VIPS)
        self.vipctl("vip", "set", "web", "--nodes", "all")
        eventually(lambda: set(cluster["a"].vipctl("check", "show", "shop")["nodes"].values()), {"passes"})
        eventually(lambda: cluster.vip("web")["reached"])
        self.vipctl("notify", "add", "pager", "--exec", "page")

    def wait_healthy(self):
        def list_complaints():
            return [done.stdout for done in (node.vipctl_raw("doctor") for node in self.network) if done.returncode != DONE]

        self.network.wait_formed()
        eventually(list_complaints, [], "doctor finds nothing on any node", every=0.2)

    def list_messages(self):
        """Returns a line for each notification, with its severity, its status, its title and its JSON."""
        return self.inbox.read_text().split("\n")[:-1]  # The last line may still be incomplete.

    @verb
    def run(self, names, *words):
        """Runs a command on each of these hosts."""
        for node in self.get_nodes(names):
            node.exec(*words)

    @verb
    def drop_udp(self, name, *words):
        """The host's firewall drops vipd's UDP packets in the named hooks, `input` or `output`."""
        chains = (f"chain {hook}s {{ type filter hook {hook} priority 0; udp dport {PORT} drop; }}\n" for hook in words)
        self.network[name].exec("nft", "-f", "-", input=f"table inet no_udp {{\n{''.join(chains)}}}\n")

    @verb
    def allow_udp(self, name):
        self.network[name].exec("nft", "delete", "table", "inet", "no_udp")

    @verb
    def fail_check(self, names):
        for node in self.get_nodes(names):
            (node.folder / "broken").touch()

    @verb
    def pass_check(self):
        for node in self.network:
            (node.folder / "broken").unlink(missing_ok=True)
