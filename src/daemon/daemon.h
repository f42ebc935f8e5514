#ifndef VIPD_DAEMON_DAEMON_H
#define VIPD_DAEMON_DAEMON_H

/* One running node: the event loop, the parts of the daemon, and the pump between them and the core. Only files of daemon/ include this.
 *
 * Adapters call back from the loop. What they report becomes an event: daemon_event() steps the core with it, and the core's actions are
 * carried out. Events that arise meanwhile are queued, so no function is called again while it runs.
 *
 * A part has x_open(), which returns 0 or -errno if it can fail. It has x_close() if something of it is at work or in the kernel at the end. */

#include "api/events/notices.h"
#include "base/throttle.h"
#include "io/control/control.h"
#include "io/fence/fence.h"
#include "io/net/announce.h"
#include "io/net/netlink.h"
#include "io/net/probe.h"
#include "io/net/watch.h"
#include "io/peers/datagram.h"
#include "io/peers/peers.h"
#include "io/process/child.h"
#include "io/process/clock.h"
#include "io/process/worker.h"
#include "io/raft/replica.h"
#include "io/store/thread.h"
#include "table/lookup.h"
#include "wire/command.h"
#include "wire/flows.h"

#define EVENTS_MAX 2048 /* queued while one step's actions are executed */

struct daemon;
typedef void daemon_fn(struct daemon *d);

/* Calls a function later (parts.c). It is zeros at first, and needs no end. */
struct timer
{
    uv_timer_t timer;
    uv_idle_t idle;
    daemon_fn *due;
    bool outlasts; /* it also runs while the node is being closed */
};

/* A member's address, as this node's disk has it. */
struct kept_member
{
    uint64_t id;
    struct endpoint at;
};

/* A subnet that an interface has just lost, and may soon have again (links.c). */
struct lost_subnet
{
    char dev[DEV_SIZE];
    struct prefix subnet;
    uint64_t since_ms;
};

#define LOST_SUBNETS_MAX 32 /* if more are lost at a time, VIPs in the others move at once */

struct event_queue
{
    struct event ring[EVENTS_MAX];
    unsigned head, n;
};

/* admission.c: why other nodes refuse this one. Each reason would end it for good. */
enum verdict
{
    VERDICT_REMOVED = 0,
    VERDICT_WIPED,
    VERDICT_RESTORED,
    VERDICT_OLD,
};
#define VERDICTS_N 4

/* The threads beside the loop (docs/design/process.md). A slow request to the kernel is a job of the first one. */
enum worker_role
{
    WORKER_KERNEL,
    WORKER_RENEWALS,  /* of addresses, and ... */
    WORKER_FENCE,     /* ... its attachment: safety rests on when these are done, so they wait for no other job */
    WORKER_DOCUMENTS,
    WORKER_RESETS,    /* A VIP that moves waits for its resets only briefly, so they wait for no other job. */
    WORKER_TABLES,    /* of flows: these take the processor for long, so it has the ordinary priority */
    WORKERS_N,
};

struct daemon
{
    const struct config *config;
    char name[NAME_SIZE]; /* of this node: as its file says, until the cluster renames it */
    uv_loop_t loop;
    uint64_t self, run, identity, host;
    uint64_t founders; /* config_founding_digest() of the node's file */
    uint64_t cluster_id; /* of the data directory, where the table does not know it yet; 0 = unknown */
    const struct consensus_state *loaded; /* the store's, until the start is over */
    struct table *table;
    struct core *core;
    struct actions actions;
    struct report report;

    /* parts.c */
    void *parts[32];
    unsigned n_parts;

    /* pump.c */
    struct event_queue urgent, queue; /* results of actions come before anything else (N3) */
    bool pumping, applied_queued;
    struct timer core_timer, raft_timer;
    time_ns due; /* when core_timer should fire */
    time_ns ran; /* processor time of the loop's thread when it last waited */
    uv_prepare_t turn_end; /* keeps the loop running until the node is closed */
    bool pumped, beat;  /* in this turn of the loop: an event, a heartbeat of this node */
    struct clock clock;
    uint8_t *command_bytes; /* COMMAND_BYTES_MAX */

    /* fsm.c */
    void *scratch; /* COMMAND_SCRATCH_BYTES */
    struct timer room_timer; /* scratch is made ready from `room` to `room_end` */
    size_t room, room_end;
    struct replica replica;
    bool halted; /* an entry was met that this version does not read: no later one may be applied */

