/* Every command and its options, as data. */


#include <string.h>

#include "cli/cli.h"

#define ATTRIBUTES_MAX 40

/* ------------------------------------------------------------------------------------------------------------ options */

/* The attributes of a VIP, which commands_prepare() puts before what only one of the two commands has. */
static struct option_spec add_options[ATTRIBUTES_MAX] = {
    { "disabled", 0, NULL, "add it disabled" },
    { "when-free", 0, NULL, "if another host has the address, take it once that host stops replying" },
    { "no-probe", 0, NULL, "take it without asking whether another host has it" },
};
static struct option_spec set_options[ATTRIBUTES_MAX] = {
    { "no-probe", 0, NULL, "take it without asking whether another host has it" },
    { "when-free", 0, NULL, "if another host had the address when it was added, take it once that host stops replying" },
    { "unpin", 0, NULL, "it need not stay any more where vip move took it" },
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
            options[n++] = (struct option_spec){ attribute.option, attribute.letter, attribute.value, attribute.help };
        }
    }
    for (size_t i = 0; n < ATTRIBUTES_MAX - 1 && own[i].name != NULL; i++) {
        options[n++] = own[i];
    }
    options[n] = (struct option_spec){ 0 };
}

static const struct option_spec list_options[] = {
    { "node", 'N', "NODE", "only those owned by it" },
    { "state", 'S', "STATE", "only those: held, moving, attaching, unheld, disabled" },
    { "group", 'g', "GROUP", "only those of a group; \"none\": of no group" },
    { 0 },
};

static const struct option_spec move_options[] = {
    { "to", 't', "NODE", "where to (default: where it would go if its node were drained)" },
    { "from", 0, "NODE", "only if it is there; otherwise refused (exit 7)" },
    { 0 },
};

#define SERVICE_ATTRIBUTES                                                                                  \
    { "vip", 0, "VIP,..", "the VIPs whose traffic it distributes, by name or address" },                    \
        { "port", 0, "PORT,..", "443, 53/udp, 25,587 or 8000-8003: of the VIPs; other ports stay with their owner" },   \
        { "to", 0, "BACKEND,..", "ADDRESS[:PORT][=WEIGHT] of each backend; default: the same port, weight 100" }, \
        { "backup", 0, "BACKEND,..", "backends that are used only while all others fail; \"none\" removes them" }, \
        { "mode", 0, "MODE", "nat (default): backends need nothing; direct: they have the VIP and answer clients" }, \
        { "http", 0, "PATH", "health check: GET PATH has a status of 2xx or 3xx" },                          \
        { "https", 0, "PATH", "health check: the same over TLS" },                                           \
        { "ca", 0, "FILE", "https: trust only the certificates of this file in the node's checks-dir; \"none\" ends that" }, \
        { "insecure", 0, "yes|no", "https: do not verify the backend's certificate" },                       \
        { "tcp", 0, NULL, "health check: a connection is accepted (default, but for UDP)" },                 \
        { "exec", 0, "NAME", "health check: a program in the node's checks-dir, with VIPD_BACKEND, ends with 0" }, \
        { "role", 0, "yes|no", "the health check asks for a role, like a database's primary: exactly one backend is to pass" }, \
        { "check-port", 0, "PORT", "the port that the health check asks (default: the backend's)" },         \
        { "every", 0, "TIME", "from run to run of the check (default 1s)" },                                 \
        { "time", 0, "TIME", "a run that takes longer fails (default 1s, at most --every)" },                                 \
        { "fall", 0, "N", "failures in a row that take a backend out of use (default 3)" },                  \
        { "rise", 0, "N", "passes in a row that bring it back (default 2)" },                                \
        { "sticky", 0, "client|none", "client: all connections of a client's address go to one backend" },   \
        { "on-fail", 0, "reset|keep", "what becomes of a failed backend's TCP connections (default reset)" }, \
        { "all-failed", 0, "use|refuse", "when no backend passes: use (default) all of them, or refuse clients" }, \
    {                                                                                                        \
        "allow", 0, "PREFIX,..", "only clients of these networks; \"all\" ends that"                         \
    }

static const struct option_spec service_options[] = {
    SERVICE_ATTRIBUTES,
    { 0 },
};

static const struct option_spec service_set_options[] = {
    SERVICE_ATTRIBUTES,
    { "add", 0, "BACKEND,..", "further backends, as --to has them; one that is there gets the =WEIGHT" },
    { "remove", 0, "BACKEND,..", "backends that get no new connections any more; open ones continue" },
    { "name", 'n', "NAME", "another name" },
    { 0 },
};

#define NOTIFY_ATTRIBUTES                                                                                     \
    { "mail", 0, "ADDRESS,..", "by mail to these addresses" },                                               \
        { "webhook", 0, "URL", "by POST of JSON, as Slack and Alertmanager take it; or a file that has the URL, or -" }, \
        { "exec", 0, "PROGRAM", "by a program in the nodes' hooks-dir, which reads the JSON" },               \
        { "severity", 0, "SEVERITY", "the least that is told: info, warning (default), critical" },           \
        { "vip", 0, "VIP,..", "only what is about these; * stands for any characters, all ends it" },         \
        { "group", 0, "GROUP,..", "only what is about VIPs of these groups, likewise" },                      \
    {                                                                                                         \
        "node", 0, "A,B", "only what is about these nodes, likewise"                                          \
    }

