#ifndef VIPD_TABLE_VIP_VIP_H
#define VIPD_TABLE_VIP_VIP_H

/* What the table has of a VIP, and what VIPs refer to: groups, health checks, hooks. */

#include <stdint.h>

#include "base/addr.h"
#include "table/alarm.h"
#include "table/check_spec.h"
#include "table/condition_kind.h"
#include "table/enum_count.h"
#include "table/limits.h"
#include "table/role_rule.h"
#include "table/vip/obstacle.h"

/* Why a VIP was moved; history and `vip show` tell it. */
enum reason : uint8_t
{
    REASON_NEW = 0,   /* the VIP was created or enabled */
    REASON_CRASH,     /* its owner was fenced, or has lost a stateless VIP to another node */
    REASON_DRAIN,     /* its owner is drained, or leaves in order */
    REASON_MANUAL,    /* vip move */
    REASON_REBALANCE, /* evens out the spread */
    REASON_DISABLED,  /* vip disable */
    REASON_DELETED,   /* vip del */
    REASON_HEALTH,    /* its owner's interface or check failed */
    REASON_PREFER,    /* a preference, group or apart-from rule asked for it */
    REASON_RETURN,    /* it was there before the cluster was started */
};
#define REASONS_N 10
ASSERT_ENUM_COUNT(reason, REASONS_N);

/* Returns whether a move for this reason is a failover. */
static inline bool reason_is_fault(enum reason reason)
{
    return reason == REASON_CRASH || reason == REASON_HEALTH;
}

/* Returns whether a move with this reason is planned. Such a move may wait for its target, because the VIP works on its owner. */
static inline bool reason_is_planned(enum reason reason)
{
    switch (reason) {
    case REASON_DRAIN:
    case REASON_MANUAL:
    case REASON_REBALANCE:
    case REASON_PREFER:
    case REASON_RETURN:
        return true;
    case REASON_NEW:
    case REASON_CRASH:
    case REASON_DISABLED:
    case REASON_DELETED:
    case REASON_HEALTH:
        return false;
    }
    return false;
}

struct prefer
{
    int8_t node; /* slot */
    uint16_t weight;
};

/* The attributes `nodes` and `prefer`. As the member `former`, they include removed nodes (table/apply/former.h). */
struct node_lists
{
    uint64_t nodes;
    struct prefer prefers[PREFERS_MAX];
    uint8_t n_prefers;
};

/* A check of the table. A node that is in neither set is not known: it has not judged this definition yet. */
struct check
{
    struct check_spec spec; /* an empty name = slot free */
    uint64_t changed;       /* index of the entry that made or last changed it */
    uint64_t passing, failing; /* sets of node slots */
    uint64_t recovered;        /* the failing nodes on which only the hold-down keeps it from passing */
    enum alarm alarm;          /* of a role check: the last one that was reported */
    uint64_t replicas, unknown; /* of a role check: the failing nodes that say `replica`, and `unknown` */
    struct role_state bar;
    uint64_t seen_passing; /* only in format 10 (table/stored/older_roles.h) */
    bool is_unproven;      /* This definition has not passed on any node yet. */
};

/* When a hook is run, on the node that takes or releases a VIP. */
enum hook_point
{
    HOOK_BEFORE_TAKE = 0,
    HOOK_AFTER_TAKE,
    HOOK_BEFORE_RELEASE, /* of a planned move only */
    HOOK_AFTER_RELEASE,
    HOOK_ATTACH, /* these two of the program that has the provider send the VIP to its node, not of a hook: until it has done so ... */
    HOOK_VERIFY, /* ... and from time to time while the VIP is held */
};
#define HOOK_POINTS_N 4 /* that a user gives hooks */
#define HOOK_RUNS_N 6
ASSERT_ENUM_COUNT(hook_point, HOOK_RUNS_N);
static_assert(HOOK_POINTS_N == HOOK_ATTACH, "the points of user hooks come before HOOK_ATTACH");

/* A program that is run then: by its name in the node's own directory of hooks. */
struct hook
{
    char program[HOOK_PROGRAM_SIZE]; /* empty = none */
    uint32_t timeout_ms;
};

struct group
{
    char name[NAME_SIZE]; /* empty = slot free */
    uint64_t checks; /* set of checks that each of its VIPs has */
    struct hook hooks[HOOK_POINTS_N]; /* of each of its VIPs that has none of its own */
    uint32_t failback; /* of its VIPs; 0 = not given, see own_failback() */
    uint8_t n_prefers;
    struct prefer prefers[PREFERS_MAX];
    struct node_lists former;
};

