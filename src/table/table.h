#ifndef VIPD_CORE_TABLE_H
#define VIPD_CORE_TABLE_H

/* The replicated table: what the Raft log says. Pure data and the one function that changes it, table_apply().
 *
 * The struct is large (a few MiB): the caller allocates it once. Everything in it is a deterministic function of the
 * log; nothing of it depends on clocks, on this node, or on order in memory. Words are those of the ownership
 * protocol (docs/reference/safety.md): owner, prev, moved, gen, fence, clear, admit. */

#include "base/error_cause.h"
#include "table/notify/alert.h"
#include "table/epoch.h"
#include "table/format.h"
#include "table/kernel_error.h"
#include "table/vip/kind_change.h"
#include "table/vip/learnt_port.h"
#include "table/node_fault.h"
#include "table/history_entry.h"
#include "table/last_apply.h"
#include "table/stored/long_lease.h"
#include "table/maintenance.h"
#include "table/pair.h"
#include "table/vip/pause.h"
#include "table/notify/receiver.h"
#include "table/stored/retired_values.h"
#include "table/sessions.h"
#include "table/service/service.h"

enum node_status : uint32_t
{
    NODE_CLEARED = 0, /* not admitted and its lease has certainly ended (also: added, never admitted) */
    NODE_ADMITTED,
    NODE_FENCED,
};

enum node_role : uint32_t
{
    ROLE_VOTER = 0, /* votes in Raft, acks heartbeats */
    ROLE_STANDBY,   /* replicates, may be made a voter */
    ROLE_SPARE,     /* replicates only */
};

/* What people want a node to be; who else votes the leader sees to (ownership/leader/roster.c). */
enum node_wish : uint32_t
{
    WISH_AUTO = 0, /* a voter when one is needed */
    WISH_VOTER,    /* `node promote`: before others */
    WISH_SPARE,    /* `node demote`: never */
};

struct timing
{
    uint32_t interval_ms; /* between heartbeats, 5..60000 */
    uint32_t suspect_ms;  /* silence after which the leader fences; at least 2 intervals */
    uint32_t promise_ms;  /* a voter's promise; at least suspect_ms + interval_ms */
    uint32_t margin_ms;   /* subtracted from the lease; at least 1, less than half of the promise */
    uint32_t election_ms; /* Raft's own randomized timeout, the fall-back; more than suspect_ms */
};

/* The last change of the timing (docs/design/leases.md). */
struct timing_change
{
    uint64_t index; /* of its entry; 0 = the timing is that of the founding */
    bool open;      /* a member may still go by an earlier one, or a promise of an earlier one run */
    struct timing lenient; /* while open: of all since then the shortest interval, and the longest of each other time */
    uint32_t ceiling_ms; /* while open: the highest ceiling of `timing: auto` that has been lowered since then, or 0 */
    bool is_for_restart; /* The timing has stayed the same: only nodes that announce a restart get the longer promise. */
};

/* `timing: auto`: each node chooses its lease, between those of the steps with these intervals (table/timing.h). Both 0: somebody has set it. */
struct timing_range
{
    uint32_t fastest_ms, slowest_ms;
};

/* What delayed a node, or its messages. */
enum delay_cause : uint8_t
{
    DELAY_NONE = 0,
    DELAY_LOOP,    /* its event loop was late, by its own clock */
    DELAY_SILENCE, /* another node did not hear it, though no message was lost */
    DELAY_NETWORK, /* its messages, or the answers of a majority, took so long or were lost */
};

struct delay
{
    uint32_t ms;
    enum delay_cause cause;
    int8_t node;   /* slot; with a cause only */
    uint8_t times; /* so many were too long for the timing in force; of `tuned` always 0 */
};

/* Why a leader before data format 7 has chosen the timing. */
struct tuned
{
    struct delay delay; /* the last one for which it was slowed down; none: it is as fast as it may be, or was not yet slowed down */
    uint32_t calm_ms;   /* so long without a delay that speaks against it makes it faster */
};

