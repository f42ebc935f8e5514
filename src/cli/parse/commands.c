/* Every command and its options, as data. */


#include <string.h>

#include "cli/cli.h"

#define ATTRIBUTES_MAX 40

/* ------------------------------------------------------------------------------------------------------------ options */

/* The attributes of a VIP, which commands_prepare() puts before what only one of the two commands has. */
static struct option_spec add_options[ATTRIBUTES_MAX] = {
    { "disabled", 0, NULL, "add the VIP in the disabled state" },
    { "when-free", 0, NULL, "if another host has the address, take the address once that host stops replying" },
    { "no-probe", 0, NULL, "take the VIP without probing for an address conflict" },
};
static struct option_spec set_options[ATTRIBUTES_MAX] = {
    { "no-probe", 0, NULL, "take the VIP without probing for an address conflict" },
    { "when-free", 0, NULL, "if another host had the address when the VIP was added, take the address once that host stops replying" },
    { "unpin", 0, NULL, "remove the pin that vip move set, so that the cluster may move the VIP again" },
};

static struct option_spec check_options[ATTRIBUTES_MAX];

static void put_attributes(struct option_spec options[ATTRIBUTES_MAX], bool (*next)(unsigned i, struct vipd_attribute *ret))
{
    struct option_spec own[ATTRIBUTES_MAX];
    struct vipd_attribute attribute;
    size_t n = 0;

    memcpy(own, options, sizeof own);
    for (unsigned i = 0; next(i, &attribute) && n < ATTRIBUTES_MAX; i++) {
        if (attribute.value != NULL) {
            const char *value = attribute.value[0] != '\0' ? attribute.value : NULL;

            options[n++] = (struct option_spec){ attribute.option, attribute.letter, value, attribute.help };
        }
    }
    for (size_t i = 0; n < ATTRIBUTES_MAX - 1 && own[i].name != NULL; i++) {
        options[n++] = own[i];
    }
    options[n] = (struct option_spec){ 0 };
}

static const struct option_spec list_options[] = {
    { "node", 'N', "NODE", "list only the VIPs that this node owns" },
    { "state", 'S', "STATE", "list only the VIPs in this state: held, moving, attaching, unheld or disabled" },
    { "group", 'g', "GROUP", "list only the VIPs of this group; \"none\" lists the VIPs that are in no group" },
    { 0 },
};

static const struct option_spec group_set_options[] = {
    { "stateless", 0, "yes|no", "make all VIPs of the group stateless, or exclusive" },
    { 0 },
};

static const struct option_spec pause_options[] = {
    { "for", 0, "TIME", "end the pause after this time: 1s to 24h (default: 30m)" },
    { 0 },
};

static const struct option_spec move_options[] = {
    { "to", 't', "NODE", "the destination node (default: the node that would get the VIP if its owner were drained)" },
    { "from", 0, "NODE", "move the VIP only if it is on this node; otherwise exit with code 7" },
    { 0 },
};

static struct option_spec service_options[ATTRIBUTES_MAX];
static struct option_spec service_set_options[ATTRIBUTES_MAX] = {
    { "add", 0, "BACKEND,..", "add backends, written as for --to; for an existing backend, set its weight" },
    { "remove", 0, "BACKEND,..", "remove these backends; their open TCP connections continue" },
    { "name", 'n', "NAME", "the new name of the service" },
};

static struct option_spec notify_options[ATTRIBUTES_MAX];
static struct option_spec notify_set_options[ATTRIBUTES_MAX] = {
    { "name", 'n', "NAME", "the new name of the notification" },
};

static const struct option_spec explain_options[] = {
    { "client", 0, "ADDRESS[:PORT]", "for a service: show which backend this client would be sent to" },
    { 0 },
};

static const struct option_spec plan_options[] = {
    { "fail", 'f', "A,B", "simulate the failure of these nodes" },
    { "drain", 'd', "A,B", "simulate draining these nodes" },
    { 0 },
};

#define EVENT_FILTERS { "vip", 'v', "VIP", "show only events of this VIP" }, \
    { "node", 'N', "NODE", "show only events of this node, not those of its VIPs" }, \
    { "service", 0, "SERVICE", "show only events of this service, not those of its VIPs" }, \
    { "since", 0, "TIME", "show only events since this time: 30m (ago), now, today, yesterday, @UNIX-SECONDS, \"2026-01-31 12:30\" or 2026-01-31T12:30:00Z" },

static const struct option_spec history_options[] = {
    EVENT_FILTERS
    { "kind", 0, "KIND", "show only events of this kind, such as move or outage" },
    { "limit", 'n', "N", "show only the newest N events (default: 1000); 0 shows all" },
    { 0 },
};

static const struct option_spec events_options[] = {
    { "follow", 'f', NULL, "keep printing new events until Ctrl-C" },
    EVENT_FILTERS
    { "limit", 'n', "N", "show only the newest N events (default: 20); 0 shows all, or with --follow only new events" },
    { 0 },
};

#define PRUNE { "prune", 0, NULL, "delete the objects, and reset the settings, that a section of the document omits" }

#define ALL_SERVICES { "all", 0, NULL, "omit SERVICE, and act on all backends of one host: an address, or the name of a node" }

static const struct option_spec service_drain_options[] = {
    ALL_SERVICES,
    { "deadline", 0, "TIME", "reset the connections that are left after this time" },
    { 0 },
};

static const struct option_spec service_undrain_options[] = {
    ALL_SERVICES,
    { 0 },
};

static const struct option_spec key_rotate_options[] = {
    { "new", 0, NULL, "make a key, and give it to all nodes; not for a stolen key" },
    { 0 },
};

static const struct option_spec validate_options[] = {
    { "file", 'f', "FILE", "the YAML document; - reads standard input" },
    { 0 },
};

static const struct option_spec diff_options[] = {
    { "file", 'f', "FILE", "the YAML document; - reads standard input" },
    PRUNE,
    { 0 },
};

#define IF_REV { "if-rev", 0, "REV", "make the change only if the cluster is still at this revision, which vipctl diff prints" }

static const struct option_spec apply_options[] = {
    { "file", 'f', "FILE", "the YAML document; - reads standard input" },
    PRUNE,
    IF_REV,
    { "undo", 0, NULL, "wait as --wait does, and have the cluster roll back by itself if something that was served no longer is" },
    { "when-free", 0, NULL, "if a node still has a VIP's address (for example, from keepalived), wait up to a minute, or --timeout, until it is removed; if another host has the address, take it once that host stops replying" },
    { "state", 0, NULL, "also restore the pins, drains and node roles that export --state wrote" },
    { 0 },
};

