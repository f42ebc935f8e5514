#ifndef VIPD_CORE_COMMAND_H
#define VIPD_CORE_COMMAND_H

/* The commands of the log, in decoded form. Each names the state that it was decided on (L0). Arrays belong to the
 * caller (wire/command.h decodes them into a scratch area); strings are NUL-terminated within their arrays. */

#include <stdint.h>

#include "table/limits.h"
#include "table/object.h"
#include "table/table.h"

#define ADD_OWNERS_MAX 64 /* of new VIPs that one entry names */

enum command_type : uint32_t
{
    COMMAND_FOUND = 1, /* founds the cluster: the first command of a log */
    COMMAND_FENCE,     /* fences one node, with the moves that follow (L1: one entry) */
    COMMAND_CLEAR,
    COMMAND_ADMIT,
    COMMAND_MOVE, /* one or more moves */
    COMMAND_VIP_ADD,
    COMMAND_VIP_SET,    /* enable, disable, change attributes other than the address */
    COMMAND_VIP_DELETE, /* a move to nobody; leaves a tombstone */
    COMMAND_VIP_PURGE,  /* forgets a settled tombstone */
    COMMAND_NODE_REPORT, /* what a node says of itself: identity, witness, version, links; ends `leaving` of an older run */
    COMMAND_DRAIN,       /* on or off */
    COMMAND_LEAVE,       /* a node is in orderly shutdown */
    COMMAND_SETTINGS,
    COMMAND_GROUP_SET, /* creates or replaces a group */
    COMMAND_CONFLICT,  /* begin or end of conflicts between a node's VIPs and foreign hosts */
    COMMAND_APPLY,     /* a cluster document, as a whole */
    COMMAND_NODE_ADD,
    COMMAND_NODE_SET,    /* address, role by hand */
    COMMAND_NODE_REMOVE, /* it is to be drained, demoted, cleared and deleted */
    COMMAND_NODE_DELETE, /* L5: a cleared one */
    COMMAND_VOTERS,      /* history is told of the voters that a Raft configuration changed, and of who leads */
    COMMAND_VOTING,
    COMMAND_CHECK_SET, /* creates or replaces a health check */
    COMMAND_CHECK_DELETE,
    COMMAND_HEALTH, /* what a node's checks say of it */
    COMMAND_MAINTENANCE, /* a rolling maintenance goes on */
    COMMAND_FORMAT, /* from here on the log may have what came with a newer format (table/format.h) */
    COMMAND_REBALANCE, /* evens out the loads once, from here on or no longer */
    COMMAND_SERVICE_SET, /* creates or replaces a service */
    COMMAND_SERVICE_DELETE,
    COMMAND_SERVICE_DRAIN, /* one backend, on or off */
    COMMAND_REACHED, /* whether VIPs are reached, and where they are not */
    COMMAND_TIMING_DONE, /* every member goes by the timing now */
    COMMAND_NOTIFY_SET, /* creates or replaces a receiver of notifications */
    COMMAND_NOTIFY_DELETE,
    COMMAND_NOTIFY_TEST, /* an event that only this one is told of */
    COMMAND_DELIVERY,    /* how far receivers were told, and of which alerts they are to be told */
    COMMAND_TUNE,        /* `timing: auto`: the leader has chosen another one */
    COMMAND_OUTAGE,      /* nobody held VIPs for a while, which is over */
    COMMAND_RESTART,     /* A daemon is about to be restarted, and may get a longer lease. Since format 6. */
    COMMAND_PAIR,        /* It sets or withdraws the terms of a pair (table/pair.h). Since format 6. */
    COMMAND_ALARM,       /* It records the state of a service's backends, or of a role (table/alarm.h). Since format 6. */
    COMMAND_LONG_LEASE,  /* It begins the next phase of long leases (table/stored/long_lease.h). Since format 6. */
    COMMAND_SERVING,     /* It records whether held VIPs serve their clients (table/vip/serving.h). Since format 7. */
    COMMAND_KINDS,       /* It confirms the changes of the VIPs' kinds (table/vip/kind_change.h). Since format 9. */
    COMMAND_UNDO,        /* It records the leader's verdict on a document (table/last_apply.h). Since format 10. */
    COMMAND_UNBAR,       /* It ends the bar of a node (table/role_bar.h). Since format 11. */
    COMMAND_PAUSE,       /* It begins or ends pauses of VIPs (table/vip/pause.h). Since format 11. */
    COMMAND_PORTS,       /* It records a node's verdicts on ports (table/vip/readiness.h). Since format 11. */
#if VIPD_PRETEND_FORMAT
    COMMAND_MARK = 250, /* the command that a pretended next version has: leaves a text in the table */
#endif
};