struct node
{
    bool used;
    uint64_t id; /* Raft id, never used twice in a cluster; 0 = none */
    char name[NAME_SIZE];
    struct endpoint at;
    enum node_role role;
    enum node_wish wish;
    bool listed;   /* it is in Raft's configuration: it gets the log */
    bool removing; /* vipctl node remove; draining, too */
    bool witness;  /* votes, never owns */
    bool draining; /* vipctl drain */
    bool is_drain_forced; /* That drain had --force. Since format 11. */
    int64_t drained_ms; /* ... since then, Unix, and by whom; to show */
    char drained_by[WHO_SIZE];
    char drained_by_sudo_user[WHO_SIZE];
    bool leaving;  /* in orderly shutdown; ends when a run other than leaving_run reports */
    uint64_t leaving_run;
    enum node_status status;
    uint64_t gen;   /* index of the admit under which it heartbeats; 0 = never admitted */
    uint64_t fence; /* index of its last fence, or of its addition */
    uint64_t added; /* index of its addition */
    uint64_t removal_index; /* the index of the entry that set `removing`; since format 9 */
    uint64_t since; /* index of its last fence, clear, admit or addition: what a decision about it names (L0) */
    int64_t since_ms; /* Unix time in ms of that entry, by its proposer's wall clock: to show, never to decide */
    uint16_t capacity; /* its share of the VIPs beside others', 1..1000; 0 = CAPACITY_DEFAULT */
    uint64_t identity; /* random, made with its data directory; 0 = not yet seen */
    uint8_t credential[CREDENTIAL_SIZE]; /* public, likewise (docs/design/identities.md); zero = not yet known */
    uint8_t n_tracked;
    struct tracked_link tracked[TRACKED_MAX]; /* by name */
    uint8_t n_neighbors;
    struct neighbor neighbors[NEIGHBORS_MAX];
    char version[VERSION_SIZE]; /* of its software, by its last report */
    uint32_t reads_first, reads_last; /* formats that it reads, likewise; 0 = not said yet */
    struct kernel_errors kernel_errors;
    struct node_faults faults;
    uint64_t yielded_ms; /* as in the node's last report */
    bool links_full; /* The node has no capacity for further interfaces, and may have left some out. */
    /* The links are the last members, because node_clear() and table_copy() skip the unused entries. */
    uint16_t n_links;
    struct link links[LINK_NAMES_MAX];
};

/* Zeroes a node without writing to its unused links. */
void node_clear(struct node *node);

/* Returns whether at least one of the node's interfaces that may carry VIPs is up. */
bool node_has_link_up(const struct node *node);

#define CAPACITY_DEFAULT 100
#define CAPACITY_MAX 1000

/* How many voters there are to be. */
struct voting
{
    uint8_t count;       /* 3, 5 or 7 */
    uint32_t replace_ms; /* a voter that is lost for so long is replaced by a standby, 1000..86400000 */
};

/* The lease that `timing: auto` gives a node without delays (docs/design/auto-timing.md). */
enum min_lease : uint8_t
{
    MIN_LEASE_AUTO = 0, /* Only the owner of a unit or of a provider's address gets half a second. */
    MIN_LEASE_TIMING,   /* Every node gets the lease of `timing.fastest`. */
    MIN_LEASE_PATIENT,  /* The owner of any exclusive VIP gets half a second. */
};

