#ifndef VIPD_OWNERSHIP_CORE_STATE_H
#define VIPD_OWNERSHIP_CORE_STATE_H

/* The state of a node's deciding part. Volatile: all of it is forgotten by a restart, and docs/reference/safety.md's rules say why that is
 * safe. */

#include "ownership/core.h"
#include "placement/plan.h"
#include "table/vip/last_resort.h"
#include "table/vip/stateless.h"
#include "table/timing.h"

#define NEVER UINT64_MAX
#define SEND_RING 256       /* heartbeats whose send time is remembered for their acks */
#define BIT_WORDS (VIPS_MAX / 64)
#define HEARTBEAT_GAP (2 * MS) /* between two that are sent out of turn */
#define HEARTBEATS_NEWS 10     /* in an interval, at most, that tell of nothing but entries for which nobody waits */

/* What this node heard from another one; from itself for its own slot. */
struct hearing
{
    uint64_t id; /* whom it is about; a reused slot starts anew */
    struct heartbeat last;
    uint64_t released; /* the greatest ever: it stays true */
    uint64_t applied;  /* likewise */
    struct release_set partial; /* what it has released beyond `released` (released.c) */
    uint64_t exception_indexes[RELEASE_EXCEPTIONS_MAX]; /* for each exception, the index that earlier reports gave it */
    time_ns heard;     /* when the last newer heartbeat arrived; 0 = never */
    time_ns since;     /* silence counts from here at the earliest: this node was not listening before */
    bool missed;       /* not heard for `suspect` */
    time_ns missed_at; /* when its current silence was first noticed, or 0; a stall of this node does not end it */
    time_ns unserved;  /* since when all that it said was that it has had no ack of a majority for `suspect`; 0 = it is served */
    time_ns returned;  /* likewise, that it returns the promises (V4) */
    time_ns restart_until; /* the end of the grace period of an announced restart, or 0 */
    struct
    {
        uint64_t held;
        struct lacks lacks;
        time_ns lease_end; /* 0 once a later process has a lease */
    } before_restart; /* from the last heartbeat that announced a restart; no decision on a lease or a release reads it */
    /* These belong to delay.c: */
    bool has_restarted; /* This node has seen more than one of its processes. */
    time_ns replied_to; /* the send time of this node's newest heartbeat to which it has replied */
    time_ns round_trip; /* of that heartbeat */
    uint32_t reported_silence_ms; /* from its last reply */
    uint32_t silence_ms;          /* how late one of its heartbeats came; replies tell it so until `silence_until` */
    time_ns silence_until;
};

#define DELAY_PERIODS_N (PAUSE_MEMORY_DAYS + 1)

/* The longest delay in each of the last periods of some length (lease_request.c). */
struct delay_memory
{
    uint64_t periods[DELAY_PERIODS_N];
    struct delay longest[DELAY_PERIODS_N];
};

/* The first voter's word on what a node has released, beyond what is known: released.c. */
struct relayed
{
    uint64_t node; /* id */
    struct release_set report;
    time_ns since;
    int8_t voter; /* slot */
};

/* A voter's last ack to a node. */
struct supported
{
    uint64_t run, seq; /* run 0: none since this voter's start */
    time_ns before;    /* the end of what was promised before the first of these acks: to another run, or by an earlier one of this voter */
    time_ns since;     /* All acks from this time on went to `run`. */
};

/* When voter v's promise to a fenced node runs out, by v's own report (V3) or, for this node as a voter, its record. */
struct runout
{
    uint64_t fence; /* of which fence; a report about another one counts nothing */
    time_ns at;     /* and slew_wait() later */
};

/* The other host that has the address of a VIP (conflict_watch.c). */
struct conflict_watch
{
    struct conflict found;
    bool is_free;         /* The address need not be probed before it is added. */
    uint8_t n_doubted;    /* the unanswered probes since `seen_at` that a switch may have dropped (rival.c) */
    time_ns seen_at;      /* when the other host last claimed the address */
    time_ns repeats_since; /* when that host began to claim it more often than it can be defended */
    time_ns defend_at;    /* The address is not announced in its defence before this time. */
};

/* The reasons why a VIP does not work on this node (refusal.c). */
struct refusal_watch
{
    struct refusal reported; /* the most important one */
    uint16_t kinds;          /* all of them, as a set of enum refusal_kind */
    uint32_t n_kernel_failures;
    time_ns since;
    time_ns retry_at; /* when the kernel is asked again; 0 = it has not refused */
};

/* The runs of a VIP's attach program on its owner (attach.c). */
struct attach_watch
{
    enum provider_state state;
    bool is_running;
    bool is_routed;      /* The provider sends the VIP here, so the address may be added. */
    uint32_t n_failures; /* in a row */
    time_ns run_at;      /* when the running program counts as lost, or else when the next run is due */
    time_ns attached_at; /* when the program had the provider send the VIP here; 0 = not in this run of the daemon */
    int64_t adopted_ms;  /* the table's `provider_ms` when this node last adopted the table's state */
};

/* What this node knows about a VIP that it owns, since the move that gave it the VIP (tenure.c). */
struct tenure
{
    uint64_t moved; /* the index of that move; 0 = none yet */
    time_ns since;  /* when this node saw it */
    struct conflict_watch conflict;
    struct refusal_watch refusal;
    struct attach_watch attach;
};

