#ifndef VIPD_CORE_MESSAGE_H
#define VIPD_CORE_MESSAGE_H

/* The two datagrams of the ownership protocol, decoded. Nodes are named by id (never reused), not by slot. */

#include <stdint.h>

#include "table/vip/early_move.h"
#include "table/limits.h"
#include "table/table.h"

#define LACKS_MAX 16
#define PAUSE_MEMORY_DAYS 3 /* Backups come nightly, and may skip a weekend. */
#define REST_INTERVALS 3 /* from one heartbeat to the next of a node that rests */

/* VIPs by slot of the sender's own table. */
struct lacks
{
    uint16_t n;
    uint16_t vips[LACKS_MAX];
};

/* The VIPs of a node whose units are starting. */
struct unit_starts
{
    struct lacks pending; /* The list is empty if there are too many. */
    struct lacks failing; /* The units are active, but the latest run of an owner check has failed. */
};

#ifndef RELEASE_EXCEPTIONS_MAX
#define RELEASE_EXCEPTIONS_MAX 64
#endif

/* A node has released every VIP that a move up to `index` took from it, except those in the listed slots. */
struct release_set
{
    uint64_t index;
    uint16_t n_exceptions;
    uint16_t exceptions[RELEASE_EXCEPTIONS_MAX];
};

/* What a node says of a VIP: of another one's after it asked it as a client does, of its own what speaks against an answer. */
enum reach
{
    REACH_UNKNOWN = 0,  /* it cannot tell: by that interface nobody answers it */
    REACH_ANSWERED,
    REACH_SILENT,       /* no answer, though the VIP's node has answered before */
    REACH_NO_NEIGHBOUR, /* no host of the subnet says that it has the address */
    REACH_FILTERED,     /* no answer, as ever from that node: a firewall may drop the questions */
    REACH_NO_ROUTE,     /* the owner: its kernel has no route back to who asks */
    REACH_ALONE,        /* the owner: nobody in the subnet answers it */
    REACH_OTHER_MAC,    /* no answer, and the kernel has another hardware address for it than the node's */
    REACH_NO_ARP,       /* the owner: its kernel is set not to answer who asks for the VIP's hardware address */
    REACH_DROPPED,      /* the owner: its kernel drops what comes for it, as the way back is by another interface (rp_filter) */
    REACH_NO_GATEWAY,   /* the owner: its kernel has no route from it to hosts beyond the subnet */
    REACH_ANSWERED_FAR, /* as REACH_ANSWERED, and who asks has a route to hosts beyond the subnet */
    REACH_GATEWAY_SILENT, /* the owner: its gateway to those does not answer, which may be so for all nodes */
    REACH_MUTE,         /* the owner: a firewall there drops its answers */
    REACH_NOT_PASSED,   /* nobody finds it, though its node answers by its own address there */
    REACH_CLOSED,       /* it is found and answers nothing, though its node answers by its own address there */
};
#define REACH_LAST REACH_CLOSED
#define REACHES_MAX 24 /* of one heartbeat; the others follow in the next */

struct reach_item
{
    uint16_t vip;  /* by slot of the sender's own table */
    uint8_t reach; /* enum reach */
};

/* A voter's answer that has nothing to say but `acked`, and goes with its own next heartbeat. */
struct ack
{
    uint64_t run, seq; /* of the heartbeat that is acked; seq 0: none is */
    uint32_t lease_us; /* as in struct answer */
    uint32_t kept_us;  /* how long it has waited for this heartbeat */
    bool is_watching;  /* as in struct answer */
};

/* The connections that a node still serves for stateless VIPs that it does not hold (docs/design/kept-connections.md). */
struct kept_count
{
    uint32_t n_connections;
    uint32_t n_timed_out; /* the connections that the node has reset in its current drain, because drain-timeout had passed */
    bool is_incomplete;   /* The node has a stateless VIP, or has released one and not yet counted its connections. */
};

#define SLOT_SET_BYTES 128
#define SLOT_SET_SLOTS (8u * SLOT_SET_BYTES)