struct settings
{
    uint16_t announce_count;       /* announcements in a burst, 1..100 */
    uint32_t announce_interval_ms; /* between them, 10..60000 */
    uint32_t announce_refresh_ms;  /* repeated while held; 0 = never, else 1000..86400000 */
    uint16_t announce_rate;        /* frames a second that a node sends at most; 0 = no limit */
    /* A VIP is drawn back to a node that it prefers once that could hold it for so long without a break: 0 = never, 1 = at
     * once, else up to a day */
    uint32_t failback_ms;
    /* L4's hold-down: a node that was fenced more than `hold_after` times in a row (base/backoff.h, with `hold_window_ms`)
     * is admitted only `hold_first_ms` after the fence, twice that after the next, up to `hold_max_ms` */
    uint16_t hold_after;      /* up to 1000 */
    uint32_t hold_window_ms;  /* these three: up to an hour; the first not above the max */
    uint32_t hold_first_ms;
    uint32_t hold_max_ms;
    struct timing timing; /* the table's; in a command zero: it stays as it is */
    struct timing_range range;
    uint32_t bgp_as; /* the nodes' own, by which they announce routed VIPs; 0 = none */
    uint32_t bgp_hold_ms; /* after which a router gives up a node that is silent; 0 = BGP_HOLD_MS */
    bool bgp_bfd;         /* by BFD it notices earlier */
    char bgp_communities[COMMUNITIES_SIZE]; /* The routes of all VIPs carry these (table/vip/community.h). */
    bool rebalance; /* auto: VIPs are moved whenever that evens out the loads; else only when `vipctl rebalance` asks for it */
    char arbiter[HOOK_PROGRAM_SIZE]; /* decides which node of a pair takes over (table/pair.h); empty: only a person does */
    uint32_t drain_timeout_ms; /* how long a drain waits for kept connections; 0: none are kept */

    /* The defaults of the following settings have changed (table/stored/defaults.h). */
    bool bgp_has_short_path;   /* The normal AS path is BGP_PATH_MEDIUM instead of BGP_PATH_LONG. */
    bool bgp_lacks_extensions; /* Sessions offer no graceful restart, and no IPv4 over IPv6 by default. */
    bool bgp_uses_port_179;
    bool bgp_uses_main_table;
    bool pair_has_one_voter; /* Without an arbiter, the second of two nodes votes only if a user promotes it. */
    enum min_lease min_lease;
    uint32_t unit_failure_expiry_ms; /* how long a VIP avoids a node where its units have failed; 0: until a person clears that */
    uint32_t unit_kill_after_ms;     /* how long a unit that has failed its check may take to stop; 0: as long as systemd allows */

    struct retired_values retired;
};
#define UNIT_FAILURE_EXPIRY_MAX_MS 86400000u
#define UNIT_KILL_AFTER_MAX_MS 300000u
#define FAILBACK_MAX_MS 86400000u
#define ANNOUNCE_RATE_MAX 10000
#define REFRESH_MAX_MS 86400000u
#define DRAIN_TIMEOUT_MAX_MS 86400000u
#define HOLD_MAX_MS 3600000u

/* The failback of a VIP or group, which overrides the setting, where it is given: one more than the setting would be. */
#define OWN_FAILBACK_NEVER 1u
#define OWN_FAILBACK_MAX (FAILBACK_MAX_MS + 1)
static inline uint32_t own_failback(uint32_t failback_ms)
{
    return failback_ms + 1;
}

/* Results of applying a command; also what a client is told (api/dispatch/outcome.c maps them to exit codes). */
enum outcome_code : uint8_t
{
    OUTCOME_DONE = 0,
    OUTCOME_STALE,     /* L0: the state that it was decided on has changed; nothing was done */
    OUTCOME_CONFLICT,  /* name or address in use, or still being released */
    OUTCOME_NOT_FOUND, /* no such VIP, node or group */
    OUTCOME_LIMIT,     /* a stated limit would be exceeded */
    OUTCOME_INVALID,   /* makes no sense: a witness as owner, ... */
    OUTCOME_UNSAFE,    /* refused by a check that --force overrides */
    OUTCOME_NO_QUORUM, /* not an outcome of applying: there is no leader */
    OUTCOME_TIMEOUT,   /* not an outcome of applying */
    OUTCOME_FAILED,
};