    /* storage.c */
    uint32_t format; /* of the data directory: the table's, as last kept; 0 = unknown */

    /* founding.c */
    bool founded, found_proposed;
    uint64_t fresh; /* founders that were reached and have no log either: bit id - 1 */
    bool found_soon; /* they are a majority, but not every other founder was asked yet */

    /* kernel.c */
    struct addr silent[NODES_MAX]; /* members that send nothing: a worker asks for their hardware addresses */
    unsigned n_silent;
    uint64_t asked_ms;
    uint64_t cut_ms; /* since when the link by which the others reach this node is down, 0 = it is up */
    struct launcher *launcher; /* starts hooks and health checks */
    struct worker *workers[WORKERS_N];
    struct requester *requester; /* makes the requests that wait for the kernel's lock of the network configuration */
    struct netlink *netlink;
    struct announce *announce;
    struct watch *watch;
    struct others *others; /* foreign.c */
    struct probe *probe;
    struct fence *fence; /* NULL: fence: addresses */
    struct attachment *attachment; /* attachment.c */
    struct host *host_has; /* host.c */
    struct brought *brought; /* brought.c */
    struct bgp *bgp; /* bgp.c */
    struct reach_round *reach; /* reach.c */
    int fence_lock;      /* file descriptor: whoever has the lock is the only vipd with a fence in this network namespace */
    bool fence_locked;
    /* What the fence was told of each VIP, by slot: */
    struct addr fenced[VIPS_MAX]; /* its address */
    int8_t here[VIPS_MAX];        /* whether this host may send from it: enum fence_here; -1 = not known */
    int8_t kernel_has[VIPS_MAX];  /* whether the kernel has the address: enum fence_kernel; -1 = not known */
    int fenced_end;               /* one past the highest slot of these */
    struct addr kept[VIPS_MAX];   /* addresses that the fence still blocks: they are no VIPs any more, but the kernel has them */
    uint32_t n_kept;
    struct addr told[VIPS_MAX];   /* for one call of the fence, or of the filter for ARP */
    uint64_t fenced_changed;
    struct timer renew_timer, fence_timer, known_timer, back_timer, linger_timer;
    struct
    {
        char what[ADDR_TEXT_MAX + NAME_SIZE + DEV_SIZE + 40], dev[DEV_SIZE];
        uint8_t family;
        int64_t at_ms; /* Unix; 0 = never */
    } intruder; /* the last address of another node's VIP that something else has put here */
    struct lost_subnet lost[LOST_SUBNETS_MAX]; /* links.c: reported to the leader a little longer */
    int n_lost;
    struct node_faults faults; /* With a fault of the fence, `fence` is NULL and no interface carries VIPs. */
    char fence_trouble[192]; /* "" = in force on every link */
    int renew_at; /* addresses are renewed in portions: the VIP slot with which the next one begins */
    uint32_t shortest_s; /* of the lifetimes that were given since that round began */
    bool path_gone;    /* a route or rule of a VIP may have been removed */
    bool taken_away;   /* an address that this node may hold was removed */
    uint32_t n_vips6;
    bool left_behind; /* the node ends and leaves addresses in the kernel: they could not be removed, or the next run takes them over */

    /* adopt.c */
    struct addr *earlier; /* addresses that the run before this one left, sorted; NULL = none (any more) */
    uint32_t n_earlier;
    bool keeps_form[VIPS_MAX]; /* by slot: the address was taken over during a rolling upgrade, and stays as it is (adopt.c) */
    uint32_t adopt_ms; /* waited for the table: the longest lease that this node's file knows of, and then the table */
    struct timer adopt_timer;

