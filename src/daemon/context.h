#ifndef VIPD_DAEMON_CONTEXT_H
#define VIPD_DAEMON_CONTEXT_H

/*
 * The state that every module of the daemon may read, and the only way for a module to send events to the
 * core, which is the state machine for the ownership of VIPs (ownership/core.h).
 *
 * daemon.c owns the context and writes its fields. A module gets a const pointer to the context, and
 * pointers to the lower-level modules that it uses. It reaches a higher-level module only by an event or a
 * callback (docs/dev/architecture.md). Unless a comment says otherwise, the functions of all modules run on
 * the event loop.
 */

#include <stdint.h>
#include <uv.h>

#include "api/cluster/metrics.h"
#include "base/log.h"
#include "document/config.h"
#include "io/net/netlink.h"
#include "io/net/requester.h"
#include "io/process/child.h"
#include "io/process/clock.h"
#include "io/process/worker.h"
#include "ownership/core.h"
#include "table/lookup.h"

/* The unit (vipd.service.in) does not restart the daemon after these two exit statuses. */
#define DAEMON_UNWANTED 4 /* The cluster does not accept this node as it is. */
#define DAEMON_UNFIT 5    /* This host lacks something that vipd needs. */

/* The worker threads (docs/design/process.md). A job with a deadline never shares a thread with bulk work. */
enum worker_role
{
    WORKER_KERNEL,    /* makes slow requests to the kernel */
    WORKER_RENEWALS,  /* renews the lifetimes of addresses */
    WORKER_FENCE,     /* attaches eBPF programs to interfaces, and detaches them */
    WORKER_DOCUMENTS, /* parses the YAML documents of administrators */
    WORKER_PREVIEWS,  /* parses the YAML documents of read-only users */
    WORKER_RESETS,    /* resets the TCP connections of VIPs that move away */
    WORKER_LOADER,    /* loads the eBPF programs of services; it keeps only the daemon's nice value */
    WORKER_TABLES,    /* scans the flow tables of services; it and the next lack real-time priority */
    WORKER_BGP,       /* writes BIRD's files, scans sockets and route exceptions, and lists directories */
    WORKERS_N,
};

/* The life cycle of the daemon. */
enum daemon_phase
{
    PHASE_RUNNING,
    PHASE_RESTARTING,    /* After SIGUSR2 the node announces its restart and keeps its VIPs. */
    PHASE_SHUTTING_DOWN, /* After SIGTERM the node moves its VIPs to other nodes. */
    PHASE_STOPPING,      /* The node adds no more addresses, and closes in the loop's next iteration. */
    PHASE_CLOSED,        /* The modules are being closed; after that, only hooks still run. */
};

/* Counts the messages from other nodes that the daemon has dropped. */
struct drop_counters
{
    uint64_t wrong_sender; /* The sender named in the message is not the node that authenticated it. */
    uint64_t malformed;
    uint64_t other_cluster;
    uint64_t other_version;
};

/* The callbacks that implement context_post_event(), context_post_result() and context_stop(). */
struct context_ops
{
    void (*post_event)(void *ud, const struct event *event);
    void (*post_result)(void *ud, const struct event *event);
    void (*stop)(void *ud, int exit_status);
};

struct context
{
    uv_loop_t *loop;
    const struct config *config;
    const struct table *table; /* A snapshot replaces the table, so no module may store this pointer. */
    const struct core *core;

    char name[NAME_SIZE]; /* this node's name: from its file, until the cluster renames the node */
    uint64_t self;        /* this node's id; 0 until a joining node has learnt it */
    uint64_t incarnation; /* a random id of this process */
    uint64_t identity;    /* the random id of the data directory */
    int64_t started_ms;   /* Unix time */

    enum daemon_phase phase;
    bool is_restart; /* Another process follows this one at once, and takes over its addresses. */
    bool caught_up;  /* The table includes everything that was in this node's log at the start. */

    /* The following pointers are NULL until the daemon's startup has opened them. */
    struct launcher *launcher;
    struct check_scheduler *check_scheduler;
    struct worker *workers[WORKERS_N];
    struct requester *requester; /* makes the requests that wait for the kernel's rtnl lock */
    struct netlink *netlink;