struct outcome
{
    enum outcome_code code;
    enum error_cause cause; /* ERROR_FAILED (0) if `code` is all that is known; never stored or sent to a peer */
    uint64_t index;   /* of the entry; 0: everything was so already */
    char detail[192]; /* one sentence for a person, or "" */
};

/* The cluster's document of an earlier revision, as `export` writes it. */
struct kept_document
{
    uint64_t revision;
    int64_t until_ms; /* Unix time in ms of the entry that replaced it: to show */
    uint32_t size;    /* bytes of text */
    char text[KEPT_BYTES_MAX];
};

struct dedup
{
    uint64_t request; /* 0 = free */
    enum outcome_code code;
    uint64_t index;
};

#ifndef TABLE_HASH
#define TABLE_HASH 32768 /* slots of the lookup indexes; a power of two, at least 2 * VIPS_MAX */
#endif

struct table
{
    char cluster[NAME_SIZE];
    uint64_t cluster_id; /* random, of the founding; 0 = not founded yet */
    uint64_t n_former; /* cluster ids that vipd --recover gave up; the ring keeps the last FORMER_MAX */
    uint64_t former[FORMER_MAX];
    uint64_t applied;    /* index of the last entry applied */
    uint32_t format;     /* that the log may use; grows (table/format.h) */
    struct timing timing;
    struct timing_change timing_change;
    struct tuned tuned;
    struct settings settings;
    uint64_t voters;       /* set of slots */
    uint64_t voters_index; /* index of the last change of them, or of the terms of a pair */
    uint64_t voters_told;  /* those that history knows of */
    struct voting voting;
    struct pair_terms pair;
    bool keeps_unsuitable_gateway; /* Formats 8 and 9 store this flag, which has no effect. */
    struct takeover takeover;
    struct epoch epoch;
    struct long_lease long_lease;
    struct kind_changes kinds;
    uint64_t next_id; /* of the next node that is added: no id is ever used twice */
    int8_t next_slot; /* slots are given out in turn: a deleted node's name stays in its slot, for history */
    uint64_t changed;      /* index of the last entry that changed nodes, VIPs, groups or settings */
    uint64_t revision;     /* index of the last entry that changed what a cluster document says */
    int64_t revised_ms;    /* the Unix time of that entry, but always later than that of the revision before it; since format 8 */
    struct last_apply last_apply; /* since format 10 */
    struct pause_clock pause_clock; /* since format 11 */
    uint64_t managed_index; /* index of the last entry that changed a managed object; 0 if there never was one */
    uint64_t rebalance;    /* index of the request to even out the loads that is under way; 0 = none */
    struct node nodes[NODES_MAX];
    int n_vips; /* used slots, tombstones included */
    int vips_end; /* one past the highest used slot */
    struct vip vips[VIPS_MAX];
    /* Their own hooks, by slot, for table_vip_hooks() and table_set_vip_hooks(). Apart from them, and neither written nor read
     * where there are none: few have any, and what is never touched takes no memory. */
    uint64_t hooked[VIPS_MAX / 64]; /* a set of slots: those that have any */
    struct hook vip_hooks[VIPS_MAX][HOOK_POINTS_N];
    struct text_store texts;
    struct group groups[GROUPS_MAX];
    struct check checks[CHECKS_MAX];
    uint64_t checks_index; /* of the last change of what they are */
    int services_end; /* one past the highest used slot of `services` */
    uint64_t services_index; /* of the last change of a service */
    uint64_t n_history; /* entries ever written; the ring keeps the last HISTORY_MAX */
    uint64_t n_events;  /* ever; more than entries, where many VIPs share one */
    uint64_t n_history_names; /* bytes ever written */
    struct history history[HISTORY_MAX];
    char history_was[HISTORY_MAX][NAME_SIZE]; /* where history_has_was(), and untouched elsewhere: see table_history_was() */
    char history_names[HISTORY_NAMES_BYTES];
    uint64_t n_dedup; /* these two are format 1's; since then `sessions` */
    struct dedup dedup[DEDUP_MAX];
    uint64_t n_kept; /* ever; the ring has the last KEPT_MAX */
    struct kept_document kept[KEPT_MAX];
    struct maintenance maintenance; /* the one that is under way, or the last one */
    struct sessions sessions;
    struct service services[SERVICES_MAX]; /* not touched beyond services_end */
    struct receiver receivers[RECEIVERS_MAX];
    struct alerts alerts;
    struct learnt_ports learnt_ports;
    char mark[NAME_SIZE]; /* what the last COMMAND_MARK left: of the pretended next version alone (format.h) */
    /* Derived lookup indexes (linear probing, slot + 1, 0 = empty), rebuilt by table_index(). */
    uint16_t by_name[TABLE_HASH];
    uint16_t by_addr[TABLE_HASH];
    uint64_t required, everywhere; /* sets of checks: those without a weight, those that every VIP has */
    uint64_t roles;                /* the set of role checks (table/role.h) */
    uint64_t owner_checks;         /* the set of checks with CHECK_SCOPE_OWNER */
    uint64_t unit_checks;          /* the set of checks of the kind CHECK_UNIT */
};

