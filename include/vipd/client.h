#ifndef VIPD_CLIENT_H
#define VIPD_CLIENT_H

/* The C library for clients of vipd: asks the daemon of this host over its control socket. Synchronous; one client is
 * for one thread at a time, several clients are independent. It never prints, never exits, keeps no global state, raises
 * no SIGPIPE and goes on after EINTR.
 *
 *     struct vipd_client *client;
 *     struct vipd_reply *reply;
 *     int r = vipd_client_open(NULL, &client);
 *     if (r == 0) {
 *         r = vipd_call(client, "status", NULL, NULL, &reply);
 *     }
 *
 * Functions return 0 or -errno. A refusal of the daemon is not an error of the call: look at vipd_reply_code(). The
 * operations, with their arguments and results, are listed at the end of this file. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define VIPD_SOCKET_DEFAULT "/run/vipd/control.sock"
#define VIPD_NODISCARD __attribute__((warn_unused_result))

#define VIPD_TIMEOUT_MS 10000      /* for an answer, when nothing else is said */
#define VIPD_WAIT_TIMEOUT_MS 30000 /* the same with `wait`; a drain with kept connections gets the setting drain-timeout on top */
#define VIPD_TIMEOUT_MAX_MS 2592000000u /* 30 days */
#define VIPD_RETRY_MS 2000         /* how long a request is repeated while there is no leader, when no timeout is given */
#define VIPD_VIPS_MAX 1024         /* VIPs in one request that adds or deletes */

/* What became of a request; also vipctl's exit codes. Stable. */
enum vipd_code
{
    VIPD_DONE = 0,
    VIPD_FAILED = 1,
    VIPD_USAGE = 2,     /* the request makes no sense */
    VIPD_UNSAFE = 3,    /* refused as unsafe; the hint names what overrides */
    VIPD_NO_QUORUM = 4, /* there is no leader; nothing was done */
    VIPD_TIMEOUT = 5,   /* no answer in time, or lost: see vipd_reply_unknown(); or done, but not real in time (then vipd_reply_index()
                         * is not 0) */
    VIPD_NOT_FOUND = 6,
    VIPD_CONFLICT = 7
};

struct vipd_client;
struct vipd_args;
struct vipd_reply;
struct vipd_value;

/* ---------------------------------------------------------------------------------------------------- connections */

/* Connect to the daemon at `socket` (NULL: VIPD_SOCKET_DEFAULT). -ENOENT, -ECONNREFUSED: no daemon runs there; -EACCES:
 * not allowed; -ENAMETOOLONG; -ENOMEM; another -errno of connect(2). */
VIPD_NODISCARD int vipd_client_open(const char *socket, struct vipd_client **ret);
/* NULL is fine. */
void vipd_client_close(struct vipd_client *client);

/* ------------------------------------------------------------------------------------------------------ arguments */

/* Arguments of a request: a map, built up. The functions that build take NULL (for lack of memory) and remember it: the
 * call then fails with -ENOMEM. Texts and keys are copied. */
struct vipd_args *vipd_args_new(void);
void vipd_args_free(struct vipd_args *args); /* NULL is fine */
struct vipd_value *vipd_args_root(struct vipd_args *args);

struct vipd_value *vipd_new_map(struct vipd_args *args);
struct vipd_value *vipd_new_array(struct vipd_args *args);
struct vipd_value *vipd_new_text(struct vipd_args *args, const char *text);
struct vipd_value *vipd_new_int(struct vipd_args *args, int64_t n);
struct vipd_value *vipd_new_bool(struct vipd_args *args, bool yes);
/* Put a value that is in no other place yet into a map, once for each key; append it to an array. */
void vipd_put(struct vipd_args *args, struct vipd_value *map, const char *key, struct vipd_value *value);
void vipd_push(struct vipd_args *args, struct vipd_value *array, struct vipd_value *value);

/* ---------------------------------------------------------------------------------------------------------- calls */