    /* Every module may add to these counters. */
    struct api_metrics *metrics;
    struct drop_counters *counters;

    const struct context_ops *ops;
    void *ud;
};

/*
 * Passes an event to the ownership state machine. While the actions for an earlier event are being executed,
 * the event is queued. Data that the event points to must stay valid until the event has been processed.
 */
void context_post_event(const struct context *context, const struct event *event);

/* Posts an event that is written as its type and its fields: POST_EVENT(context, EV_LINKS, .report = r). */
#define POST_EVENT(context, ...) context_post_event(context, &(struct event){.type = __VA_ARGS__})

/* Passes the result of an action to the ownership state machine, ahead of all queued events (rule N3). */
void context_post_result(const struct context *context, const struct event *event);

/* Releases the VIPs and ends the daemon. The highest status that any caller gives becomes the exit status. */
void context_stop(const struct context *context, int exit_status);

/* Logs `what` as the fatal error, unless the daemon is stopping already, and stops it with status 1. */
void context_fail(const struct context *context, const char *what);

/* Returns whether the daemon has reached PHASE_STOPPING or PHASE_CLOSED. */
static inline bool context_is_stopping(const struct context *context)
{
    return context->phase >= PHASE_STOPPING;
}

/* Returns whether the daemon's modules are closed, or are being closed. */
static inline bool context_is_closed(const struct context *context)
{
    return context->phase == PHASE_CLOSED;
}

/* Returns this node's index in table->nodes, or SLOT_NONE. */
static inline int context_own_slot(const struct context *context)
{
    return table_node_by_id(context->table, context->self);
}

/* Returns the member with that id, or NULL if the table has none. */
static inline const struct node *context_find_node(const struct context *context, uint64_t id)
{
    int slot = table_node_by_id(context->table, id);

    return slot == SLOT_NONE ? NULL : &context->table->nodes[slot];
}

/*
 * Returns the name of the node with that id, from the cluster table or, for one of the cluster's initial
 * members, from the configuration. Returns "?" if neither has the id.
 */
const char *context_node_name(const struct context *context, uint64_t id);

/* Returns whether the table assigns the VIP to this node. */
static inline bool context_owns_vip(const struct context *context, const struct vip *vip)
{
    return vip->owner != SLOT_NONE && context->table->nodes[vip->owner].id == context->self;
}

/* Returns the address of the VIP in that slot of the table. */
static inline const struct addr *context_vip_addr(const struct context *context, int slot)
{
    return &context->table->vips[slot].address.addr;
}

/* Returns whether the VIP's address is on an interface of this host. */
static inline bool context_host_has_vip(const struct context *context, const struct vip *vip)
{
    return netlink_has(context->netlink, &vip->address.addr);
}

/* Returns whether the ownership state machine permits this node to hold the VIP at this moment. */
bool context_may_hold(const struct context *context, int slot);

/* Returns the name of an interface that has the address, or "". The name is valid until the loop's next
 * iteration. */
const char *context_find_interface_with_address(const struct context *context, const struct addr *addr);

/* Declares `slot` and `node`, and loops over all members except this node. */
#define FOR_OTHERS(slot, node, context)                                                                      \
    FOR_EACH_NODE(slot, node, (context)->table)                                                              \
        if ((node)->id != (context)->self)

/* Logs that memory is short, and exits. Use it only during startup, when the node holds no VIP. */
[[noreturn]] void daemon_exit_without_memory(void);

/*
 * Allocates zeroed memory for a module. Pages that are never touched use no RAM. The caller frees the memory
 * with free(). If the allocation fails, this calls daemon_exit_without_memory().
 */
void *daemon_alloc(size_t size);

/* Returns the time of CLOCK_BOOTTIME, by which leases are measured. Any thread may call this function. */
time_ns daemon_now(void);

/* Returns daemon_now() in milliseconds. */
uint64_t daemon_now_ms(void);

/* Returns the Unix time in milliseconds. */
int64_t daemon_wall_ms(void);

/* Returns a random number other than 0. */
uint64_t daemon_random(void);

/* Logs that `what` has failed, if `err` is a negative errno. Returns `err`. */
int log_error(enum log_id id, const char *what, int err);

#endif
