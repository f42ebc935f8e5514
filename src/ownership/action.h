#ifndef VIPD_OWNERSHIP_ACTION_H
#define VIPD_OWNERSHIP_ACTION_H

/* What core_step() asks its caller to do. */

#include "base/log.h"
#include "ownership/event.h"

enum action_type
{
    ACT_HEARTBEAT = 1, /* send heartbeat to node `to` */
    ACT_ANSWER,        /* send answer to node `to` */
    ACT_LEASE,         /* lease.end is the new end of the lease for the kernel; 0 closes the gate */
    ACT_ADDR_DEL,      /* remove a VIP's address; report EV_KERNEL */
    ACT_ADDR_ADD,      /* add it, on the link table_link_for() names; report EV_KERNEL */
    ACT_PROBE,         /* ask the link whether another host has the VIP; report EV_PROBE */
    ACT_ANNOUNCE,      /* start the announcements of a held VIP */
    ACT_SILENCE,       /* stop them */
    ACT_DEFEND,        /* announce this one held VIP once: another host has announced it (RFC 5227 2.4) */
    ACT_HOOK,          /* run the VIP's hook of that point, if it is still of use; report EV_HOOK, but not of an after-... */
    ACT_RESET,         /* reset the TCP connections of a VIP that is about to be removed; report EV_RESET */
    ACT_BARRIER,       /* append a Raft barrier; report EV_PROPOSED with token 0 before the next step (L6) */
    ACT_CONFIGURE,     /* give node `to` another place in Raft's configuration; report EV_PROPOSED with token 0 before the next
                        * step */
    ACT_PROPOSE,       /* append `command` to the Raft log; report EV_PROPOSED with the token before the next step */
    ACT_REPLY,         /* answer a client's request */
    ACT_REPORT,        /* send this node's report to the leader `to` (to itself: step EV_REPORT) */
    ACT_ELECT,         /* start an election now, as if the leader `to` had sent TimeoutNow */
    ACT_TRANSFER,      /* hand the leadership to node `to` */
    ACT_ASK_ARBITER,   /* ask the arbiter program that the log names, and take over if it agrees; report EV_ARBITER */
    ACT_SOLICIT,       /* solicit the gateway of the pair, and the addresses and VIPs of node `to`; report EV_PRESENCE */
    ACT_TAKE_OVER,     /* take over under the terms `number`; if that is done, report EV_ARBITER before the next step;
                        * `to` is the other node if it has resigned, and 0 if the gateway has decided */
    ACT_YIELD,         /* another branch wins, which is in the epoch `number`: save the configuration, cut the log, and end */
    ACT_LOG,           /* tell people */
    ACT_LINK_DEADLINE, /* let the kernel pass the VIPs of core_holds_by_link(), and no others, until link.deadline */
    ACT_SUCCESSORS, /* the result of core_outlasts_hang() has changed for some VIP */
    ACT_BEACON,        /* send `beacon.content` in a request for the VIP `beacon.vip` */
    ACT_ECHO,          /* send an echo request to a stateless VIP; report a reply as EV_ECHO */
    ACT_WATCH,         /* watch the kernels of the nodes in the set `number` from now on (echo_schedule.h); report EV_WATCH */
    ACT_EXIT,          /* orderly shutdown is complete */
};

/* Why a VIP is taken or released, for its hooks. */
enum hook_cause
{
    HOOK_MOVED = 0, /* the VIP's last move: its `reason` */
    HOOK_AGAIN,     /* taken: under the same move as before */
    HOOK_LEASE,     /* released: this node lost its right to hold anything */
    HOOK_FOREIGN,   /* released: another host has it */
    HOOK_DRY_RUN,   /* of HOOK_ATTACH: a move to this node is planned, and the program must change nothing yet */
};

enum configure_role
{
    CONFIGURE_STANDBY = 0, /* it gets the log; listed when it is not yet */
    CONFIGURE_VOTER,
    CONFIGURE_NONE, /* taken out */
};

struct action
{
    enum action_type type;
    uint64_t to; /* node id, where one is meant */
    union {
        struct heartbeat heartbeat;
        const struct answer *answer; /* valid until the next step */
        time_ns lease_end;
        uint64_t number;
        uint16_t vip;
        enum configure_role configure;
        struct
        {
            uint16_t vip;
            uint64_t moved;
            uint32_t interval_ms; /* between the frames, and after the last one: then nobody answered */
            bool can_wait; /* for the ARP budget, before the first frame */
        } probe;
        struct
        {
            uint16_t vip;
            struct beacon content;
        } beacon;
        struct
        {
            uint16_t vip;
            enum hook_point point;
            enum hook_cause cause;
            uint64_t moved;
            uint32_t within_ms; /* a before-... is waited for no longer, from now on; others may run for so long; 0: the program of `attach` is to end */
        } hook;
        struct
        {
            uint16_t vip;
            uint64_t moved;
        } reset;
        struct
        {
            time_ns deadline;
            bool have_vips_changed;
        } link;
        struct addr addr; /* ACT_ADDR_DEL */
        struct
        {
            uint64_t token;                /* of the client's request, 0 = the leader's own; the caller answers the
                                            * client with the outcome once the entry is applied */
            const struct command *command; /* valid until the next step */
        } propose;
        struct
        {
            uint64_t token;
            struct outcome outcome;
        } reply;
        struct
        {
            enum log_id id;
            int node, other; /* slots or SLOT_NONE */
            int vip;         /* slot or SLOT_NONE */
            uint64_t value;
        } log;
    };
};

#define ADDR_BATCH 512 /* address operations of one step; the rest follows with EV_CONTINUE */
#define LOGS_MAX 256   /* words of one step; what is more is not said */
#define ACTIONS_MAX (ADDR_BATCH + LOGS_MAX + 2 * NODES_MAX + 64) /* an answer and a heartbeat for each node, and what is one */
#define PROBES_N 3 /* frames of one probe (RFC 5227 2.1.1) */

struct actions
{
    unsigned n, n_logs;
    bool more;        /* step EV_CONTINUE soon */
    time_ns deadline; /* when EV_TIMER is due */
    time_ns latest;   /* The caller may put off that EV_TIMER until this time, to save a wake-up. It is not before `deadline`. */
    struct action list[ACTIONS_MAX];
};

#endif