#define COMMAND_LAST COMMAND_PORTS
#if !VIPD_PRETEND_FORMAT
ASSERT_ENUM_RANGE(command_type, COMMAND_FOUND, COMMAND_LAST);
#endif

struct move
{
    uint16_t vip;   /* slot */
    int8_t to;      /* node slot or SLOT_NONE */
    enum reason reason;
    struct stored_cause cause; /* of REASON_HEALTH */
    uint64_t moved; /* the VIP's `moved` that it replaces (L0) */
};

enum serving_change : uint32_t
{
    SERVING_OUTAGE_BEGINS = 0, /* The VIPs are held, but not serving. */
    SERVING_OUTAGE_ENDS,
    SERVING_TRIAL_PASSED, /* Their units run on the new owner (table/vip/fallback.h). */
    SERVING_UNIT_FAILURES_EXPIRE, /* The nodes on which their units have failed are forgotten (since format 8). */
    SERVING_UNHELD_SINCE, /* Logs of format 9 have this change, which has no effect. */
};
#define SERVING_CHANGES_N 5
ASSERT_ENUM_COUNT(serving_change, SERVING_CHANGES_N);

struct serving_command
{
    enum serving_change change;
    int64_t since_ms; /* the Unix time at which an outage began, or ended. An end of 0 means now. */
    uint32_t n_vips;
    const struct move *vips; /* Only `vip` and `moved` are used. */
};

struct found_node
{
    uint64_t id;
    char name[NAME_SIZE];
    struct endpoint at;
    enum node_role role;
};

/* What a node reports of one of its VIPs. */
struct conflict_item
{
    uint16_t vip;   /* slot */
    uint64_t moved; /* the move by which the node owns it (L0) */
    struct obstacles obstacles; /* They replace those in the table. */
    enum dry_run_step dry_run; /* Any value but DRY_RUN_NONE replaces `obstacles`, and is about a node that does not own the VIP. */
};

/* What the leader learned of a VIP that is held. */
struct reached_item
{
    uint16_t vip;       /* slot */
    uint64_t moved;     /* by which move (L0) */
    uint8_t silence;    /* as in struct vip, both */
    uint64_t unreached;
};

/* A VIP as a user gives it. */
struct vip_spec
{
    char name[NAME_SIZE]; /* "" in COMMAND_VIP_ADD: the address as text becomes the name */
    struct prefix address;
    char group[NAME_SIZE]; /* "" = none; created when it does not exist */
    struct vip_settings settings;
    struct hook hooks[HOOK_POINTS_N];
    struct vip_texts texts;
};

/* Which attributes a COMMAND_VIP_SET changes: each has a row in table/attribute/attribute.c. One that no code asks for
 * needs no name here. */