static const struct option_spec notify_options[] = {
    NOTIFY_ATTRIBUTES,
    { 0 },
};

static const struct option_spec notify_set_options[] = {
    NOTIFY_ATTRIBUTES,
    { "name", 'n', "NAME", "another name" },
    { 0 },
};

static const struct option_spec explain_options[] = {
    { "client", 0, "ADDRESS[:PORT]", "of a service: the client whose backend is asked for" },
    { 0 },
};

static const struct option_spec plan_options[] = {
    { "fail", 'f', "A,B", "as if these nodes died" },
    { "drain", 'd', "A,B", "as if these nodes were drained" },
    { 0 },
};

#define EVENT_FILTERS { "vip", 'v', "VIP", "only of this VIP" }, \
    { "node", 'N', "NODE", "only of this node itself" }, \
    { "service", 0, "SERVICE", "only of this service itself" }, \
    { "since", 0, "TIME", "30m (ago), now, today, @UNIX-SECONDS, \"2026-01-31 12:30\", 2026-01-31T12:30:00Z" },

static const struct option_spec history_options[] = {
    EVENT_FILTERS
    { "limit", 'n', "N", "the newest N (default 1000; 0 = all)" },
    { 0 },
};

static const struct option_spec events_options[] = {
    { "follow", 'f', NULL, "then go on with what happens, until Ctrl-C" },
    EVENT_FILTERS
    { "limit", 'n', "N", "the newest N (default 20; 0 = all, with --follow none)" },
    { 0 },
};

static const struct option_spec diff_options[] = {
    { "file", 'f', "FILE", "the document; - reads standard input" },
    { 0 },
};

#define IF_REV { "if-rev", 0, "REV", "only if the cluster is at this revision (vipctl diff tells it)" }

static const struct option_spec apply_options[] = {
    { "file", 'f', "FILE", "the document; - reads standard input" },
    IF_REV,
    { "when-free", 0, NULL, "wait while a node has a VIP as its own address; take VIPs once another host that has them stops replying" },
    { "state", 0, NULL, "then do the pins, drains and roles that export --state wrote" },
    { 0 },
};

static const struct option_spec rollback_options[] = {
    IF_REV,
    { 0 },
};

static const struct option_spec export_options[] = {
    { "state", 0, NULL, "also pins, drains and roles given by hand, as comments" },
    { 0 },
};

#define COMMAND_TIMEOUT { "command-timeout", 0, "TIME", "COMMAND is ended after it, and has failed" }
#define DETACH { "detach", 0, NULL, "return once it has begun; it goes on by itself" }

static const struct option_spec maintenance_options[] = {
    { "nodes", 'N', "A,B", "only these, in this order (default: all by name)" },
    { "restart", 'R', NULL, "COMMAND restarts the node or its vipd: wait for it" },
    { "settle", 0, "TIME", "healthy for so long without a break; default 3s" },
    { "drain-timeout", 0, "TIME", "a node not drained in time has failed; default 1m" },
    COMMAND_TIMEOUT,
    { "return-timeout", 0, "TIME", "a node not healthy in time has failed; default 10m" },
    { "yes", 'y', NULL, "do not ask" },
    DETACH,
    { 0 },
};

static const struct option_spec resume_options[] = {
    { "retry", 0, NULL, "run the command of the node whose turn it is again" },
    { "done", 0, NULL, "take it as done: wait until the node is healthy" },
    COMMAND_TIMEOUT,
    DETACH,
    { 0 },
};

static const struct option_spec help_options[] = {
    { "man", 0, NULL, "all of it as a manual page: vipctl help --man | man -l -" },
    { 0 },
};

static const struct option_spec new_member_options[] = {
    { "credential", 'c', "DIGITS", "what vipd --credential prints there: no other host can take its place" },
    { 0 },
};

static const struct option_spec member_options[] = {
    { "address", 'a', "ADDRESS:PORT", "where it is from now on" },
    { "role", 'r', "ROLE", "voter (before others), spare (never), or auto" },
    { "name", 'n', "NAME", "what it is called from now on" },
    { 0 },
};

static const struct option_spec import_options[] = {
    {"nodes", 0, "DIR", "Write the nodes' files and programs for checks and hooks there"},
    {"no-probe", 0, NULL, "VIPs are taken without asking whether another host has them: for the switch"},
    {"cluster", 0, "NAME", "The cluster's name in the nodes' files (default: prod)"},
    { 0 },
};

static const struct option_spec web_options[] = {
    { "listen", 'l', "ADDRESS:PORT", "where (default 127.0.0.1:7480: for this host alone)" },
    { "certificate", 0, "FILE", "encrypt: the PEM file with the certificate and its chain" },
    { "key", 0, "FILE", "the PEM file with the certificate's private key" },
    { "passwords", 0, "FILE", "ask for a name and a password: lines NAME:HASH, as htpasswd -nB NAME makes them" },
    { "behind-proxy", 0, NULL, "a proxy encrypts and asks for the password" },
    { 0 },
};