static const struct option_spec rollback_options[] = {
    IF_REV,
    { 0 },
};

static const struct option_spec export_options[] = {
    { "secrets", 0, NULL, "include the secret URLs of webhooks; a file that gets them gets the mode 0600" },
    { "state", 0, NULL, "make a backup: include the secrets, and write pins, drains and manually assigned node roles as comments" },
    { 0 },
};

#define COMMAND_TIMEOUT { "command-timeout", 0, "TIME", "kill COMMAND after this time, and count it as failed" }
#define DETACH { "detach", 0, NULL, "return once the maintenance has started; it continues in the background" }

static const struct option_spec maintenance_options[] = {
    { "nodes", 'N', "A,B", "maintain only these nodes, in this order except for the leader and roles (default: all nodes, sorted by name)" },
    { "reboot", 0, NULL, "COMMAND reboots the host: forgive a lost connection, and wait until the host has booted again" },
    { "restart", 'R', NULL, "COMMAND restarts vipd: ignore its exit code, and wait until that restart has happened" },
    { "settle", 0, "TIME", "how long a node must stay healthy before it is undrained (default: 3s)" },
    { "drain-timeout", 0, "TIME", "stop if a node is not drained within this time (default: 1m)" },
    COMMAND_TIMEOUT,
    { "return-timeout", 0, "TIME", "stop if a node is not healthy within this time after COMMAND (default: 10m)" },
    { "yes", 'y', NULL, "do not ask for confirmation" },
    DETACH,
    { 0 },
};

static const struct option_spec resume_options[] = {
    { "retry", 0, NULL, "run the command again for the current node" },
    { "done", 0, NULL, "treat the command for the current node as finished, and wait until that node is healthy" },
    COMMAND_TIMEOUT,
    DETACH,
    { 0 },
};

static const struct option_spec help_options[] = {
    { "man", 0, NULL, "print the help of all commands as a manual page: vipctl help --man | man -l -" },
    { 0 },
};

static const struct option_spec new_member_options[] = {
    { "credential", 'c', "DIGITS", "the public key that vipd --credential prints on the new host; with it, no other host can join under this name" },
    { 0 },
};

static const struct option_spec member_options[] = {
    { "address", 'a', "ADDRESS:PORT", "the node's new address" },
    { "role", 'r', "ROLE", "voter: make it a voter in preference to other nodes; spare: never make it a voter; auto: let the cluster decide" },
    { "name", 'n', "NAME", "the node's new name" },
    { 0 },
};

static const struct option_spec import_options[] = {
    {"nodes", 0, "DIR", "write the node configuration files, and the programs for checks and hooks, to this directory"},
    {"no-probe", 0, NULL, "set probe: false, so that VIPs are taken without probing for an address conflict while you switch to vipd"},
    {"only-checks", 0, NULL, "print only the health checks, so that they can run before you switch to vipd"},
    {"stateless", 0, NULL, "make the VIPs stateless where that is allowed; use it if their servers may run on several nodes at once"},
    {"allow", 0, "PREFIX,..", "let the services accept only clients from these networks; \"all\" makes them public; apply refuses a service without either"},
    {"cluster", 0, "NAME", "the cluster name in the node configuration files (default: prod)"},
    { 0 },
};

static const struct option_spec web_options[] = {
    { "listen", 'l', "ADDRESS:PORT", "the address to listen on (default: 127.0.0.1:7480, reachable only from this host)" },
    { "certificate", 0, "FILE", "serve HTTPS, with the certificate and chain in this PEM file" },
    { "key", 0, "FILE", "the PEM file with the certificate's private key" },
    { "passwords", 0, "FILE", "require a login; the file contains NAME:HASH lines, as printed by htpasswd -nB NAME" },
    { "behind-proxy", 0, NULL, "a reverse proxy provides TLS and authentication, so do not require them here" },
    { 0 },
};

/* The last options of init and join. */
#define HOST_OPTIONS                                                                              \
    { "name", 'n', "NODE", "this node's name (default: the host name)" },                            \
        { "config", 0, "FILE", "the node configuration file (default: /etc/vipd/vipd.yaml); the key file is in the same directory" }, \
        { "data", 0, "DIR", "the node's data directory (default: /var/lib/vipd)" },                       \
        { "start", 0, NULL, "start vipd directly as a background process, without systemd" },              \
    { 0 }

static const struct option_spec init_options[] = {
    { "cluster", 'c', "NAME", "name of the cluster (default: vipd)" },
    { "address", 'a', "ADDRESS[:PORT]", "the address at which other nodes reach this node (default: detected automatically, port 7400)" },
    { "timing", 0, "PROFILE", "how quickly failures are detected: auto, or one of the fixed profiles fast, default and wan (without this option: auto)" },
    HOST_OPTIONS,
};

static const struct option_spec invite_options[] = {
    { "ttl", 0, "TIME", "how long the token is valid: 1m to 24h (default: 1h)" },
    { 0 },
};

static const struct option_spec join_options[] = {
    { "address", 'a', "ADDRESS[:PORT]", "the address at which other nodes reach this node (default: detected automatically, port 7400)" },
    { "witness", 0, NULL, "join as a witness, which is there to vote and never holds a VIP" },
    { "replace", 0, NULL, "if this host was a node before, delete its old vipd files once the cluster has accepted the host" },
    HOST_OPTIONS,
};

static const struct option_spec takeover_options[] = {
    { "yes", 'y', NULL, "do not ask for confirmation" },
    { 0 },
};

static const struct option_spec reset_options[] = {
    { "yes", 'y', NULL, "do not ask for confirmation" },
    { "config", 0, "FILE", "the node configuration file (default: /etc/vipd/vipd.yaml); the key file is in the same directory" },
    { "data", 0, "DIR", "the node's data directory (default: /var/lib/vipd)" },
    { 0 },
};

/* ----------------------------------------------------------------------------------------------------------- commands */

#define OBSERVE "Status"
#define VIPS "VIPs"
#define SERVICES "Services"
#define CHECKS "Health checks"
#define NOTIFY "Notifications"
#define NODES "Nodes"
#define UNDERSTAND "Diagnose"
#define DOCUMENT "Cluster configuration"
#define MAINTAIN "Maintenance and settings"
#define SETUP "Setup"

