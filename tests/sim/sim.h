#ifndef VIPD_SIM_SIM_H
#define VIPD_SIM_SIM_H

/* A cluster of the product's own core and consensus in one thread, on a clock, a network, disks and kernels that are
 * the simulator's. See README.md. True time is in nanoseconds; each node has a clock of its own. */

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "ownership/core.h"
#include "ownership/holder/stateless/echo_schedule.h"
#include "io/raft/replica.h"
#include "table/branch.h"
#include "wire/heartbeat.h"

#define SIM_NODES 7
#define ADDRS 20      /* addresses that may become VIPs */
#define ADDRS_MAX 100 /* the same with --many-vips */
#define VIP_SLOTS 64  /* The VIPs of ADDRS addresses have lower slots than this. */
#define CLIENTS_N 2
#define SWITCH_FRAMES_PER_S 15
#define US 1000ull
#define INBOX_MAX 2048
#define INBOX_NET_MAX 256 /* messages that wait for a node that does not run; more are lost */
#define QUEUE_MAX 512
#define JOBS_MAX 2048 /* more than consensus leaves under way */
#define INDEX_MAX 60000
#define FAULTS_MAX 4096
#define SESSIONS 3
#define FAULTY_BYTES 16384 /* of a datagram or a report */
#define IDS_MAX 256      /* that a cluster gives out */

__extension__ typedef unsigned __int128 address_set;
#define ADDRESS_BIT(address) ((address_set)1 << (address))

/* ------------------------------------------------------------------ chance */

struct chance
{
    uint64_t state;
};
uint64_t chance_next(struct chance *c);
uint64_t chance_below(struct chance *c, uint64_t n);                 /* 0 .. n - 1 */
uint64_t chance_span(struct chance *c, uint64_t from, uint64_t to);  /* both included */
bool chance_permille(struct chance *c, unsigned permille);

/* ------------------------------------------------------------------ faults */

enum fault_kind
{
    FAULT_CRASH = 0, /* the process is killed; the kernel keeps what it has */
    FAULT_REBOOT,    /* the host goes down: the kernel's state is lost, too */
    FAULT_LEAVE,     /* SIGTERM, and a start later */
    FAULT_STALL,     /* the process is stopped for a while; the kernel goes on */
    FAULT_CRASH_ALL,
    FAULT_STALL_ALL,
    FAULT_CUT,       /* one direction of one pair, datagrams, Raft's frames or both */
    FAULT_ISOLATE,   /* a node: what it sends, what it should hear, or both */
    FAULT_PARTITION, /* the nodes of a set from the others, one way or both */
    FAULT_LOSS,      /* a share of all messages is lost */
    FAULT_DELAY,     /* messages of one direction are late, and so out of order */
    FAULT_REPEAT,    /* messages come twice, and old ones come again */
    FAULT_CLOCK,     /* a clock runs faster or slower, within the drift */
    FAULT_DISK_SLOW,
    FAULT_DISK_FAIL,
    FAULT_REMOVE,    /* somebody removes an address of a VIP */
    FAULT_KERNEL,    /* the kernel refuses additions or removals for a while */
    FAULT_LINK,      /* the interface is down for a while */
    FAULT_FORGE,     /* somebody announces a VIP who should not */
    FAULT_STRANGER,  /* another host has a VIP's address for a while */
    FAULT_AMBUSH,    /* waits for something to become of a node: ambush.c */
    FAULT_WIPE,      /* a disk is emptied; with the host's kernel, or without */
    FAULT_SLEW,      /* somebody slews clocks, some ahead and some back, by more than the drift; the nodes can know */
    FAULT_KINDS_N,
};

/* When in its work the fault hits a node. */
enum fault_moment
{
    MOMENT_NOW = 0,
    MOMENT_BEFORE_ACTION, /* between two actions of one step; `arg` is the kind of the next, 0 = any */
    MOMENT_BEFORE_STEP,   /* an event waits: after what caused it, before the core is stepped */
    MOMENT_WRITTEN,       /* something is on disk, and the process has not been told */
    MOMENT_START,         /* while it starts */
    MOMENTS_N,
};

/* What an ambush waits for, and what it then does around the node. */
enum trigger
{
    TRIGGER_FENCE = 0, /* the leader proposes to fence the node */
    TRIGGER_ADMIT,     /* ... to admit it */
    TRIGGER_MOVE,      /* ... to move a VIP to it */
    TRIGGER_LEAD,      /* it was elected */
    TRIGGER_START,
    TRIGGER_CAUGHT_UP, /* since its start */
    TRIGGER_PROMOTE,   /* the leader proposes another voter, which the node is not ... */
    TRIGGER_DEMOTE,    /* ... or a voter less */
    TRIGGER_ACK,       /* as a voter it has just acked another one's heartbeat */
    TRIGGERS_N,
};
enum deed
{
    DEED_MUTE = 0,     /* its datagrams reach nobody */
    DEED_DEAF,         /* no datagrams reach it */
    DEED_BLIND,        /* no frames of Raft reach it */
    DEED_CRASH_VOTERS, /* the others but the leader are killed, and soon started again */
    DEED_CRASH_LEADER,
    DEED_CRASH,
    DEED_STALL,
    DEED_REPLAY,       /* what was sent to its earlier runs arrives again */
    DEED_REFUSE,       /* its kernel removes nothing */
    DEED_UNHEARD,      /* the leader alone does not hear it, until it fences it */
    DEED_SPLIT,        /* it and as many as make a majority of the voters of its table are cut off from all others */
    DEED_LATCH,        /* it is stopped before it tells its kernel of a lease, and killed behind that */
    DEED_LAG,          /* datagrams reach it about a lease late */
    DEEDS_N,
};
#define STAGES 3
struct sim_stage
{
    enum trigger trigger;
    unsigned deeds; /* a set; none = there is no such stage */
};