/* The steps of a dry run of the attach program, which precedes a planned move (docs/design/provider-addresses.md). */
enum dry_run_step : uint32_t
{
    DRY_RUN_NONE = 0,
    DRY_RUN_REQUESTED, /* The leader proposes this step and the next one. */
    DRY_RUN_CANCELLED,
    DRY_RUN_PASSED, /* The target of the move reports this step or the next one. */
    DRY_RUN_FAILED,
};

/* Whether a VIP may be taken once a host that has replied to a probe stops replying (table/vip/first_probe.h). */
enum first_probe : uint32_t
{
    FIRST_PROBE_UNGUARDED = 0, /* it may: the VIP has been held before, or --when-free was given */
    FIRST_PROBE_PENDING,       /* the VIP is new, and its first owner has reported no other host */
    FIRST_PROBE_MET_HOST,      /* it may not: another host has replied to the first probe */
};

/* What a user says of a VIP, its name, address, group, hooks and texts aside. Each has a row in table/attribute/attribute.c, from which
 * follows what is done with it. */
struct vip_settings
{
    uint64_t nodes;        /* set of slots that may own it; 0 = all */
    uint64_t checks;       /* set of check slots */
    uint32_t failback;     /* 0 = not given, see own_failback() */
    struct prefer prefers[PREFERS_MAX];
    uint16_t apart[APART_MAX]; /* VIP slots that it must not share an owner with */
    char dev[DEV_SIZE];    /* empty: the node's interface whose subnet contains the address */
    uint8_t n_prefers;
    uint8_t n_apart;
    int8_t pinned;             /* slot that `vip move --to` asked for, or SLOT_NONE; kept while that node can own it */
    bool enabled;
    bool no_probe; /* it is taken without asking whether another host has it */
    bool yield;    /* policy in a conflict: give it up (or else defend it) */
    bool no_reset; /* its connections are left alone when it moves as planned */
    bool source;   /* what its node sends by its routes comes from it */
    bool source_subnet; /* The owner uses the VIP as its source address within the VIP's subnet. */
    bool stateless; /* The servers behind the VIP may run on several nodes at once (table/vip/stateless.h). */
    bool bgp;      /* clients reach it by a route that its node announces to routers; it is in no subnet */
    bool every_node; /* ... and the nodes beside it as well: they forward connections of its services */
    uint16_t vmac; /* 0 = none; else the number in its virtual MAC address, or VMAC_FROM_ADDRESS (table/vip/vmac.h) */
    char attach[HOOK_PROGRAM_SIZE]; /* the program that has a provider send it to its node; empty: clients find it by ARP or a route */
};

/* Likewise, what few VIPs have: the table keeps it apart from them (table/vip/vip_texts.h). */
struct vip_texts
{
    char route[ROUTES_SIZE]; /* that come and go with it: "default via 10.0.0.1" (table/vip/route.h) */
    char rule[RULES_SIZE];   /* likewise: "from 10.0.0.50 table 100" */
    char track[TRACK_SIZE]; /* interfaces that its node needs besides the one that carries it: "eth0,eth1" (table/vip/track.h) */
    char unit[UNITS_SIZE];  /* systemd units that run on its owner: "data.mount,app.service" (table/vip/units.h) */
    char community[COMMUNITIES_SIZE]; /* the BGP communities of the VIP's route (table/vip/community.h) */
    char managed_by[NAME_SIZE];       /* the program that owns the VIP (table/managed.h) */
    char ports[OPEN_PORTS_SIZE];      /* the ports that other hosts may reach; empty: all (table/vip/open_ports.h) */
    char ignore_ports[IGNORED_PORTS_SIZE]; /* the ports that are not judged; empty: the default (likewise) */
};

/* The texts of all VIPs, for table/vip/vip_texts.c alone. What is never touched takes no memory. */
#define VIP_TEXTS_HEAD 2 /* bytes of a record: the slot */
#define VIP_TEXTS_RECORD (VIP_TEXTS_HEAD + VIP_ATTRIBUTES_MAX + sizeof(struct vip_texts) + 1)
struct text_store
{
    uint32_t end;          /* one past the last record */
    uint32_t replaced;     /* bytes of records that are no VIP's any more */
    uint32_t at[VIPS_MAX]; /* the record of each VIP, by its slot; 0 = none */
    char bytes[1 + VIPS_MAX * VIP_TEXTS_RECORD];
};