/* A dry run of a VIP's attach program that the leader has requested from this node (dry_run.c). */
struct dry_run
{
    uint64_t moved;         /* the VIP's last move */
    time_ns due;            /* when the program is started or, while it runs, given up */
    enum dry_run_step step; /* DRY_RUN_REQUESTED until there is a result */
    uint8_t n_failures;
    bool is_running;
};

/* The stages of a stateless VIP on this node (stateless/stateless_rule.c). */
enum link_stage
{
    LINK_IDLE,     /* The cluster attends to the VIP, or this node is no candidate. */
    LINK_GRACE,    /* The owner is silent, but the leader may yet replace it. */
    LINK_EXCLUDED, /* The interface is down, or a check with `all-failed: release` fails. */
    LINK_WATCHING, /* This node leaves the VIP to another host. */
    LINK_SEEKING,  /* This node asks for the holder, and waits for its turn. */
    LINK_HOLDING,
};

/* What decides between two nodes that want a stateless VIP, the most important first. */
struct link_rank
{
    enum link_fitness fitness;
    bool is_leased;
    uint64_t applied; /* the log index of the node's table */
    uint64_t order;   /* from link_scope_get_order() */
};

/* A frame that has shown a member to hold a stateless VIP. */
struct link_sighting
{
    int node;
    struct link_rank rank;
    time_ns at; /* 0 if there is none */
};

/* A host outside the cluster that has claimed a stateless VIP. */
struct link_stranger
{
    bool is_present;
    bool is_confirmed;    /* It has also answered a beacon. */
    uint8_t n_unanswered; /* the beacons for the VIP since its last claim */
    uint8_t mac[MAC_SIZE];
};

/* What this node knows about a stateless VIP. A time is 0 if its event has not occurred. */
struct link_watch
{
    struct addr addr; /* the address that the other members are about, because slots are reused */
    enum link_stage stage;
    time_ns since; /* the start of the stage; in LINK_HOLDING, the last time at which the VIP was unattended */

    bool is_adopted; /* An earlier process has left the address, and this one has not decided on it yet. */

    int holder; /* the member that was last known to hold the VIP, or SLOT_NONE */
    enum link_fitness holder_fitness;
    time_ns holder_since;
    struct link_sighting sighting;
    struct link_stranger stranger;
    time_ns claimed_at; /* when another host last announced the VIP */

    time_ns asked_at;     /* the first bid in this stage */
    time_ns targeted_at;  /* the last beacon that had the VIP as its target */
    time_ns contested_at; /* since when this node has known that it is not the only holder */
    time_ns defended_at;  /* when it announced the VIP for that reason */
};

/* What the order of succession needs to know about a VIP. The first VIP of a group has it for all of them. */
struct link_order
{
    uint64_t checks;
    uint64_t crowded_nodes; /* These own a VIP that it must be apart from. */
};

/* The beacons of one link (stateless/stateless_requests.c). */
struct link_sender
{
    time_ns sent_at;
    time_ns bid_at; /* the last beacon that was a bid */
    bool is_asked;  /* A member's bid waits for its answer. */
    /* The running scan collects the following members. */
    bool is_bid_due;
    bool is_answer_due;
    bool has_target;
    uint16_t target;
};

/* The echo requests for the VIPs of one holder (stateless/stateless_requests.c). */
struct link_prober
{
    bool is_wanted; /* by the running scan */
    bool is_running;
    uint16_t sample; /* the slot of the VIP that gets the requests */
    uint8_t n_unanswered;
    time_ns next_at;
    time_ns silent_at;     /* when a whole round had had no reply, or 0 */
    time_ns answers_until; /* Until then, the holder counts as serving although it is not heard. */
};

/* What a round of probes of a VIP's owner asks. */
enum round_purpose
{
    ROUND_NONE,
    ROUND_CONFLICT, /* Does a host outside the cluster have the address (N6)? */
    ROUND_RIVAL,    /* Does another branch serve the VIP (N8)? */
    ROUND_NOTICE,   /* The probes show a rival that this node is taking the VIP (N8). */
};

/* What a VIP's owner has asked on the link. Only link_probes.c writes it. */
struct link_record
{
    enum round_purpose purpose; /* of the running round */
    time_ns probe_at;           /* when the next round is due. A running one then counts as lost. */
    time_ns unanswered_at;      /* when the probes last found the address free, or 0 */
};

/* What was heard of a VIP where its last move put it (reach.c). */
struct reach_known
{
    uint64_t moved;                      /* which move; 0 = nothing was heard yet */
    uint64_t answered, failed, filtered, far; /* sets of nodes, by the last word of each */
    uint64_t again;                      /* those that failed, and had failed by the word before */
    uint64_t compared;                   /* those that failed, and are answered by the owner's own address */
    uint64_t closed;                     /* those of `filtered` that are answered by the owner's own address */
    uint64_t probed_while_held;          /* the probers whose last result arrived while the VIP was held */
    uint64_t reached_on;                 /* the node where it was reached last, here or before its last moves; 0 = nobody knows */
    uint8_t why;                         /* enum reach: of the last that failed */
    uint8_t own;                         /* likewise: the owner's own word */
    time_ns silent_since;                /* the leader: it is not reached without a break; 0 = it is, or who knows */
};
#define REACH_QUEUE 256