struct fault
{
    enum fault_kind kind;
    uint64_t at;       /* true time */
    uint64_t for_ns;   /* how long it lasts */
    int node, other;   /* other: of a pair; FAULT_CRASH and the like: -2 whoever leads, -3 whoever holds most */
    enum fault_moment moment;
    unsigned arg;      /* of the moment, or of the kind: channels, directions, a set, permille, ppm, an address */
    unsigned arg2;
    struct sim_stage stages[STAGES]; /* of an ambush */
};

struct schedule
{
    unsigned n;
    struct fault list[FAULTS_MAX];
};

/* A host outside of the cluster that has the address. */
struct stranger
{
    uint64_t until, number;
};

#define AMBUSHES 3
struct ambush
{
    const struct fault *fault;
    uint64_t until, patience;
    int stage, node;
};

/* ------------------------------------------------------------------ a node */

struct sim_record
{
    uint64_t term;
    enum consensus_entry_type type;
    void *data;
    size_t len;
};

/* What a data directory keeps besides Raft's state. It outlasts the deletion of the log. */
struct sim_store
{
    uint64_t cluster_id;
    uint64_t members[SIM_NODES]; /* by host, the ids in the last table, or 0 */
    uint64_t excluded_by;        /* the member whose refusal last stopped this node, or 0 */
    uint32_t abandoned_epoch;
};

struct sim_disk
{
    uint64_t term, vote, first;
    size_t n, size;
    struct sim_record *records;
    struct consensus_snapshot snapshot; /* index 0 = none */
    struct sim_store store;
};

struct sim_address
{
    bool present;
    uint64_t valid_until; /* own clock */
    uint64_t number;      /* of the addition: an expiry is about one */
};

struct sim_kernel
{
    struct sim_address addresses[ADDRS_MAX];
    bool fence;         /* attached */
    address_set fenced; /* the set of VIPs that the fence knows */
    uint64_t lease_end; /* own clock */
    uint32_t lease_epoch; /* the epoch in which that lease was granted */
    address_set by_link;    /* the VIPs that pass until `link_deadline`, too */
    uint64_t link_deadline; /* own clock */
    uint64_t echo_token;    /* the run whose fence is attached */
    bool link_up;
    uint64_t inherited_lease_end; /* The daemon stores it with the boot id, so it ends with the kernel. */
};

enum input_kind
{
    INPUT_DATAGRAM = 1,
    INPUT_FRAME,   /* Raft's */
    INPUT_REPORT,  /* a node's report over the peer connection */
    INPUT_WRITTEN, /* a disk job is done */
    INPUT_ADDRESS, /* netlink tells of an address */
    INPUT_LINKS,
    INPUT_ARP,     /* somebody announced an address; with `status`, in reply to a request */
    INPUT_PROBE,   /* another node probes an address */
    INPUT_BEACON,
    INPUT_ECHO,    /* an address has replied to an echo request */
    INPUT_HELLO,
    INPUT_REQUEST, /* a client */
    INPUT_READ,    /* one that reads; `request`: the index that it knows of, after `status` takeovers */
    INPUT_TERM,    /* SIGTERM */
    INPUT_REACHED, /* there is a connection to a peer */
    INPUT_LOST,    /* and none any more */
    INPUT_TAKEOVER, /* an administrator's takeover (takeovers.c) */
    INPUT_PAIR,    /* a reply of an arbiter, or a person's command (pair.c) */
    INPUT_GONE,    /* a member says that this node is none any more */
};

struct input
{
    enum input_kind kind;
    int from;
    uint64_t from_id, to_id; /* as the sender knew them */
    uint64_t from_run, to_run; /* with --takeovers: the two processes whose session carries it */
    int address, session;
    uint64_t request;
    size_t len;
    void *data;
    struct consensus_job *job;
    int status;
};

struct event_ring
{
    struct event list[QUEUE_MAX];
    unsigned head, n;
};

struct announcing
{
    bool on;
    unsigned left;
    uint64_t at; /* own clock */
    int address;
};

enum start_phase
{
    START_FLUSH = 0,
    START_LINKS,
    START_RAFT,
    STARTED,
};

/* io/net/conflict_probes.c's part of a probe. */
struct probing
{
    bool on, sent;
    int left, address;
    uint64_t at, interval, moved; /* at: own clock */
};

/* A hook, or a reset of connections, that is at work. */
enum hooking_kind
{
    HOOKING_TAKE = 0,
    HOOKING_RELEASE,
    HOOKING_RESET,
};
#define HOOKING_KINDS_N 3
struct hooking
{
    uint64_t at, moved; /* at: own clock, when it ends; 0 = never */
};