/* Zeroed: the defaults. */
struct vipd_options
{
    bool wait;    /* return only when the change is real: in the owner's kernel; gone from the old one's */
    bool force;   /* do it although it is unsafe */
    bool dry_run; /* judge it only */
    uint32_t timeout_ms; /* for all of the call, 1..VIPD_TIMEOUT_MAX_MS; 0: the defaults above */
};

/* Ask, and take the answer. `args` and `options` may be NULL. A request that the daemon cannot serve now (no leader, the
 * connection was lost, something moves; with `wait`, the daemon ended, unless it has been away for ten seconds) is repeated until the time is over, with the same id, by which the
 * cluster does a change once only and answers as the first time. 0 with a reply, which the caller frees: whatever its code. -errno: the
 * daemon cannot be reached (as vipd_client_open()), and nothing was changed; -EMSGSIZE: the request is longer than 1 MiB; -EPROTO: what answers is no vipd of a
 * version that this library knows; -ENOMEM. */
VIPD_NODISCARD int vipd_call(struct vipd_client *client, const char *op, const struct vipd_args *args,
                             const struct vipd_options *options, struct vipd_reply **ret);

/* Sets a function that a call with `wait` calls about once a second, with the result of the operation "wait", and a last time when the change is real.
 * The result is valid during the call of the function, which must not use the client. NULL removes the function. */
void vipd_client_on_wait(struct vipd_client *client, void (*function)(void *ud, const struct vipd_value *state), void *ud);

/* The same for operations whose result has `rows` ("vip.list", "node.list", "history"): asks for up to `limit` of them
 * (0 = all), page by page; the result is an array of the rows. The timeout is for each page. */
VIPD_NODISCARD int vipd_list(struct vipd_client *client, const char *op, const struct vipd_args *args,
                             const struct vipd_options *options, uint32_t limit, struct vipd_reply **ret);

/* --------------------------------------------------------------------------------------------------------- events */

/* Where a client stands among the cluster's events (those of "history"). Zeroed: it has not begun. It is good at every node of
 * the cluster, and after a restart of the daemon: it may be kept, and the events followed from it on. */
struct vipd_position
{
    uint64_t cluster, number;
    bool begun;
};

/* The events from `position` on, which moves behind them; up to 1000, oldest first. When there are none it waits for one, for two
 * seconds at most. At a position that has not begun: at once, the newest `newest` (1..1000; 0 = none) that there are.
 * `args`, or NULL: {vip or node, since_ms}, as for "history". The result has `rows`; `missed`, how many events came and went
 * before this client asked for them, if any did; `quorum`, whether a majority supports this node: without, what happens elsewhere
 * is not known here. 0, and -errno, as vipd_call(): the position stays then, and the next call goes on there with a new
 * connection. */
VIPD_NODISCARD int vipd_events(struct vipd_client *client, const struct vipd_args *args, struct vipd_position *position,
                               uint32_t newest, struct vipd_reply **ret);

/* ----------------------------------------------------------------------------------------------------- attributes */

/* How the value of an attribute is given in the arguments of "vip.add", "vip.set", "check.add" and "check.set". */
enum vipd_attribute_kind
{
    VIPD_ATTRIBUTE_BOOL = 0, /* a boolean */
    VIPD_ATTRIBUTE_WORD,     /* a text */
    VIPD_ATTRIBUTE_TEXT,     /* a text; "" is none */
    VIPD_ATTRIBUTE_NAMES,    /* an array of texts; an empty one is none */
    VIPD_ATTRIBUTE_WEIGHTS,  /* a map of names to numbers */
    VIPD_ATTRIBUTE_HOOKS,    /* a map of points to maps with `run` and `timeout_ms` */
    VIPD_ATTRIBUTE_FAILBACK, /* the number `failback_ms` instead, or the text "default" */
    VIPD_ATTRIBUTE_NUMBER,
    VIPD_ATTRIBUTE_TIME,     /* a number of milliseconds */
    VIPD_ATTRIBUTE_STRINGS,  /* an array of texts as a user types them; only for services and notifications */
};