enum vip_set : uint32_t
{
    VIP_SET_ENABLED = 1 << 0,
    VIP_SET_DEV = 1 << 1,
    VIP_SET_NODES = 1 << 2,
    VIP_SET_GROUP = 1 << 3,
    VIP_SET_PREFERS = 1 << 4,
    VIP_SET_APART = 1 << 5,
    VIP_SET_PINNED = 1 << 6,
    VIP_SET_NAME = 1 << 7,
    VIP_SET_PROBE = 1 << 8,
    VIP_SET_CONFLICT = 1 << 9,
    VIP_SET_CHECKS = 1 << 10,
    VIP_SET_HOOKS = 1 << 11, /* all four */
    VIP_SET_RESET = 1 << 12,
    VIP_SET_FAILBACK = 1 << 13,
    VIP_SET_LEN = 1 << 14, /* of the address; by COMMAND_APPLY only */
    VIP_SET_TRACK = 1 << 15,
    VIP_SET_ROUTE = 1 << 16,
    VIP_SET_SOURCE = 1 << 17,
    VIP_SET_RULE = 1 << 18,
    VIP_SET_VMAC = 1 << 19,
    VIP_SET_BGP = 1 << 20,
    VIP_SET_ATTACH = 1 << 21,
    VIP_SET_EVERY_NODE = 1 << 22,
    VIP_SET_UNIT = 1 << 23,
    VIP_SET_COMMUNITY = 1 << 24,
    VIP_SET_SOURCE_SUBNET = 1 << 25,
    VIP_SET_STATELESS = 1 << 26,
    VIP_SET_MANAGED_BY = 1 << 27,
    VIP_SET_PORTS = 1 << 28,
    VIP_SET_IGNORE_PORTS = 1 << 29,
};
#define VIP_SET_ALL 0x7fffu /* those of the first format; attribute_get_bits_in_format() has the others */

/* Returns those of the attributes that are configuration. A pin is not: it is neither exported nor compared, and makes no new revision. */
static inline uint32_t vip_set_select_configuration(uint32_t set)
{
    return set & ~(uint32_t)VIP_SET_PINNED;
}

/* A struct vip_spec in a list of thousands. Its strings would be three quarters of its size, and most VIPs have none (compact_spec.h). */
struct compact_vip_spec
{
    char name[NAME_SIZE];
    struct prefix address;
    char group[NAME_SIZE];
    struct vip_settings settings;
    struct hook hooks[HOOK_POINTS_N];
    const struct vip_texts *texts; /* NULL if all are empty */
};

/* One VIP of a COMMAND_APPLY. */
struct vip_item
{
    uint16_t slot; /* free: it is added, and every attribute is given; else it is changed */
    uint32_t set;  /* enum vip_set */
    struct compact_vip_spec spec;
};

/* One node of a COMMAND_APPLY. */
struct node_item
{
    int8_t node; /* slot */
    uint64_t id;
    uint16_t capacity;
};

/* What a cluster document changes. Void as a whole. */
struct apply_command
{
    uint64_t revision; /* the value of table_get_definitions_index() that it was decided on (L0) */
    char source[NAME_SIZE]; /* the document's name, to show; "" since format 2: it is no event of its own */
    bool has_settings;
    struct settings settings;
    bool has_voting;
    struct voting voting;
    struct object_list objects[OBJECT_PLAIN_KINDS_N];
    uint32_t n_vips;
    const struct vip_item *vips; /* in the order of their names, so that none is given twice */
    uint32_t n_deletes;
    const struct move *deletes; /* slot and `moved` (L0) */
    uint32_t n_groups;
    const struct group *groups; /* made or replaced; one without preferences and VIPs is forgotten */
    uint32_t n_nodes;
    const struct node_item *nodes;
    uint32_t kept_size;
    const char *kept; /* the document of the revision before, to go back to; size 0 = too long to be kept */
    bool is_rollback;  /* since format 10, like the next three */
    uint64_t restores; /* the revision to which a rollback returns */
    bool is_watched;   /* The cluster undoes the change if it harms `watched`. */
    struct watched watched;
};

/* Which attributes a COMMAND_NODE_SET changes. */
enum node_set : uint32_t
{
    NODE_SET_AT = 1 << 0,
    NODE_SET_WISH = 1 << 1,
    NODE_SET_NAME = 1 << 2, /* since format 2 */
};

/* What a command asks for if another host has the address of one of its VIPs (table/vip/first_probe.h). */
enum probe_rule : uint32_t
{
    PROBE_RULE_NONE = 0,  /* nothing; before format 6, no command has another rule */
    PROBE_RULE_GUARD,     /* new VIPs stay unheld */
    PROBE_RULE_WHEN_FREE, /* new VIPs, and those that stay unheld so far, are taken once that host stops replying */
};