/* The last change of an address's kind, which is stateless or exclusive (table/vip/kind_change.h). */
struct kind_change
{
    uint64_t index; /* of the entry; 0 if the address is not known to have been stateless */
    bool is_forced; /* An administrator has vouched for the nodes that cannot confirm the change. */
    bool is_known_to_removed_node; /* A former member may take the address for stateless. */
};

/* There are many: the members stand in an order that leaves no gaps. */
struct vip
{
    char name[NAME_SIZE];
    struct vip_settings settings;
    struct node_lists former;
    struct kind_change kind_change;
    uint64_t moved;  /* index of the last move */
    int64_t moved_ms; /* Unix time in ms of that entry: to show */
    int64_t held_ms;  /* likewise: the end of its last outage in the history, or when it was added or enabled; 0 = unknown */
    int64_t unserved_since_ms; /* the start of the recorded outage in which it is held but not serving; 0 = none */
    int64_t unheld_since_ms;   /* Formats 9 and 10 store this time, which has no effect. */
    uint64_t pause_end_ms;     /* the end of its pause by the pause clock (table/vip/pause.h); 0 = none */
    uint64_t refused;   /* the set of nodes that have refused the VIP, and may do so still */
    /* These sets record why each node refused it last. Read them with vip_get_refusing_nodes(). */
    uint64_t refused_for[REFUSAL_SETS_N];
    uint64_t unreached; /* set of nodes where it was held and no client could have reached it, lately */
    /* These are the sets of fenced nodes whose BIRD may still announce the VIP, by the length of their AS path (table/bgp.h). */
    uint64_t stale_long_paths;
    uint64_t stale_shorter_paths;
    int64_t conflict_ms, refusal_ms, provider_ms; /* the Unix times at which the members of `obstacles` last changed; 0 = none */
    struct obstacles obstacles; /* as the owner has reported them; a move ends them */
    enum reason reason; /* of the last move */
    struct stored_cause cause; /* likewise */
    enum first_probe first_probe;
    int16_t group;         /* index into groups, or SLOT_NONE */
    struct prefix address; /* unique over all used VIPs, after normalisation */
    int8_t owner;    /* slot, or SLOT_NONE */
    int8_t prev;     /* the owner before, or SLOT_NONE once settled for good */
    bool used;
    bool deleted; /* tombstone: the address stays reserved until the last move is settled */
    bool fresh;      /* the last move gave it to its owner from nobody: it is probed before it is taken */
    uint8_t silence; /* why it is not reached where it is, as history was told (enum reach in ownership/message.h); 0 = it is, or nobody knows */
    uint8_t home; /* one more than the slot of the node that a maintenance took it from, as long as it is to go back there; 0 = none */
    uint8_t provider_node; /* one more than the slot of the node on which the program of `attach` succeeded last; 0 = none */
    uint8_t fallback_node; /* one more than the slot of the node that it returns to if its units fail after a planned move; 0 = none */
    uint8_t dry_run_node;  /* one more than the slot of the node that was asked for a dry run of that program; 0 = none */
    bool has_dry_run_passed;
    /* These three decide whether a failing port undoes a move. Since format 11. */
    uint8_t origin_node; /* one more than the slot of the node that it left by a planned move which can be undone; 0 = none */
    bool is_pin_forced;  /* Its pin was set with --force. */
    bool is_move_forced; /* Its last move was that of a forced pin or drain. */
};

/* A user can see it: of one that was deleted only the address is still there. */
static inline bool vip_is_there(const struct vip *vip)
{
    return vip->used && !vip->deleted;
}

static inline bool vip_is_attached(const struct vip *vip)
{
    return vip->settings.attach[0] != '\0';
}

/* Whether other nodes announce it, too, and forward for its services. */
static inline bool vip_is_everywhere(const struct vip *vip)
{
    return vip->settings.bgp && vip->settings.every_node;
}

/* Whether hosts of a subnet find it by ARP or neighbour discovery. */
static inline bool vip_is_announced(const struct vip *vip)
{
    return !vip->settings.bgp && !vip_is_attached(vip);
}

/* Whether it is taken without asking its subnet for another host that has it. */
static inline bool vip_skips_probe(const struct vip *vip)
{
    return vip->settings.no_probe || !vip_is_announced(vip);
}

#endif