static const struct command table[] = {
    {
        "status", "", OBSERVE, "Show the state of the cluster",
        "SINCE         how long the VIP has been in its current state\n"
        "REASON        the reason for the VIP's last move\n"
        "index         the number of the last change that the cluster has stored\n"
        "packet fence  the kernel filter that drops the traffic of this node's VIPs when\n"
        "              the node's lease expires, even if vipd hangs\n"
        "On a node that has no quorum, the command shows that node's own view, which may be out of date.",
        "  vipctl status\n  vipctl status -o json\n  vipctl status --watch\n", NULL, 0, 0, false, run_status,
    },
    {
        "vip list", "", OBSERVE, "List the VIPs and their owners",
        "held       A node has the address and answers for it.\n"
        "moving     One node is releasing the VIP, and another one is taking it.\n"
        "attaching  The cloud provider is routing the VIP to its new owner (--attach).\n"
        "unheld     No node has the address. The last column shows why.\n"
        "disabled   The VIP was switched off with vip disable.",
        "  vipctl vip list\n  vipctl vip list --node a -o wide\n  vipctl vip list -o json\n", list_options, 0, 0,
        false, run_vip_list,
    },
    {
        "vip show", "VIP", OBSERVE, "Show one VIP and its recent history", NULL,
        "  vipctl vip show web\n  vipctl vip show 10.0.0.50\n", NULL, 1, 1, false, run_vip_show,
    },
    {
        "group list", "", OBSERVE, "List the groups and their nodes",
        "The VIPs of a group share a node, unless no node can hold them all. To put a VIP in a group, use\n"
        "vip set --group.",
        "  vipctl group list\n", NULL, 0, 0, false, run_group_list,
    },
    {
        "group show", "GROUP", OBSERVE, "Show one group and its VIPs", NULL, "  vipctl group show front\n", NULL, 1, 1, false,
        run_group_show,
    },
    {
        "hook list", "", OBSERVE, "List the programs that run when VIPs move",
        "To change the hooks of a VIP, use vip set --hook. To see the result of their last run, use vip show.",
        "  vipctl hook list\n", NULL, 0, 0, false, run_hook_list,
    },
    {
        "node list", "", OBSERVE, "List the nodes",
        "up        The node is running and is not drained.\n"
        "draining  Its VIPs are moving to other nodes.\n"
        "drained   It holds no VIPs. Until vipctl undrain, it gets one only if a planned\n"
        "          move away from it is undone, or if no other node can serve a\n"
        "          stateless VIP.\n"
        "fenced    Its heartbeats stopped, so its lease is not renewed and its VIPs fail\n"
        "          over. The host is not powered off: this is not STONITH.\n"
        "down      It is unreachable, or the cluster has not readmitted it yet.\n"
        "voter     It counts for the quorum, which is a majority of the voters.\n"
        "standby   It does not vote, but replaces a voter that is lost.\n"
        "spare     It does not vote, because it is new, is down, or was demoted.\n"
        "witness   It never holds a VIP. It is a voter, unless the table says \"no vote\".\n"
        "LEASE     With -o wide: how long it may hold VIPs without another heartbeat.",
        "  vipctl node list\n  vipctl node list -o json\n", NULL, 0, 0, false, run_node_list,
    },
    {
        "node show", "NODE", OBSERVE, "Show one node and its interfaces", NULL, "  vipctl node show a\n", NULL, 1, 1, false,
        run_node_show,
    },
    {
        "history", "", OBSERVE, "List past events, oldest first",
        "The cluster keeps at least its latest 8192 events.",
        "  vipctl history --since 1h\n  vipctl history --vip web -o json\n", history_options, 0, 0, false,
        run_history,
    },
    {
        "events", "", OBSERVE, "Show recent events, or follow new ones",
        "With --follow, vipctl polls the local daemon for new events. It keeps going when the daemon restarts\n"
        "or the leader changes, and prints no event twice. If events arrive too fast to print them all, it\n"
        "reports how many it missed. With --follow and -o json or -o jsonl, each event is one line, in the\n"
        "format of a row of vipctl history.",
        "  vipctl events\n  vipctl events --follow\n  vipctl events -f --vip web --since 1h -o jsonl\n", events_options, 0,
        0, false, run_events,
    },
    {
        "vip add", "ADDRESS[/LEN]...", VIPS, "Add VIPs",
        "LEN is the prefix length of the VIP's subnet (default: /32 for IPv4, /128 for IPv6). If the\n"
        "interface already has an address in that subnet, the VIP is added as /32 or /128; otherwise it is\n"
        "added with LEN. A link-local address such as fe80::1/64 needs --dev, and can be a VIP on several\n"
        "interfaces.\n"
        "The command is refused (exit code 3) if no node has an interface for the VIP, unless you give\n"
        "--force. The exit code is 7 if the address or name is already in use.",
        "  vipctl vip add 10.0.0.50/24 --name web --wait\n  vipctl vip add 2001:db8::50/64 --dev eth0 --nodes a,b\n"
        "  vipctl vip add 10.0.0.60/24 --name db --prefer a=100 --apart-from web\n",
        add_options, 1, CLI_WORDS_MAX, true, run_vip_add,
    },
    {
        "vip set", "VIP", VIPS, "Change the attributes of a VIP",
        "Attributes that you do not give keep their values. The address cannot be changed. --hook replaces\n"
        "all hooks of the VIP (see docs/configure/hooks.md). The command is refused (exit code 3) if no allowed node\n"
        "would have an interface for the VIP, or if a serving VIP would get a unit or a tracked interface that none\n"
        "of its nodes has. --force makes the change anyway.",
        "  vipctl vip set web --nodes a,b\n  vipctl vip set web --prefer none --group front\n"
        "  vipctl vip set web --hook after-take=notify,timeout=5s,after-release=notify\n", set_options, 1, 1, true,
        run_vip_set,
    },
    {
        "group set", "GROUP", VIPS, "Make the VIPs of a group stateless or exclusive",
        "The VIPs of a group must all be of one kind, so they change together. To set the other attributes of a\n"
        "group, use vipctl apply.",
        "  vipctl group set front --stateless yes\n", group_set_options, 1, 1, true, run_group_set,
    },
    {
        "vip del", "VIP...", VIPS, "Delete VIPs",
        "The address cannot be added again until its owner has released it, or the owner's lease has expired.\n"
        "With --wait, the command returns only then.",
        "  vipctl vip del web --wait\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_del,
    },
    {
        "vip move", "VIP...", VIPS, "Move VIPs to another node and pin them there",
        "The VIP is pinned: no preference or rebalancing moves it, until you run vip set --unpin. A fault or\n"
        "a drain still moves it, and removes the pin. A move to a node that is barred as a stale primary ends\n"
        "that bar (see docs/repair/bars.md).",
        "  vipctl vip move web --to b --wait\n  vipctl vip move web\n", move_options, 1, CLI_WORDS_MAX, true,
        run_vip_move,
    },
    {
        "vip enable", "VIP...", VIPS, "Enable disabled VIPs", NULL, "  vipctl vip enable web --wait\n", NULL, 1,
        CLI_WORDS_MAX, true, run_vip_enable,
    },
    {
        "vip disable", "VIP...", VIPS, "Take VIPs down without deleting them", NULL,
        "  vipctl vip disable web --wait\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_disable,
    },
    {
        "vip pause", "VIP...", VIPS, "Leave VIPs alone while you work on their servers",
        "While a VIP is paused, its checks, ports and units neither move it, release it nor page, and you may\n"
        "stop and start its units by hand. It still moves if its node fails or is drained, and it follows a\n"
        "promotion. The other VIPs of its group are paused too. To prolong a pause, repeat the command.",
        "  vipctl vip pause db --for 10m\n", pause_options, 1, CLI_WORDS_MAX, true, run_vip_pause,
    },
    {
        "vip resume", "VIP...", VIPS, "End the pause of VIPs",
        "A server that has just started has not passed its checks yet, so the command first waits up to 8 s\n"
        "for that, unless it has --force. A unit that is still stopped is started.",
        "  vipctl vip resume db\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_resume,
    },
    {
        "vip announce", "VIP...", VIPS, "Send gratuitous ARP for VIPs again",
        "The owner sends a burst of gratuitous ARP (for IPv6, unsolicited neighbour advertisements), as it\n"
        "does after taking a VIP. Each VIP gets at most one burst per second. The command is refused if no\n"
        "node holds the VIP (exit code 3), or while the VIP is moving (exit code 7).",
        "  vipctl vip announce web\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_announce,
    },
    {
        "node add", "NODE ADDRESS:PORT", NODES, "Add a node manually, without a join token",
        "After this command, start vipd on the new host. The host needs the cluster key, and a join: line in\n"
        "its node configuration file. The node becomes a voter if the cluster needs one. With --wait, the\n"
        "command returns when the node is up.",
        "  vipctl node add d 10.1.0.4:7400\n  vipctl node add d '[2001:db8::4]:7400' --wait --timeout 5m\n", new_member_options,
        2, 2, true, run_node_add,
    },
    {
        "node set", "NODE", NODES, "Change a node's address, role or name",
        "To change a node's address: stop vipd on that node, run this command on another node, change listen:\n"
        "in the node configuration file, and start vipd again.\n"
        "To rename a node: run this command while the node is up. Then change the name in its node\n"
        "configuration file, under node: and, if it is listed there, under peers:.",
        "  vipctl node set c --address 10.1.0.33:7400\n  vipctl node set c --role auto\n"
        "  vipctl node set b --name db2\n", member_options, 1, 1, true,
        run_node_set,
    },
    {
        "node promote", "NODE", NODES, "Make a node a voter",
        "If the cluster already has as many voters as the setting voters.count specifies, another voter is\n"
        "demoted.",
        "  vipctl node promote d --wait\n", NULL, 1, 1, true, run_node_promote,
    },
    {
        "node demote", "NODE", NODES, "Make a voter a non-voting node",
        "A standby, if there is one, becomes a voter instead. The command is refused (exit code 3) if the\n"
        "cluster would then survive fewer voter failures, unless you give --force.",
        "  vipctl node demote c --wait\n", NULL, 1, 1, true, run_node_demote,
    },
    {
        "node remove", "NODE", NODES, "Remove a node from the cluster",
        "The node is drained first. The command is refused (exit code 3) if a VIP would be left without a\n"
        "node, or if the cluster would then survive fewer voter failures, unless you give --force. A VIP\n"
        "whose --nodes names only this node must be changed first (exit code 7). If a\n"
        "host's disk was lost or wiped, remove the node and then add it again.",
        "  vipctl node remove c --wait\n", NULL, 1, 1, true, run_node_remove,
    },
    {
        "drain", "NODE", NODES, "Move all VIPs off a node for maintenance",
        "The node's VIPs move to other nodes, and if it is the leader, another node becomes the leader.\n"
        "No VIP is placed there until you run undrain, but a move that fails is undone, and a stateless VIP\n"
        "returns if no other node can serve it. The command is\n"
        "refused (exit code 3) if one of the VIPs has no other node on which it works. With --force, that VIP\n"
        "stays on the node, or moves to a node where it may not work; --dry-run shows which.\n"
        "With --wait, it also waits for the open connections of stateless VIPs, for at most drain-timeout.",
        "  vipctl drain a --wait && reboot\n  vipctl drain a --dry-run\n", NULL, 1, 1, true, run_drain,
    },
    {
        "undrain", "NODE", NODES, "Let a drained node hold VIPs again", NULL, "  vipctl undrain a --wait\n", NULL, 1, 1,
        true, run_undrain,
    },
    {
        "takeover", "NODE...", NODES, "Take over from nodes that are powered off",
        "If the quorum is lost, run this on a surviving node, and name all nodes that do not run. The survivor\n"
        "with the newest log becomes the only voter, and the VIPs come up. Changes that only the named nodes\n"
        "have stored are lost. First make sure that they are powered off. The command is refused (exit code\n"
        "3) while one still answers in any way, even to ARP. If a host runs and its vipd stays stopped, give\n"
        "--force. On a terminal, the command asks for confirmation. Later,\n"
        "start the nodes in any order; they rejoin automatically.",
        "  vipctl takeover b --dry-run\n  vipctl takeover b\n  vipctl takeover b c\n", takeover_options, 1, CLI_WORDS_MAX, true, run_takeover,
    },
    {
        "leader", "", NODES, "Show which node is the leader", NULL, "  vipctl leader\n", NULL, 0, 0, false, run_leader,
    },
    {
        "leader transfer", "[NODE]", NODES, "Make another node the leader",
        "No VIP moves. If you omit NODE, the current leader chooses its successor.",
        "  vipctl leader transfer b --wait\n", NULL, 0, 1, true,
        run_leader_transfer,
    },
    {
        "service add", "NAME", SERVICES, "Load-balance a port of a VIP over backends",
        "--vip, --port, --to and --allow are required. The node that holds the VIP forwards connections to\n"
        "the backends that pass their health check. Connections survive when the VIP moves. The command is\n"
        "refused (exit code 7) if another service already uses that port of the VIP. See docs/configure/services.md.",
        "  vipctl service add web --vip web --port 80 --to 10.0.0.11 --allow all\n"
        "  vipctl service add db --vip web --port 5432 --to 10.0.0.21 --allow 10.0.0.0/8\n",
        service_options, 1, 1, true, run_service_add,
    },
    {
        "service set", "SERVICE", SERVICES, "Change a service",
        "Attributes that you do not give keep their values. --vip, --port, --to, --backup and --allow each\n"
        "replace the whole list. A backend that is in both the old and the new list keeps its connections.\n"
        "If the service has clients, and none of its new backends works within three seconds, the cluster\n"
        "undoes the change, unless you use --force.",
        "  vipctl service set web --add 10.0.0.13:8443 --remove 10.0.0.11:8443\n  vipctl service set web --add 10.0.0.12:8443=50\n", service_set_options, 1, 1, true,
        run_service_set,
    },
    {
        "service del", "SERVICE...", SERVICES, "Delete services",
        "Traffic to the service's ports then goes to the node that holds the VIP again.",
        "  vipctl service del web\n", NULL, 1, CLI_WORDS_MAX, true, run_service_del,
    },
    {
        "service list", "", SERVICES, "List the services and how many backends are up", NULL,
        "  vipctl service list\n  vipctl service list -o json\n", NULL, 0, 0, false, run_service_list,
    },
    {
        "service show", "SERVICE", SERVICES, "Show one service and its backends", NULL, "  vipctl service show web\n", NULL, 1, 1, false,
        run_service_show,
    },
    {
        "service drain", "SERVICE BACKEND", SERVICES, "Stop sending new connections to a backend",
        "Open TCP connections continue, and UDP flows normally move to other backends.\n"
        "With --wait, the command prints how many remain, and returns when all\n"
        "have closed. It is refused (exit code 3) for the last backend that accepts connections, unless you\n"
        "give --force.",
        "  vipctl service drain web 10.0.0.11 --wait --timeout 10m\n  vipctl service drain --all 10.0.0.11 --deadline 5m --wait\n",
        service_drain_options, 1, 2, true, run_service_drain,
    },
    {
        "service undrain", "SERVICE BACKEND", SERVICES, "Send new connections to a backend again",
        "The backend gets new connections as soon as it passes a health check that started after this\n"
        "command. With --wait, the command returns only then. With --force, a backend that is barred as a\n"
        "stale primary loses that bar, and gets all clients if it passes its check (see docs/repair/bars.md).",
        "  vipctl service undrain web 10.0.0.11 --wait --timeout 2m\n  vipctl service undrain --all 10.0.0.11 --wait\n",
        service_undrain_options, 1, 2, true, run_service_undrain,
    },
    {
        "check add", "NAME", CHECKS, "Add a health check",
        "To make a VIP depend on the check, use vip set --require. Every node that is allowed to hold such a\n"
        "VIP runs the check. Unless the check has a weight, these VIPs move from a node that fails it\n"
        "to a node that passes it. See docs/configure/health.md.",
        "  vipctl check add haproxy --http http://127.0.0.1:8404/healthz --every 1s\n"
        "  vipctl vip set web --require haproxy\n  vipctl check add router --ping gateway --scope node\n",
        check_options, 1, 1, true, run_check_add,
    },
    {
        "check set", "NAME", CHECKS, "Change a health check",
        "If you change the check's target or its --time, its previous results are discarded. VIPs stay where\n"
        "they are until the check has run again.",
        "  vipctl check set haproxy --fall 5\n", check_options, 1, 1, true, run_check_set,
    },
    {
        "check del", "NAME...", CHECKS, "Delete health checks",
        "The command is refused (exit code 7) while a VIP or group requires the check.",
        "  vipctl check del haproxy\n", NULL, 1, CLI_WORDS_MAX, true, run_check_del,
    },
    {
        "check unbar", "CHECK NODE", CHECKS, "End the bar of a node that may be a stale primary",
        "A role check bars a former primary until it says that it is a replica. Run this command only if the\n"
        "node has the right data, or has become a replica. It takes no VIP from a primary that passes the\n"
        "check. See docs/repair/bars.md.",
        "  vipctl check unbar primary a\n", NULL, 2, 2, true, run_check_unbar,
    },
    {
        "check list", "", CHECKS, "List the health checks and where they fail", NULL,
        "  vipctl check list\n  vipctl check list -o json\n", NULL, 0, 0, false, run_check_list,
    },
    {
        "check show", "NAME", CHECKS, "Show one health check's result on each node", NULL,
        "  vipctl check show haproxy\n", NULL, 1, 1, false, run_check_show,
    },
    {
        "notify add", "NAME [TO]", NOTIFY, "Report events by mail, webhook or program",
        "The cluster combines events that happen together into one message; it does not send one message per\n"
        "node or VIP. TO is a mail address or a URL, and is short for --mail or --webhook. The leader sends\n"
        "most messages, but any node may have to. A node sends mail through the mail server that is set under\n"
        "notify: in its node configuration file, so set it on every node.",
        "  vipctl notify add ops --mail ops@example.com\n"
        "  vipctl notify add chat --webhook -      # prompts for the secret URL\n"
        "  vipctl notify add pager --exec page --severity critical --vip 'web-*'\n",
        notify_options, 1, 2, true, run_notify_add,
    },
    {
        "notify set", "NOTIFICATION", NOTIFY, "Change a notification",
        "Attributes that you do not give keep their values.",
        "  vipctl notify set ops --severity critical\n", notify_set_options, 1, 1, true, run_notify_set,
    },
    {
        "notify del", "NOTIFICATION...", NOTIFY, "Delete notifications", NULL, "  vipctl notify del ops\n", NULL, 1, CLI_WORDS_MAX, true,
        run_notify_del,
    },
    {
        "notify list", "", NOTIFY, "List the notifications and whether they work", NULL, "  vipctl notify list\n", NULL, 0, 0, false,
        run_notify_list,
    },
    {
        "notify show", "NOTIFICATION", NOTIFY, "Show one notification and its lost messages", NULL, "  vipctl notify show ops\n", NULL, 1, 1, false,
        run_notify_show,
    },
    {
        "notify test", "NOTIFICATION", NOTIFY, "Send a test message",
        "The exit code is 0 if the message was delivered. Otherwise it is 1, and the command prints the\n"
        "reason.",
        "  vipctl notify test ops\n", NULL, 1, 1, true, run_notify_test,
    },
    {
        "explain", "vip VIP | node NODE | service SERVICE", UNDERSTAND, "Explain the state of a VIP, node or service",
        "For a VIP, the command shows why the VIP is on its node. For a node, it shows whether the node can\n"
        "hold VIPs, and if not, why. For a service, it shows which backend a client is sent to. These are the\n"
        "same reasons that the cluster uses for its decisions.",
        "  vipctl explain vip web\n  vipctl explain node b\n  vipctl explain service web --client 192.0.2.7:50000\n", explain_options, 2, 2, false,
        run_explain,
    },
    {
        "plan", "", UNDERSTAND, "Show which VIPs would move, without moving them", NULL,
        "  vipctl plan --fail a\n  vipctl plan --fail a --drain b -o json\n", plan_options, 0, 0, false, run_plan,
    },
    {
        "doctor", "", UNDERSTAND, "Diagnose problems",
        "The command checks all nodes, or only this node if it has no quorum. The exit code is 0 if no\n"
        "problem was found, and 1 otherwise.",
        "  vipctl doctor\n  vipctl doctor -o json\n", NULL, 0, 0, false, run_doctor,
    },
    {
        "metrics", "", UNDERSTAND, "Print Prometheus metrics",
        "The output is in the Prometheus text format, for the textfile collector of node_exporter. If the\n"
        "daemon does not answer, the command prints vipd_up 0 and still exits with code 0. See\n"
        "docs/operate/monitoring.md for a systemd timer and alerts.",
        "  vipctl metrics\n  vipctl metrics -o json\n", NULL, 0, 0, false, run_metrics,
    },
    {
        "web", "", UNDERSTAND, "Serve a status page and /metrics over HTTP",
        "The server is read-only. It serves the status page at /, /metrics, /healthz, and under /api the JSON\n"
        "that vipctl prints with -o json. To listen on an address other than loopback, it needs a certificate\n"
        "and a password file, or a reverse proxy that provides TLS and authentication. To run it as a systemd\n"
        "service: systemctl enable --now vipd-web.",
        "  vipctl web\n  vipctl web --listen 127.0.0.1:8080\n"
        "  vipctl web --listen 10.1.0.1:7480 --behind-proxy\n",
        web_options, 0, 0, false, run_web,
    },
    {
        "apply", "[FILE]", DOCUMENT, "Apply a cluster configuration from a YAML file",
        "The file is called a document; docs/reference/cluster-document.md describes its format. The command changes\n"
        "only what differs, and makes either all changes or none. It changes nothing if the document has an\n"
        "error (exit code 2, with line and column), if the change is unsafe, for example because no node\n"
        "has an interface for a VIP (exit code 3, unless you give --force), or if the cluster is not at the revision\n"
        "given by --if-rev (exit code 7). Without --prune, a setting that the document omits keeps its value, and a\n"
        "document that would delete an object is refused (exit code 3), even with --force.",
        "  vipctl apply -f cluster.yaml --undo\n  vipctl apply -f cluster.yaml --prune\n  vipctl apply -f cluster.yaml --if-rev 1234\n"
        "  vipctl apply -f cluster.yaml --dry-run\n",
        apply_options, 0, 1, true, run_apply,
    },
    {
        "validate", "[FILE]", DOCUMENT, "Check a document without a cluster",
        "The command needs no daemon. It prints each error with its line and column, and exits with 0 or 2. The\n"
        "document must define the checks and VIPs that it refers to. Only diff and apply can tell whether the\n"
        "nodes, interfaces and programs exist.",
        "  vipctl validate cluster.yaml\n", validate_options, 0, 1, false, run_validate,
    },
    {
        "diff", "[FILE]", DOCUMENT, "Show what apply would change",
        "If apply would refuse the document as unsafe, the command prints the reason and exits with code 3.",
        "  vipctl diff -f cluster.yaml\n  vipctl export | vipctl diff -f -\n", diff_options, 0, 1, false, run_diff,
    },
    {
        "export", "", DOCUMENT, "Print the cluster configuration as YAML",
        "The output omits secrets, and the settings that have their default. Applying it to the same cluster changes\n"
        "nothing. docs/operate/backup.md explains how to build a new cluster from a backup.",
        "  vipctl export > cluster.yaml\n  vipctl export --state > backup.yaml\n", export_options, 0, 0, false, run_export,
    },
    {
        "rollback", "[REV]", DOCUMENT, "Restore an earlier cluster configuration",
        "The cluster keeps the configurations that were replaced by the last 8 runs of apply; vipctl\n"
        "revisions lists them. Without REV, the command undoes the last apply, unless the configuration\n"
        "has been changed since (exit code 7). A rollback can itself be rolled back.",
        "  vipctl rollback --wait\n  vipctl rollback 1234 --dry-run\n", rollback_options, 0, 1, true, run_rollback,
    },
    {
        "revisions", "", DOCUMENT, "List the revisions available for rollback", NULL, "  vipctl revisions\n", NULL, 0, 0,
        false, run_revisions,
    },
    {
        "maintenance run", "[OPTION]... -- COMMAND...", MAINTAIN, "Run a command for each node, one at a time",
        "vipctl first shows the plan. Then, for each node, it drains the node, runs COMMAND, waits until the\n"
        "node is healthy, and undrains it. The leader comes after the other nodes, and a node that passes a\n"
        "role check comes last. A node that was already drained stays\n"
        "drained.\n"
        "COMMAND runs on this host as your user, with empty standard input. {node} and {address} in COMMAND\n"
        "are replaced by the node's name and address, which are also in the variables VIPD_NODE and\n"
        "VIPD_ADDRESS. With --reboot, COMMAND may also end with 255 or by a signal, and the host must boot\n"
        "again. With --restart, any exit code is accepted, and vipd must restart on the node.\n"
        "The maintenance stops at the first node that fails, and that node stays drained. It is refused (exit\n"
        "code 3) if one of its nodes is down, if a VIP would be left without a node, or if the quorum would be lost,\n"
        "unless you give --force. The maintenance continues if the leader fails or this terminal closes. If\n"
        "this host fails, it pauses until you run maintenance resume on any node. Ctrl-C pauses it too.",
        "  vipctl maintenance run -- ssh {address} sudo apt-get -y upgrade\n"
        "  vipctl maintenance run --reboot -- ssh {address} sudo reboot\n"
        "  vipctl maintenance run --nodes b,c --dry-run -- ./patch.sh\n",
        maintenance_options, 1, CLI_WORDS_MAX, true, run_maintenance_run,
    },
    {
        "maintenance status", "", MAINTAIN, "Show the current or last maintenance", NULL,
        "  vipctl maintenance status\n  vipctl maintenance status --watch\n", NULL, 0, 0, false,
        run_maintenance_status,
    },
    {
        "maintenance pause", "", MAINTAIN, "Pause the maintenance",
        "No new step is started. A command that is already running is not stopped; if it succeeds, its node\n"
        "is put back into service. With --wait, vipctl returns only then.",
        "  vipctl maintenance pause --wait --timeout 10m\n", NULL, 0, 0, true, run_maintenance_pause,
    },
    {
        "maintenance resume", "[OPTION]... [-- COMMAND...]", MAINTAIN, "Continue after a pause or a failure",
        "You can resume on any node. The remaining commands then run on this host, unless a command is still\n"
        "running elsewhere. For a node that failed, the failed step is retried. If it is unknown whether a\n"
        "command has finished, give --retry or --done. If another user started the maintenance, you must\n"
        "repeat COMMAND after --, because it will run with your permissions.",
        "  vipctl maintenance resume\n  vipctl maintenance resume --done\n", resume_options, 0, CLI_WORDS_MAX, true,
        run_maintenance_resume,
    },
    {
        "maintenance abort", "", MAINTAIN, "Abort the maintenance",
        "The remaining nodes are not touched. The current node stays drained if its command was started;\n"
        "otherwise it is undrained.",
        "  vipctl maintenance abort\n", NULL, 0, 0, true, run_maintenance_abort,
    },
    {
        "rebalance", "", MAINTAIN, "Spread the VIPs evenly over the nodes, once",
        "The command makes as few moves as possible. It skips pinned VIPs, and VIPs that have failback set\n"
        "to never on themselves or on their group. --dry-run shows which VIPs would move.",
        "  vipctl rebalance --dry-run\n  vipctl rebalance --wait\n", NULL, 0, 0, true, run_rebalance,
    },
    {
        "bgp", "", MAINTAIN, "Show the nodes' BGP sessions with routers",
        "A node gets a VIP that has --bgp only while at least one of the node's routers accepts its\n"
        "routes. An owner without such a router keeps the VIP only if no other node has one.\n"
        "This does not apply to a node with daemon: own, whose sessions vipd cannot see.",
        "  vipctl bgp\n", NULL, 0, 0, false, run_bgp,
    },
    {
        "bgp router", "[ADDRESS/LEN...]", MAINTAIN, "Print a configuration for this node's router",
        "If you give prefixes, the router accepts only VIPs within them. Otherwise it accepts any host route\n"
        "(/32 or /128).",
        "  vipctl bgp router\n  vipctl bgp router 10.9.0.0/24 fd99::/64\n", NULL, 0, 16, false, run_bgp_router,
    },
    {
        "settings", "", MAINTAIN, "Show the cluster's settings and timing", NULL, "  vipctl settings\n", NULL, 0, 0, false,
        run_settings,
    },
    {
        "settings set", "NAME=VALUE...", MAINTAIN, "Change the cluster's settings",
        "announce.count     gratuitous ARP or neighbour advertisements per burst, 1..100\n"
        "announce.interval  time between the announcements of a burst, 10ms..60s\n"
        "announce.refresh   how often a held VIP is announced again, 1s..24h; 0 = never\n"
        "announce.rate      maximum announcements per second and port; 0 = no limit\n"
        "arbiter            decides which of two nodes takes over: none, gateway,\n"
        "                   shared-folder, etcd, or a program in hooks-dir; while it is\n"
        "                   unset, two nodes refuse new exclusive VIPs\n"
        "bgp.as             the AS number of the nodes, for VIPs with --bgp; 0 = none\n"
        "bgp.hold           BGP hold time, 3s..1h; 0s = the default of 9s; changing it\n"
        "                   resets the sessions\n"
        "bgp.bfd            whether BFD monitors the BGP sessions: on or off\n"
        "bgp.communities    communities for the routes of all VIPs, like\n"
        "                   65000:100,no-export; none clears the list\n"
        "bgp.as-path        the normal AS path: long (11 entries) or short (6)\n"
        "bgp.extensions     graceful restart of routers, and IPv4 routes over link-local\n"
        "                   IPv6: on or off\n"
        "bgp.port           BIRD's port: 7479, or 179 if routers open the sessions\n"
        "bgp.table          the routing table for the routes of VIPs: separate or main\n"
        "drain-timeout      how long a drain waits for the open connections of\n"
        "                   stateless VIPs (default 30s); 0s = every move resets them\n"
        "failback           when a VIP returns to a preferred node: never (default),\n"
        "                   auto, or after the node has been healthy for a time like 10m\n"
        "pair-voters        which of two nodes vote if there is no arbiter: both or one\n"
        "rebalance          never (default), or auto: move VIPs to spread them evenly\n"
        "hold-down.after    a node that fails more often than this in a row is held down:\n"
        "                   VIPs do not return to it for a while\n"
        "hold-down.window   time without a failure after which that count is reset\n"
        "hold-down.first    length of the first hold-down; each further one is doubled\n"
        "hold-down.max      maximum length of a hold-down; 0 disables hold-downs\n"
        "timing             how quickly failures are detected: auto, which adapts to the\n"
        "                   hosts and the network, or the profile fast, default or wan\n"
        "timing.fastest     the timing from which auto starts (default: fast)\n"
        "timing.slowest     the timing whose lease auto never exceeds (default: wan)\n"
        "min-lease          the shortest lease. patient: half a second, unless all of\n"
        "                   a node's VIPs are stateless; auto: half a second only for\n"
        "                   units and providers; or timing: that of timing.fastest\n"
        "timing.interval    heartbeat interval; turns auto off. For it, and for\n"
        "                   timing.suspect, .promise, .margin and .election, see\n"
        "                   docs/reference/timing.md\n"
        "unit-failure-expiry\n"
        "                   how long a VIP avoids a node on which its unit has failed\n"
        "                   (default 10m); 0s = until you clear the failure\n"
        "unit-kill-after    a unit that has failed its check is killed if it has not\n"
        "                   stopped after this time (default 5s); 0s = never\n"
        "voters.count       the number of voters: 3, 5 or 7\n"
        "voters.replace     time after which a standby replaces a lost voter, 1s..24h",
        "  vipctl settings set announce.count=5 announce.interval=200ms\n"
        "  vipctl settings set voters.count=5\n", NULL, 1, 64, true,
        run_settings_set,
    },
    {
        "init", "", SETUP, "Create a cluster with this host as first node",
        "The command writes the node configuration file and the cluster key, starts vipd, and prints the\n"
        "token with which other hosts can join.",
        "  vipctl init\n  vipctl init --cluster prod --address 10.1.0.1\n", init_options, 0, 0, true, run_init,
    },
    {
        "invite", "", SETUP, "Create a join token for new hosts",
        "Keep the token secret until it expires. Anyone who has it can join the cluster, and then control it.",
        "  vipctl invite\n  vipctl invite --ttl 10m\n",
        invite_options, 0, 0, false, run_invite,
    },
    {
        "join", "[TOKEN]", SETUP, "Add this host to an existing cluster",
        "The command asks for the join token that vipctl init or vipctl invite printed, or reads it from standard\n"
        "input. It returns when the node is up. TOKEN is a file that contains the token, or the token itself, which\n"
        "the shell's history and the log of sudo then record.",
        "  vipctl join\n  vipctl join --witness\n  vipctl join < token\n", join_options, 0, 1, true,
        run_join,
    },
    {
        "reset", "", SETUP, "Delete this host's vipd configuration and data",
        "The command deletes the node configuration file, the cluster key, and vipd's files in the data\n"
        "directory, so that the host can create or join a cluster again. It is refused (exit code 3) while\n"
        "vipd is running. On a terminal, it asks for confirmation. It does not remove the node from its\n"
        "cluster: for that, run vipctl node remove on another node.",
        "  vipctl reset --dry-run\n  systemctl stop vipd && vipctl reset\n", reset_options, 0, 0, true, run_reset,
    },
    {
        "import", "[NODE=]FILE...", SETUP, "Convert a keepalived, Pacemaker, CTDB or kube-vip configuration",
        "The command reads the other tool's configuration, and writes a cluster configuration to standard\n"
        "output. For keepalived, one node's keepalived.conf is enough, but it is better to give the file of\n"
        "every node (a=FILE b=FILE), so that priorities and weights can be compared. Anything that cannot be\n"
        "converted is reported on standard error, with file and line. The command needs no daemon and does\n"
        "not change the cluster: use vipctl diff and vipctl apply next.",
        "  vipctl import /etc/keepalived/keepalived.conf > cluster.yaml\n"
        "  vipctl import a=a.conf b=b.conf --nodes new > cluster.yaml\n"
        "  vipctl import a=a.conf b=b.conf --allow 10.0.0.0/8 > cluster.yaml\n",
        import_options, 1, 64, false, run_import,
    },
    {
        "keygen", "[FILE]", SETUP, "Generate a random cluster key",
        "The key has 256 bits, written as 64 hexadecimal digits. It goes to standard output, or to a new FILE\n"
        "with mode 0600.",
        "  vipctl keygen /etc/vipd/cluster.key\n", NULL, 0, 1, false, run_keygen,
    },
    {
        "key list", "", SETUP, "List the cluster keys of each node",
        "The list shows which key each node uses, which keys it accepts, and which keys are in its key file.\n"
        "Keys are shown as ids, which reveal nothing about the keys.",
        "  vipctl key list\n  vipctl key list -o json\n", NULL, 0, 0,
        false, run_key_list,
    },
    {
        "key rotate", "[KEY]", SETUP, "Change the cluster key without downtime",
        "With --new, the command does everything. The new key then travels under the old one, so a stolen key\n"
        "needs the other way: first append a new key to the key file on one node, and copy that file to all\n"
        "other nodes. The command makes every node accept the new key, switches every node to it, reopens all\n"
        "connections between nodes, and stops accepting the old key.\n"
        "KEY is an id from vipctl key list (default: the last\n"
        "key that is in every node's file). The command is refused (exit code 3) if a node would be cut off.\n"
        "With --force, it continues without unreachable nodes. If it is interrupted, run it again: it continues\n"
        "where it stopped. Without a new key, it exits with 6.",
        "  vipctl key rotate --new\n"
        "  vipctl keygen >> /etc/vipd/cluster.key   # on one node; copy it to the others\n"
        "  vipctl key rotate --dry-run && vipctl key rotate\n"
        "  sed -i '$!d' /etc/vipd/cluster.key       # afterwards, on every node\n",
        key_rotate_options, 0, 1, true, run_key_rotate,
    },
    {
        "version", "", SETUP, "Show the versions of vipctl and the daemon", NULL, "  vipctl version\n", NULL, 0, 0, false,
        run_version,
    },
#if VIPD_PRETEND_FORMAT
    {
        "mark", "TEXT", MAINTAIN, "Leave a mark", NULL, "  vipctl mark here\n", NULL, 1, 1, true, run_mark,
    },
#endif
    {
        "complete", "-- [WORD...]", SETUP, "Print completions for a shell",
        "The last WORD is the partial word to complete. -o wide adds descriptions. The package installs\n"
        "completion for bash, zsh and fish. To enable it for bash from the source tree, run:\n"
        "source src/cli/vipctl.bash",
        "  vipctl complete -- vip move we\n", NULL, 0, CLI_WORDS_MAX, false, run_complete,
    },
    {
        "help", "[COMMAND]", SETUP, "Show the help of a command", NULL, "  vipctl help vip add\n", help_options, 0, 2, false, run_help,
    },
};

void commands_prepare(void)
{
    put_attributes(add_options, vipd_attribute);
    put_attributes(set_options, vipd_attribute);
    put_attributes(check_options, vipd_check_attribute);
    put_attributes(service_options, vipd_service_attribute);
    put_attributes(service_set_options, vipd_service_attribute);
    put_attributes(notify_options, vipd_notify_attribute);
    put_attributes(notify_set_options, vipd_notify_attribute);
    commands = table;
    commands_n = countof(table);
}