/* What was measured of one entry of the history (stages.c). */
struct stage
{
    uint64_t number;
    time_ns at; /* when this node applied it */
    uint32_t first_ms, held_ms;
    int16_t vip; /* slot */
    bool open;   /* there is more to come */
};

/* What a take waits for (hook.c). */
struct waiting
{
    uint64_t moved; /* by which move; 0 = none yet */
    time_ns until;
};

/* The stages of a VIP that leaves this node, in their order (release.c). */
enum release_stage
{
    RELEASE_NEXT_OWNER, /* The next owner has yet to apply the move. */
    RELEASE_READY,      /* The hook has yet to be requested. */
    RELEASE_HOOK,       /* The flows of services are copied, and then the before-release hook runs. */
    RELEASE_UNITS,      /* The units stop, and the VIP waits for the rest of its group. */
    RELEASE_RESETS,     /* The connections are reset. */
    RELEASE_REMOVAL,    /* The address is removed. */
};

struct release
{
    uint64_t moved; /* the move that this release is about, or 0 */
    time_ns until;  /* From this time on, the release is in the stage that follows `stage`. */
    enum release_stage stage;
};

/* L1: what moves ask of a node that it has not done yet, and since when it gets nowhere with it. */
struct lag
{
    uint64_t index; /* the first such move */
    uint32_t n_held;
    bool learning;  /* it had yet to hear of that */
    bool excused;   /* It had a reason for the lag when the leader last checked. */
    time_ns more;   /* it may take longer: it asks for what it lacks first, or runs hooks */
    time_ns told;   /* the move was made, or the node got on, then */
    time_ns since;  /* it has not got on */
};

/* Each folder writes only the members under its heading; tests/layers checks that. core.c, which
 * initialises the state and stores what events bring, may write all of them. */
struct core
{
    /* ---------------------------------------------------------------- Written by core.c and shutdown.c */

    const struct table *table;
    uint64_t self, run;
    int slot; /* of self in the table, or SLOT_NONE */
    time_ns started, last_now;
    int64_t wall_ms;
    time_ns phase;
    uint64_t seen_changed; /* table->changed at the last look */
    int nodes_end;         /* no node of the table has had a slot from here on, nor a VIP one of a word of bits from `words` on */
    unsigned words;
    bool caught_up;
    bool has_stored_table; /* `table` is the one of core_use_stored_table(). */
    uint64_t start_index; /* the last entry that was on this node's disk at its start; valid once `caught_up` is set */
    bool voted; /* it is a voter, by the table at the last look */
    uint64_t waiters[NODES_MAX]; /* [prev]: owners of VIPs whose last move took them from it */
    uint64_t parted;             /* nodes that a VIP was taken from, for another one or for none */
    uint64_t owners;             /* nodes that the table gives a VIP */
    uint64_t wanted[NODES_MAX];  /* [prev]: the greatest `moved` that its `released` must reach for them */
    uint64_t moved;              /* the last move of a VIP to this node or from it */
    time_ns deadline;            /* of the last whole step */
    time_ns latest;              /* That deadline with its slack. The event loop is late only after this time. */
    bool more;                   /* of the last whole step */

    uint64_t boot_id; /* core_set_boot_id() */
    struct kept_count kept; /* core_set_kept_count() */
    uint64_t trial_index;                                  /* from the last event */
    bool is_isolated;                                      /* EV_ISOLATION */

    struct /* shutdown.c */
    {
        bool has_begun, exited;
        time_ns since;
        time_ns by;
        uint32_t n_leaving; /* the least that it has had since */
        time_ns idle_since; /* shutting down: since when nothing is left to give away */
    } shutdown;

    /* ---------------------------------------------------------------- Written by every folder */

    struct /* Work that one part requests from another. The part that does the work clears the flag. */
    {
        bool vips; /* The holder is to look at every VIP again. */
        bool defence; /* The holder is to defend the VIPs in agent.claimed. */
        bool heartbeat; /* A heartbeat is to be sent out of turn. */
        bool ack; /* The next heartbeat is to be sent now, because it carries the ack for a short lease. */
        bool plan; /* The leader is to plan again. */
        bool settling; /* Something that can settle a move has changed. */
    } due;

    /* ---------------------------------------------------------------- Written by lease/ */

    struct hearing hearing[NODES_MAX];
    struct relayed relayed[NODES_MAX];
    struct relayed relayed_partial[NODES_MAX];
    struct runout runout[NODES_MAX][NODES_MAX]; /* [fenced][voter] */
    time_ns restart_announced; /* when this run announced its restart, or 0 (restart.c) */
    time_ns restart_cancelled; /* the send time of the last heartbeat before a restart was cancelled, or 0 */
    struct answer answer; /* of this step */
    struct answer pushed[NODES_MAX];

    struct /* lease.c */
    {
        time_ns sent[SEND_RING]; /* by seq */
        time_ns acked[NODES_MAX]; /* send time of the newest heartbeat of this run that the voter acked ... */
        time_ns granted[NODES_MAX]; /* ... and the lease that this ack is good for */
        time_ns kept; /* how long the voter kept the ack that came last */
        time_ns end; /* N1 */
        time_ns supported; /* the newest send time that a majority has acked */
        time_ns supported_until; /* as `end`, had the clock not been slewed: whether there is a majority */
        bool leased; /* it has had a lease since it last returned promises */
        bool returned; /* V4: it says that it has no lease, and asks for none before a majority answers */
        uint64_t returned_seq; /* acks of heartbeats up to it count nothing ... */
        uint64_t answered; /* ... and these voters have answered later ones */
        time_ns foreign; /* N6: no gate before a majority acked a heartbeat sent after this; 0 = none */
        bool is_claimed_by_member; /* One of the claims behind `foreign` may have come from a member. */
    } lease;

