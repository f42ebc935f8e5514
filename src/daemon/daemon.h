#ifndef VIPD_DAEMON_DAEMON_H
#define VIPD_DAEMON_DAEMON_H

/* One running node: the event loop, the parts of the daemon, and the pump between them and the core. Only files of daemon/ include this.
 *
 * Adapters call back from the loop. What they report becomes an event: daemon_event() steps the core with it, and the core's actions are
 * carried out. Events that arise meanwhile are queued, so no function is called again while it runs.
 *
 * A part has x_open(), which returns 0 or -errno if it can fail. It has x_close() if something of it is at work or in the kernel at the end. */

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "api/metrics.h"
#include "api/notices.h"
#include "base/throttle.h"
#include "ownership/core.h"
#include "document/config.h"
#include "io/net/announce.h"
#include "io/process/clock.h"
#include "io/raft/replica.h"
#include "io/control/control.h"
#include "io/peers/datagram.h"
#include "io/fence/fence.h"
#include "io/net/netlink.h"
#include "io/process/launcher.h"
#include "io/process/worker.h"
#include "io/peers/peers.h"
#include "io/net/probe.h"
#include "io/store/store.h"
#include "io/store/thread.h"
#include "io/net/watch.h"
#include "wire/flows.h"

#define EVENTS_MAX 2048 /* queued while one step's actions are executed */

struct daemon;
struct api_check;
struct health;
struct backends;
struct services;
struct control_request;
struct hooks;
struct resets;
struct others;
struct brought;
struct link_local;
struct routes;
struct reach_round;
struct api_hooks;
struct notices;
struct reading;
struct requests;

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

struct daemon
{
    const struct config *config;
    struct config *own; /* the same, for rename_self() */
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
    uv_handle_t *handles[CHECKS_MAX + 32];
    unsigned n_parts, n_handles;

    /* pump.c */
    struct event_queue urgent, queue; /* results of actions come before anything else (N3) */
    bool pumping, applied_queued;
    uv_timer_t core_timer, raft_timer;
    time_ns due; /* when core_timer should fire */
    time_ns ran; /* processor time of the loop's thread when it last waited */
    uv_prepare_t turn_end;
    bool pumped, beat;  /* in this turn of the loop: an event, a heartbeat of this node */
    uv_idle_t core_now; /* instead of core_timer for what is due at once: a timer of 0 ms would fire again before messages are read */
    struct clock clock;
    uint8_t *command_bytes; /* COMMAND_BYTES_MAX */

    /* fsm.c */
    void *scratch; /* COMMAND_SCRATCH_BYTES */
    uv_timer_t room_timer; /* scratch is made ready from `room` to `room_end` */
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
    struct worker *finder; /* thread that asks for the hardware addresses of members that send nothing: of these */
    struct addr silent[NODES_MAX];
    unsigned n_silent;
    uint64_t asked_ms;
    uint64_t cut_ms; /* since when the link by which the others reach this node is down, 0 = it is up */
    struct launcher *launcher; /* starts hooks and health checks */
    struct worker *reader;     /* call_document.c */
    struct reading *readings;  /* documents that wait for it; it is at the first one */
    struct worker *renewer, *watchman; /* threads for calls that the kernel may delay: one renews addresses, the other tests the fence */
    struct requester *requester; /* makes the requests that wait for the kernel's lock of the network configuration */
    struct netlink *netlink;
    struct announce *announce;
    struct watch *watch;
    struct others *others; /* foreign.c */
    struct probe *probe;
    struct fence *fence; /* NULL: fence: addresses */
    struct attachment *attachment; /* attachment.c */
    struct routes *routes; /* routes.c */
    struct brought *brought; /* brought.c */
    struct bgp *bgp; /* bgp.c */
    struct link_local *link_local; /* link_local.c */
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
    uint64_t fenced_changed;
    uv_timer_t renew_timer, fence_timer, known_timer, back_timer, linger_timer;
    struct
    {
        char what[ADDR_TEXT_MAX + NAME_SIZE + DEV_SIZE + 40], dev[DEV_SIZE];
        uint8_t family;
        int64_t at_ms; /* Unix; 0 = never */
    } intruder; /* the last address of another node's VIP that something else has put here */
    struct lost_subnet lost[LOST_SUBNETS_MAX]; /* links.c: reported to the leader a little longer */
    int n_lost;
    char fence_trouble[192]; /* "" = in force on every link */
    uint32_t renew_at; /* addresses are renewed in portions: the VIP slot with which the next one begins */
    bool renew_again;  /* interfaces have changed: the next round begins at once */
    bool path_gone;    /* a route or rule of a VIP may have been removed */
    bool path_left;    /* ... or it, or the interface of a virtual MAC address, be left over, as an address is gone */
    bool taken_away;   /* an address that this node may hold was removed */
    uint32_t n_vips6;
    bool left_behind; /* the node ends and leaves addresses in the kernel: they could not be removed, or the next run takes them over */