/* N6, as the simulator follows it: foreign.c. */
enum shut
{
    SHUT_NOT = 0,
    SHUT_NEXT, /* by the end of this step's actions */
    SHUT,
};
#define SENT_KEPT 256 /* heartbeats */

struct call /* a client's change that was proposed here */
{
    uint64_t token, request, index;
    int session;
};

struct sim_watch
{
    struct echo_schedule schedule;
    uint64_t reply_at[NODES_MAX]; /* when the next reply of the owner in that slot arrives, or 0 */
};

struct sim_node
{
    int slot;      /* the host: not its slot in a table */
    char name[NAME_SIZE];
    uint64_t id, identity; /* id 0: no member; its disk is empty */
    bool was_member; /* of its table, in this run */
    bool gone;       /* it ends because it was removed */
    bool uses_stored_table; /* The core has the table of the whole log (stateless.c). */
    bool yields;     /* It ends because its branch has lost, and then applies `cut` to its disk. */
    struct replica_cut cut;
    uint32_t winning_epoch;
    bool out;        /* at the beginning it is no member */
    bool founder_witness;
    bool is_off; /* The host has lost power, and has not started yet. */
    enum node_role role;
    struct sim_disk disk;
    struct sim_kernel kernel;

    uint64_t own_base, true_base; /* the clock */
    int32_t ppm;
    int32_t slew, slew_told, slew_seen; /* ppm; the node is told before it begins, and sees it before that (node.c) */

    bool disk_fails;
    bool has_failed_server, should_drain; /* with --clients */
    bool has_closed_firewall;             /* likewise: the host drops all IP packets, but not ARP */
    struct beacon beacon;                 /* of the last EV_BEACON */
    bool fence_refused;     /* with --survival */
    uint16_t disk_error;    /* with --survival: the errno of its test writes */
    uint64_t disk_ns;       /* of a write, at most */
    uint64_t sync_ns;       /* with --slow-disks: each write takes 80 to 100 % of this */
    uint64_t syncs_ns[3];   /* what the last writes of this run took, the newest first */
    uint64_t write_began;
    unsigned jobs_begun;    /* with --slow-disks: the jobs of the write under way */
    unsigned add_fails, del_fails; /* permille */

    /* the process */
    bool alive, stopping, leaving;
    bool lost; /* in the calm at the end it stays away, in one way or another */
    unsigned epoch;
    uint64_t run;
    uint64_t started_at;
    enum start_phase phase;
    uint64_t stalled_until, step_at; /* step_at: own clock, when the actions at hand were decided */
    struct table *table;
    struct core *core;
    struct consensus *consensus;
    struct actions *actions;
    unsigned next_action;
    struct event_ring urgent, queue;
    bool applied_queued;
    unsigned idle_steps;
    bool pumping; /* an input is taken only when nothing is left to do */
    struct report report, told; /* own; another node's, what an event points to */
    struct datagram_message *datagram; /* likewise */
    struct command command;
    struct vip_spec spec;
    struct move move;
    struct replica replica;
    bool found_proposed, started_raft, has_verdicts_due;
    uint64_t fenced_changed;
    address_set vips_told; /* addresses of VIPs that the core knows of */
    address_set adopted; /* addresses that an earlier run left behind its fence, which is in force still */
    uint64_t adopt_due;
    bool attached; /* this run's fence is in force */
    bool awaits_fence;      /* With --slow-kernel, this run has not attached its fence yet. */
    uint64_t attach_due;    /* when it will have done so, by its own clock; UINT64_MAX if it has not begun */
    uint64_t own_lease_end; /* the lease in this run's fence, attached or not */
    uint64_t core_due, renew_due; /* own clock, ns */
    struct announcing announcing[VIPS_MAX];
    int about_to_announce; /* VIP slot whose may-hold has been asked, or -1 */
    struct probing probing[VIPS_MAX];
    struct sim_watch watch;
    struct hooking hooking[VIPS_MAX][HOOKING_KINDS_N];
    uint64_t asked[VIPS_MAX], kept[VIPS_MAX]; /* by which move: nobody answered; owned before it started */
    enum shut shut;
    uint64_t shut_since; /* own clock */
    uint64_t shut_acked; /* voters that acked what was sent since */
    uint64_t sent_at[SENT_KEPT];
    uint64_t flying[ADDRS_MAX]; /* when an addition under way is done, 0 = none */
    struct { uint64_t at; struct datagram_message *datagram; } checked; /* V1_ATOMIC broken: acked at that time */
    struct call calls[16];
    uint64_t tokens;
    bool disk_hangs; /* nothing is written any more, and nothing fails */
    struct consensus_job *jobs[JOBS_MAX];
    unsigned jobs_n;
    bool job_due;
    struct input inbox[INBOX_MAX];
    unsigned inbox_head, inbox_n;
    uint64_t run_at, run_ticket;
    uint64_t start_at; /* 0 = none planned */

    struct fault *armed; /* waits for its moment */
    uint64_t armed_until;
};

/* ------------------------------------------------------------------ the world */

struct message_stats
{
    uint64_t sent, lost, repeated, late, overflowed;
};