/* A set of VIP slots of the sender's own table, with one bit for each. Zero bytes at the end are left out. */
struct slot_set
{
    uint8_t n_bytes;
    uint8_t bytes[SLOT_SET_BYTES];
};

/* One page of what a node says about the stateless VIPs (holder/stateless/stateless_reports.c). */
struct stateless_report
{
    uint8_t page;              /* The sets begin with the slot `page * SLOT_SET_SLOTS`. */
    struct slot_set held;      /* the VIPs that it holds, by its lease or by the link's decision */
    struct slot_set unfit;     /* the VIPs that it cannot serve, with the rest of their groups */
    uint64_t answering_owners; /* the holders that it does not hear, and that answer it on the link */
    uint64_t lost_owners;      /* the owners whose kernels have stopped replying to its watch */
    bool is_complete;          /* The node knows its table. Otherwise the report is empty. */
    bool is_unrecorded;        /* Its table lacks the present state of its interfaces or required checks. */
    bool is_drained;           /* by its own table */
    bool is_relaxed;           /* The next heartbeat follows only after the relaxed interval. */
    bool is_slow;              /* That interval is the slow one. */
};

/* A report in an ARP request or a neighbour solicitation, for nodes that share only the VIPs' link. */
struct beacon
{
    struct stateless_report report;
    uint64_t applied;
    bool is_leased;
    bool is_bid; /* Each holder on the link is to answer with a beacon. */
};

/* From every node to every voter each interval, and at once when one of applied, released, held, lacks, missing changes; then
 * also to the node that waits for it. */
struct heartbeat
{
    uint64_t from; /* node id */
    uint64_t run;  /* random, new at each start, never 0 */
    uint64_t gen;  /* of the sender's own table */
    uint64_t seq;  /* grows by at least one with each heartbeat of the run */
    uint64_t applied;
    uint64_t released;
    uint64_t held; /* the highest index i <= applied such that all that the sender's table gives it by moves at or
                    * before i, and that its links can carry, is in its kernel and open ... */
    struct lacks lacks; /* ... but for these, which it waits for: earlier owners, hooks, probes. None where there are more */
    uint32_t n_held;       /* VIPs in the kernel, to show */
    uint32_t lease_ms;     /* what is left of its lease */
    bool returns;          /* it has no lease, nothing of a VIP is in its kernel, and no ack of this heartbeat or an earlier one
                            * will give it one: what voters promised it is void (V4) */
    bool rests;            /* it has nothing and is to have nothing, and its next one comes after REST_INTERVALS */
    bool waits;            /* for its kernel, which does not answer a request about addresses yet */
    uint64_t leader;       /* whom it takes for the leader, 0 = nobody */
    uint64_t missing;      /* set of slots of its own table that it has not heard for `suspect` */
    uint64_t checks;       /* the checks_index of its own table ... */
    uint64_t passing;      /* ... and the sets of those checks that pass and fail on it */
    uint64_t failing;
    uint64_t recovered;    /* the failing checks that work again, and wait for the end of their hold-down */
    uint64_t replicas;     /* the failing role checks that say `replica` */
    uint64_t unknown;      /* those that say `unknown` */
    uint32_t writing_ms;   /* age of the oldest write that its Raft waits for; 0 = it waits for none */
    uint32_t slow_ppm;     /* by how much its clock is slewed, the worst of the last few seconds: to show */
    uint32_t fast_ppm;
    uint64_t last_term;    /* of its last log entry on disk */
    uint64_t last_index;
    uint32_t format; /* the highest that it reads */
    uint8_t n_reaches; /* what is new of VIPs that it asked */
    struct reach_item reaches[REACHES_MAX];
    struct delay own_delay;  /* both the longest of the last minute: what delayed it ... */
    struct delay seen_delay; /* ... and another node, as it saw it; slots of its own table */
    struct ack ack;          /* of the receiver's last one */
    uint32_t sync_ms;    /* the shortest of its last three syncs */
    uint16_t disk_error; /* the errno of its last test write, or 0 */
    bool hands_over;     /* It keeps a VIP until the next owner has applied the move, or for a hook or unit (release.c). */
    bool starts_units;   /* One of its VIPs has units that are not active yet. */
    bool restarts;       /* Its daemon is about to be restarted (restart.c). */
    bool has_unreported_errors; /* The table does not show the current errors of its kernel yet (table/kernel_error.h). */
    struct delay pause;  /* the delay because of which it requests a longer lease (lease_request.c) */
    uint64_t unreachable; /* the voters with which it has no connection, or whose replies do not arrive (replies.c) */
    uint64_t claimed_number;  /* the terms of a pair that it may have claimed at the arbiter, or 0 (pair.c) */
    uint64_t takeover_number; /* the terms under which it took over, if that was the last takeover, or 0 */
    struct unit_starts unit_starts; /* the details of `starts_units` */
    struct release_set partial; /* what it has released beyond `released`; the index is 0 if there is nothing */
    uint64_t unconfirmed; /* the checks that have yet to pass after its maintenance command (health.c) */
    uint16_t awaited_service; /* one more than the slot of a service whose resting backend keeps a maintenance waiting; 0 = none */
    uint64_t doubted;     /* the passing checks that have failed a moment ago, and failures that wait for a disk (doubt.c) */
    uint64_t boot_id;     /* a hash of its kernel's boot id, or 0 if it cannot read that */
    uint32_t epoch;       /* the epoch of its table (table/epoch.h) */
    uint32_t timeout_ms;  /* the heartbeat timeout that it requests, or 0 (lease_request.c) */
    struct kept_count kept;
    bool is_returning; /* It does not know yet whether the cluster has gone on without it (roll_call.c). */
    bool awaits_members; /* It takes no VIP until the absent members respond, or ROLL_CALL_NS has passed. */
    bool has_changes;  /* The configuration was changed after the takeover of `takeover_number`. */
    int64_t revised_ms; /* With `takeover_number`, the time of the configuration's last change; or 0 */
    uint64_t link_holdings; /* the stateless VIPs that it holds by the link's decision (stateless_is_in_holdings()) */
    uint64_t stand_in_vips; /* the stateless VIPs that it owns, but leaves to a fitter node, in the same form */
    uint8_t stand_in;       /* one more than the slot of such a node, or 0 */
    uint64_t supporting_standbys; /* the standbys whose acks it has (acking_standbys.h) */
    bool has_unleased_address; /* While a revocation is open (table/vip/kind_change.h): it may have an address that N2 forbids. */
    struct stopped_servers stopped;
    struct stateless_report stateless;
    uint64_t trial_index; /* the earliest move to it that is on trial for its clients (holder/trial.c), or 0 */
};