/* What can be said of a VIP, its address aside. All texts are static. */
struct vipd_attribute
{
    enum vipd_attribute_kind kind;
    const char *name;   /* as in the cluster's document: "reset-connections" */
    char key[32];       /* as in requests and rows: "reset_connections" */
    const char *option; /* of vipctl: mostly the name; its letter, or 0; what its value looks like; NULL of what has no option */
    char letter;
    const char *value;
    const char *help;
};

/* Attribute number `i`, from 0 on; false: there are no more. */
bool vipd_attribute(unsigned i, struct vipd_attribute *ret);
/* Likewise, of a health check. */
bool vipd_check_attribute(unsigned i, struct vipd_attribute *ret);
/* Likewise, of a service and of a notification. `value` is "" for an option without an argument. */
bool vipd_service_attribute(unsigned i, struct vipd_attribute *ret);
bool vipd_notify_attribute(unsigned i, struct vipd_attribute *ret);

/* -------------------------------------------------------------------------------------------------------- replies */

enum vipd_code vipd_reply_code(const struct vipd_reply *reply);
/* Returns a stable word for the cause of the error, such as "name-in-use", or NULL if the code is VIPD_DONE. Later versions may add
 * words. If the daemon sends no cause, the word is the general one of the code. The string lives as long as the reply. */
const char *vipd_reply_cause(const struct vipd_reply *reply);
const char *vipd_reply_error(const struct vipd_reply *reply); /* one sentence; NULL when done */
const char *vipd_reply_hint(const struct vipd_reply *reply);  /* what to do, or NULL */
uint64_t vipd_reply_index(const struct vipd_reply *reply);    /* Raft index of the change or the reading; 0 = none */
/* Whether a change was done is not known: its answer was lost, and nobody tells it any more. "history" does, where it can be asked. Every
 * other reply, and every -errno, says for certain what became of it. */
bool vipd_reply_unknown(const struct vipd_reply *reply);
/* The answering node's own view: there was no leader to ask. */
bool vipd_reply_local(const struct vipd_reply *reply);
/* Of vipd_list() of "history": how many events there were before the first one that the cluster still remembers; 0 when the list
 * does not go back so far. */
uint64_t vipd_reply_missed(const struct vipd_reply *reply);
/* NULL: none. It lives as long as the reply. */
const struct vipd_value *vipd_reply_result(const struct vipd_reply *reply);
void vipd_reply_free(struct vipd_reply *reply); /* NULL is fine */

/* --------------------------------------------------------------------------------------------------------- values */

enum vipd_type
{
    VIPD_NIL = 0,
    VIPD_BOOL,
    VIPD_INT, /* below zero */
    VIPD_UINT,
    VIPD_TEXT, /* without NUL within; not promised to be UTF-8 */
    VIPD_ARRAY,
    VIPD_MAP
};

/* All take NULL, and values of another type: then they return nil, NULL, 0 or `otherwise`. */
enum vipd_type vipd_type(const struct vipd_value *value);
const struct vipd_value *vipd_get(const struct vipd_value *map, const char *key);
const struct vipd_value *vipd_first(const struct vipd_value *container);
const struct vipd_value *vipd_next(const struct vipd_value *item);
const char *vipd_key(const struct vipd_value *item); /* of an item of a map */
uint32_t vipd_count(const struct vipd_value *container);
bool vipd_bool(const struct vipd_value *value, bool otherwise);
int64_t vipd_int(const struct vipd_value *value, int64_t otherwise);
uint64_t vipd_uint(const struct vipd_value *value, uint64_t otherwise);
const char *vipd_text(const struct vipd_value *value, const char *otherwise);

/* ---------------------------------------------------------------------------------------------------------- words */