    struct store *store;
    struct store_thread *writer;
    struct store_room disk; /* as last looked at */
    struct consensus *consensus;
    struct peers *peers;
    struct datagram *datagram;
    uint64_t peers_changed;
    uint64_t peer_ids[NODES_MAX]; /* the members that `peers` was given, by slot of the table */
    struct kept_member kept_members[NODES_MAX]; /* as they are on disk */
    size_t n_unlisted;
    uint64_t unlisted[NODES_MAX]; /* members that the table does not have yet: known from the disk, or because they said so */
    bool was_member; /* this node was in the table */
    uint64_t judges[VERDICTS_N]; /* for each reason, the nodes that have given it in this run: a set of slots */
    bool told_address;
    struct control *control;
    struct requests *requests;
    struct health_watch *watched[CHECKS_MAX]; /* health.c; NULL: this node does not run it */
    struct api_check checks[CHECKS_MAX];      /* ... their last results */
    uint64_t checks_changed;                  /* ... of the table, as last looked at */
    struct backends *backends; /* backends.c: those of services */
    struct services *services; /* services.c: services in the kernel */
    struct hooks *hooks;
    struct notices *notices;
    struct api_notices notices_told; /* how they are delivered, for the answers to clients */
    struct resets *resets;
    uint64_t n_reset;     /* connections, since the start */
    const char *no_reset; /* why they cannot be reset here; NULL: they can */

    struct config_keys keys; /* keys.c: the one in use first */
    struct credential *credential; /* credentials.c: this node's own */
    struct member_credential credentials[NODES_MAX]; /* of others, as they are on disk */
    uv_signal_t term, intr, again, hup;
    struct timer close_timer;
    bool shutting, handing, stopping, closed;
    int exit_status;
    unsigned hand_over_looks;
    int64_t started_ms; /* Unix */
    int64_t joined_ms;  /* daemon_now(): when it was started or, if that was later, learnt its id */
    struct
    {
        uint64_t strangers, malformed, other_cluster, other_version;
    } counters;
    struct api_metrics metrics; /* counted by several files; requests_view() adds what the adapters have counted */
    uint64_t led_term;          /* the last one in which this node led; 0 = none */
    struct throttle drops;   /* of messages about dropped datagrams: one a minute */
    uint64_t drops_told;     /* how many the kernel had dropped at the last such message */
    struct throttle unsound; /* of messages about entries of a leader that cannot be applied, likewise */
};

/* This node's slot in the table, or SLOT_NONE. */
static inline int own_slot(const struct daemon *d)
{
    return table_node_by_id(d->table, d->self);
}

/* The cluster's format; before there is a table, that of the data directory. */
static inline uint32_t own_format(const struct daemon *d)
{
    return d->table->cluster_id ? d->table->format : d->format;
}

/* Whether the table gives the VIP to this node. */
static inline bool is_own_vip(const struct daemon *d, const struct vip *vip)
{
    return vip->owner != SLOT_NONE && d->table->nodes[vip->owner].id == d->self;
}

/* NULL: the table has no such node. */
static inline const struct node *member_of(const struct daemon *d, uint64_t id)
{
    int slot = table_node_by_id(d->table, id);
    return slot == SLOT_NONE ? NULL : &d->table->nodes[slot];
}

static inline const struct addr *vip_addr(const struct daemon *d, int slot)
{
    return &d->table->vips[slot].address.addr;
}

/* Whether this host's kernel has its address. */
static inline bool host_has_vip(const struct daemon *d, const struct vip *vip)
{
    return netlink_has(d->netlink, &vip->address.addr);
}

/* Declares `slot` and `node`, for each member but this one. */
#define FOR_OTHERS(slot, node, d) FOR_EACH_NODE(slot, node, (d)->table) if ((node)->id != (d)->self)

/* parts.c */
void *parts_memory(struct daemon *d, size_t size); /* zeros, until the loop has ended; without memory the process ends */
daemon_fn parts_free;

#define NEXT_TURN UINT64_MAX /* for `ms`: a timer of 0 ms that starts itself would fire again before messages are read */
void timer_start(struct daemon *d, struct timer *timer, daemon_fn *due, uint64_t ms);
void timer_repeat(struct daemon *d, struct timer *timer, daemon_fn *due, uint64_t ms, uint64_t every_ms);
void timer_within(struct daemon *d, struct timer *timer, daemon_fn *due, uint64_t ms); /* unless it is due sooner */
void timer_stop(struct timer *timer);
bool timer_runs(const struct timer *timer);

time_ns daemon_now(void); /* CLOCK_BOOTTIME */
uint64_t daemon_now_ms(void);
int64_t daemon_wall_ms(void); /* Unix */
uint64_t daemon_random(void); /* not 0 */

/* If `err` is negative, writes what has failed into the log. Returns it. */
int log_error(enum log_id id, const char *what, int err);

/* The commands of vipd that run no node; each returns the exit status. */