    /* adopt.c */
    struct addr *earlier; /* addresses that the run before this one left, sorted; NULL = none (any more) */
    uint32_t n_earlier;
    uv_timer_t adopt_timer;

    struct store *store;
    struct store_thread *writer;
    struct store_room disk; /* as last looked at */
    struct consensus *consensus;
    struct peers *peers;
    struct datagram *datagram;
    uint64_t peers_changed;
    uint64_t peer_ids[NODES_MAX]; /* the members that `peers` was given, by slot of the table */
    struct kept_member kept_members[NODES_MAX]; /* as they are on disk */
    size_t n_kept_members, n_recalled;
    uint64_t recalled[NODES_MAX]; /* members that the table does not have yet: known from the disk, or because they said so */
    bool was_member; /* this node was in the table */
    uint64_t judges[VERDICTS_N]; /* for each reason, the nodes that have given it in this run: a set of slots */
    bool told_address;
    struct control *control;
    struct requests *requests;
    struct health *health;
    struct backends *backends; /* backends.c: those of services */
    struct services *services; /* services.c: services in the kernel */
    struct hooks *hooks;
    struct notices *notices;
    struct api_notices notices_told; /* how they are delivered, for the answers to clients */
    struct resets *resets;

    struct config_keys keys; /* keys.c: the one in use first */
    struct credential *credential; /* credentials.c: this node's own */
    struct member_credential credentials[NODES_MAX]; /* of others, as they are on disk */
    uv_signal_t term, intr, again, hup;
    uv_timer_t close_timer;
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

/* parts.c */
void *parts_memory(struct daemon *d, size_t size); /* zeros, until the loop has ended; without memory the process ends */
/* A handle of the loop that is closed before any x_close(). Its callback finds `data` in handle->data. */
void parts_handle(struct daemon *d, void *handle, void *data);
void timer_open(struct daemon *d, uv_timer_t *timer, void *data);
void idle_open(struct daemon *d, uv_idle_t *idle); /* its data is d */
void parts_close(struct daemon *d);
void parts_free(struct daemon *d);

/* now.c */
time_ns daemon_now(void);      /* CLOCK_BOOTTIME */
uint64_t daemon_now_ms(void);
time_ns daemon_worked(void);   /* processor time of this thread */
int64_t daemon_wall_ms(void);  /* Unix */
uint64_t daemon_random(void);  /* not 0 */

/* daemon.c */
int daemon_run(struct config *config); /* until told to stop; the exit status */
void daemon_begin(struct daemon *d);   /* the rest of the start, once a node that joins knows its id */
void daemon_stop(struct daemon *d, int status); /* the node ends, its VIPs first; `status` is the exit status */
void daemon_fatal(struct daemon *d, const char *what);

/* Exit statuses. */
#define DAEMON_UNFIT 5 /* this host lacks what vipd needs, however often it is started */
#define DAEMON_UNWANTED 4 /* the cluster cannot have this node as it is, however often it is started (vipd.service.in) */

/* pump.c */
void daemon_event(struct daemon *d, struct event *event);   /* now, or queued behind what is being executed */
void daemon_result(struct daemon *d, struct event *event);  /* of an action: before everything else */
void pump_open(struct daemon *d);
/* The index of the entry that it becomes; 0: it was not taken. */
uint64_t raft_propose(struct daemon *d, const struct command *command);
void raft_arm(struct daemon *d); /* whenever Raft may want to be called at another time */

/* core_log.c: ACT_LOG: writes the message into the log, and counts it for the metrics. */
void core_log_write(struct daemon *d, const struct action *action);

/* fsm.c */
int fsm_start(struct daemon *d, const struct consensus_state *state);
void fsm_configure(struct daemon *d, uint64_t id, enum configure_role role); /* ACT_CONFIGURE */
void fsm_progress(struct daemon *d); /* has V2's target been reached? */
/* A command of so many bytes will be decoded soon: its memory is taken in portions until then. */
void fsm_expect(struct daemon *d, size_t len);
/* Into memory that the next command that is decoded takes, too. */
NODISCARD int fsm_decode(struct daemon *d, const void *bytes, size_t len, struct command *ret);

/* storage.c */
void format_stop(struct daemon *d, uint32_t format);  /* the node ends: this format is needed */
bool format_on_disk(struct daemon *d);                /* whether the data directory is in one that is read; else it ends */
void format_table_changed(struct daemon *d);
/* Whether a peer reads the cluster's format, and this node the one that the peer's cluster has; else the reason. */
bool format_fits(struct daemon *d, const struct hello *hello, char reason[HELLO_REASON_SIZE]);
/* The peer's cluster is this node's, and is beyond what it reads: it ends. */
bool format_outgrown(struct daemon *d, const struct hello *hello);
int storage_open(struct daemon *d, const struct consensus_state **ret, char error[STORE_TEXT_SIZE]);
void storage_look(struct daemon *d); /* at the disk, and leaves a trace there while there is a majority */
void storage_close(struct daemon *d);
uint64_t storage_pinned(const struct daemon *d, uint64_t id); /* identity on record in the data directory, 0 = none */

/* channels.c */
int channels_open(struct daemon *d);

/* members.c */
const char *members_name(const struct daemon *d, uint64_t id);
/* Whether it is no fault: the node comes again in a moment. */
bool members_refusal_passes(const char *reason);
/* Why this node and that one refuse each other, one clause; NULL: they do not, or nothing is known of it. */
const char *members_refusal(const struct daemon *d, uint64_t id);
uint64_t members_identity(const struct daemon *d, uint64_t id); /* on record for a node, 0 = none */
void members_hello(const struct daemon *d, struct hello *ret);
void members_begin(struct daemon *d); /* calls those that are known at the start */
struct peers_config members_config(const struct daemon *d, uint64_t self);
bool members_cut_off(const struct daemon *d); /* its own link is down, and nobody was heard since */
void neighbours_sent_to(struct daemon *d, uint64_t id, bool rests); /* a heartbeat */
void members_table_changed(struct daemon *d);
/* The nodes (a set of slots) whose connections with this one carry something all the time: the leader's, and those between voters. The others
 * are for when somebody asks: keys, announcements, flows of services, and the next leader. */
uint64_t members_close(const struct daemon *d);
void members_quiet(struct daemon *d); /* whenever that changes */

/* datagrams.c */
void datagrams_received(void *ud, const struct endpoint *from, const void *data, size_t len);
void datagrams_allow(void *ud); /* the kernel drops what has none of the sessions that there are: whenever these change */
void members_heartbeat(struct daemon *d, uint64_t to, const struct heartbeat *heartbeat);
void members_answer(struct daemon *d, uint64_t to, const struct answer *answer);
void members_report(struct daemon *d, uint64_t leader);
/* Sealed; false: there is no connection to that node, or it is of a version that does not know this kind. */
bool members_tell_flows(struct daemon *d, int node, const struct flow_copy *flows, size_t n, size_t *ret_taken);
void members_mark_flows(struct daemon *d, int node, const struct flows_mark *mark);

/* adopt.c */
int adopt_open(struct daemon *d);
void adopt_links_changed(struct daemon *d); /* before it has caught up */
bool adopt_has(const struct daemon *d, const struct addr *addr);
void adopt_take(struct daemon *d, struct event *event); /* into the first EV_DISK that has caught up, as it is stepped */
void adopt_forget(struct daemon *d); /* after that step, and at the end */

/* join.c */
#define JOIN_WELCOME "the reason is that it now knows its id"
#define JOIN_NOT_YET "it is not in this node's table yet" /* which has it in a moment, and then dials it */
int join_begin(struct daemon *d);

/* invite.c: peers_ops.guest */
void invite_guest(struct daemon *d, uint64_t guest, const struct addr *from, uint64_t until_s, const void *data, size_t len);

/* founding.c */
void founding_met(struct daemon *d, const struct hello *hello);
void founding_begin(struct daemon *d);
void founding_heard(struct daemon *d, uint64_t id); /* a message of Raft: that founder has founded the cluster since it was met */
void founding_poll(struct daemon *d); /* in each turn of the loop */
void founding_propose(struct daemon *d); /* a leader without a founded table */

/* What a node without a table waits for, one sentence for a person; returns ret. */
const char *founding_waits(const struct daemon *d, char *ret, size_t size);
int founding_voters(const struct config *config); /* how many founders vote */

/* admission.c: the peer refuses this node for that reason. Whether the node must end: a majority of the other voters have given the same reason,
 * or it has no table yet. */
bool verdict_stands(struct daemon *d, enum verdict verdict, const struct hello *hello);

/* credentials.c: which member speaks. -errno of the data directory, -EIO of the library. */
NODISCARD int credentials_open(struct daemon *d);
void credentials_close(struct daemon *d);
void credentials_table_changed(struct daemon *d);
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
void keys_reload(struct daemon *d);
/* What the file holds is accepted, too. -EINVAL: it would be a third key. */
NODISCARD int keys_accept(struct daemon *d, const struct config_keys *file, char error[CONFIG_ERROR_SIZE]);
/* From now on that one is used; -ENOENT: it is not accepted here. */
NODISCARD int keys_use(struct daemon *d, uint64_t id);
/* Nothing but the one in use is accepted. */
void keys_drop(struct daemon *d);

/* kernel.c */
int kernel_open(struct daemon *d);
void kernel_close(struct daemon *d);
void kernel_requester_free(void *d, uint64_t ms); /* io/net/requester.h: a request that took so long has ended; those that were refused meanwhile are repeated */
void kernel_release(struct daemon *d); /* the node ends: closes the fence and removes all VIPs, before it returns */
void kernel_table_changed(struct daemon *d);
void kernel_caught_up(struct daemon *d); /* the table is known: this run's fence replaces that of the run before */
/* Interfaces, or what the fence covers of them, have changed: reports to the core those that can carry VIPs. */
void kernel_links_changed(struct daemon *d);
void kernel_lease(struct daemon *d, time_ns end); /* ACT_LEASE */
bool kernel_has_own_address(const struct daemon *d); /* the one at which the node listens */

/* links.c: the interfaces that VIPs need besides their own. Fills in their state; whether they are others than before after the command, or,
 * with NULL, in another table. */
void tracked_fill(const struct daemon *d, struct report *report);
bool tracked_differ(const struct daemon *d, const struct command *command);

/* addresses.c */
void addresses_open(struct daemon *d);
/* Of fewer VIPs each address lives shorter: the next round of renewals comes in time for that. */
void addresses_renew_in_time(struct daemon *d);
/* What VIPs need from the host has changed: a round begins at once, or follows the one that is under way. It gives each the routes and rules that it lacks. */
void renewal_soon(struct daemon *d);
void kernel_interfaces_changed(struct daemon *d); /* VIPs may belong on other interfaces now: moves them with a round of renewals */
/* The same after an entry that changed VIPs of these slots: the first batch at once, before a heartbeat says that the entry is applied. */
void kernel_vips_changed(struct daemon *d, uint32_t first, uint32_t end);
/* ACT_ADDR_ADD and ACT_ADDR_DEL: carries out the first ones of the list together; returns how many. */
unsigned kernel_addresses(struct daemon *d, const struct action *list, unsigned n);
int announcements_open(struct daemon *d);
void kernel_announce(struct daemon *d, uint16_t vip);
void kernel_link_heard(struct daemon *d, const char *dev, bool answered, bool alone); /* somebody in its subnets answers this node there, or nobody */
void kernel_silence(struct daemon *d, uint16_t vip);
/* The VIPs with a virtual MAC address on the link: it came up, or has another MAC address. */
void announcements_again(struct daemon *d, const char *link);

/* foreign.c */
int foreign_open(struct daemon *d);
void foreign_close(struct daemon *d);
/* There are other VIPs. Whether the links have to be looked at again (kernel_links_changed()). */
bool foreign_table_changed(struct daemon *d);
void foreign_probe(struct daemon *d, const struct action *action);
/* Next hops, and hosts that have looked for the VIP: some from *at on, which is 0 at first, and again when there are no more. Returns how many. */
int foreign_users(const struct daemon *d, uint16_t vip, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX]);
void foreign_doubt(struct daemon *d, uint16_t vip); /* whether another host has a VIP that is held here, too: asks once */