/* Returns the index of the last entry that changed the configuration or a managed object. */
static inline uint64_t table_get_definitions_index(const struct table *table)
{
    return table->revision > table->managed_index ? table->revision : table->managed_index;
}

/* The name that the VIP of a HISTORY_VIP_SET had before, where that was another one; the backend of a drain; else "". at: the entry's
 * place in the ring. */
const char *table_history_was(const struct table *table, uint64_t at);

struct command;

/* Empty, which is all zeros: memory from calloc() is an empty table already, and takes no room before it is used. */
void table_init(struct table *table);
/* A copy to try a command on, into memory from calloc() or an earlier copy: without the history and the documents that are kept, on which no
 * command depends, and without the clients' sessions. */
void table_copy(struct table *to, const struct table *from);
/* What a cluster begins with, and what a document means that leaves a setting out. */
struct settings table_settings_default(void);
bool settings_equal(const struct settings *a, const struct settings *b);

static inline bool voting_equal(const struct voting *a, const struct voting *b)
{
    return a->count == b->count && a->replace_ms == b->replace_ms;
}

/* Apply one committed command at `index` (greater than table->applied). A pure function of the two; a command whose
 * decision is stale (L0) or invalid changes nothing but `applied` and its dedup entry. */
void table_apply(struct table *table, uint64_t index, const struct command *command, struct outcome *ret);

/* Whether the request was decided before; then *ret is what was answered, index included. */
bool table_find_request_result(const struct table *table, uint64_t request, struct outcome *ret);

/* An entry without a command (a barrier, a Raft configuration): advances `applied`. */
void table_skip(struct table *table, uint64_t index);

/* A Raft configuration at `index`: the change of the voters (L5), and of who gets the log. Before the founding it says
 * nothing that the founding does not say. A voter that is no node of the table is a bug: aborts. */
struct server
{
    uint64_t id;
    bool voter;
};
void table_configure(struct table *table, uint64_t index, const struct server *servers, unsigned n);

/* Makes of the table that of a new cluster `cluster_id` in which node `self` is alone, at `index`: every other member is
 * certainly off, by a person's word (recover.c). */
void table_recover(struct table *table, uint64_t index, uint64_t self, uint64_t cluster_id, int64_t at_ms);
bool table_was(const struct table *table, uint64_t cluster_id); /* whether that id was given up by a recovery */

/* The name of the node that was in `slot` at `index`, as far as it is known; NULL: no longer, or there was none. */
const char *table_name_at(const struct table *table, int slot, uint64_t index);

/* Rebuild the derived indexes after a snapshot was decoded into the table. */
void table_index(struct table *table);