/* clean.c, `vipd --clean`: removes the addresses, routes and programs that a daemon left in this network namespace. */
int clean_all(void);
/* guest.c, `vipd --join NAME[=ADDRESS[:PORT]]`, which `vipctl join` runs: shows the invitation on standard input to a member and prints, one
 * a line, "WORD VALUE": cluster, by (the member), at (its clock, Unix ms), listen, members ("A:P, B:P") and key (one or two), or
 * error and hint. The status is a control_code. `data`: the node's data directory, where its credential is made; NULL: that is done at its first start. */
int guest_run(const char *whom, const char *data);
/* recover.c: the majority of the voters is lost for good: makes of this node's data directory that of a new cluster in which it is
 * alone. `yes` names every other member, with commas between: a person's word that each is off and will not come back with
 * its old data; NULL: only says what would be done. 0 done, 1 failed, 2 wrong names, 3 refused: the daemon runs, a member answers, or `yes` is missing. */
int recover_run(const struct config *config, const char *yes);

/* daemon.c */
int daemon_run(const struct config *config); /* until told to stop; the exit status */
daemon_fn daemon_begin;   /* the rest of the start, once a node that joins knows its id */
void daemon_stop(struct daemon *d, int status); /* the node ends, its VIPs first; `status` is the exit status */
void daemon_fatal(struct daemon *d, const char *what);

/* Exit statuses. */
#define DAEMON_UNFIT 5 /* this host lacks what vipd needs, however often it is started */
#define DAEMON_UNWANTED 4 /* the cluster cannot have this node as it is, however often it is started (vipd.service.in) */

/* pump.c */
void daemon_event(struct daemon *d, const struct event *event);   /* now, or queued behind what is being executed */
void daemon_result(struct daemon *d, const struct event *event);  /* of an action: before everything else */
#define TELL_CORE(d, ...) daemon_event(d, &(struct event){.type = __VA_ARGS__})
bool may_hold(const struct daemon *d, int slot); /* the VIP, now */
daemon_fn pump_open;
daemon_fn pump_continue; /* a step without news, after which all parts look at what has changed */
/* The index of the entry that it becomes; 0: it was not taken. */
uint64_t raft_propose(struct daemon *d, const struct command *command);
void raft_check(struct daemon *d, int result, const char *what); /* of a call to Raft: an error ends the node */
uint64_t leader_by_raft(const struct daemon *d); /* 0: none is known */
daemon_fn raft_arm; /* whenever Raft may want to be called at another time */

/* core_log.c: ACT_LOG: writes the message into the log, and counts it for the metrics. */
void core_log_write(struct daemon *d, const struct action *action);

/* fsm.c */
int fsm_start(struct daemon *d, const struct consensus_state *state);
void fsm_configure(struct daemon *d, uint64_t id, enum configure_role role); /* ACT_CONFIGURE */
/* A command of so many bytes will be decoded soon: its memory is taken in portions until then. */
void fsm_expect(struct daemon *d, size_t len);
/* Into memory that the next command that is decoded takes, too. */
NODISCARD int fsm_decode(struct daemon *d, const void *bytes, size_t len, struct command *ret);

/* storage.c */
void format_stop(struct daemon *d, uint32_t format);  /* the node ends: this format is needed */
daemon_fn format_table_changed;
/* Whether a peer reads the cluster's format, and this node the one that the peer's cluster has; else the reason. */
bool format_fits(struct daemon *d, const struct hello *hello, char reason[HELLO_REASON_SIZE]);
/* The peer's cluster is this node's, and is beyond what it reads: it ends. */
bool format_outgrown(struct daemon *d, const struct hello *hello);
NODISCARD int storage_open(struct daemon *d); /* and loads it, if it is in a format that is read. -errno, told in the log */
daemon_fn storage_look; /* at the disk, and leaves a trace there while there is a majority */
/* Returns since when the disk has kept a write waiting, or 0. */
time_ns storage_writing_since(const struct daemon *d);
/* Records the identity of a peer that this node meets for the first time. Returns 0 or -errno. Once Raft runs, it does
 * not wait for the disk: Raft then sends nothing to that peer until the record is written. */
NODISCARD int storage_pin(struct daemon *d, uint64_t peer, uint64_t identity);
daemon_fn storage_close;
void storage_check(struct daemon *d, int result); /* of a write: an error ends the node */