/* The last options of init and join. */
#define HOST_OPTIONS                                                                              \
    { "name", 'n', "NODE", "this node's name (default: the host's)" },                            \
        { "config", 0, "FILE", "the node's file (default /etc/vipd/vipd.yaml); the key is beside it" }, \
        { "data", 0, "DIR", "its data directory (default /var/lib/vipd)" },                       \
        { "start", 0, NULL, "start vipd as a process of its own, without systemd" },              \
    { 0 }

static const struct option_spec init_options[] = {
    { "cluster", 'c', "NAME", "name of the cluster (default: vipd)" },
    { "address", 'a', "ADDRESS[:PORT]", "where the other nodes find this one (default: found out; port 7400)" },
    { "timing", 0, "PROFILE", "fast, default, wan or auto: the pace of the cluster" },
    HOST_OPTIONS,
};

static const struct option_spec invite_options[] = {
    { "ttl", 0, "TIME", "how long it can be used: 1m to 24h (default 1h)" },
    { 0 },
};

static const struct option_spec join_options[] = {
    { "address", 'a', "ADDRESS[:PORT]", "where the other nodes find this one (default: found out; port 7400)" },
    { "witness", 0, NULL, "it only votes, and never holds a VIP" },
    { "replace", 0, NULL, "delete the files of the node that this host was, once the cluster has accepted it" },
    HOST_OPTIONS,
};

static const struct option_spec takeover_options[] = {
    { "yes", 'y', NULL, "do not ask" },
    { 0 },
};

static const struct option_spec reset_options[] = {
    { "yes", 'y', NULL, "do not ask" },
    { "config", 0, "FILE", "the node's file (default /etc/vipd/vipd.yaml); the key is beside it" },
    { "data", 0, "DIR", "its data directory (default /var/lib/vipd)" },
    { 0 },
};

/* ----------------------------------------------------------------------------------------------------------- commands */

#define OBSERVE "Observe"
#define VIPS "VIPs"
#define SERVICES "Services"
#define CHECKS "Health checks"
#define NOTIFY "Notifications"
#define NODES "Nodes"
#define UNDERSTAND "Understand"
#define DOCUMENT "As a document"
#define MAINTAIN "Maintain"
#define SETUP "Set up"