struct sim_stats
{
    uint64_t faults[FAULT_KINDS_N], fault_total, armed_hits, sprung;
    uint64_t steps, turns, events, sim_ns;
    uint64_t joined, removed, voter_changes, installed;
    uint64_t restarts, elections, fences, clears, admits, moves, snapshots, changes, changes_refused, changes_lost;
    uint64_t turns_seen, maintained; /* entries with a node under maintenance; maintenances that went to their end */
    uint64_t unreached; /* VIPs that were found to be out of reach where they were */
    uint64_t announcements, reads, takeovers;
    uint64_t suspended, continued; /* with --units */
    uint64_t competing, yields, stops, repairs, excused; /* with --takeovers */
    uint64_t held_ns_worst, even_ns_worst;
    uint64_t held_seed, even_seed;
    struct message_stats messages;
};

enum violation
{
    VIOLATION_NONE = 0,
    VIOLATION_SAFETY,
    VIOLATION_FOREIGN, /* N6: another host is not taken as it should be */
    VIOLATION_LIVENESS,
    VIOLATION_BUG, /* an abort in the product */
};

struct timer;
struct due
{
    uint64_t at, number;
    uint32_t slot;
};

struct world
{
    uint64_t now, seed, number;
    uint64_t hash;
    bool trace;
    bool broken; /* some rule is */
    bool all_live; /* a fence is a false alarm */
    struct due *heap;
    struct timer *timers;
    uint32_t *free; /* of `timers`: the slots from heap_n on */
    size_t heap_n, heap_size;
    struct chance net, disk, work, client, keeper, prober, reader, liar, slow;
    bool slow_disks, survival, voters; /* the file of that name runs the seed */
    bool scripted, script_done; /* one of them does, and has finished */
    bool clients;   /* Stateless VIPs are judged as their clients do (clients.c). */
    bool stateless; /* some VIPs are stateless (stateless.c) */
    bool kinds;     /* VIPs change their kind (kinds.c) */
    bool takeovers; /* hosts are switched off, and an administrator takes over (takeovers.c) */
    bool pair;        /* two nodes with an arbiter (pair.c) */
    bool slow_kernel; /* it keeps some additions waiting, and delays the attaching of the fence */
    bool maintenance; /* somebody maintains the nodes (keeper.c) */
    bool answers;     /* what clients are told is one history (reader.c) */
    bool units;       /* each exclusive VIP has a unit (units.c) */
    bool reach;       /* nodes ask each other's VIPs (prober.c) */

    int faulty;        /* the host that tells wrong things (faulty.c), or -1 ... */
    bool faulty_votes; /* ... and nothing else fails */
    bool faulty_elects; /* it votes for every candidate: all that is judged is that nobody ends or hangs */

    int n; /* hosts */
    int n_addresses; /* ADDRS, except with --clients */
    bool roster; /* members and voters change */
    bool is_patient; /* It begins with `min-lease: patient`. */
    bool automatic; /* the cluster begins with `timing: auto` */
    bool stalls;    /* hosts stall regularly (stalls.c) */
    bool pace;   /* the timing changes */
    int8_t host_of[IDS_MAX]; /* + 1; 0: the id's disk is gone, or never was */
    bool claimed[IDS_MAX];
    struct sim_node nodes[SIM_NODES];
    struct timing timing;
    uint64_t unit; /* suspect, in ns: the measure of faults */

    uint8_t cut[SIM_NODES][SIM_NODES]; /* count of cuts by channel: see net.c */
    uint8_t cut_raft[SIM_NODES][SIM_NODES];
    uint64_t cut_since[SIM_NODES][SIM_NODES]; /* of cut_raft */
    unsigned apart;    /* These hosts reach no other nodes, although they may share the VIPs' link with them. */
    unsigned off_link; /* These hosts have a link of their own for the VIPs. */
    unsigned loss, repeat; /* permille */
    uint64_t late[SIM_NODES][SIM_NODES];
    uint64_t stream_until[SIM_NODES][SIM_NODES]; /* all_live: when the connection's last message arrives */
    struct stranger strangers[ADDRS];
    bool calm;
    uint64_t calm_since, forged_at, forged_after;
    struct schedule *schedule;
    struct ambush ambushes[AMBUSHES];
    unsigned ambush_at;
    int unheard[SIM_NODES]; /* by which leader, + 1 */
    uint64_t lag[SIM_NODES]; /* datagrams to it are so much later */
    unsigned split; /* a set of hosts; 0 = none */
    struct fault latches[SIM_NODES];

    uint64_t digests[INDEX_MAX];
    uint64_t newest; /* highest index applied anywhere */

    enum violation violation;
    char what[400];
    struct sim_stats *stats;
};

extern struct world world;
extern const char *const FAULT_NAMES[FAULT_KINDS_N];
extern const char *const MOMENT_NAMES[MOMENTS_N];
extern const char *const TRIGGER_NAMES[TRIGGERS_N];
extern const char *const DEED_NAMES[DEEDS_N];

/* hooks.c */
bool hooks_there(void);
void hooks_of(int address, struct vip_spec *spec);
void hooks_ask(struct sim_node *node, const struct action *action);
bool hooks_due(struct sim_node *node, uint64_t own);
uint64_t hooks_next(const struct sim_node *node, uint64_t own); /* no later than `own` */

