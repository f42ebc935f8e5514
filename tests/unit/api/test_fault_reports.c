/*
 * Tests the causes and the essential words with which status, doctor, explain and notifications report a
 * fault, or two faults at once. api_story.h has the cluster and the verbs of a story, and api_reports.h has
 * the columns of a row.
 */

#include "api_reports.h"

#define C_FAILED "warning: [prod] node c failed; 1 VIP moved, all are held"
#define C_FAILED_WITH_WEB "critical: [prod] DOWN: 1 VIP is not held by any node; node c failed"
#define NO_QUORUM "critical: [prod] node a has no quorum: VIPs may be down"
#define UNREACHABLE "critical: [prod] VIP web is unreachable, although c holds it"
#define FOUNDING_MS "1700000000000"

/* The VIP web cannot leave c, and the probes of a and b get no reply. */
#define WEB_IS_SILENT "limit c web; probe ab silent; wait 2s"

/* clang-format off */
static const struct report_case CASES[] = {
    /* ---- No fault ---- */
    {"a healthy cluster", "probe ab answered", .causes = "",
     .replies = {{"status", {"survives=true"}},
                 {"vip.list", {"name=web *state=held *reached=true", "!cause="}},
                 {"node.list", {"name=a *why=null cause=null"}},
                 {"explain node c", {"can_hold=true", "ok=true text=check shop passes cause=check-fails", "interface eth0 is up", "!ok=false"}},
                 {"history", {"kind=move subject=web *cause=placed"}}}},
    {"a VIP that only one node may hold", "limit c web", .causes = "",
     .replies = {{"explain vip web", {"node=a *cause=not-in-nodes", "node=b *cause=not-in-nodes", "node=c *cause=chosen"}}}},
    {"probes that were never answered", "probe ab filtered; wait 6s", .causes = "",
     .replies = {{"explain vip web", {"name=web *owner=c *reached=null", "Reachable: unknown *a firewall drops the probes"}}}},

    /* ---- Nodes ---- */
    {"a crashed node", "kill c", .causes = "node-down",
     .problems = {"node c is down since *(no heartbeats", "journalctl -u vipd  # on c", "until the node is back, no other node can fail"},
     .notification = C_FAILED,
     .replies = {{"explain node c", {"can_hold=false because=no heartbeats", "name=c *status=down *cause=heartbeat-timeout"}},
                 {"vip.list", {"name=web *owner=a state=held *cause=node-failed"}},
                 {"history", {"kind=fence subject=c *cause=heartbeat-timeout", "kind=move subject=web *cause=node-failed"}},
                 {"status", {"survives=false"}}}},
    {"the last state of a crashed node is not shown as current", "kill c", .causes = "node-down",
     .notification = C_FAILED,
     .replies = {{"explain node c", {"ok=false *check shop is unknown *cause=check-unknown", "!check shop passes",
                                     "ok=false *cause=interfaces-unknown", "!interface eth0 is up"}}}},
    {"a stopped node", "stop c", .causes = "node-stopped",
     .problems = {"node c is down since *(shut down cleanly)", "systemctl start vipd  # on c"},
     .replies = {{"explain node c", {"can_hold=false because=shut down cleanly", "name=c *cause=shut-down"}}}},
    {"a node that crashes after a clean restart", "stop c; start c; limit c web; limit abc web; kill c", .causes = "node-down",
     .problems = {"!shut down cleanly"}, .notification = C_FAILED},
    {"a crashed node whose VIP no other node may hold", "limit c web; kill c", .causes = "node-down vip-unheld",
     .problems = {"VIP web is not held by any node since *its owner c is fenced", "vipctl explain vip web"},
     .notification = C_FAILED_WITH_WEB,
     .replies = {{"status", {"name=web why=*cause=owner-fenced", "!name=db why="}},
                 {"explain vip web", {"name=web *state=unheld *cause=owner-fenced", "node=c *cause=not-in-service"}}}},
    {"a drained node", "drain c", .causes = "node-drained",
     .problems = {"node c is drained since *by uid 0 on a", "vipctl undrain c"},
     .replies = {{"explain node c", {"can_hold=false *cause=drained", "name=c *cause=drained", "ok=false *vipctl undrain c cause=drained"}}}},
    {"a failed maintenance", "fail_maintenance b", .causes = "maintenance-interrupted",
     .problems = {"the maintenance is stopped at node b: the command exited with status 1", "vipctl maintenance status"},
     .notification = "warning: [prod] the maintenance of node b failed; the node stays drained",
     .replies = {{"maintenance.show", {"state=stopped *cause=command-failed node=b"}}}},
    {"a full disk on another node", "fill_disk c", .causes = "disk-full",
     .problems = {"node c: the disk is almost full: 4 MB are left for /var/lib/vipd", "df -h /var/lib/vipd"}},
    {"a full disk on this node", "fill_disk a", .causes = "disk-full",
     .problems = {"the disk is almost full: 4 MB are left for /var/lib/vipd"},
     .replies = {{"doctor", {"text=the disk is almost full"}}}},
    {"an unfinished key rotation", "accept_second_key a", .causes = "key-rotation-unfinished",
     .problems = {"accepts two cluster keys", "vipctl key rotate"}},

    /* ---- The quorum and firewalls ---- */
    {"a lost quorum", "kill bc", .causes = "no-quorum",
     .problems = {"a has no quorum since *it reaches 1 of 3 voters, and needs 2", "If b and c are down, all VIPs are down",
                  "the VIPs may be up there", "firewalls must allow TCP and UDP", "!vipd --recover", "vipctl takeover b c"},
     .notification = NO_QUORUM,
     .replies = {{"status", {"held=0 moving=0 unheld=0 disabled=0 unknown=2"}},
                 {"vip.list", {"name=web *state=unknown *cause=no-quorum"}},
                 {"node.list", {"name=c *status=unknown *cause=no-quorum", "name=a *since_ms=" FOUNDING_MS,
                                "!status=unknown *since_ms=" FOUNDING_MS}}}},
    {"a node whose UDP does not arrive has not crashed", "drop_udp_from c", .causes = "udp-blocked",
     .problems = {"node c is down since *connected by TCP, but its UDP heartbeats do not arrive", "allow UDP to and from 10.0.0.3:7400"},
     .notification = C_FAILED},
    {"a node that receives no UDP", "limit ab web; drop_udp_to c", .causes = "node-cannot-receive",
     .problems = {"node c can send heartbeats, but receives no replies", "UDP to it is not blocked", "vipctl doctor  # on c",
                  "a failure of any one of a and b would cause an outage"}},
    {"a VIP's owner that receives no UDP is fenced, but has not crashed", "drop_udp_to c", .causes = "node-cannot-receive",
     .problems = {"node c can send heartbeats, but receives no replies", "UDP to it is not blocked", "!no heartbeats"},
     .notification = C_FAILED,
     .replies = {{"node.list", {"name=c *status=down *why=sends heartbeats, but receives no replies *cause=no-lease"}}}},
    {"this node receives no UDP, and needs no recovery", "drop_udp_from bc", .causes = "no-quorum udp-blocked udp-blocked",
     .problems = {"b and c are running", "check this node's firewall first", "!--recover", "!takeover"},
     .notification = NO_QUORUM},

    /* ---- Interfaces ---- */
    {"the interface of another node is down", "disable_link c", .causes = "node-links-down",
     .problems = {"node c cannot hold VIPs: all of its interfaces for VIPs are down", "vipctl node show c"},
     .notification = "warning: [prod] VIP web (10.0.0.50) moved from c to a: an interface of c failed",
     .replies = {{"explain node c", {"can_hold=false *cause=interface-down", "ok=false text=interface eth0 is down"}}}},
    {"this node's interface for VIPs is down", "disable_link a", .causes = "interface-unusable node-links-down",
     .problems = {"interface eth0 is down or does not exist", "ip link show eth0"}},
    {"this node's only interface is disabled, which is reported once", "kill bc; disable_link a", .causes = "cluster-link-down no-quorum",
     .problems = {"interface eth0 of a is down", "ip link set eth0 up"},
     .notification = NO_QUORUM,
     .replies = {{"node.show name a", {"name=eth0 up=false"}}}},
    {"this node's only interface has no carrier", "kill bc; lose_carrier a", .causes = "cluster-link-down no-quorum",
     .problems = {"interface eth0 of a is down: it has no carrier", "ip link show eth0", "check the cable", "!ip link set"},
     .notification = NO_QUORUM},
    {"no host has replied on an interface for a moment", "block_port c", .causes = ""},
    {"no host replies on an interface", "block_port c; wait 5s", .causes = "link-isolated",
     .problems = {"node c is unreachable on eth0 since *it gets no VIPs on that interface", "check the cable and the switch port"},
     .replies = {{"explain node c", {"ok=false *cause=dead-link"}}}},

    /* ---- Health checks ---- */
    {"a check fails on one node", "fail_check c", .causes = "check-failing",
     .problems = {"check shop fails on c since *: connection refused", "VIP web cannot run on a node where", "vipctl check show shop"},
     .notification = "warning: [prod] check shop fails on c, and 1 more",
     .replies = {{"check.show name shop", {"a=passes b=passes c=fails", "c=connection refused"}},
                 {"explain vip web", {"node=c *shop cause=check-fails"}},
                 {"history", {"kind=move subject=web *cause=check-failed why=check shop failed on c"}}}},
    {"a check fails on all nodes", "fail_check abc; wait 20s", .causes = "vip-not-serving check-failing",
     .problems = {"check shop fails on every node since *: connection refused", "VIP web is held, but not serving*its owner c"},
     .notification = "critical: [prod] VIP web is held, but is not serving its clients",
     .replies = {{"status", {"cause=vip-not-serving duplicate=true", "!cause=check-failing duplicate",
                             "VIP web is held, but not serving since *its owner c fails the check shop"}}}},

    /* ---- VIPs that are held, but do not work ---- */
    {"another host announces a VIP", "defend c web", .causes = "address-conflict",
     .problems = {"VIP web has an address conflict since *host 02:66:00:00:00:01 *vipd defends it", "vipctl explain vip web"},
     .notification = "warning: [prod] address conflict on VIP web: host 02:66:00:00:00:01 announces the address; c defends it, "
                     "but clients may reach the wrong host",
     .replies = {{"explain vip web", {"hosts=*02:66:00:00:00:01"}}}},
    {"another host keeps announcing a VIP", "defend_in_vain c web; wait 20s", .causes = "vip-not-serving address-conflict",
     .problems = {"host 02:66:00:00:00:01"},
     .notification = "critical: [prod] VIP web is held, but is not serving its clients",
     .replies = {{"status", {"cause=vip-not-serving duplicate=true",
                             "VIP web is held, but not serving since *another host keeps announcing its address"}}}},
    {"the owner has no return route", "probe c no-route; " WEB_IS_SILENT, .causes = "vip-unreachable",
     .problems = {"VIP web is held, but unreachable: c has no route back", "vipctl explain vip web"},
     .notification = UNREACHABLE,
     .replies = {{"explain vip web", {"state=held *reached=false *cause=unreachable-no-return-route",
                                      "Reachable: no (tested from a and b)*c has no route back"}}}},
    {"the owner has no gateway, unlike the others", "limit c web; probe c no-gateway; probe ab answered-with-gateway; wait 2s",
     .causes = "vip-unreachable", .problems = {"unreachable from other subnets", "ip route show default"},
     .notification = UNREACHABLE, .replies = {{"explain vip web", {"cause=unreachable-no-gateway"}}}},
    {"no node has a gateway", "probe c no-gateway; probe ab answered; wait 6s", .causes = ""},
    {"the owner ignores ARP", "probe c no-arp; " WEB_IS_SILENT, .causes = "vip-unreachable",
     .problems = {"c ignores ARP requests on eth0; set arp_ignore to 1"},
     .notification = UNREACHABLE, .replies = {{"explain vip web", {"cause=unreachable-arp-disabled"}}}},
    {"the owner's rp_filter drops packets", "probe c dropped; " WEB_IS_SILENT, .causes = "vip-unreachable",
     .problems = {"c drops packets on eth0 *rp_filter=2"},
     .notification = UNREACHABLE, .replies = {{"explain vip web", {"cause=unreachable-rp-filter"}}}},
    {"the owner's link is dead", "probe c alone; " WEB_IS_SILENT, .causes = "vip-unreachable",
     .problems = {"no host in the subnet answers c; check the cable and switch port of eth0"},
     .notification = UNREACHABLE, .replies = {{"explain vip web", {"cause=unreachable-dead-link"}}}},
    {"the VIP resolves to another MAC address", "probe ab other-mac; wait 2s", .causes = "vip-unreachable",
     .problems = {"a MAC address that is not on c", "ip neigh"},
     .notification = UNREACHABLE, .replies = {{"explain vip web", {"cause=unreachable-other-mac", "Reachable: no *not on c"}}}},
    {"only one node does not reach the VIP", "probe b answered; probe a silent", .causes = "vip-partly-reachable",
     .problems = {"VIP web is unreachable from a; check ip neigh and ip route there"},
     .replies = {{"explain vip web", {"Reachable: yes, but not from a"}}}},

    /* ---- Two faults. A cause comes before its effects, and only the fault that matters is blamed for a risk. ---- */
    {"a drain whose end would remove no risk", "limit c web; limit c db; drain a", .causes = "node-drained",
     .problems = {"!effect="}, .replies = {{"status", {"survives=false", "node=c quorum=true unheld=2"}}}},
    {"two drains, of which one is a risk", "limit c web; limit c db; drain ab; limit bc web", .causes = "node-drained node-drained",
     .problems = {"node=b *effect=until the node is undrained, a failure of c would cause an outage: no other node can hold web",
                  "!node=a *effect="}},
    {"a drain and a crash", "drain b; kill c", .causes = "node-down node-drained",
     .problems = {"until the node is back, no other node can fail", "!until the node is undrained"},
     .notification = C_FAILED},
    {"a drain and an interface that is down", "drain b; disable_link c", .causes = "node-links-down node-drained",
     .problems = {"until the node is back, a failure of a would cause an outage: no other node can hold web"},
     .notification = "warning: [prod] VIP web (10.0.0.50) moved from c to a: an interface of c failed"},
    {"a failing check and a drain", "fail_check b; drain a", .causes = "check-failing node-drained",
     .problems = {"until the node is undrained, a failure of c would cause an outage: no other node can hold web"},
     .notification = "warning: [prod] check shop fails on b"},
    {"the only node that passes a check crashes", "fail_check ab; kill c", .causes = "node-down check-failing vip-unheld",
     .problems = {"VIP web is not held by any node"}, .notification = C_FAILED_WITH_WEB},
    {"a node with a failing check crashes", "fail_check c; kill c", .causes = "node-down", .notification = C_FAILED},
    {"a full disk and a crash of another node", "fill_disk b; kill c", .causes = "node-down disk-full", .notification = C_FAILED},
    {"the owner of an unreachable VIP crashes", "probe c no-route; " WEB_IS_SILENT "; kill c", .causes = "node-down vip-unheld",
     .problems = {"!c has no route back"}, .notification = UNREACHABLE}, /* The outage keeps its alert. */
    {"a node whose UDP did not arrive crashes", "drop_udp_from c; kill c", .causes = "node-down", .notification = C_FAILED},
    {"a node that received no UDP crashes", "drop_udp_to c; kill c", .causes = "node-down", .notification = C_FAILED},
    {"a stopped and a crashed node", "stop b; kill c", .causes = "no-quorum", .notification = NO_QUORUM},
    {"a crashed node and one whose UDP does not arrive", "kill b; drop_udp_from c", .causes = "no-quorum udp-blocked",
     .problems = {"because c is running", "node c is connected by TCP", "!--recover"}, .notification = NO_QUORUM},
};
/* clang-format on */

int main(int argc, char **argv)
{
    return report_run_cases(CASES, countof(CASES), argc, argv);
}