#define ANSWER_REPORTS_MAX 64

/* What is left of the answering voter's promise to one fenced, not yet cleared node (V3). */
struct promise_report
{
    uint64_t node;
    uint64_t fence;   /* the fence's index in the voter's table */
    uint64_t left_us; /* 0 = run out; rounded up */
};

struct released_report
{
    uint64_t node;
    uint64_t released;
};

/* A voter's answer to one heartbeat. `acked` false: the voter did not promise, and the rest still tells why. */
struct answer
{
    uint64_t from; /* node id of the voter */
    uint64_t to;   /* node id of the heartbeat's sender */
    uint64_t run, gen, seq; /* echoed */
    bool acked;
    uint64_t applied; /* the voter's; one snapshot with the reports */
    uint32_t lease_us; /* how long a lease this ack is good for, since the heartbeat was sent */
    uint32_t epoch; /* the epoch of the voter's table. */
    uint32_t silence_ms; /* how late one of the receiver's last heartbeats came, or 0 (delay.c). */
    bool is_returning;   /* as in struct heartbeat. */
    bool is_watching;    /* The receiver's kernel replies to the voter's watch. */
    uint64_t resigned_number; /* the pair's terms under which the voter has resigned (P6), or 0. */
    uint8_t n_promises;
    struct promise_report promises[ANSWER_REPORTS_MAX];
    uint8_t n_released; /* of the nodes that the receiver waits for (N2, relayed) */
    struct released_report released[ANSWER_REPORTS_MAX];
    uint64_t partial_node; /* the node among these whose `partial` is relayed, or 0. */
    struct release_set partial;
};

#endif