/* world.c */
enum timer_kind
{
    TIMER_RUN = 1, /* a node takes a turn */
    TIMER_MESSAGE,
    TIMER_DISK,
    TIMER_EXPIRE,  /* of an address */
    TIMER_FAULT,
    TIMER_FAULT_END,
    TIMER_SESSION,
    TIMER_START,
    TIMER_AMBUSH,
    TIMER_AMBUSH_END,
    TIMER_STRANGER,
    TIMER_MEMBER,
    TIMER_PROBER,
    TIMER_READER,
    TIMER_RESTART,
    TIMER_SCRIPT,
    TIMER_PAIR,
    TIMER_TAKEOVER,
    TIMER_HELLO,
    TIMER_STATELESS,
    TIMER_KINDS,
    TIMER_VERDICTS,
};
struct timer
{
    uint64_t at, number;
    enum timer_kind kind;
    int node;
    unsigned epoch;
    uint64_t a, b;
    struct input input;
};
void world_open(uint64_t seed, uint64_t luck, bool trace, struct sim_stats *stats);
void world_close(void);
struct timer *world_at(uint64_t at, enum timer_kind kind, int node);
bool world_take(struct timer *ret);
void world_note(const char *text, int node, uint64_t a, uint64_t b); /* into the hash, and printed when traced */
void world_say(int node, const char *format, ...) PRINTF(2, 3);       /* printed when traced */
void world_violated(enum violation kind, const char *format, ...) PRINTF(2, 3);
uint64_t clock_own(const struct sim_node *node);
uint64_t clock_true(const struct sim_node *node, uint64_t own); /* the first moment at which the clock shows it */
void clock_rate(struct sim_node *node, int32_t ppm);
void clock_slewed(struct sim_node *node, int32_t ppm);

/* address pool */
struct addr address_of(int i);
int address_index(const struct addr *addr); /* -1: none of the pool */

/* net.c: channel bits */
#define CHANNEL_DATAGRAMS 1u
#define CHANNEL_FRAMES 2u
void net_send(int from, int to, enum input_kind kind, const void *data, size_t len);
void net_announce(int from, int address); /* -1: a stranger */
void net_claim(int from, int to, int address); /* to one node alone */
bool net_is_link_open(int host, int other); /* Returns whether ARP passes in both directions. */
bool net_carries_frames(int host, int other); /* in both directions */
void net_probe(int from, int to, int address);
void net_beacon(int from, int to, int address, const struct beacon *beacon);
void net_echo_reply(int to, int address);
uint64_t net_time_round_trip(int from, int to); /* when the reply to a watcher's echo arrives; 0 = it is lost */

/* watch.c */
void watch_set_owners(struct sim_node *node, uint64_t owners);
uint64_t watch_get_due_time(const struct sim_node *node); /* own clock */
bool watch_run_due_timer(struct sim_node *node);
void net_cut(int from, int to, unsigned channels, bool on);
void net_open(void);
void net_started(int to);  /* what was sent to it so far was sent to an earlier run; some of it arrives only now */
void net_keep(int from, int to, const void *data, size_t len); /* ... and this more often than chance has it */
void net_replay(int to);   /* ... and comes again */
void net_connect(int host); /* it has started: connections with those that it reaches */

/* disk.c */
void disk_open(struct sim_disk *disk, const struct consensus_server *servers, unsigned n);
void disk_close(struct sim_disk *disk); /* empty from then on */
void disk_write(struct sim_disk *disk, const struct consensus_job *job);
uint64_t disk_last(const struct sim_disk *disk);
void disk_job(struct sim_node *node, struct consensus_job *job);
void disk_timer(struct sim_node *node);
void disk_crash(struct sim_node *node);
/* Returns the shortest of the last three syncs, as the daemon's store measures it. */
uint32_t disk_sync_ms(const struct sim_node *node);

/* units.c */
void units_start_mode(void);
void units_poll(const struct sim_node *node); /* Call it when the daemon has processed its events. */
void units_handle_daemon_exit(const struct sim_node *node);
void units_handle_power_loss(const struct sim_node *node);

/* restarts.c */
void restarts_start_mode(void);
void restarts_handle_timer(int host); /* host -1: the next announcement */

/* verdicts.c */
void verdicts_start_mode(void);
void verdicts_handle_timer(void);
void verdicts_poll(struct sim_node *node); /* Call it in the daemon's turn. */

/* kinds.c */
void kinds_start_mode(void);
void kinds_handle_timer(void);
/* Returns whether two hosts may hold the address now. */
bool kinds_is_address_shared(int address);
/* Handles the table of the first node that has applied an entry. */
void kinds_handle_new_entry(const struct table *table);

/* stateless.c */
bool stateless_has_address(int address);
/* Returns the table by which the node's core names VIPs. */
const struct table *stateless_get_vip_table(const struct sim_node *node);
void stateless_use_stored_table_if_due(struct sim_node *node);
void stateless_return_to_live_table(struct sim_node *node);
bool stateless_begin_final_test(void);
void stateless_handle_timer(void);