static const struct command table[] = {
    {
        "status", "", OBSERVE, "How the cluster is",
        "Of a node that has lost the majority it tells that node's own view.\n"
        "index         number of the last change that the cluster has stored\n"
        "fence kernel  this node's kernel drops the traffic of its VIPs when its right to\n"
        "              hold them ends, even if vipd hangs\n"
        "SINCE         for how long it has been so\n"
        "REASON        why the VIP was moved last",
        "  vipctl status\n  vipctl status -o json\n  vipctl status --watch\n", NULL, 0, 0, false, run_status,
    },
    {
        "vip list", "", OBSERVE, "The VIPs, and who holds them",
        "held      a node has the address, and answers for it\n"
        "moving    one node releases it, and another one takes it\n"
        "attaching its new node has its provider send it there (--attach)\n"
        "unheld    no node can have it: the last column says why\n"
        "disabled  no node is to have it (vip disable)",
        "  vipctl vip list\n  vipctl vip list --node a -o wide\n  vipctl vip list -o json\n", list_options, 0, 0,
        false, run_vip_list,
    },
    {
        "vip show", "VIP", OBSERVE, "One VIP, with its latest history", NULL,
        "  vipctl vip show web\n  vipctl vip show 10.0.0.50\n", NULL, 1, 1, false, run_vip_show,
    },
    {
        "group list", "", OBSERVE, "The groups, and where their VIPs are", "VIPs of a group move together (vip set --group).",
        "  vipctl group list\n", NULL, 0, 0, false, run_group_list,
    },
    {
        "group show", "GROUP", OBSERVE, "One group, with its VIPs", NULL, "  vipctl group show front\n", NULL, 1, 1, false,
        run_group_show,
    },
    {
        "hook list", "", OBSERVE, "The programs that are run when VIPs move", "vip set --hook changes them; vip show tells how they ended.",
        "  vipctl hook list\n", NULL, 0, 0, false, run_hook_list,
    },
    {
        "node list", "", OBSERVE, "The nodes",
        "up         it can hold VIPs\n"
        "draining   its VIPs go to others (drain); drained: it has none, until undrain\n"
        "fenced     it was not heard: its right to hold VIPs ended, and they go to others\n"
        "down       it is not heard, or has not been let in again\n"
        "voter      a majority of the voters decides\n"
        "standby    does not vote, and replaces a voter that is lost\n"
        "spare      does not vote, and replaces none by itself\n"
        "witness    votes, and never holds a VIP\n"
        "LEASE      with -o wide: for how long it may hold VIPs without being heard again",
        "  vipctl node list\n  vipctl node list -o json\n", NULL, 0, 0, false, run_node_list,
    },
    {
        "node show", "NODE", OBSERVE, "One node, with its interfaces", NULL, "  vipctl node show a\n", NULL, 1, 1, false,
        run_node_show,
    },
    {
        "history", "", OBSERVE, "What happened, oldest first",
        "The cluster remembers its latest 8192 events.",
        "  vipctl history --since 1h\n  vipctl history --vip web -o json\n", history_options, 0, 0, false,
        run_history,
    },
    {
        "events", "", OBSERVE, "What happened last; --follow: what happens",
        "Following asks the daemon of this host for what is new in its copy of the history: it survives the daemon's\n"
        "restart and a change of leaders, tells no event twice, and says how many it missed when there were too many.\n"
        "With -o json and jsonl each event is then one line, as a row of history.",
        "  vipctl events\n  vipctl events --follow\n  vipctl events -f --vip web --since 1h -o jsonl\n", events_options, 0,
        0, false, run_events,
    },
    {
        "vip add", "ADDRESS[/LEN]...", VIPS, "Add VIPs",
        "LEN says which subnet it belongs to (default: /32, /128). On an interface that has an address of its own in\n"
        "that subnet, the VIP appears as /32 or /128, and otherwise with LEN. A link-local address (fe80::1/64) needs\n"
        "--dev, and may be a VIP on several interfaces.\n"
        "Refused (exit 3) when no node has an interface for it, unless --force; exit 7 when its address or name is\n"
        "in use.",
        "  vipctl vip add 10.0.0.50/24 --name web --wait\n  vipctl vip add 2001:db8::50/64 --dev eth0 --nodes a,b\n"
        "  vipctl vip add 10.0.0.60/24 --name db --prefer a=100 --apart-from web\n",
        add_options, 1, CLI_WORDS_MAX, true, run_vip_add,
    },
    {
        "vip set", "VIP", VIPS, "Change a VIP's attributes",
        "Its address stays; what is not named stays, too. --hook replaces all hooks (docs/hooks.md). Refused (exit 3)\n"
        "when no node could hold it then, unless --force.",
        "  vipctl vip set web --nodes a,b\n  vipctl vip set web --prefer none --group front\n"
        "  vipctl vip set web --hook after-take=notify,timeout=5s,after-release=notify\n", set_options, 1, 1, true,
        run_vip_set,
    },
    {
        "vip del", "VIP...", VIPS, "Delete VIPs",
        "The address stays reserved until its owner has certainly released it; --wait waits for that.",
        "  vipctl vip del web --wait\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_del,
    },
    {
        "vip move", "VIP...", VIPS, "Move VIPs to another node",
        "It stays there as long as that node can hold it, or until vip set --unpin.",
        "  vipctl vip move web --to b --wait\n  vipctl vip move web\n", move_options, 1, CLI_WORDS_MAX, true,
        run_vip_move,
    },
    {
        "vip enable", "VIP...", VIPS, "Let VIPs be held again", NULL, "  vipctl vip enable web --wait\n", NULL, 1,
        CLI_WORDS_MAX, true, run_vip_enable,
    },
    {
        "vip disable", "VIP...", VIPS, "Let nobody hold VIPs, without deleting them", NULL,
        "  vipctl vip disable web --wait\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_disable,
    },
    {
        "vip announce", "VIP...", VIPS, "Tell the neighbours again where VIPs are",
        "A burst of gratuitous ARP or neighbour advertisements, as when a VIP has arrived; at most one a second for each.\n"
        "Refused when nobody holds the VIP: exit 3, or 7 while it is moving.",
        "  vipctl vip announce web\n", NULL, 1, CLI_WORDS_MAX, true, run_vip_announce,
    },
    {
        "node add", "NODE ADDRESS:PORT", NODES, "Make a host a member",
        "Then start vipd there, with join: in its file and the cluster's key; it becomes a voter when one is\n"
        "needed. --wait waits until it is up.",
        "  vipctl node add d 10.1.0.4:7400\n  vipctl node add d '[2001:db8::4]:7400' --wait --timeout 5m\n", new_member_options,
        2, 2, true, run_node_add,
    },
    {
        "node set", "NODE", NODES, "Change a node's address, role or name",
        "A node that gets a new address is stopped first, given the address here, changed (listen: in its file), and\n"
        "started again. One that gets a new name is up; then its file is changed (node:, and peers: where that has it).",
        "  vipctl node set c --address 10.1.0.33:7400\n  vipctl node set c --role auto\n"
        "  vipctl node set b --name db2\n", member_options, 1, 1, true,
        run_node_set,
    },
    {
        "node promote", "NODE", NODES, "Make a node a voter",
        "When there are as many voters as the setting voters.count says, another one gives way.",
        "  vipctl node promote d --wait\n", NULL, 1, 1, true, run_node_promote,
    },
    {
        "node demote", "NODE", NODES, "Let a node vote no more",
        "A standby takes its place, if there is one. Refused (exit 3) when fewer voters could fail then, unless --force.",
        "  vipctl node demote c --wait\n", NULL, 1, 1, true, run_node_demote,
    },
    {
        "node remove", "NODE", NODES, "Take a node out of the cluster",
        "It is drained first. Refused (exit 3) when a VIP would be left without a node, or fewer voters could fail then,\n"
        "unless --force. A host whose disk was lost or wiped is removed and added anew.",
        "  vipctl node remove c --wait\n", NULL, 1, 1, true, run_node_remove,
    },
    {
        "drain", "NODE", NODES, "Move everything off a node, to maintain it",
        "VIPs and the leadership go to others, and nothing comes back before undrain. Refused (exit 3) when no other node\n"
        "can hold one of its VIPs. With --force that VIP stays on the node until another one can, and the node is drained then.",
        "  vipctl drain a --wait && reboot\n  vipctl drain a --dry-run\n", NULL, 1, 1, true, run_drain,
    },
    {
        "undrain", "NODE", NODES, "Let a drained node hold VIPs again", NULL, "  vipctl undrain a --wait\n", NULL, 1, 1,
        true, run_undrain,
    },
    {
        "takeover", "NODE", NODES, "Go on without the other node of a pair, which is off",
        "Run it on the node that is left. That node becomes the only voter, and takes the VIPs of NODE. Make sure first that\n"
        "NODE is switched off. The command is refused (exit 3) while NODE answers in any way, also by ARP. At a terminal it\n"
        "asks first. When NODE starts again, it rejoins by itself.\n"
        "In a larger cluster, it ends the wait for the long lease of NODE.",
        "  vipctl takeover b --dry-run\n  vipctl takeover b\n", takeover_options, 1, 1, true, run_takeover,
    },
    {
        "leader", "", NODES, "Which node leads", NULL, "  vipctl leader\n", NULL, 0, 0, false, run_leader,
    },
    {
        "leader transfer", "[NODE]", NODES, "Hand the leadership over",
        "It moves no VIP. Without NODE the leader chooses.", "  vipctl leader transfer b --wait\n", NULL, 0, 1, true,
        run_leader_transfer,
    },
    {
        "service add", "NAME", SERVICES, "Distribute a VIP's traffic over backends",
        "Needs --vip, --port and --to. Connections go from the VIP's owner to backends that pass their check, and survive when\n"
        "the VIP moves. Refused (exit 7) where the port of the VIP has a service already. docs/services.md tells more.",
        "  vipctl service add web --vip web --port 80 --to 10.0.0.11,10.0.0.12 --http /ok\n"
        "  vipctl service add dns --vip web --port 53/udp --to 10.0.0.21,10.0.0.22\n",
        service_options, 1, 1, true, run_service_add,
    },
    {
        "service set", "SERVICE", SERVICES, "Change a service",
        "What is not named stays. --vip, --port, --to, --backup and --allow replace the whole list; a backend that stays\n"
        "keeps its connections.",
        "  vipctl service set web --add 10.0.0.13:8443 --remove 10.0.0.11:8443\n  vipctl service set web --add 10.0.0.12:8443=50\n", service_set_options, 1, 1, true,
        run_service_set,
    },
    {
        "service del", "SERVICE...", SERVICES, "Delete services", "Its ports are the VIP's owner's again.",
        "  vipctl service del web\n", NULL, 1, CLI_WORDS_MAX, true, run_service_del,
    },
    {
        "service list", "", SERVICES, "The services, and how many backends are up", NULL,
        "  vipctl service list\n  vipctl service list -o json\n", NULL, 0, 0, false, run_service_list,
    },
    {
        "service show", "SERVICE", SERVICES, "One service with its backends", NULL, "  vipctl service show web\n", NULL, 1, 1, false,
        run_service_show,
    },
    {
        "service drain", "SERVICE BACKEND", SERVICES, "Send a backend no new connections",
        "Those that are open stay. --wait tells how many remain, and returns when none does. Refused (exit 3) for the last\n"
        "backend that takes connections, unless --force.",
        "  vipctl service drain web 10.0.0.11 --wait --timeout 10m\n", NULL, 2, 2, true, run_service_drain,
    },
    {
        "service undrain", "SERVICE BACKEND", SERVICES, "Send it new connections again",
        "It gets them as soon as it passes a check that began after that; --wait returns then.",
        "  vipctl service undrain web 10.0.0.11 --wait --timeout 2m\n", NULL, 2, 2, true, run_service_undrain,
    },
    {
        "check add", "NAME", CHECKS, "Add a health check",
        "Every node that may hold a VIP that requires it (vip set --require) runs it. A node that fails it gives up what\n"
        "requires it, and a node is given nothing of that before it has passed. docs/health.md tells the rest.",
        "  vipctl check add haproxy --http http://127.0.0.1:8404/healthz --every 1s\n"
        "  vipctl vip set web --require haproxy\n  vipctl check add router --ping gateway --scope node\n",
        check_options, 1, 1, true, run_check_add,
    },
    {
        "check set", "NAME", CHECKS, "Change a health check",
        "Where it looks at something else then, or has another --time, what it said is forgotten; until it has run again\n"
        "VIPs stay.",
        "  vipctl check set haproxy --fall 5\n", check_options, 1, 1, true, run_check_set,
    },
    {
        "check del", "NAME...", CHECKS, "Delete health checks", "Refused (exit 7) while something requires it.",
        "  vipctl check del haproxy\n", NULL, 1, CLI_WORDS_MAX, true, run_check_del,
    },
    {
        "check list", "", CHECKS, "The health checks, and where they fail", NULL,
        "  vipctl check list\n  vipctl check list -o json\n", NULL, 0, 0, false, run_check_list,
    },
    {
        "check show", "NAME", CHECKS, "One health check on every node", NULL,
        "  vipctl check show haproxy\n", NULL, 1, 1, false, run_check_show,
    },
    {
        "notify add", "NAME [TO]", NOTIFY, "Tell somebody when something happens",
        "The cluster sends one message for what happens together, not one a node or VIP. TO is a mail address or a URL, as\n"
        "with --mail and --webhook. Mails go by the mail server of the node that leads (notify: in its file).",
        "  vipctl notify add ops --mail ops@example.com\n"
        "  vipctl notify add chat --webhook -      asks for the URL, which is a password\n"
        "  vipctl notify add pager --exec page --severity critical --vip 'web-*'\n",
        notify_options, 1, 2, true, run_notify_add,
    },
    {
        "notify set", "NOTIFICATION", NOTIFY, "Change a notification", "What is not named stays.",
        "  vipctl notify set ops --severity critical\n", notify_set_options, 1, 1, true, run_notify_set,
    },
    {
        "notify del", "NOTIFICATION...", NOTIFY, "Delete notifications", NULL, "  vipctl notify del ops\n", NULL, 1, CLI_WORDS_MAX, true,
        run_notify_del,
    },
    {
        "notify list", "", NOTIFY, "Who is told of what, and whether that works", NULL, "  vipctl notify list\n", NULL, 0, 0, false,
        run_notify_list,
    },
    {
        "notify show", "NOTIFICATION", NOTIFY, "One notification, and what was lost", NULL, "  vipctl notify show ops\n", NULL, 1, 1, false,
        run_notify_show,
    },
    {
        "notify test", "NOTIFICATION", NOTIFY, "Send a message now, and tell whether it arrived",
        "Exit code 0: it was delivered; 1: it was not, with the reason.", "  vipctl notify test ops\n", NULL, 1, 1, true, run_notify_test,
    },
    {
        "explain", "vip VIP | node NODE | service SERVICE", UNDERSTAND, "Why a VIP is where it is; what a node lacks; a client's backend",
        "The reasons are those by which the cluster itself decides.",
        "  vipctl explain vip web\n  vipctl explain node b\n  vipctl explain service web --client 192.0.2.7:50000\n", explain_options, 2, 2, false,
        run_explain,
    },
    {
        "plan", "", UNDERSTAND, "What would be moved, without doing it", NULL,
        "  vipctl plan --fail a\n  vipctl plan --fail a --drain b -o json\n", plan_options, 0, 0, false, run_plan,
    },
    {
        "doctor", "", UNDERSTAND, "What is not as it should be",
        "It tells of all nodes; without a majority, of this one. Exit code 0: nothing; 1: something.",
        "  vipctl doctor\n  vipctl doctor -o json\n", NULL, 0, 0, false, run_doctor,
    },
    {
        "metrics", "", UNDERSTAND, "Figures for Prometheus",
        "In its text format, for the textfile collector of node_exporter. Exit code 0 and vipd_up 0 when no daemon answers.\n"
        "docs/monitoring.md has a timer and alerts.",
        "  vipctl metrics\n  vipctl metrics -o json\n", NULL, 0, 0, false, run_metrics,
    },
    {
        "web", "", UNDERSTAND, "A web page of the cluster, and /metrics",
        "It shows, and changes nothing: /, /metrics, /healthz, and below /api what vipctl prints with -o json. Beyond this host it\n"
        "needs a certificate and a password file, or a proxy that has them. As a service: systemctl enable --now vipd-web.",
        "  vipctl web\n  vipctl web --listen 127.0.0.1:8080\n"
        "  vipctl web --listen 10.1.0.1:7480 --behind-proxy\n",
        web_options, 0, 0, false, run_web,
    },
    {
        "apply", "[FILE]", DOCUMENT, "Make the cluster what a document says",
        "All of it or nothing, and nothing but what differs. Refused before anything changes: what is wrong in the\n"
        "document, at its line and column (exit 2), what some node cannot honour (exit 3, --force overrides), and\n"
        "another revision than --if-rev says (exit 7). docs/cluster-document.md tells what a document has.",
        "  vipctl apply -f cluster.yaml --wait\n  vipctl apply -f cluster.yaml --if-rev 1234\n"
        "  vipctl apply -f cluster.yaml --dry-run\n",
        apply_options, 0, 1, true, run_apply,
    },
    {
        "diff", "[FILE]", DOCUMENT, "What applying a document would change",
        "Exit code 3, with the reason, where apply would refuse it as unsafe.",
        "  vipctl diff -f cluster.yaml\n  vipctl export | vipctl diff -f -\n", diff_options, 0, 1, false, run_diff,
    },
    {
        "export", "", DOCUMENT, "The cluster as a document", "Applied, it changes nothing. docs/backup.md builds a new cluster from it.",
        "  vipctl export > cluster.yaml\n  vipctl export --state > backup.yaml\n", export_options, 0, 0, false, run_export,
    },
    {
        "rollback", "REV", DOCUMENT, "Make the cluster what it was at a revision",
        "The documents that the last 8 applies replaced are kept. A rollback can be rolled back.",
        "  vipctl rollback 1234 --dry-run\n  vipctl rollback 1234 --wait\n", rollback_options, 1, 1, true, run_rollback,
    },
    {
        "revisions", "", DOCUMENT, "The revisions that can be gone back to", NULL, "  vipctl revisions\n", NULL, 0, 0,
        false, run_revisions,
    },
    {
        "maintenance run", "[OPTION]... -- COMMAND...", MAINTAIN, "Maintain the nodes, one at a time",
        "Each node in its turn, the leader last: it is drained; COMMAND is run, here, as\n"
        "you; it is waited for until it is healthy; it is undrained. In COMMAND {node}\n"
        "and {address} name the node, as do VIPD_NODE and VIPD_ADDRESS in its\n"
        "environment; its standard input is empty. With --restart how it ends does not\n"
        "count: the node has to come back. The plan is shown first. It stops at the\n"
        "first node that fails, which stays drained; one drained before stays so.\n"
        "Refused (exit 3) when a node is down, or when a VIP would be left without a\n"
        "node or the voters without a majority, unless --force. The cluster keeps its\n"
        "state: it goes on when the leader, the node or this terminal dies. Ctrl-C\n"
        "pauses it.",
        "  vipctl maintenance run -- ssh {address} sudo apt-get -y upgrade\n"
        "  vipctl maintenance run --restart --settle 30s -- ssh {address} sudo reboot\n"
        "  vipctl maintenance run --nodes b,c --dry-run -- ./patch.sh\n",
        maintenance_options, 1, CLI_WORDS_MAX, true, run_maintenance_run,
    },
    {
        "maintenance status", "", MAINTAIN, "How the maintenance goes on, or went", NULL,
        "  vipctl maintenance status\n  vipctl maintenance status --watch\n", NULL, 0, 0, false,
        run_maintenance_status,
    },
    {
        "maintenance pause", "", MAINTAIN, "Begin nothing new",
        "A command that runs is not stopped; when it ends well, its node comes back.\n"
        "--wait returns then.",
        "  vipctl maintenance pause --wait --timeout 10m\n", NULL, 0, 0, true, run_maintenance_pause,
    },
    {
        "maintenance resume", "[OPTION]... [-- COMMAND...]", MAINTAIN, "Go on after a pause or a failure, on any node",
        "The commands are run here from now on, unless one is at work. A node that failed\n"
        "is tried again where it failed. When it is not known whether a command has\n"
        "ended, --retry or --done says what to make of it. The command of another user\n"
        "has to be repeated behind --, as it is run with your rights.",
        "  vipctl maintenance resume\n  vipctl maintenance resume --done\n", resume_options, 0, CLI_WORDS_MAX, true,
        run_maintenance_resume,
    },
    {
        "maintenance abort", "", MAINTAIN, "End the maintenance where it is",
        "No other node is touched. A node whose command was begun stays drained; one that\n"
        "was only being drained is undrained.",
        "  vipctl maintenance abort\n", NULL, 0, 0, true, run_maintenance_abort,
    },
    {
        "rebalance", "", MAINTAIN, "Even out how many VIPs the nodes have, once",
        "With as few moves as that takes. A VIP whose own failback, or its group's, is never\n"
        "stays. --dry-run shows what would be moved.",
        "  vipctl rebalance --dry-run\n  vipctl rebalance --wait\n", NULL, 0, 0, true, run_rebalance,
    },
    {
        "bgp", "", MAINTAIN, "The routers that nodes announce routed VIPs to",
        "A node can hold a VIP with --bgp only while one of its routers takes its routes.", "  vipctl bgp\n", NULL, 0, 0, false, run_bgp,
    },
    {
        "bgp router", "[ADDRESS/LEN...]", MAINTAIN, "What the configuration of this node's router needs",
        "With prefixes, the router accepts only VIPs within them; else any single address.",
        "  vipctl bgp router\n  vipctl bgp router 10.9.0.0/24 fd99::/64\n", NULL, 0, 16, false, run_bgp_router,
    },
    {
        "settings", "", MAINTAIN, "The cluster's settings and timing", NULL, "  vipctl settings\n", NULL, 0, 0, false,
        run_settings,
    },
    {
        "settings set", "NAME=VALUE...", MAINTAIN, "Change the cluster's settings",
        "announce.count      announcements in a burst, 1..100\n"
        "announce.interval   between them, 10ms..60s\n"
        "announce.refresh    repeated as long as a VIP is held; 0 = never, else from 1s\n"
        "announce.rate       frames a second that a node sends at most; 0 = no limit\n"
        "arbiter             decides which of two nodes takes over: none (default),\n"
        "                    gateway, or a program in hooks-dir\n"
        "bgp.as              the AS number of the nodes, for VIPs with --bgp; 0 = none\n"
        "bgp.hold            hold time of their sessions, 3s..1h; 0s = 9s; a change\n"
        "                    resets the sessions\n"
        "bgp.bfd             on or off: whether BFD watches the sessions\n"
        "bgp.communities     of the routes of all VIPs, like 65000:100,no-export; or none\n"
        "failback            never, auto, or how long a preferred node must be well: 10m\n"
        "long-lease          how long an owner keeps its VIPs if a voter fails while\n"
        "                    another one is down, 1s..30m (default 3m); 0 = none\n"
        "rebalance           never (default), or auto: VIPs are moved to even out loads\n"
        "hold-down.after     fences in a row without one; .window: what is in a row\n"
        "hold-down.first     the first one, doubled each time up to .max; .max=0: none\n"
        "timing              fast, default, wan; auto: the fastest that the hosts bear,\n"
        "                    from timing.fastest to timing.slowest (fast to wan)\n"
        "                    or single times as in the node's file:\n"
        "                    timing.interval=50ms; .suspect, .promise, .margin, .election\n"
        "voters.count        how many voters there are to be: 3, 5 or 7\n"
        "voters.replace      a voter lost for so long is replaced by a standby, 1s..24h",
        "  vipctl settings set announce.count=5 announce.interval=200ms\n"
        "  vipctl settings set voters.count=5\n", NULL, 1, 16, true,
        run_settings_set,
    },
    {
        "init", "", SETUP, "Make this host the first node of a cluster",
        "Writes the node's file and the cluster's key, starts vipd, and prints the line by which other hosts join.",
        "  vipctl init\n  vipctl init --cluster prod --address 10.1.0.1\n", init_options, 0, 0, true, run_init,
    },
    {
        "invite", "", SETUP, "A token with which other hosts can join",
        "It is a secret until it ends, and of use only for joining.", "  vipctl invite\n  vipctl invite --ttl 10m\n",
        invite_options, 0, 0, false, run_invite,
    },
    {
        "join", "[TOKEN]", SETUP, "Make this host a node of a cluster",
        "TOKEN is what vipctl init or invite printed, a file that has it, or - (standard input). Returns when the node is\n"
        "up. It asks sudo for root's rights itself: sudo would write the token into the system's log.",
        "  vipctl join vipd1:...\n  vipctl join vipd1:... --witness\n  vipctl join - < token\n", join_options, 0, 1, true,
        run_join,
    },
    {
        "reset", "", SETUP, "Delete the files of the node that this host was",
        "Deletes the node's configuration file, the cluster's key, and vipd's files in the data directory, so that the\n"
        "host can found or join a cluster again. It is refused (exit 3) while vipd runs. At a terminal it asks first.\n"
        "The cluster is not told: vipctl node remove, on a member, does that.",
        "  vipctl reset --dry-run\n  systemctl stop vipd && vipctl reset\n", reset_options, 0, 0, true, run_reset,
    },
    {
        "import", "[NODE=]FILE...", SETUP, "The configuration of keepalived, Pacemaker, CTDB or kube-vip as a document",
        "Reads keepalived.conf of one node or, better, of each (a=FILE b=FILE: then priorities and weights are reckoned) and\n"
        "writes the cluster's document to standard output. What it does not say goes to standard error, with file and line.\n"
        "No daemon is asked, and nothing is changed: see vipctl diff and apply.",
        "  vipctl import /etc/keepalived/keepalived.conf > cluster.yaml\n"
        "  vipctl import a=a.conf b=b.conf --nodes new > cluster.yaml\n",
        import_options, 1, 64, false, run_import,
    },
    {
        "keygen", "[FILE]", SETUP, "A new random key for a cluster",
        "256 bits as 64 hexadecimal digits, to standard output or to a new FILE with mode 0600.",
        "  vipctl keygen /etc/vipd/cluster.key\n", NULL, 0, 1, false, run_keygen,
    },
    {
        "key list", "", SETUP, "Which keys each node uses, accepts, has",
        "Keys are shown by ids that say nothing about them.", "  vipctl key list\n  vipctl key list -o json\n", NULL, 0, 0,
        false, run_key_list,
    },
    {
        "key rotate", "[KEY]", SETUP, "Change the cluster's key while it runs",
        "Before it, append a new key to the key-file on one node and copy the file to all others. Then every node accepts it,\n"
        "every node uses it, all connections are made anew, and the old one is dropped. KEY is an id of key list\n"
        "(default: the last one that every file has). Refused (exit 3) when a node would be cut off, unless --force.\n"
        "After a failure, run it again: it goes on where it ended.",
        "  vipctl keygen >> /etc/vipd/cluster.key   on one node; copy it to the others\n"
        "  vipctl key rotate --dry-run && vipctl key rotate\n"
        "  sed -i 1d /etc/vipd/cluster.key          then, on every node\n",
        NULL, 0, 1, true, run_key_rotate,
    },
    {
        "version", "", SETUP, "Versions of vipctl and of the daemon", NULL, "  vipctl version\n", NULL, 0, 0, false,
        run_version,
    },
#if VIPD_PRETEND_FORMAT
    {
        "mark", "TEXT", MAINTAIN, "Leave a mark", NULL, "  vipctl mark here\n", NULL, 1, 1, true, run_mark,
    },
#endif
    {
        "complete", "-- [WORD...]", SETUP, "What may come next, for shells",
        "The last WORD is what has been typed of it; -o wide adds descriptions. For bash this is installed; from the sources: . src/cli/vipctl.bash",
        "  vipctl complete -- vip move we\n", NULL, 0, CLI_WORDS_MAX, false, run_complete,
    },
    {
        "help", "[COMMAND]", SETUP, "Explain a command", NULL, "  vipctl help vip add\n", help_options, 0, 2, false, run_help,
    },
};

void commands_prepare(void)
{
    put_attributes(add_options, vipd_attribute);
    put_attributes(set_options, vipd_attribute);
    put_attributes(check_options, vipd_check_attribute);
    commands = table;
    commands_n = LENGTH(table);
}