/* The one of n names that a mistyped word was probably meant to be, or NULL. */
const char *vipd_near(const char *word, const char *const names[], size_t n);
/* A duration as people write it, "1.5s", "2 min", "1h30m", in milliseconds; false: it is none, or has no unit. */
bool vipd_duration(const char *text, uint64_t *ret_ms);
/* Version of this library, "0.1.0". */
const char *vipd_version(void);

/* ------------------------------------------------------------------------------------------------------ operations
 *
 * An operation, its arguments and its result. `?` stands behind what may be missing; docs/reference/json.md has the keys of rows. VIPs are given by
 * name or address. (own): answered by the daemon of this host. All others are passed on to the leader, or answered by this host while there
 * is none and they only read; key.* and vip.announce are passed on to the node that they concern.
 *
 *   status, leader, settings
 *   vip.list: node, state, group, after, max -> {rows, next?}
 *   node.list -> {rows}
 *   vip.show, node.show: name -> a row and more
 *   history: vip or node, since_ms, before, max -> {rows, next?, missed?}
 *   events (own): position?: {cluster, number}, vip or node, since_ms, max -> {rows, position, quorum, missed?}: the events after
 *       the position, waiting up to 2 s for new ones; without a position the latest events, at once
 *   explain: vip -> {vip: row, nodes: [{node, owner, chosen, because, vips, weight}], checks: [{name, required, passes, fails}],
 *       hosts}
 *   explain: node -> {node: row, can_hold, because?, checks: [{ok, text}]}
 *   explain: service, client: its address and port -> {service, client, node, allowed, backend, slot, backends: [{address, port,
 *       used, because}]}
 *   bgp -> the sessions of each node with its routers
 *   plan: fail: [..], drain: [..] -> {moves: n, quorum, rows: [{vip, address, from, to, reason}], nowhere: [..]}
 *   doctor -> {healthy, node, rows: [{check, ok, text, since_ms?, node?, effect?, command?, advice?}]}: the problems, then what is
 *       well. node: the one that was asked
 *   daemon, version (own) -> the state of this daemon
 *   metrics (own) -> {families: [{name, type, help, samples: [{value, labels}]}]}; a histogram's samples have le_us, the last one
 *       sum_us
 *   wait: index, and result.wait of a change -> {settled, why?, vips?, node?, kept_connections?, drain_timeout_ms?, reset_connections?}
 *   vip.add: vips: [{address, attributes}], as vip show has them (name, dev, nodes ...), when_free?: all or none -> {changed, vips, wait};
 *       total?: it is refused unless the cluster has room for so many VIPs
 *   vip.set: vips: [one], set: {attributes}, when_free?; an empty list, map or text takes one away -> the same
 *   vip.del: vips: [..] -> the same
 *   vip.move: vips: [one], to?, from?: refused with 7 when the VIP is on another node -> the same
 *   vip.announce: vips: [one] -> {changed, vips}; passed on to the VIP's owner
 *   vip.enable, vip.disable: vips: names -> the same, and unchanged
 *   vip.pause, vip.resume: vips: names, and for a pause for_ms? -> {changed, vips, wait}; both apply to whole groups
 *   group.set: name, set: {stateless} -> the same
 *   drain, undrain: node -> the same
 *   apply: text: [pieces], name?, if_rev?, when_free?, prune?, undo? -> {changed, revision, changes, add, change, delete, wait};
 *     without prune, omitted settings keep their values, and a document that would delete an object is refused with 3
 *   rollback: revision, if_rev? -> the same
 *   diff: text: [pieces], name?, prune? -> {differs, revision, changes, add, change, delete, unsafe?, hint?}
 *   export: secrets?: URLs of webhooks in full, for administrators -> {cluster, revision, text: [pieces],
 *     secrets?: it has such URLs}
 *   revisions -> {rows, last_apply: {revision, previous, undone, is_current}}
 *   maintenance.plan: nodes?: [..] -> as in docs/operate/maintenance.md
 *   maintenance.show -> the same
 *   maintenance.begin: command: [words], runner (random), settle_ms, drain_ms, return_ms, restart?, nodes?: [..] -> {changed,
 *       maintenance}
 *   maintenance.claim: run, runner, node -> the same
 *   maintenance.beat: run, runner -> the same
 *   maintenance.end: run, runner, node, status, why?, tail? -> the same
 *   maintenance.pause, maintenance.abort: run? -> the same
 *   maintenance.resume: run?, runner, again? (retry, done) -> the same
 *   leader.transfer: node? -> the same
 *   settings.set: announce: {count?, interval_ms?, refresh_ms?}, hold_down: {after?, window_ms?, first_ms?, max_ms?}, failback_ms,
 *       arbiter (unset, none, gateway, a program), rebalance (never, auto), pair_voters (both, one), drain_timeout_ms,
 *       unit_failure_expiry_ms, unit_kill_after_ms,
 *       timing (a profile, {profile?, interval_ms?, suspect_ms?, promise_ms?, margin_ms?, election_ms?},
 *       or {profile: "auto", fastest?, slowest?}), voters: {count?, replace_ms?}: all or none -> the same
 *   takeover: peer (a node that is off), peers? (all of them) -> {changed, node, peer, peers?, last_event_ms?}
 *   takeover.report -> between nodes only: the end of the sender's log
 *   uptime.report -> between nodes only: when the sender has served its VIPs without a quorum
 *   clients.report -> between nodes only: what the clients of the sender's VIPs get
 *   ports.doubt -> between nodes only: a port of the sender has begun to fail
 *   ports.probe -> between nodes only: a port of the sender that is to be probed
 *   ports.probed -> between nodes only: the result of that probe
 *   ports.report -> between nodes only: the sender's verdicts on ports
 *   node.add: node, address, credential? -> the same
 *   node.set: node, name? (a new one), address?, role? (auto, voter, spare) -> the same
 *   node.remove: node -> the same
 *   check.list -> {rows}
 *   check.show: name -> a row
 *   check.own (own) -> {node, rows: [{name, passed, at_ms, detail}]}
 *   check.add, check.set: name, check: {http | tcp | exec | process | file | ping: TEXT, every_ms?, timeout_ms?, fall?, rise?,
 *       weight?, scope?, all_failed?} -> {changed}
 *   check.del: name -> the same
 *   check.unbar: name, node -> the same
 *   key.show: node? -> {node, keys: [ids, the one in use first], file: [ids], file_error?, connections, connections_other_key}
 *   key.accept, key.renew: node? -> the same
 *   key.offer: node?, key (the id in use), secret (a new key) -> the same
 *   key.drop: node?, key? (the id that must be in use) -> the same
 *   key.use: node?, key -> the same
 *     Each of these steps may have rotation, a number. A node refuses it with 7 if it has seen a higher one, which key.show has.
 *   group.list, group.show: name -> {rows}; a row
 *   hook.own (own) -> the programs in this node's hooks-dir
 *   service.list, service.show: name -> {rows}; a row, as in docs/reference/json.md
 *   service.add, service.set, service.del, service.drain, service.undrain: name, and what vipctl service takes -> {changed}
 *       A drain has `backend` and deadline_ms?. With the name "*", `backend` is a host.
 *   notify.list, notify.show: name -> {rows}; a row, as in docs/reference/json.md
 *   notify.add, notify.set, notify.del, notify.test: name, rename?, set: {mail | webhook | exec, severity?, vips?, groups?, nodes?}
 *       -> {changed, notification}; of a test event, too
 *   rebalance -> as vip.move
 *   invite: ttl_ms? -> {token}; only from a client on the node itself
 *   service.report, notify.report, node.report -> between nodes only: the state of backends, the result of sending a message, what
 *       a node finds of itself
 */

#ifdef __cplusplus
}
#endif

#endif