/* clients.c */
struct clients_options
{
    bool is_on, limits_arp, fails_servers, has_many_vips, fails_over_fast;
    unsigned blows; /* a set of indexes in BLOWS, or 0 for all */
};
void clients_start_mode(const struct clients_options *options);
void clients_handle_timer(void);
void clients_adjust_settings(struct settings *settings);
bool clients_is_stateless(int address);
const char *clients_describe_phase(void);
void clients_print_outages(void);

/* segment.c */
void segment_open(void);
void segment_limit_arp(void);
bool segment_connects(int client, int host);
void segment_send_announcement(int host, int address);
/* `beacon` is NULL for a plain probe. */
void segment_send_probe(int host, int address, const struct beacon *beacon);
/* Lets the switch answer ARP requests from a cache, or drop echo requests, until segment_repair(). */
void segment_cache_arp(void);
void segment_drop_pings(void);
void segment_filter_ports(void);
void segment_repair(void);
bool segment_passes_pings(void);
/* Returns the host that answers the client's packet to the address, or SLOT_NONE. */
int segment_send_to_vip(int client, int address);

/* sender.c */
void sender_open(struct sim_node *node);
void sender_close(const struct sim_node *node);
/* Executes an action that announces or probes a VIP. Returns false for all other actions. */
bool sender_execute(struct sim_node *node, const struct action *action);
uint64_t sender_get_due_time(const struct sim_node *node); /* by the node's clock, or UINT64_MAX */
bool sender_run_due_timer(struct sim_node *node);          /* Returns whether one was due. */

/* takeovers.c */
void takeovers_start_mode(void);
void takeovers_handle_timer(void);
/* After the faults, takes over on `host` from a daemon that only hangs. */
void takeovers_force(int host, int hung);
void takeovers_handle_input(struct sim_node *node);
bool takeovers_keeps_off(int host);
bool takeovers_is_in_newest_epoch(const struct sim_node *node);
bool takeovers_is_in_progress(void);

/* repairs.c */
bool repairs_is_one_cluster(char why[200]);
void repairs_wipe_stranded_nodes(void);
int repairs_find_host_to_take_over(void); /* Returns -1 unless a wiped disk has ended the quorum. */

/* rivals.c */
void rivals_start_mode(void);
void rivals_check_reach(void); /* Call it regularly, and whenever a hello is sent. */
bool rivals_are_out_of_reach(void);
void rivals_record_unanswered_probe(const struct sim_node *node, int address);
/* Returns whether both hosts may hold the address, because the assumptions about returning hosts were not met. */
bool rivals_may_both_hold(int host, int other, int address);
/* Checks that the node may lose its VIPs to the branch `other`. */
void rivals_check_defeat(const struct sim_node *node, const struct branch *own, const struct branch *other);

/* hello.c */
void hello_start_mode(void);
void hello_handle_timer(void);
void hello_dial_members(struct sim_node *node);
void hello_receive(struct sim_node *node, const struct input *input);
void hello_on_role_changed(const struct sim_node *node, uint64_t term, uint64_t leader_id);
void hello_end_process(const struct sim_node *node);
void hello_store_members(struct sim_node *node, const struct table *table);
uint64_t hello_get_peer_run(int host, int peer); /* Returns the process with which it has a session, or 0. */
bool hello_accepts_input(const struct sim_node *node, const struct input *input);
bool hello_lists(int host, int other); /* Returns whether `host` dials and believes `other`. */

/* yield.c */
/* Returns the table of the node's whole log. It is valid until the next call. */
const struct table *yield_replay_log(const struct sim_node *node);
const struct table *yield_get_stored_table(const struct sim_node *node); /* like fsm_get_stored_table() */
void yield_to_branch(struct sim_node *node, uint32_t winning_epoch);
void yield_at_start(struct sim_node *node);
void yield_cut_disk(struct sim_node *node); /* Call it when the process has ended in order. */

/* pair.c */
void pair_start_mode(void);
const char *pair_get_first_arbiter(void);
void pair_add_gateway(struct link *link);
void pair_ask_arbiter(struct sim_node *node);
void pair_solicit(struct sim_node *node, uint64_t peer_id);
void pair_take_over(struct sim_node *node, uint64_t number);
void pair_handle_input(struct sim_node *node, const struct input *input);
void pair_handle_timer(const struct timer *timer);
bool pair_begin_final_test(void); /* Returns false if the seed has none. The test sets world.script_done. */

/* script.c */
void script_reset_state(void);
/* Sends the command to the leader, unless an earlier request may still be under way. */
void script_send_command(const struct sim_node *leader, const struct command *command, struct chance *chance);
void script_add_vip(const struct sim_node *leader, int address, uint64_t nodes, struct chance *chance); /* nodes 0: any */
int script_find_holder(int address); /* Returns the host that holds the address, or -1. */

/* stalls.c */
void stalls_start_mode(uint64_t seconds);
void stalls_handle_timer(void);
bool stalls_are_patient(void); /* whether the cluster has `min-lease: patient` */
void stalls_check_lost_lease(int host);

/* survival.c */
void survival_start_mode(void);
void survival_handle_timer(void);
uint64_t survival_get_unconnected_nodes(const struct sim_node *node); /* Returns the nodes with which it has no connection. */

