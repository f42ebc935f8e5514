#ifndef VIPD_TABLE_VIP_OBSTACLE_H
#define VIPD_TABLE_VIP_OBSTACLE_H

/*
 * An obstacle stands between a VIP and its owner, which reports it. There are three independent sorts: an
 * address conflict, a refusal, and a provider that has yet to route the VIP (docs/design/conditions.md).
 *
 * The enums are stored, so new values must be appended. They take one byte, because every VIP has them.
 */

#include <stdint.h>

#include "table/enum_count.h"
#include "table/format.h"
#include "table/limits.h"

#define KERNEL_ERRNO_MAX 4095

struct conflict_item;
struct table;
struct vip;

enum conflict_kind : uint8_t
{
    CONFLICT_NONE = 0,
    CONFLICT_TAKEN,    /* A host has replied to the probe, so the owner has not taken the VIP. */
    CONFLICT_DEFENDED, /* A host announces the address, and so does the owner. */
    CONFLICT_YIELDED,  /* A host announces the address, and the owner has released it for that time. */
};
#define CONFLICT_KINDS_N 4
ASSERT_ENUM_COUNT(conflict_kind, CONFLICT_KINDS_N);

/* A host outside the cluster has the VIP's address. */
struct conflict
{
    enum conflict_kind kind;
    bool answers_all;      /* The host replies for unused addresses too, as some gateways do. */
    bool is_rival;         /* The owner is returning, and the host may have taken over meanwhile (rule N8). */
    bool is_persistent;    /* The host keeps announcing a defended address, so clients send to that host. */
    uint8_t mac[MAC_SIZE]; /* of the host that was seen first */
};

enum program_end : uint8_t
{
    PROGRAM_SUCCEEDED = 0,
    PROGRAM_EXITED, /* with a code other than 0 */
    PROGRAM_KILLED, /* by a signal, or for writing too much */
    PROGRAM_TIMED_OUT,
    PROGRAM_NOT_EXECUTABLE,
    PROGRAM_REPAIRED, /* A verification has succeeded, and had to change something. */
};

/* How a hook or an attach program has ended. */
struct program_result
{
    enum program_end end;
    uint8_t exit_code;
};

/* Each kind has a row in table/vip/refusal.c. Of several that apply, the owner reports the first. */
enum refusal_kind : uint8_t
{
    REFUSAL_NONE = 0,
    REFUSAL_KERNEL,  /* The kernel does not accept the address. */
    REFUSAL_ATTACH,  /* The attach program fails. */
    REFUSAL_UNIT,    /* A systemd unit of the VIP does not run. */
    REFUSAL_CLIENTS, /* Only format 10 has it (table/stored/dead_ports.h). */
};
#define REFUSAL_KINDS_N 5
ASSERT_ENUM_COUNT(refusal_kind, REFUSAL_KINDS_N);

/* This is the index of a kind in vip->refused_for. A refusal that is in no set is the kernel's. */
#define REFUSAL_SET(kind) ((kind)-REFUSAL_ATTACH)
#define REFUSAL_SETS_N REFUSAL_SET(REFUSAL_KINDS_N)

/* The VIP does not work on its owner, and goes to a node that has not refused it, if there is one. */
struct refusal
{
    enum refusal_kind kind;
    bool is_long;                  /* It has lasted so long that the other nodes are tried again. */
    uint16_t kernel_errno;         /* of REFUSAL_KERNEL */
    struct program_result program; /* of REFUSAL_ATTACH */
};

/* The progress of a VIP's attach program on its owner (docs/design/provider-addresses.md). */
enum provider_state : uint8_t
{
    PROVIDER_IDLE = 0,
    PROVIDER_ATTACHING,   /* The provider does not send the VIP to its owner yet. */
    PROVIDER_RETURNED,    /* The VIP is held where the provider sent it last, and the program still runs. */
    PROVIDER_UNCONFIRMED, /* The VIP is held where the provider sent it last, but the program fails. */
    PROVIDER_REPAIRED,    /* The provider sent the VIP elsewhere, and the program has corrected that. */
};
#define PROVIDER_STATES_N 5
ASSERT_ENUM_COUNT(provider_state, PROVIDER_STATES_N);

struct obstacles
{
    struct conflict conflict;
    struct refusal refusal;
    enum provider_state provider;
};

static inline bool conflict_withholds_address(enum conflict_kind kind)
{
    return kind == CONFLICT_TAKEN || kind == CONFLICT_YIELDED;
}

static inline bool obstacles_exist(const struct obstacles *obstacles)
{
    return obstacles->conflict.kind != CONFLICT_NONE || obstacles->refusal.kind != REFUSAL_NONE ||
           obstacles->provider != PROVIDER_IDLE;
}

/* Returns whether the owner lacks the VIP's address because of an obstacle. */
bool obstacles_withhold_address(const struct obstacles *obstacles);

/* Returns whether the owner lacks the address, or has it but refuses the VIP. */
bool obstacles_prevent_service(const struct obstacles *obstacles);

/* Returns as much of `obstacles` as `format` stores. Before OBSTACLES_FORMAT that is the most important one.
 */
struct obstacles obstacles_fit_to_format(const struct obstacles *obstacles, uint32_t format);

/* Returns whether a report of `reported` would change the VIP's obstacles. Their details do not count. */
bool obstacles_differ_from_table(const struct table *table, const struct vip *vip,
                                 const struct obstacles *reported);

/* Returns whether the table accepts `item` from `node`: the node owns the VIP by the move that the item names
 * (rule L0), and the item changes something. */
bool obstacles_are_news(const struct table *table, int node, const struct conflict_item *item);

/* Returns the Unix time at which the VIP's most important obstacle was recorded. */
int64_t vip_get_obstacle_time_ms(const struct vip *vip);

/* These functions remove obstacles from a VIP that has moved. */
void vip_clear_obstacles(struct vip *vip);
void vip_clear_obstacles_except_conflict(struct vip *vip);

#endif