/* Loops, which declare what they name: over the VIPs that users see, and over the nodes. */
#define FOR_VIPS(slot, vip, table)                                                                                                         \
    for (int slot = 0, slot##_once = 1; slot##_once; slot##_once = 0)                                                                      \
        for (const struct vip *vip; (vip = table_next_vip(table, &slot)) != NULL; slot++)
/* ... over all VIPs, with those that are deleted and not yet released; over the nodes, with a pointer. */
#define FOR_USED_VIPS(slot, item, table) FOR_SLOTS(slot, const struct vip *item, item, (table)->vips, (table)->vips_end)
#define FOR_EACH_NODE(slot, item, table) FOR_SLOTS(slot, const struct node *item, item, (table)->nodes, NODES_MAX)
#define FOR_SLOTS(slot, declaration, item, array, end) \
    for (int slot = 0, slot##_once = 1; slot##_once; slot##_once = 0) \
        for (declaration = (array); slot < (end); slot++, (item)++) \
            if ((item)->used)
#define FOR_NODES(slot, table) for (int slot = table_next_node(table, 0); slot < NODES_MAX; slot = table_next_node(table, slot + 1))

static inline const struct vip *table_next_vip(const struct table *table, int *slot)
{
    while (*slot < table->vips_end && !vip_is_there(&table->vips[*slot])) {
        ++*slot;
    }
    return *slot < table->vips_end ? &table->vips[*slot] : NULL;
}

static inline int table_next_node(const struct table *table, int slot)
{
    while (slot < NODES_MAX && !table->nodes[slot].used) {
        slot++;
    }
    return slot;
}

/* Lookups; slot or SLOT_NONE. A name may also be an address in table_vip_find. */
int table_vip_by_name(const struct table *table, const char *name);
int table_vip_by_addr(const struct table *table, const struct addr *addr);
int table_vip_find(const struct table *table, const char *name_or_addr);
int table_node_by_name(const struct table *table, const char *name);
/* By its name, its address and port, or, where that is one node, its address. */
int table_node_find(const struct table *table, const char *name);
int table_node_by_id(const struct table *table, uint64_t id);
/* Whether the node's own credential is known; whether this one can be it, which never changes once it is known. */
bool node_has_credential(const struct node *node);
bool node_may_have(const struct node *node, const uint8_t credential[CREDENTIAL_SIZE]);
/* The node whose own the address is: it listens there, or has it on an interface that it reported. */
int table_node_by_addr(const struct table *table, const struct addr *addr);
bool node_has_address(const struct node *node, const struct addr *addr);
/* The first one that has it as a gateway, by the interface *ret_dev. */
int table_node_by_hop(const struct table *table, const struct addr *addr, const char **ret_dev);
/* A node with an interface in whose network the address is no host's, but the network's own or its broadcast address. */
int table_node_by_network(const struct table *table, const struct addr *addr);
/* Whether a node with that id can be a member: the table has it, or is older than the id. */
bool table_may_have(const struct table *table, uint64_t id);
bool group_says(const struct group *group); /* it has preferences, checks, hooks or a failback of its own */
uint32_t group_count_slots(const struct table *table); /* Returns how many slots groups may use in the table's format. */
int table_group_by_name(const struct table *table, const char *name);

/* The first of `links` that would carry `vip`: the one that its dev names, or, without a dev, one in its very subnet, by the VIP's length. Only where
 * there is none, one whose subnet contains its address. Those that are up come before others; NULL: none. The caller looks at ->up. */
const struct link *links_find(const struct link *links, int n_links, const struct vip *vip);

/* has_third: what the table has from format 3 on counts, too: next hops, and since when nobody answers. */
bool links_equal(const struct link *a, unsigned n_a, const struct link *b, unsigned n_b, bool has_third);

/* Whether it has an address in a network, and not only by itself. */
bool link_has_subnet(const struct link *link);

/* links_find() over what the node reported. */
const struct link *table_link_for(const struct table *table, int node, const struct vip *vip);

int table_check_by_name(const struct table *table, const char *name);

int table_service_by_name(const struct table *table, const char *name);
int table_receiver_by_name(const struct table *table, const char *name);
bool table_has_receivers(const struct table *table);
/* A service of the VIP, or NULL. */
const struct service *table_service_of_vip(const struct table *table, int vip);

/* Returns the checks that test the VIP's systemd units on its owner (docs/design/units.md). */
uint64_t table_get_owner_checks(const struct table *table, const struct vip *vip);

/* The checks that place the VIP: its own, its group's, and those that every VIP has, except for its owner checks. */
uint64_t table_checks_of(const struct table *table, const struct vip *vip);

/* Returns the checks that a node runs: those of every node, and those of the VIPs that it may own. `node` may be SLOT_NONE. */
uint64_t table_get_checks_of_node(const struct table *table, int node);

/* Of the nodes in `nodes`, those that the checks `required` of the VIP let be its owner: they pass each of them. What is
 * not known is no pass, except for the owner that it has: that one must fail. */
uint64_t table_passing(const struct table *table, const struct vip *vip, uint64_t nodes);

/* Nodes where the VIP does not do: their kernel refused it, or nobody reached it there. */
static inline uint64_t vip_fails_at(const struct vip *vip)
{
    return vip->refused | vip->unreached;
}

/* Of the nodes in `nodes`, those where the VIP does; where it does at none, all: it is as well with any. */
uint64_t table_accepting(const struct vip *vip, uint64_t nodes);

/* Whether the table lets `node` be the owner of `vip`: used, admitted, neither witness, draining nor leaving, in the
 * VIP's set, with a link that is up for it, let by its checks, and not refused by its kernel. */
bool table_may_own(const struct table *table, int node, const struct vip *vip);
/* Works like table_may_own(), but ignores the results of the set of checks `ignored`. */
bool table_may_own_despite(const struct table *table, int node, const struct vip *vip, uint64_t ignored);

/* A clean copy, bytes behind the names included; whether they are the same. */
void hooks_set(struct hook to[HOOK_POINTS_N], const struct hook from[HOOK_POINTS_N]);
bool hooks_equal(const struct hook a[HOOK_POINTS_N], const struct hook b[HOOK_POINTS_N]);
bool hooks_any(const struct hook hooks[HOOK_POINTS_N]);
/* The VIP's own, by its slot; all without a program where it has none. */
const struct hook *table_vip_hooks(const struct table *table, int slot);
void table_set_vip_hooks(struct table *table, int slot, const struct hook hooks[HOOK_POINTS_N]);
/* The hook that the VIP, one of the table's, has at that point, its own or its group's; NULL: none. */
const struct hook *table_hook(const struct table *table, const struct vip *vip, enum hook_point point);

/* Majority of `set`'s size: 1 of 1, 2 of 2 or 3, 3 of 4 or 5, ... 0 for an empty set. */
int majority_of(uint64_t set);

/* Stable texts, as in JSON: "new", "crash", ...; "admitted", ...; "voter", ... Never NULL. */
const char *reason_text(enum reason reason);
const char *node_status_text(enum node_status status);
const char *node_role_text(enum node_role role);
const char *node_wish_text(enum node_wish wish); /* "auto", "voter", "spare" */
#define MAC_TEXT_SIZE 18
/* "02:00:5e:10:00:01"; returns ret. */
const char *mac_format(const uint8_t mac[MAC_SIZE], char ret[MAC_TEXT_SIZE]);
#define MAC_TEXT(mac) mac_format(mac, (char[MAC_TEXT_SIZE]){0})
const char *check_kind_text(enum check_kind kind); /* "http", ... */
const char *hook_point_text(enum hook_point point); /* "before-take", ... */
const char *conflict_kind_text(enum conflict_kind kind); /* "none", "taken", "defended", "yielded" */

#endif