    struct /* pair_lease.c */
    {
        uint64_t number;    /* the pair's terms under which this run has had a lease from both nodes, or 0 */
        time_ns resumes_at; /* After a long pause, the node's own ack is not enough before this time. */
    } pair_lease;

    struct /* voter.c */
    {
        time_ns promised[NODES_MAX]; /* and slew_wait() longer */
        struct supported supported[NODES_MAX];
        struct ack owed[NODES_MAX]; /* to other voters, with this node's next heartbeat ... */
        time_ns owed_since[NODES_MAX];
        uint64_t fences_told; /* table->changed up to which waiting owners were told of fences */
        uint64_t acking_standbys; /* from acking_standbys_find(), at the last change of the table */
    } voter;

    struct /* replies.c */
    {
        uint64_t voters;               /* of the table, at the last step */
        time_ns replied_at[NODES_MAX]; /* when each voter last replied to a heartbeat */
        uint64_t unreachable;          /* for the next heartbeat */
    } replies;

    struct /* slew.c */
    {
        uint32_t slow_ppm[2], fast_ppm[2]; /* the worst since `turn_at` was set, and of the time before that */
        time_ns turn_at;
        enum log_id told; /* 0 = nothing yet */
    } slew;

    struct /* pace.c */
    {
        uint64_t index;     /* of the last change that this run knows of */
        time_ns lenient_by; /* who has yet to learn of it is promised as long as before, until then */
        time_ns brisk_by;   /* heartbeats keep the shorter interval until then */
        bool may_relax;     /* No VIP's failover waits for a lease that is shorter than half a second. */
        bool may_slow_down; /* No VIP's failover waits for a lease at all. */
        time_ns relax_changed_at;
        time_ns relax_at; /* This node's heartbeats stay brisk until then. */
        int watcher;      /* the voter that has last reported that it watches this node */
        time_ns watched_until;
    } pace;

    struct /* delay.c */
    {
        struct delay own[2], seen[2]; /* the longest since the last turn, and of the time before that */
        time_ns turn_at;
        time_ns round_trip; /* of the newest heartbeat to which a majority has replied */
        time_ns lag;        /* how late the event loop has been in all since that reply */
        time_ns measured_from; /* Replies to earlier heartbeats say nothing about the network. */
        time_ns outages[2]; /* when the last two delays ended that were taken for failures, the later one first */
        time_ns awake; /* this node stood still until then: it says nothing of others who seemed to be silent */
    } delays;

    struct /* lease_request.c */
    {
        struct delay_memory delays, pauses;
        bool is_patient;      /* A needless move of this node's VIPs would be costly. */
        bool has_exact_fence; /* from the last event */
        bool is_realtime;     /* from the last event */
    } request;

    struct /* disk.c */
    {
        time_ns writing_since; /* 0 = nothing is being written */
        uint32_t sync_ms;      /* as in struct heartbeat */
        uint16_t error;
        bool late;             /* as told to people and in heartbeats */
    } disk;

    struct /* epoch.c */
    {
        uint32_t applied;        /* the table's epoch when the table was last examined */
        uint32_t begun_alone;    /* the epoch that this process has begun while all other members were off, or 0 */
        time_ns outdated_until;  /* A member has recently reported a higher epoch. */
    } epoch;

    /* ---------------------------------------------------------------- Written by holder/ */

    struct /* agent.c, report.c, tenure.c */
    {
        time_ns gate;                /* what the kernel was told */
        bool running;                /* lease is running: for the log */
        time_ns lease_ended_at;      /* 0 while the lease is running, and before the first one */
        uint64_t adopted[VIPS_MAX];  /* by VIP slot: the move under which an earlier run held it; 0 = none */
        time_ns adopt_by;            /* what an earlier run left is kept until then (N4); 0 = not */
        uint64_t present[BIT_WORDS]; /* VIP slots whose address is in the kernel, or may be there at any moment: */
        uint64_t late[BIT_WORDS];    /* ... its addition is under way */
        uint64_t interim[BIT_WORDS]; /* These VIPs are `late`, but answer by an interim route and are announced. */
        uint32_t n_interim;
        bool waits;                  /* as the last event had it */
        bool awaits_fence;           /* The node has applied its log, but has not attached its packet fence yet (N7). */
        bool has_unreported_errors;  /* from the last event */
        uint64_t failed[BIT_WORDS];  /* additions that failed, tried again at retry_at */
        uint64_t silent[BIT_WORDS];  /* present, but this run has not announced it */
        struct addr where[VIPS_MAX]; /* the address that `present` is about: slots may be reused */
        bool strays;                 /* ... and some are: a slot's address is another one in the table */
        uint32_t n_present;
        time_ns retry_at;
        bool results; /* of address operations, that no whole step has seen */
        time_ns results_at; /* what follows from results: not before */
        int next_to_add;    /* the VIP slot at which the last batch of additions was full, or 0 */
        bool breath;        /* the loop is to turn once before the next operations */
        time_ns look_at; /* at every VIP again: not before */
        uint64_t released, held;
        struct lacks lacks;
        struct report report;
        bool has_report;
        time_ns report_at; /* when to send it again unless the table has it */
        uint64_t claimed[BIT_WORDS]; /* VIP slots that another host has announced, to be defended when the gate is open again */
        struct tenure tenures[VIPS_MAX];
        uint64_t watched[BIT_WORDS]; /* VIP slots that tenure.c has to look after */
        uint32_t n_watched, n_defended;
        bool obstacles_differ; /* from the table's, as far as was looked */
        time_ns watch_at;      /* to look after them again: not before */
        time_ns defend_at; /* of those that are claimed the next one may be announced */
        time_ns told_at;   /* of hosts that are no conflict: not before */
        uint8_t n_told;    /* conflicts in the last report */
        struct conflict_item told_conflicts[CONFLICTS_MAX];
    } agent;