/* reach.c: asks VIPs of other nodes as a client does */
void reach_open(struct daemon *d);
void reach_close(struct daemon *d);
void reach_ride(struct daemon *d); /* in the turn of a heartbeat */
void reach_claimed(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE]); /* another host says that it has the VIP's address */
/* A packet told the hardware address of an address that is no VIP. */
void reach_heard_of(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE]);

/* health.c */
void health_open(struct daemon *d);
void health_close(struct daemon *d);
void health_poll(struct daemon *d); /* after each turn of the pump */
const char *health_detail(const struct daemon *d, int check); /* of its last result */
void health_own(const struct daemon *d, struct api_check *ret); /* CHECKS_MAX of them */

/* hooks.c */
void hooks_open(struct daemon *d);
void hooks_close(struct daemon *d); /* hooks that were asked for still run, for a few seconds */
void hooks_ask(struct daemon *d, const struct action *action); /* ACT_HOOK */
void hooks_describe(const struct daemon *d, struct api_hooks *ret);
void hooks_look(struct daemon *d); /* whether the programs can be run, so that it is known when somebody asks */

/* notices.c: notifications, which the leader delivers */
void notices_open(struct daemon *d);
void notices_close(struct daemon *d);
void notices_poll(struct daemon *d); /* after each turn of the pump */
/* What became of a message that another node sent as the leader before. */
void notices_reported(struct daemon *d, uint64_t from, const struct control_request *request);