struct command
{
    enum command_type type;
    uint32_t format;  /* that it is written in; 0 = the first one. What is decoded has that which it was written in */
    int64_t at_ms;    /* proposer's wall clock, Unix: to show, never to decide */
    uint64_t request; /* random id of the client's request, 0 = the leader's own; remembered (table/sessions.h), so that
                       * a retry through a new leader is done once */
    char who[WHO_SIZE];
    char sudo_user[WHO_SIZE]; /* since format 8 (table/author.h) */
    uint32_t answer_size; /* bytes that the table keeps for who asks for the request again; since format 2 */
    const void *answer;
    enum probe_rule probe_rule; /* of COMMAND_VIP_ADD, COMMAND_VIP_SET and COMMAND_APPLY */
    bool is_forced; /* The client gave --force. Those three commands and COMMAND_VIP_DELETE store it since format 9, and a drain or a removal since 11. */
    union {
        struct
        {
            char cluster[NAME_SIZE];
            uint64_t cluster_id;
            struct timing timing;
            struct settings settings;
            uint8_t n_nodes;
            const struct found_node *nodes;
        } found;
        struct
        {
            int8_t node;
            uint64_t gen; /* the gen that it was decided on */
            uint32_t n_moves;
            const struct move *moves;
        } fence;
        struct /* clear, admit and delete */
        {
            int8_t node;
            uint64_t fence; /* the fence's (or addition's) index */
            uint64_t since; /* node.since that it was decided on */
            bool is_unaware; /* A node that is deleted may not know of its removal. Since format 9. */
        } node;
        struct
        {
            uint32_t n_moves;
            const struct move *moves;
        } move;
        struct
        {
            uint32_t n_vips;
            const struct vip_spec *vips; /* all or none */
            uint64_t planned;            /* the table's `changed` when the owners were chosen: in another table they are void */
            uint8_t n_owners;
            uint8_t owners[ADD_OWNERS_MAX]; /* of the first VIPs: the node's slot + 1, 0 = the leader chooses later */
        } vip_add;
        struct
        {
            uint16_t vip;
            char name[NAME_SIZE]; /* current name: guards against a reused slot */
            uint32_t set;         /* enum vip_set */
            struct vip_spec spec;
        } vip_set;
        struct /* delete and purge */
        {
            uint32_t n_vips;
            const struct move *vips; /* slot and the `moved` that it was decided on; purge: moved must match (L0);
                                      * delete: moved 0 = whatever it is now */
        } vip_del;
        struct
        {
            int8_t node;
            uint64_t id;
            uint64_t identity;
            uint8_t credential[CREDENTIAL_SIZE];
            uint64_t run;
            bool witness;
            struct kernel_errors kernel_errors;
            struct node_faults faults;
            bool links_full;
            uint64_t yielded_ms;
            uint16_t n_links;
            const struct link *links;
            uint8_t n_tracked;
            struct tracked_link tracked[TRACKED_MAX];
            uint8_t n_neighbors;
            struct neighbor neighbors[NEIGHBORS_MAX];
            char version[VERSION_SIZE];
            uint32_t reads_first, reads_last; /* formats */
        } report;
        struct
        {
            int8_t node;
            uint64_t id;
            bool on;
        } drain;
        struct
        {
            int8_t node;
            uint64_t id;
            uint64_t run;
        } leave;
        struct settings settings;
        struct voting voting;
        struct
        {
            char name[NAME_SIZE];
            struct endpoint at;
            uint8_t credential[CREDENTIAL_SIZE]; /* that it joins with; zero = the first that it proves */
        } node_add;
        struct
        {
            int8_t node;
            uint64_t id;
            uint32_t set; /* enum node_set */
            struct endpoint at;
            enum node_wish wish;
            char name[NAME_SIZE];
        } node_set;
        struct
        {
            int8_t node;
            uint64_t id;
        } node_remove;
        struct
        {
            uint64_t index;  /* of the change */
            uint64_t leader; /* Raft id of the node that leads now, if history is to be told of that; format 2 */
        } voters;
        struct
        {
            uint32_t was; /* the format that it was decided on (L0) */
            uint32_t format;
        } upgrade;
        struct
        {
            uint64_t done; /* the table's `rebalance` that is over (L0); 0 = it begins */
        } rebalance;
        struct
        {
            uint64_t index; /* of the change that is over (L0) */
        } timing_done;
        struct
        {
            uint32_t promise_ms;
        } restart;
        struct pair_command pair;
        struct alarm_command alarm;
        struct long_lease_command long_lease;
        struct
        {
            uint64_t index; /* of the last change of the timing (L0) */
            struct timing timing;
            struct tuned tuned;
        } tune;
        struct
        {
            int64_t from_ms, until_ms; /* Unix */
            bool no_majority;          /* that was the reason */
            bool was_held;             /* The VIPs had holders, but were not serving (since format 9). */
            bool lacks_report;         /* An absent node may have served the VIPs (since format 9). */
            bool is_ordinary;          /* It was no longer than a failover or a move may take (since format 11). */
            uint32_t n_vips;
            const uint16_t *vips;      /* slots */
        } outage;
        struct serving_command serving;
        struct kinds_command kinds;
        struct undo_command undo;
        struct pause_command pause;
        struct ports_command ports;
        char mark[NAME_SIZE]; /* COMMAND_MARK */
        struct group group;
        struct apply_command apply;
        struct
        {
            int8_t node;
            uint64_t id;
            uint32_t n_items;
            const struct conflict_item *items;
        } conflict;
        struct
        {
            uint32_t n_items;
            const struct reached_item *items;
        } reached;
        struct /* set and delete; of delete only the name counts */
        {
            uint64_t changed; /* of the check that it replaces or deletes (L0); 0 = there is none */
            struct check_spec spec;
        } check;
        struct
        {
            int8_t node;
            uint64_t id;
            uint64_t checks;           /* the table's checks_index that the sets are about (L0) */
            uint64_t passing, failing; /* sets of checks; those in neither are not known */
            uint64_t recovered;        /* the failing checks that only wait for the end of their hold-down, since format 11 */
            uint64_t replicas, unknown; /* the failing role checks with these answers, since format 11 */
        } health;
        struct
        {
            char check[NAME_SIZE];
            int8_t node;
            uint64_t id;
        } unbar;
        struct maintenance_command maintenance;
        struct /* set and delete */
        {
            uint64_t changed; /* of the service that it replaces or deletes (L0); 0 = there is none */
            char name[NAME_SIZE]; /* of that service; "" = there is none */
            struct service spec;  /* what the table adds by itself aside; not of a delete */
        } service;
        struct
        {
            char name[NAME_SIZE]; /* "" stands for all backends of the host that `node` or `at` names. Since format 10. */
            struct endpoint at; /* as the service has it */
            uint8_t node; /* a slot plus 1, or 0 */
            bool has_deadline;
            uint32_t deadline_ms;
            bool on;
            bool ends_bar; /* An undrain also makes a barred backend the owner of the role. Since format 10. */
        } service_drain;
        struct /* set, delete and test */
        {
            uint64_t changed; /* of the receiver that it replaces or deletes (L0); 0 = there is none; not of a test */
            char name[NAME_SIZE]; /* of that receiver; "" = there is none */
            struct receiver spec; /* what the table adds by itself aside; of a set only */
        } notify;
        struct
        {
            uint64_t sender; /* id of the leader */
            uint32_t n_items;
            struct delivery_item items[RECEIVERS_MAX];
            uint32_t n_alerts; /* since format 8 */
            const struct alert *alerts; /* those that have begun or ended */
            uint16_t paged; /* since format 9: the receivers, by slot, that a node has paged while it had no quorum */
        } delivery;
    };
};

/* The `home` of a VIP once that move is made, from a node under maintenance or not: what a maintenance takes away goes back, wherever it
 * had to be meanwhile, unless somebody wants it elsewhere. */
uint8_t vip_home_after(const struct vip *vip, const struct move *move, bool maintained);

/* Whether the node is as a COMMAND_NODE_SET wants it. */
bool command_node_is_so(const struct node *node, const struct command *command);

#endif