/* channels.c */
int channels_open(struct daemon *d);

/* members.c */
const char *members_name(const struct daemon *d, uint64_t id);
void members_note_unlisted(struct daemon *d, uint64_t id); /* notes one that the table does not have yet */
/* Whether it is no fault: the node comes again in a moment. */
bool members_refusal_passes(const char *reason);
/* Why this node and that one refuse each other, one clause; NULL: they do not, or nothing is known of it. */
const char *members_refusal(const struct daemon *d, uint64_t id);
uint64_t members_identity(const struct daemon *d, uint64_t id); /* on record for a node, 0 = none */
void members_hello(const struct daemon *d, struct hello *ret);
daemon_fn members_begin; /* calls those that are known at the start */
NODISCARD int members_listen(struct daemon *d, uint64_t self, const struct peers_ops *ops); /* opens d->peers */
bool members_cut_off(const struct daemon *d); /* its own link is down, and nobody was heard since */
void neighbours_sent_to(struct daemon *d, uint64_t id, bool rests); /* a heartbeat */
daemon_fn members_table_changed;
/* The nodes (a set of slots) whose connections with this one carry something all the time: the leader's, and those between voters. The others
 * are for when somebody asks: keys, announcements, flows of services, and the next leader. */
uint64_t members_close(const struct daemon *d);
/* Returns the slots of the other voters with which this node has no TCP connection. */
uint64_t members_unconnected_voters(const struct daemon *d);
daemon_fn members_quiet; /* whenever that changes */

/* datagrams.c */
void datagrams_received(void *ud, const struct endpoint *from, const void *data, size_t len);
void datagrams_allow(void *ud); /* the kernel drops what has none of the sessions that there are: whenever these change */
void members_heartbeat(struct daemon *d, uint64_t to, const struct heartbeat *heartbeat);
void members_answer(struct daemon *d, uint64_t to, const struct answer *answer);
void members_report(struct daemon *d, uint64_t leader);
/* Flows of services, or a mark about them; not to a version that does not know these. */
void members_tell_flows(struct daemon *d, int node, const uint8_t *bytes, size_t len);

/* join.c */
#define JOIN_WELCOME "the reason is that it now knows its id"
#define JOIN_NOT_YET "it is not in this node's table yet" /* which has it in a moment, and then dials it */
int join_begin(struct daemon *d);

/* invite.c: peers_ops.guest */
void invite_guest(void *d, uint64_t guest, const struct addr *from, uint64_t until_s, const void *data, size_t len);

/* founding.c */
void founding_met(struct daemon *d, const struct hello *hello);
daemon_fn founding_begin;
void founding_heard(struct daemon *d, uint64_t id); /* a message of Raft: that founder has founded the cluster since it was met */
daemon_fn founding_poll; /* in each turn of the loop */
daemon_fn founding_propose; /* after each turn of the pump: a leader without a founded table does */

/* What a node without a table waits for, one sentence for a person; returns ret. */
const char *founding_waits(const struct daemon *d, char *ret, size_t size);

/* admission.c: who may speak, as struct peers_ops asks before a connection is one. */
void admission_greet(void *ud, uint64_t to, struct hello *hello);
int admission_judge(void *ud, const struct hello *hello, const struct addr *from, char reason[HELLO_REASON_SIZE]);
void admission_refused(void *ud, const char *who, const char *reason, uint32_t times);
void admission_turn_away(void *ud, const struct hello *hello, struct hello *answer);
void admission_turned_away(void *ud, const struct hello *answer, bool dialled);
/* For a while after its start a node without a table hears only whom it knows, whatever becomes of the wall clock meanwhile. */
bool admission_is_patient(const struct daemon *d);
/* Looks whether the table has this node, which ends when it has been removed, and where it is. */
daemon_fn admission_table_changed;
/* The peer refuses this node for that reason. Whether the node must end: a majority of the other voters have given the same reason,
 * or it has no table yet. */
bool verdict_stands(struct daemon *d, enum verdict verdict, const struct hello *hello);