/* resets.c: connections of VIPs that move away */
void resets_open(struct daemon *d);
void resets_close(struct daemon *d);
void resets_ask(struct daemon *d, const struct action *action); /* ACT_RESET */
void resets_poll(struct daemon *d); /* after each turn of the pump */
uint64_t resets_count(const struct daemon *d); /* connections reset since the start */
const char *resets_trouble(const struct daemon *d); /* why they cannot be reset here; NULL: they can */

/* requests.c */
int requests_open(struct daemon *d);
void requests_close(struct daemon *d);
void requests_forwarded(struct daemon *d, uint64_t from, const void *data, size_t len);
/* A request that waits for no answer, to another node; false: it did not go out. */
bool requests_tell(struct daemon *d, uint64_t to, const struct control_request *request);
void requests_reply(struct daemon *d, uint64_t from, const void *data, size_t len);
void requests_disconnected(struct daemon *d, uint64_t id);
void requests_proposed(struct daemon *d, uint64_t token, uint64_t index);
void requests_outcome(struct daemon *d, uint64_t token, const struct outcome *outcome);
void requests_applied(struct daemon *d, uint64_t index, uint64_t request, const struct outcome *outcome);
void requests_role(struct daemon *d);
void requests_confirmed(struct daemon *d, uint64_t round);
void requests_gone(struct daemon *d); /* this node was removed, and ends */
void requests_poll(struct daemon *d); /* continues those that can go on, in the loop's next turn */
void documents_close(struct daemon *d); /* call_document.c */

#endif
