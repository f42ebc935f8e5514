"""Two rooms, each with a switch, one node and one router. The routers share the nodes' gateway by VRRP.

Each room's switch has an uplink to the cluster's bridge, where the client, the observer and a witness are. They reach both rooms even
while the rooms do not reach each other, so that a second holder is seen."""

import kernel
from backend_hosts import BackendHost
from cluster import ip_batch, wait_until
from sites.plan import ROOMS, VRRP_GATEWAY

KEEPALIVED_CONFIG = """global_defs {{
    vrrp_version 3
}}
vrrp_instance gateway {{
    interface eth0
    virtual_router_id 51
    priority {priority}
    advert_int {routers.advert_s}
    {option}
    virtual_ipaddress {{
        {gateway}/32
    }}
}}
"""
# The router in the room of a is the master.
ROUTER_ADDRESSES = {"a": "10.77.0.247", "b": "10.77.0.248"}
ROUTER_PRIORITIES = {"a": 200, "b": 100}


class Rooms:
    """A room has the name of its node. The ExitStack `stack` ends the routers, and the cluster removes the rest."""

    def __init__(self, cluster, stack, routers):
        self.switch = cluster.bridge
        self.routers = {}
        for name in ROOMS:
            lines = [
                f"link add room-{name} up type bridge mcast_snooping 0",
                f"link add uplink-{name} master br0 type veth peer name trunk-{name}",
                f"link set trunk-{name} master room-{name} up",
                f"link set uplink-{name} up",
            ]
            ip_batch(lines, self.switch)
            self.routers[name] = BackendHost(cluster, stack, f"router-{name}", [f"{ROUTER_ADDRESSES[name]}/16"], f"room-{name}")
            self._start_keepalived(name, routers)

    def _start_keepalived(self, name, routers):
        folder = self.routers[name].folder
        (peer,) = (address for room, address in ROUTER_ADDRESSES.items() if room != name)
        option = {"virtual-mac": "use_vmac", "multicast": "", "unicast": f"unicast_peer {{\n{peer}\n}}"}[routers.kind]
        config = KEEPALIVED_CONFIG.format(routers=routers, priority=ROUTER_PRIORITIES[name], option=option, gateway=VRRP_GATEWAY)
        (folder / "keepalived.conf").write_text(config)
        files = ["--use-file", folder / "keepalived.conf", "--pid", folder / "main.pid", "--vrrp_pid", folder / "vrrp.pid"]
        self.routers[name].start("keepalived", "--dont-fork", "--no-syslog", "--vrrp", *files)

    def list_masters(self):
        return [name for name, router in self.routers.items() if any(one.text == VRRP_GATEWAY for one in kernel.addresses(router.netns))]

    def wait_for_master(self):
        wait_until(lambda: self.list_masters() == [ROOMS[0]], "the first router alone has the gateway's address", every=0.1)

    def set_power(self, name, is_on):
        """Without a carrier, keepalived gives the address up. It then begins as a backup, as it does after a boot."""
        ip_batch([f"link set p-router-{name} {'up' if is_on else 'down'}"], self.switch)

    def set_link(self, is_up):
        """A bridge passes no frames between two isolated ports."""
        ip_batch([f"link set uplink-{name} type bridge_slave isolated {'off' if is_up else 'on'}" for name in ROOMS], self.switch)
