#ifndef VIPD_OWNERSHIP_EVENT_H
#define VIPD_OWNERSHIP_EVENT_H

/* What core_step() is told. */

#include <stdint.h>

#include "ownership/message.h"
#include "table/command.h"
#include "table/limits.h"
#include "table/table.h"

typedef uint64_t time_ns; /* the node's own clock, CLOCK_BOOTTIME, in nanoseconds */
#define MS 1000000ull

/* How much slower and faster than real time the own clock runs now, beyond the drift that every lease allows for: somebody
 * slews it. Parts per million; both 0 in ordinary times. */
struct slew
{
    uint32_t slow_ppm, fast_ppm;
};
#define SLEW_MAX_PPM 250000 /* no kernel slews by more: beyond it the clock is broken, and the node neither holds nor votes */

enum event_type
{
    EV_TIMER = 1, /* the deadline that the last step returned has come (or any later time) */
    EV_CONTINUE,  /* the last step had more to do */
    EV_HEARTBEAT, /* a heartbeat arrived */
    EV_ANSWER,    /* an answer arrived */
    EV_APPLIED,   /* the table now stands at a later index */
    EV_DISK,      /* progress of Raft on this node: last entry on disk, target of catching up */
    EV_ROLE,      /* Raft's state changed */
    EV_PROPOSED,  /* what became of an ACT_PROPOSE */
    EV_KERNEL,    /* an address of a VIP is now in, or gone from, this node's kernel */
    EV_LINKS,     /* this node's interfaces changed (also once at start) */
    EV_REPORT,    /* a node's report of itself arrived (leader only) */
    EV_REQUEST,   /* a client's change (leader only) */
    EV_FOREIGN,   /* another host claimed a VIP that this node has or is to have (N6), answered a probe, or probes for it */
    EV_PROBE,     /* the probe of a VIP is over */
    EV_BEACON,    /* a beacon has arrived on a VIP's link */
    EV_ECHO,      /* a stateless VIP has replied to ACT_ECHO */
    EV_WATCH,     /* a node of ACT_WATCH has begun or ceased to reply */
    EV_HEALTH,    /* a health check of this node has come to a result */
    EV_REACHED,   /* a node that could not be sent to can be now */
    EV_ASKED,     /* what this node found out about VIPs that it asked as a client does */
    EV_HOOK,      /* a before-take or before-release hook has ended, whatever came of it; or the program of `attach` */
    EV_RESET,     /* the connections of a VIP have been reset, as far as they could be */
    EV_UNITS,     /* the state of the systemd units of a VIP has changed on this node */
    EV_ISOLATION, /* this node has lost both its quorum and the replies of its gateways, or has regained one */
    EV_ARBITER,   /* the result of ACT_ASK_ARBITER, or this node has taken over in another way */
    EV_PRESENCE,  /* the gateway or the other node of a pair has replied to ACT_SOLICIT */
    EV_EPOCH,     /* this node begins a new epoch, or has met another branch of the cluster (enum epoch_news) */
    EV_SHUTDOWN,  /* SIGTERM: give the VIPs away, then ACT_EXIT */
};

enum epoch_news
{
    EPOCH_OWN_TAKEOVER,  /* An administrator takes over on this node. The number is 0 if members are awaited. */
    EPOCH_HIGHER_WINS,   /* A member's hello has shown a winning branch in this higher epoch. */
    EPOCH_MUST_YIELD,    /* This node's log contradicts that of the winning branch, which is in this epoch. */
    EPOCH_LOSES_FOR_NOW, /* The same, but this node may win once it serves (branch_may_win_later()). */
    EPOCH_RIVAL_REFUSED, /* This node has met a node of a losing branch, and has refused it or leads it. */
};

enum raft_role
{
    RAFT_ROLE_FOLLOWER = 0, /* also candidates and non-voters */
    RAFT_ROLE_LEADER,
};

/* What a node says of itself to the leader, over the peer connection. */
struct report
{
    uint64_t node; /* id */
    uint64_t identity;
    uint8_t credential[CREDENTIAL_SIZE]; /* zero = none */
    uint64_t run;
    bool witness;
    bool leaving; /* in orderly shutdown */
    uint8_t n_tracked; /* of those that VIPs track, all */
    struct tracked_link tracked[TRACKED_MAX];
    uint8_t n_neighbors;
    struct neighbor neighbors[NEIGHBORS_MAX];
    char version[VERSION_SIZE];
    uint32_t reads_first, reads_last; /* formats */
    uint8_t n_conflicts; /* of its VIPs, as far as the table has them otherwise */
    struct conflict_item conflicts[CONFLICTS_MAX];
    struct kernel_errors kernel_errors;
    struct node_faults faults;
    uint64_t yielded_ms; /* the Unix time at which the node last gave up its branch, or 0 */
    bool links_full; /* The node has no capacity for further interfaces, and may have left some out. */
    /* The links are the last members, and the entries after n_links have no defined value. */
    uint16_t n_links;
    struct link links[LINK_NAMES_MAX];
};

/* Copies a report without its unused links. An assignment would make all of the large array resident. */
void report_copy(struct report *to, const struct report *from);

struct asked_vip
{
    uint64_t moved; /* the VIP's last move when it was asked */
    struct reach_item item;
};