/* hung_disk.c */
void hung_disk_begin(int host);
void hung_disk_poll(void);
void hung_disk_record_resignation(void);

/* voters.c */
void voters_start_mode(void);
void voters_handle_timer(void);
void voters_check_lost_lease(int host);

/* slow_disks.c */
void slow_disks_start_mode(void);
void slow_disks_handle_timer(void);
/* Reports a violation if the host is fenced though it was not killed. */
void slow_disks_check_fenced_node_was_killed(int host);

/* kernel.c */
bool kernel_holds(const struct sim_node *node, int address);
int kernel_add(struct sim_node *node, int address, bool chance_to_fail);
int kernel_del(struct sim_node *node, int address, bool chance_to_fail);
void kernel_renew(struct sim_node *node, int address);
void kernel_expire(struct sim_node *node, int address, uint64_t number);
void kernel_removed(struct sim_node *node, int address); /* by somebody else */
void kernel_lease(struct sim_node *node, uint64_t end);
void kernel_set_link_deadline(struct sim_node *node, uint64_t deadline);
void kernel_set(struct sim_node *node, address_set fenced);
void kernel_attach(struct sim_node *node);
bool kernel_flush_one(struct sim_node *node);
void kernel_adopt_attach(struct sim_node *node);
void kernel_finish_attaching(struct sim_node *node); /* Call it when attach_due has come. */
void kernel_adopt_late(struct sim_node *node); /* not caught up in time */
void kernel_adopt_take(struct sim_node *node, struct event *event);
void kernel_detach_if_released(struct sim_node *node);
void kernel_reboot(struct sim_node *node);
void kernel_sent(struct sim_node *node, int address); /* an announcement comes to the egress */
void kernel_table_changed(struct sim_node *node);
void kernel_release_all_vips(struct sim_node *node);
void kernel_carry_out(struct sim_node *node); /* additions that are under way */

/* node.c: the process; fsm.c: its half towards the consensus; act.c: its actions */
void node_open(struct sim_node *node, int slot);
void node_close(struct sim_node *node);
void node_start(struct sim_node *node);
void node_crash(struct sim_node *node);
void node_stop(struct sim_node *node); /* in order, VIPs released first */
void node_input(struct sim_node *node, struct input *input); /* owns input->data */
void node_wake(struct sim_node *node, uint64_t at);
void node_turn(struct sim_node *node);
void node_event(struct sim_node *node, const struct event *event);
void node_result(struct sim_node *node, const struct event *event);
bool node_leads(const struct sim_node *node);
extern const struct consensus_ops FSM_OPS;
void fsm_start(struct sim_node *node);
void fsm_progress(struct sim_node *node);
void fsm_found(struct sim_node *node);
struct endpoint fsm_endpoint(int host);
void fsm_configure(struct sim_node *node, uint64_t id, enum configure_role role);
unsigned act_execute(struct sim_node *node, const struct action *action);
void act_defend(struct sim_node *node, int vip);
void act_links(struct sim_node *node);
bool act_waits(const struct sim_node *node); /* its kernel keeps an addition waiting */

/* client.c */
void client_open(void);
void client_timer(int session);
void client_request(struct sim_node *node, const struct input *input);
void client_proposed(struct sim_node *node, uint64_t token, uint64_t index);
void client_outcome(struct sim_node *node, uint64_t token, const struct outcome *outcome);
void client_applied(struct sim_node *node, uint64_t index, uint64_t request, const struct outcome *outcome);
void client_role(struct sim_node *node);
bool client_keeps_rules(void);  /* groups, apart-from and preferences stay in force to the end */
bool client_calm(void);         /* the final changes are through */
void client_forget_changes(void); /* A takeover may lose what was acknowledged until now. */
void client_check(const struct table *table); /* acknowledged changes survive */

/* keeper.c: session SESSIONS of the clients */
void keeper_open(void);
bool keeper_fill(struct sim_node *node, struct maintenance_command *c);
void keeper_check(const struct sim_node *node); /* what its node has just applied */
bool keeper_over(void); /* calm: nothing is under way any more */

/* reader.c */
void reader_start_mode(void);
/* Forgets the changes after the log index `applied`, which a takeover may lose. */
void reader_begin_epoch(uint64_t applied);
void reader_send_read(void);
void reader_handle_read(struct sim_node *node, const struct input *input);
void reader_confirm_round(struct sim_node *node, uint64_t round);
void reader_reply_to_pending_reads(struct sim_node *node); /* whether something can be answered now */
void reader_check_applied_request(const struct sim_node *node, uint64_t index, uint64_t request, const struct outcome *outcome);
void reader_check_change_reply(const struct sim_node *node, uint64_t request, const struct outcome *outcome);

/* faulty.c */
void faulty_choose_member(void);
bool faulty_member_became_voter(void);
bool faulty_should_grant_vote(const void *frame, size_t len); /* it is its answer to a candidate */
size_t faulty_falsify_message(int from, enum input_kind kind, const void *data, size_t len, uint8_t ret[FAULTY_BYTES]); /* what it says instead */

/* prober.c */
void prober_start_mode(void);
void prober_run_probes(void);
void prober_check_unreachable_vips(const struct sim_node *node); /* what its node has just applied */
void prober_update_link_isolation(const struct sim_node *node, struct link *link); /* whether anybody answers it there */