    struct /* release.c */
    {
        struct release of[VIPS_MAX];
        uint64_t delayed[BIT_WORDS]; /* VIP slots that wait for their next owner, flows, hook, units or group */
        uint64_t overflow;           /* the first move whose delayed VIPs a report cannot list, or NEVER */
        time_ns due;                 /* the first end of a stage, or NEVER */
        bool awaits_next_owner;
        bool is_preparing; /* A VIP waits for its before-release hook or its units. */
        bool forwards;     /* core_forwards() */
    } release;

    struct /* roll_call.c */
    {
        bool is_waiting;      /* This node waits for the absent members (N8). */
        bool waits_with_all;  /* The wait also delays the VIPs that can be probed. */
        bool is_confirmed;    /* This node is not returning. */
        bool is_certain;      /* No other branch can exist, so the confirmation does not lapse. */
        bool has_joined_running_branch; /* The first member that responded was confirmed, and this node was not. */
        bool has_taken_over;  /* An administrator has taken over here, and this node is not confirmed yet. */
        bool is_forced;       /* That takeover had --force. */
        bool has_inherited_lease; /* The adopted addresses were held without a gap, and need no probe. */
        bool has_removed;     /* The table has lost a member at some time. */
        uint32_t epoch;       /* the table's epoch that these members are about */
        uint32_t epoch_before_takeover; /* valid with `has_taken_over` */
        uint64_t responded;   /* the members, by slot, that accept this node */
        uint64_t required_id; /* the member for which the wait has no time limit, or 0 */
        time_ns ends_at;      /* of the wait; 0 until the network is up */
        time_ns lapses_at;    /* when the confirmation ends if this node has no lease */
        int claimant;         /* the last member that has claimed a VIP before it had responded (rival.c) */
        time_ns claimed_at;   /* when it did so, or 0 */
        uint16_t samples[LINKS_MAX]; /* the VIP that was probed last on each link of this node (rival_sample.c) */
        time_ns backlog_until; /* Until then, datagrams may be from before a pause, and confirm nothing. */
        time_ns serving_since;       /* since when the branch has served, or last had a rival; or 0 */
        time_ns inherited_lease_end; /* from roll_call_inherit_lease() */
    } roll_call;

    struct /* stateless/stateless_scope.c, stateless_scan.c and stateless_decision.c */
    {
        uint64_t governed[BIT_WORDS]; /* the VIP slots that the link may decide */
        uint64_t early[BIT_WORDS];    /* those that may fail over before their owner's lease ends */
        uint32_t n_governed;
        unsigned n_pages;        /* of a report about the governed VIPs */
        uint64_t servers;        /* the nodes that are no witnesses */
        uint64_t nodes;          /* the owners and previous owners of the governed VIPs */
        uint64_t early_successors; /* the nodes that can take a VIP early */
        uint64_t early_owners;   /* the owners of `early` */
        uint64_t covered_owners; /* those that own no other governed VIP */
        bool has_vip_without_owner;
        uint16_t first_of_group[GROUPS_MAX];
        uint16_t group_preferences[GROUPS_MAX][NODES_MAX]; /* the greatest of any VIP in the group */
        uint16_t group_failing_ports[GROUPS_MAX][NODES_MAX]; /* the sum over its VIPs */

        uint64_t granted[BIT_WORDS]; /* the VIP slots in the stage LINK_HOLDING */
        uint32_t n_granted;
        uint32_t n_active;        /* the number of VIPs that are not in the stage LINK_IDLE */
        uint64_t holdings;        /* `granted`, as in struct heartbeat */
        uint64_t stand_in_vips;   /* as in struct heartbeat, from the last scan */
        uint8_t stand_in;         /* likewise */
        bool have_grants_changed; /* The daemon has yet to learn of a change of `granted`. */
        time_ns deadline;         /* the end of the kernel's permission for the granted VIPs, or 0 */
        time_ns leased_since;     /* since when a majority has renewed this node's lease, or 0 */

        bool has_news;      /* The next scan does not wait for its interval. */
        time_ns scanned_at;
        time_ns busy_until; /* Until then, the VIPs are scanned even if all of them are attended. */
        struct link_watch watches[VIPS_MAX];
        struct link_order orders[VIPS_MAX];
    } link;