/* credentials.c: which member speaks. -errno of the data directory, -EIO of the library. */
NODISCARD int credentials_open(struct daemon *d);
daemon_fn credentials_table_changed;
/* Whether a hello is of the node that it names, as far as that node's credential is known. */
bool credentials_prove(struct daemon *d, const struct hello *hello);
/* Whether a node whose credential is not known yet speaks from its address; else *ret_at is that one. Who only has the cluster's key is elsewhere. */
bool credentials_at_home(struct daemon *d, const struct hello *hello, const struct addr *from, struct endpoint *ret_at);
/* Whether a member says it: as above; but where members are known by their credentials, none of them is nobody. */
bool credentials_trust(struct daemon *d, const struct hello *hello);
/* Whether this node would know every member: what its table does not have is none, or will be there in a moment. */
bool credentials_would_know(const struct daemon *d);
/* Tells who joins the voters' credentials; takes them from such an answer. */
void credentials_introduce(const struct daemon *d, struct hello *answer);
NODISCARD int credentials_learn(struct daemon *d, const struct hello *answer);
/* Whether members are known, and this id is none of them. */
bool credentials_is_strange(struct daemon *d, uint64_t id);
/* Signs an invitation; -EIO. Whether a member did that. */
NODISCARD int credentials_invite(const struct daemon *d, struct invitation *invitation);
bool credentials_invited(const struct daemon *d, const struct invitation *invitation);
bool credentials_report(const struct daemon *d, const struct report *report); /* whether it has the credential that its node proved */

/* keys.c: the cluster's keys of this node. The outcomes are for people; a text in error is a clause. */
/* The file's keys take the place of all; the file as it is now. SIGHUP. */
daemon_fn keys_reload;
/* What the file holds is accepted, too. -EINVAL: it would be a third key. */
NODISCARD int keys_accept(struct daemon *d, const struct config_keys *file, char error[CONFIG_ERROR_SIZE]);
/* From now on that one is used; -ENOENT: it is not accepted here. */
NODISCARD int keys_use(struct daemon *d, uint64_t id);
/* Nothing but the one in use is accepted. */
daemon_fn keys_drop;

/* health.c */
daemon_fn health_close;
daemon_fn health_poll; /* after each turn of the pump */

/* hooks.c */
daemon_fn hooks_open;
daemon_fn hooks_close; /* hooks that were asked for still run, for a few seconds */
void hooks_ask(struct daemon *d, const struct action *action); /* ACT_HOOK */
struct api_hooks hooks_describe(const struct daemon *d);
/* The path of a program in hooks-dir; false: this is not the name of one. Nothing outside is run, whatever the table has. */
#define HOOKS_NO_PROGRAM "this is not the name of a program in hooks-dir"
bool hooks_path(const struct daemon *d, const char *program, char ret[PATH_MAX]);
daemon_fn hooks_look; /* whether the programs can be run, so that it is known when somebody asks */

/* notices.c: notifications, which the leader delivers */
daemon_fn notices_open, notices_close;
daemon_fn notices_poll; /* after each turn of the pump */
/* What became of a message that another node sent as the leader before. */
void notices_reported(struct daemon *d, uint64_t from, const struct control_request *request);

/* resets.c: connections of VIPs that move away */
daemon_fn resets_open, resets_close;
void resets_ask(struct daemon *d, const struct action *action); /* ACT_RESET */
daemon_fn resets_poll; /* after each turn of the pump */

/* requests.c */
daemon_fn requests_open;
/* Opens the control socket; `ops` NULL: for ordinary requests. -errno, told in the log. */
NODISCARD int requests_listen(struct daemon *d, const struct control_ops *ops);
daemon_fn requests_close;
void requests_forwarded(struct daemon *d, uint64_t from, const void *data, size_t len);
/* The leader, if that is another node and connected; else 0. */
uint64_t requests_leader(const struct daemon *d);
/* A request to it that waits for no answer; false: it did not go out. */
bool requests_tell(struct daemon *d, const char *op, const struct value *args, const struct value_arena *arena);
void requests_reply(struct daemon *d, uint64_t from, const void *data, size_t len);
void requests_disconnected(struct daemon *d, uint64_t id);
void requests_proposed(struct daemon *d, uint64_t token, uint64_t index);
void requests_outcome(struct daemon *d, uint64_t token, const struct outcome *outcome);
void requests_applied(struct daemon *d, uint64_t index, uint64_t request, const struct outcome *outcome);
daemon_fn requests_role;
void requests_confirmed(void *d, uint64_t round);
daemon_fn requests_gone; /* this node was removed, and ends */
daemon_fn requests_poll; /* continues those that can go on, in the loop's next turn */

#endif