/* faults.c */
void faults_plan(struct schedule *schedule, uint64_t seed, unsigned n, int nodes, uint64_t unit);
void faults_begin(const struct fault *fault);
void faults_end(const struct fault *fault, int slot);
void faults_hit(struct sim_node *node); /* an armed one */
void faults_heal(void);
void faults_print(FILE *to, const struct fault *fault);
void faults_restart(struct sim_node *node, uint64_t in_ns);

/* ambush.c */
void ambush_plan(struct chance *c, struct fault *fault, int nodes, uint64_t unit);
void ambush_print(FILE *to, const struct fault *fault);
void ambush_stand(const struct fault *fault);
void ambush_trigger(enum trigger trigger, int node);
void ambush_deed(int victim, unsigned deed, uint64_t for_ns);
void ambush_hit(int victim, const struct fault *armed); /* an armed fault has hit; perhaps one of an ambush */
void ambush_paced(int host, uint64_t index);
void ambush_over(int victim, unsigned deed);

/* foreign.c: hosts outside of the cluster */
void foreign_mac(int who, int address, uint8_t ret[MAC_SIZE]); /* -1: the stranger */
void foreign_comes(int address, uint64_t for_ns);
void foreign_timer(int address, uint64_t number);
void foreign_probe(struct sim_node *node, const struct action *action);
void foreign_send_beacon(const struct sim_node *node, const struct action *action);
void foreign_send_echo(const struct sim_node *node, int vip);
void foreign_receive_beacon(struct sim_node *node, const struct input *input);
bool foreign_probe_due(struct sim_node *node, uint64_t own); /* whether there was something */
bool foreign_is_probe_wanted(const struct sim_node *node, int vip);
void foreign_end_probe(struct sim_node *node, int vip, uint64_t moved, bool failed);
void foreign_heard(struct sim_node *node, const struct input *input);
void foreign_check_add(const struct sim_node *node, int vip);
void foreign_step(struct sim_node *node, const struct event *event); /* before the core is stepped */
void foreign_sent(struct sim_node *node, uint64_t seq);
void foreign_acked(struct sim_node *node, const struct answer *answer);
void foreign_forge_claims(const struct table *table); /* A stranger claims each VIP that does not yield. */
void foreign_check_gate(struct sim_node *node, uint64_t end);
bool foreign_judged(bool held, const char *why); /* calm: whether this has been looked at */

/* members.c: hosts, ids and slots; SLOT_NONE where there is none */
int members_host(uint64_t id);
int members_host_at(const struct table *table, int slot);
int members_slot(const struct table *table, int host);
int members_named(const struct table *table, int host); /* the slot that has the host's name */
char members_letter(const struct table *table, int slot);
void members_claim(struct sim_node *node, uint64_t id);
void members_wipe(struct sim_node *node);
bool members_connected(const struct sim_node *node, const struct input *input);
void members_timer(struct sim_node *node);
void members_table_changed(struct sim_node *node);
void members_gone(struct sim_node *node);
bool members_majority_without(unsigned without);
bool members_must_stay(const struct table *table, int slot); /* being removed, and there would be no majority without it */
bool members_well(const struct table *table, char why[200]);

/* oracle.c */
const struct sim_node *oracle_leader(void); /* NULL = none */
void oracle_holders(int address);
void oracle_all_holders(const struct sim_node *node);
void oracle_applied(const struct sim_node *node);
bool oracle_could_hold(const struct sim_node *node); /* in the end, when it is admitted again */
bool oracle_held(char why[200]); /* calm: every VIP that can be held is held by its owner */
bool oracle_even(char why[200]);
void oracle_check_lease(const struct sim_node *node); /* which it is about to pass to its kernel */
void oracle_check_election(const struct sim_node *node, uint64_t term);
void oracle_check_snapshot(const struct sim_node *node, const struct table *restored);
void oracle_check_some_log_remains(void);
void oracle_end(void);
void oracle_tell(void);

/* placed.c */
bool placed_could(const struct table *table, int vip); /* some node could be given the VIP, and its group with it */
bool placed_well(const struct table *table, char why[200]);

/* run.c */
struct options
{
    unsigned faults;
    uint64_t seconds; /* bound of the time with faults, 0 = none */
    uint64_t luck;    /* another one: the same cluster and faults, other times, losses and clients */
    bool trace;
    bool maintenance, reach, answers, slow_kernel, slow_disks, survival, voters, restarts, pair, takeovers, stateless, kinds, ports;
    bool automatic, is_patient, stalls, units;
    struct clients_options clients;
    bool faulty; /* one member tells wrong things */
    bool no_calm; /* a seed ends with its faults */
    unsigned loss; /* percent, and no other fault: a fence is a false alarm; 0 = faults */
};
void run_choose_timing(struct chance *c, struct timing *t);
enum violation run_seed(uint64_t seed, const struct options *options, struct schedule *schedule, bool planned,
                        struct sim_stats *stats);

/* modes.c */
/* Returns whether the chosen modes can run together. If they cannot, prints the reason. */
bool modes_validate(const struct options *options);

#endif