    struct /* stateless/stateless_reports.c */
    {
        uint64_t held[NODES_MAX][BIT_WORDS];  /* the pages of each other node's report, put together */
        uint64_t unfit[NODES_MAX][BIT_WORDS]; /* likewise, and also for this node */
        uint64_t heard;                       /* the nodes whose heartbeats have a report, and are not overdue */
        bool is_unrecorded;                   /* as in struct stateless_report */
        bool is_outdated;                     /* This node's fitness may have changed. */
        uint64_t passing, failing;            /* the checks that it rests on */
        time_ns survey_at;                    /* the earliest time for its next update */
        time_ns fitness_changed_at;
    } link_reports;

    struct /* stateless/stateless_watch.c */
    {
        uint64_t owners;         /* the nodes that this one watches */
        uint64_t replying;       /* those of them whose kernels reply */
        uint64_t lost;           /* the nodes that have stopped replying since their last heartbeat */
        uint64_t lost_by_others; /* those that another watcher has reported so */
        time_ns replied_at[NODES_MAX]; /* when each lost node has last replied */
        time_ns choose_at;       /* when `owners` is chosen again, or 0 */
    } watch;

    struct /* stateless/stateless_requests.c */
    {
        struct link_sender senders[LINKS_MAX];     /* by the index in agent.report */
        struct link_prober probers[NODES_MAX + 1]; /* by the holder's slot; the last one is for unknown holders */
        uint64_t answering;                        /* the nodes whose `answers_until` has not passed */
        bool is_busy;                              /* Some prober is running, or some node is answering. */
    } link_requests;

    struct /* link_probes.c */
    {
        struct link_record records[VIPS_MAX];
        bool is_paced; /* The caller lets probes wait for the ARP budget (probe_pace.h). */
    } probes;

    struct /* second_holders.c */
    {
        uint64_t due[BIT_WORDS]; /* the VIPs that have yet to be announced */
        bool has_due;
        time_ns suspected_at; /* when another node was last suspected of holding this node's VIPs, or 0 */
        time_ns heard_at[NODES_MAX]; /* when each node's last heartbeat arrived, of whatever epoch */
        uint64_t applied;            /* the log index up to which admissions have been handled */
    } second_holders;

    struct /* successor.c */
    {
        uint64_t lacking[BIT_WORDS]; /* the held stateless VIPs that no other node could take over */
        time_ns seen_until[NODES_MAX]; /* until when a member's frame on a VIP's link shows that it runs */
        time_ns scan_at;
        uint32_t n_present; /* the agent's value at the last scan */
    } successor;

    struct /* hook.c */
    {
        struct waiting taking[VIPS_MAX];
        uint64_t taken[BIT_WORDS];   /* VIP slots whose after-take was asked for, and whose after-release was not */
        uint64_t taken_by[VIPS_MAX]; /* under which move it was last taken */
        time_ns due;                 /* the first `until`; NEVER = nothing waits */
    } hook;

    struct /* hook_repeat.c */
    {
        uint64_t vips[BIT_WORDS]; /* the VIPs that have had a second holder since their hooks were repeated */
        time_ns recorded_at;      /* when a second holder was last noticed */
        time_ns scan_at;          /* 0 if `vips` is empty */
    } hook_repeat;

    struct /* dry_run.c */
    {
        struct dry_run runs[VIPS_MAX];
        uint64_t active[BIT_WORDS]; /* the VIP slots whose element of `runs` is in use */
        uint32_t n_active;
    } dry_run;

    struct /* units.c */
    {
        uint64_t stopped[BIT_WORDS]; /* VIP slots whose units are known not to run on this node */
        bool are_starting;           /* from the last event */
        struct unit_starts starts;   /* likewise */
    } units;

    struct /* health.c */
    {
        struct damping checks[CHECKS_MAX];
        uint64_t changed[CHECKS_MAX]; /* the definition that each is about, and that itself */
        struct check_spec specs[CHECKS_MAX];
        uint64_t running;             /* set of checks that this node runs */
        uint64_t passing, failing;
        uint64_t replicas, unknown;       /* as in struct heartbeat */
        uint64_t return_index;            /* maintenance_get_return_index() of this node */
        uint8_t fresh_passes[CHECKS_MAX]; /* consecutive successful runs that began under return_index */
        uint16_t awaited_service; /* as in struct heartbeat */
        struct stopped_servers stopped;
    } health;

    struct /* doubt.c */
    {
        time_ns until[CHECKS_MAX];    /* This node doubts a check that has recovered until then. */
    } doubt;

    /* ---------------------------------------------------------------- Written by pair/ */

    struct /* pair_takeover.c, resignation.c, split_brain.c */
    {
        bool has_two_voters;       /* from the last event */
        bool has_seen_first_terms; /* This run has caught up, and has looked at the terms of that time. */
        uint64_t number;           /* the terms that the following fields are about */

        uint64_t claimed_number; /* the last terms that this node may have claimed at an arbiter program */
        time_ns claimed_at;      /* when the last query of the program ended, or 0 */
        uint64_t taken_number;   /* the last terms under which this run took over */
        bool is_asking;          /* An ACT_ASK_ARBITER has had no result yet. */
        time_ns ask_at;          /* the earliest time for the next one */

        /* A round of solicitations is identified by the time at which it was sent. */
        time_ns solicited_at; /* the last round, or 0 while the other node acks heartbeats */
        time_ns solicit_at;   /* the earliest time for the next round */
        time_ns credited_at;  /* the round from which the gateway's next reply extends the lease */
        time_ns gateway_lease_from, gateway_lease_length;
        time_ns gateway_replied_to;
        time_ns peer_replied_to;
        time_ns absent_since; /* the first of the consecutive rounds to which only the gateway replied, or 0 */