struct event
{
    enum event_type type;
    time_ns now;
    struct slew slew; /* read no later than `now` */
    time_ns writing_since; /* when the oldest write that Raft waits for was given to the disk; 0 = it waits for none */
    bool waits; /* the kernel has yet to answer a request about its addresses or routes: more of them wait until then */
    bool awaits_fence; /* This process has not attached its packet fence yet (N7). Only EV_LINKS ends that wait. */
    bool has_unreported_errors; /* The table does not show the current errors of this node's kernel yet. */
    bool has_exact_fence;       /* The packet fence ends a lease on time, and does not round it down. */
    bool is_realtime;           /* The host has granted real-time priority to the daemon. */
    bool starts_units;          /* A VIP of this node has units that are not active yet. */
    struct unit_starts unit_starts;
    uint64_t trial_index;       /* as in struct heartbeat */
    uint16_t awaited_service;   /* as in struct heartbeat */
    uint64_t unconnected; /* the voters, by slot, with which this node has no TCP connection */
    bool has_two_voters;  /* Raft's newest configuration has this node and exactly one other voter. */
    int64_t wall_ms;  /* Unix; copied into commands, never compared */
    time_ns phase;    /* since the wall clock passed a multiple of the heartbeats' interval; 0 = not known */
    union {
        const struct heartbeat *heartbeat;
        const struct answer *answer;
        const struct report *report; /* EV_REPORT, EV_LINKS (self) */
        struct
        {
            uint64_t node; /* id */
            uint64_t run;  /* as in its heartbeats */
        } reached;
        struct
        {
            uint64_t last_term, last_index; /* of the last entry on disk */
            uint64_t target; /* index that must be applied before this run is caught up (V2); may shrink */
            bool caught_up;  /* the daemon knows that applied >= target */
            const struct addr *earlier; /* with the first caught_up: VIPs of the table which an earlier run left in the */
            uint32_t n_earlier;         /* kernel, behind its fence (N4); valid during the step */
        } disk;
        struct
        {
            enum raft_role role;
            uint64_t term;
            uint64_t leader; /* node id, 0 = unknown */
        } role;
        struct
        {
            uint64_t token;
            uint64_t index; /* 0: refused, nothing was appended */
        } proposed;
        struct
        {
            struct addr addr;
            bool present;
            bool late;   /* the addition is under way: `present` means that it may be there at any moment. Another one tells the end */
            bool interim; /* With `late`: the VIP already answers, by an interim route. */
            bool failed; /* the addition or removal failed; `present` still tells what the kernel has */
            uint16_t error; /* errno, where the kernel refused the addition; else 0 */
            bool more;   /* another EV_KERNEL follows at once: decide nothing yet */
        } kernel;
        struct
        {
            uint64_t token; /* caller's, returned in ACT_REPLY */
            const struct command *command; /* arrays inside stay valid during the step only */
            bool force;
            bool dry_run;
        } request;
        struct
        {
            struct addr addr;
            uint8_t mac[MAC_SIZE]; /* of the other host */
            bool probes; /* it claims nothing yet, it asks for the VIP before it takes it */
            bool is_reply; /* The claim answers a request, and is no announcement. */
            bool of_mac; /* it uses the VIP's virtual MAC address, whatever its own address is */
            bool has_all; /* it answers for addresses that nobody has, too */
        } foreign;
        struct
        {
            struct addr target;
            uint8_t mac[MAC_SIZE];
            const struct beacon *content; /* valid during the step only */
        } beacon;
        struct addr echo;
        uint64_t replying; /* EV_WATCH: a set of nodes */
        struct
        {
            uint16_t vip;
            uint64_t moved; /* as in the ACT_PROBE */
            bool failed;    /* nothing was asked; else nobody answered (who answers is an EV_FOREIGN) */
        } probe;
        struct
        {
            uint8_t check;    /* slot */
            uint64_t changed; /* of the definition that was looked at */
            bool passed;
            enum role_answer answer; /* what a run that has not passed says, if the check tests a role */
            bool is_denied; /* The server of an HTTP check has answered with an error status. */
            bool is_extra;  /* A refused client has started the run, which does not count towards the verdict. */
            uint64_t return_index; /* maintenance_get_return_index() of this node when the run began */
        } health;
        struct
        {
            uint16_t vip;
            enum hook_point point;
            uint64_t moved; /* as in the ACT_HOOK */
            struct program_result result;
        } hook;
        struct
        {
            uint16_t vip;
            uint64_t moved; /* as in the ACT_RESET */
            bool more;      /* another EV_RESET follows at once: decide nothing yet */
        } reset;
        struct
        {
            uint16_t vip;
            bool have_stopped; /* None of them runs, and none is about to be started. */
            bool have_failed;  /* One of them failed while it should run, and they have not recovered. */
        } units;
        bool is_isolated;
        struct
        {
            const struct asked_vip *list; /* valid until the event was stepped */
            unsigned n;
        } asked;
        struct
        {
            uint64_t number; /* the terms that the arbiter was asked about, or 0 if it was not asked */
            bool has_taken_over;
        } arbiter;
        struct
        {
            bool is_gateway; /* Otherwise the reply is from an address or a VIP of the other node. */
        } presence;
        struct
        {
            enum epoch_news news;
            uint32_t number;
            /* With EPOCH_RIVAL_REFUSED: that member's id, and what it has said of its branch. */
            uint64_t node, takeover_number;
            bool serves;
            bool is_forced; /* With EPOCH_OWN_TAKEOVER: the administrator has overruled signs of life. */
        } epoch;
    };
};

#endif
