"""Tests the import of keepalived's usual recipe for a database on each node: the only real_server is the
node itself, and notify_down stops keepalived. After the import, the VIP must leave a node whose
database exits."""

import contextlib
import signal
import subprocess

import witness
from cluster import CALM, VIPCTL, Cluster, run, wait_until

PORT = 3306
DATABASE = f"import socket\ns = socket.create_server(('', {PORT}))\nprint(flush=True)\nwhile True: s.accept()[0].close()"

CONFIG = """vrrp_instance DB {{
    state BACKUP
    nopreempt
    interface eth0
    virtual_router_id 51
    priority {priority}
    virtual_ipaddress {{
        10.77.9.1/16
    }}
}}
virtual_server 10.77.9.1 {port} {{
    delay_loop 1
    lb_kind DR
    protocol TCP
    real_server {own} {port} {{
        notify_down /usr/local/bin/stop-keepalived
        TCP_CHECK {{
            connect_timeout 1
            retry 1
        }}
    }}
}}
"""


@contextlib.contextmanager
def run_fake_database(node):
    process = witness.spawn(["ip", "netns", "exec", node.netns, "/usr/bin/python3", "-c", DATABASE], stdout=subprocess.PIPE)
    try:
        process.stdout.readline()  # The fake database prints a line when it listens.
        yield process
    finally:
        process.kill()
        process.wait()


def test_imported_vip_leaves_the_node_whose_database_exits():
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as databases:
        a, b = cluster["a"], cluster["b"]
        first = databases.enter_context(run_fake_database(a))
        databases.enter_context(run_fake_database(b))
        cluster.start().wait_formed()
        files = []
        for node, priority in ((a, 100), (b, 90)):
            file = node.folder / "keepalived.conf"
            file.write_text(CONFIG.format(priority=priority, own=node.ip4, port=PORT))
            files.append(f"{node.name}={file}")
        document = cluster.folder / "imported.yaml"
        document.write_text(run(VIPCTL, "import", *files).stdout)
        a.vipctl("apply", "-f", str(document), "--wait")
        wait_until(lambda: cluster.owner("DB") is a, "the preferred node has the address")
        first.send_signal(signal.SIGKILL)
        wait_until(lambda: cluster.owner("DB") is b, "the address leaves the node whose database has ended")