        uint64_t resigned_number;      /* the last terms under which this run has resigned (P6) */
        time_ns resignation_valid_at;  /* The resignation is reported from this time on. */
        uint64_t peer_resigned_number; /* the terms under which the other node has just reported its resignation, or 0 */
        time_ns peer_resigned_after;   /* the send time of the heartbeat which that report answered */
        uint64_t accepted_number;      /* the last terms under which this run has accepted a resignation */

        uint64_t parted_run;         /* the run of the last heartbeat that showed no competing takeover, or 0 */
        uint64_t split_brain_number; /* the terms under which both nodes took over, or 0 */
        time_ns yield_at;            /* when the loser of a split brain ends, or 0 */
        bool awaits_winner;          /* The loser has yet to see that the winner goes on serving. */
        time_ns announce_at;         /* the earliest time for the winner to announce its VIPs again */
        uint32_t winning_epoch; /* the epoch of the branch to which this node yields */
        time_ns losing_since, lost_at; /* the first and the last of a series of EPOCH_LOSES_FOR_NOW, or 0 */
    } pair;

    /* ---------------------------------------------------------------- Written by leader/ */

    struct /* leader.c */
    {
        enum raft_role role;
        uint64_t term, leader; /* as Raft has it */
        uint64_t own;          /* index of the last entry that this leader proposed by its own judgement */
        uint64_t barrier;      /* index of its first entry, 0 = not appended yet (L6) */
        time_ns try_at;        /* after a refused proposal: not before */
        time_ns calm_at; /* no evening out before */
        bool rebalances; /* whether the planner was last allowed to even out */
        bool uneven;     /* ... though there is something to even out */
        time_ns awaited_by; /* a VIP that nobody has waits until then for a node that it prefers; 0 = none does */
        uint64_t purged; /* table->changed when tombstones were last looked at */
        uint64_t usable; /* at the last plan */
        time_ns usable_since[NODES_MAX]; /* without a break, as long as this one leads */
        struct /* fitness.c */
        {
            struct fitness of[VIPS_MAX][NODES_MAX]; /* rows of VIPs for which it matters; others are never touched */
            uint64_t could[VIPS_MAX];               /* nodes that could hold each of these, as of the last look */
            uint64_t known[BIT_WORDS];              /* ... at them */
            uint64_t seen, usable;                  /* table->changed and who was usable then */
            uint64_t unsteady;                      /* nodes that have been held down */
        } fit;
        bool fresh;      /* it has judged nothing yet */
        bool told;       /* history knows that this one leads */
        time_ns homes_until; /* VIPs go back where they were before the start; 0 = this run has not led yet */
        time_ns homes_at;    /* looked at again then */
        uint64_t awaited;    /* nodes that they go back to */
        int8_t homes[VIPS_MAX];
        time_ns ripe_at; /* a plan may then draw a VIP back; 0 = nothing is waiting */
        uint64_t unsettled[BIT_WORDS];
        uint64_t any_unsettled;
        time_ns look_at; /* at every VIP again: not before */
        struct lag unreleased[NODES_MAX]; /* index NEVER = nothing */
        struct lag lacking[NODES_MAX];    /* since 0 = it holds what it could */
        struct
        {
            uint32_t n;
            time_ns last;
        } flaps[NODES_MAX];
        time_ns transfer_at;       /* the earliest time for a transfer of the leadership, in any term */
        time_ns transfer_retry_at; /* the earliest time for another attempt in this term, or 0 */
        time_ns lost_since[NODES_MAX]; /* a voter that is not admitted or not heard; 0 = it is well */
        time_ns departure_since; /* since when a voter's departure has needed a change of the voters, or 0 */
        time_ns promotion_due_at; /* when a promotion stops waiting for the standby's acks, or 0 */
        time_ns roster_at;   /* no change of members or voters before */
        time_ns awake_at;    /* likewise, since it last stood still: by then who is gone is missed again */
        bool configuring;    /* what is proposed is a configuration */
        int heir;            /* the voter whom a deaf leader last handed over to */
        time_ns led_since;   /* by the present leader, as far as this node knows */
        uint64_t led;        /* nodes that have led since this run began */
        time_ns elect_at;    /* not before */
        bool restarted;      /* the leader's process has ended, and another one runs there: nobody leads */
        struct /* maintenance.c; by this leader's own clock */
        {
            uint64_t changed; /* table->maintenance.changed that these three are about */
            time_ns since;
            time_ns healthy;  /* the node under maintenance, without a break; 0 = it is not */
            time_ns refused;  /* the next turn would be unsafe; 0 = not */
            uint64_t beat;
            time_ns beat_at;  /* this leader saw that sign of life of the runner */
            time_ns look_at;  /* not before */
        } maintenance;
        struct move planned[VIPS_MAX]; /* the rest of a plan, of which the last entry made a part; as long as nothing else changes */
        uint32_t n_planned, portion;   /* ... and how many go at a time */
        time_ns announced_at; /* when `announce.rate` lets the last planned moves have been announced (move_pace.c) */
        time_ns planned_by; /* new owners are waited for until then; 0 = there is no rest */
        struct move moves[VIPS_MAX];
        struct conflict_item conflicts[CONFLICTS_MAX];
        struct command command;
        struct plan_scratch scratch;
        time_ns disk_leave_at; /* whether VIPs can leave a dead disk is not asked before */
        uint64_t timing_learned; /* every member has learned of this change of the timing ... */
        time_ns timing_learned_at; /* ... since then */
        uint64_t doubts[NODES_MAX]; /* the set of checks that each node doubts */
        struct stopped_servers stopped[NODES_MAX]; /* as each node reports them */
        struct link_holdings link_holdings;
        bool has_led;                          /* This node has led since another one last did. */
        uint64_t absent_owners;                /* the owners of stateless VIPs that are silent or fenced */
        uint64_t served_in_absence[BIT_WORDS]; /* the VIP slots that they still serve */
        uint64_t extended_run[NODES_MAX]; /* the run of each node for whose restart this node has proposed a longer lease */
    } lead;

    struct /* dry_run_requests.c; from the last plan */
    {
        bool defers_moves;
        int next_node; /* the node that `next_steps` are about */
        uint32_t n_next_steps;
        struct conflict_item next_steps[CONFLICTS_MAX];
    } dry_run_requests;

    struct /* pauses.c */
    {
        uint64_t clock_ms;    /* the table's pause clock, as this node has seen it last */
        time_ns seen_at;      /* when this node first saw that reading */
        uint64_t scanned;     /* table->changed at the last search for pauses */
        uint64_t next_end_ms; /* the end of the next pause that was found then, or 0 */
    } pauses;

    struct /* unit_trials.c */
    {
        time_ns scan_at;
        uint64_t idle_index; /* the last log entry with which a scan has found nothing to watch */
        struct trial
        {
            uint64_t moved;        /* the move that is on trial (table/vip/fallback.h) */
            time_ns running_since; /* 0 while the VIP's units do not run */
        } vips[VIPS_MAX];
    } unit_trials;

    struct unit_failures /* unit_failures.c */
    {
        uint64_t term;      /* the leader's term in which the rest was observed */
        uint64_t nodes;     /* the nodes on which the VIP's units had failed at the last scan */
        time_ns failed_at;  /* when the last of them was added */
        time_ns expired_at; /* when such failures last expired, or 0 */
        uint8_t n_relapses; /* the number of expiries in a row that were followed by a failure */
    } unit_failures[VIPS_MAX];

    struct /* reach.c */
    {
        struct asked_vip queue[REACH_QUEUE]; /* for the next heartbeats, a ring */
        unsigned head, n;
        struct reach_known known[VIPS_MAX];
        bool silence;                           /* somebody has said something other than that he has an answer, or the leader still follows that */
        uint64_t seen;                          /* these four: the leader; table->changed when it last looked */
        time_ns look_at;                        /* not before */
        time_ns shunned[VIPS_MAX];              /* since when the VIP keeps off nodes where it was not reached; 0 = it does not */
        time_ns offered[VIPS_MAX];              /* since when it may go back there ... */
        uint64_t offered_to[VIPS_MAX];          /* ... to these nodes ... */
        uint16_t relapses[VIPS_MAX];            /* ... and how often that was too soon */
        struct reached_item items[REACHED_MAX];
    } reach;

    /* ---------------------------------------------------------------- Written by beat/ */

    struct /* beat.c */
    {
        uint64_t seq;
        uint64_t last_term, last_index;
        uint64_t missing; /* the nodes whose heartbeats have stopped */
        struct heartbeat told; /* as last sent */
        time_ns rested_at; /* the last one that said that it rests */
        time_ns slow_at; /* the last one that announced the slow interval */
        time_ns unhurried_at; /* the last one that did not request a short lease */
        time_ns rests_since; /* the first of those since then that say so; 0: the last did not */
        time_ns next_at; /* next heartbeat in turn */
        time_ns slack; /* by how much that one may follow later than an interval after the last */
        time_ns last_at;
    } beat;

    /* ---------------------------------------------------------------- Written by view/ */

    struct /* stages.c */
    {
        uint64_t seen, open; /* numbers: the next entry that is new; the first of which more may be learned */
        time_ns look_at;     /* not before */
        time_ns fenced_at[NODES_MAX];
        struct stage ring[HISTORY_MAX];
    } stages;
};

static inline bool bit_get(const uint64_t *bits, unsigned i)
{
    return bitset_test(bits, (int)i);
}
static inline void bit_put(uint64_t *bits, unsigned i, bool on)
{
    bitset_assign(bits, (int)i, on);
}

/* Each VIP whose bit is set in `word`, which is evaluated for each `w`: 64 of them at a time. `break` leaves only those. */
#define FOR_VIP_BITS(vip, core, word) \
    for (unsigned w = 0, vip; w < (core)->words; w++) \
        for (uint64_t bits = (word); bits != 0 && ((vip) = w * 64 + (unsigned)bits_pop_lowest(&bits), true);)
#define FOR_MEMBERS_OF(slot, item, core) FOR_SLOTS(slot, const struct node *item, item, (core)->table->nodes, (core)->nodes_end)

/* Looking at every VIP is put off so far that it takes a small part of the time, however many there are. */
static inline time_ns look_again(const struct table *table, time_ns now)
{
    return table->vips_end < 512 ? now : now + (time_ns)table->vips_end * 200;
}
static inline bool in_set(uint64_t set, int slot)
{
    return slot >= 0 && (set >> slot & 1);
}

#endif
