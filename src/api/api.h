#ifndef VIPD_DAEMON_API_H
#define VIPD_DAEMON_API_H

/* Control requests, translated: reading ones into answers out of the table and the core, changing ones into commands of
 * the log, outcomes into replies. Nothing here waits, sends or keeps anything between two calls.
 *
 *     api_kind(op)
 *       API_READ    ask the leader when there is one, else answer here with view.local set: api_read()
 *       API_OWN     of this node alone, never passed on: api_read()
 *       API_WAIT    as API_READ; the answerer calls api_settled() again and again, and api_read() once it is true or
 *                   api_wait_ms() have passed
 *       API_EVENTS  of this node's own table: api_read() once api_events_due() is true or api_events_ms() have passed
 *       API_HOLDER  on the node that holds the VIP that it names: api_announce(), and what it says
 *       API_REPORT  from another node, which waits for no answer: api_parse_service_report()
 *       API_CHANGE  on the leader: api_command(), then EV_REQUEST with the command, then api_outcome()
 *       API_NODE    of the node that the argument "node" names (default: this one), and passed on to it: keys.c
 *       API_DAEMON  on the leader, but no command of the log ("leader.transfer"): api_transfer(), then api_outcome()
 *
 * operation.c has a row for each operation. Their arguments and results: docs/design/control-protocol.md. */

#include <stdint.h>

#include "api/cluster/metrics.h"
#include "api/problems/pair.h"
#include "api/problems/units.h"
#include "api/service/service.h"
#include "document/cluster_document.h"
#include "document/config.h"
#include "ownership/core.h"
#include "placement/plan.h"
#include "table/command.h"
#include "table/table.h"
#include "wire/control.h"
#include "wire/value.h"

#define API_VIPS_MAX 1024u /* VIPs that one request adds or deletes */
#define API_ROWS_MAX 1000u /* rows of one reply; the client asks for the next ones */
#define API_WAIT_MS 1000u /* the longest wait of one request */
#define API_EVENTS_MS 2000u /* the same for events: a client that went away is noticed only when it is answered */

enum api_kind
{
    API_UNKNOWN = 0,
    API_READ,
    API_OWN,
    API_WAIT,
    API_CHANGE,
    API_DAEMON,
    API_NODE,
    API_EVENTS,
    API_HOLDER,
    API_REPORT,
};

struct api_counter
{
    const char *name;
    uint64_t value;
};

/* A health check as this node's own runs have it. */
struct api_check
{
    bool runs, passed;
    bool cannot_run; /* as in struct check_result */
    int64_t at_ms; /* Unix, of the last result; 0 = none yet */
    const char *detail;
};

/* The last run of a VIP's hook on this node. */
struct api_hook
{
    int64_t at_ms; /* Unix, of its end */
    uint32_t took_ms;
    bool failed;
    const char *detail; /* why; "": no longer known */
};

/* Hooks as this node runs them. */
struct api_hooks
{
    const void *ud;
    bool (*last)(const void *ud, int vip, enum hook_point point, struct api_hook *ret); /* false: none yet */
    bool (*fit)(const void *ud, const char *program, char *ret_why, size_t size); /* whether it could be run here */
    uint64_t run, failed, dropped;
    bool dropped_lately; /* some were not run in the last ten minutes */
    const char *exposed_secret; /* the path of a file with a secret that readers can read, or NULL */
};

struct api_notices;
struct client_reports;
struct service_log;
struct clients_report;

/* What the daemon says of itself. */
struct api_daemon
{
    const char *node;      /* this node's name */
    const char *cluster;   /* as its file says */
    const char *waits;     /* what it waits for before there is a table, one sentence */
    uint64_t id;
    int64_t started_ms;    /* Unix */
    const char *fence;     /* "kernel" or "addresses" */
    enum config_fence configured_fence; /* the key `fence` of the node configuration file */
    const char *fence_why; /* why it is not "kernel", or NULL */
    const char *fence_error; /* why the last repair of the fence has failed, or "" */
    const char *services_why; /* why services do not work here, or not all; NULL: they do */
    const struct service_limits *service_limits; /* those that apply to this host, or NULL */
    bool names_interfaces; /* its file says which may carry VIPs */
    const struct endpoint *listen; /* where it listens */
    const char *off_address; /* where it listens, if that is on none of its interfaces; else NULL */
    const char *taken_address; /* where it listens, if its kernel does not use that because another host has it; else NULL */
    const char *intruder;  /* for "doctor": "10.0.0.50, the address of VIP web, on eth0", if something else put that there lately, and it was removed; or NULL */
    int64_t intruder_ms;   /* Unix: when */
    const char *bare_link; /* ... the interface, if it has no address of that family now; or NULL */
    const void *interfaces_ud;
    unsigned (*interfaces)(const void *ud, const char **ret, unsigned max); /* names of all that this host has; NULL: not known */
    const void *unit_listing, *program_listing, *check_listing, *check_file_listing; /* as in enum inventory_list; NULL if unknown */
    unsigned (*list_files)(const void *listing, const char **ret, unsigned max); /* It returns `max` if it does not know all names. It may be NULL. */
    uint64_t (*get_digest)(const void *listing, unsigned index); /* of a program that list_files() has returned, or 0 if unknown. It may be NULL. */
    const struct addr *dropped_vip; /* for "doctor": the VIP whose packets the fence keeps dropping, of family 0 if it is not known; or NULL */
    bool suspects_arp_limit; /* for "doctor": ARP requests for VIPs have lately got lost */
    const char *lacks_rule; /* for "doctor": a rule of the host that a VIP here cannot follow; NULL: none is known */
    uint64_t connected;    /* nodes, by slot, from which data arrives by TCP, but no datagrams */
    const char *const *refusals; /* by slot: why a node and this one refuse each other, one clause, or NULL; NULL = none */
    unsigned n_keys;       /* of the cluster that this node accepts */
    unsigned n_counters;
    const struct api_counter *counters;
    const struct api_check *checks; /* CHECKS_MAX, by slot; NULL = none */
    const struct api_hooks *hooks;  /* NULL = none */
    struct api_units units;
    const char *no_reset;           /* why connections cannot be reset here, or NULL */
    const struct api_services *services; /* NULL = none */
    const struct api_metrics *metrics;   /* NULL = none */
    const struct api_notices *notices;   /* api/notify/notices.h; NULL = none */
    uint64_t heard;        /* nodes, by slot, that anything was heard of lately */
    const char *dead_link; /* the interface with the address at which it listens, if that is down; else NULL */
    bool lacks_carrier;    /* That interface is administratively up. */
    const char *data;      /* its data directory, and the room on that disk; NULL = not known */
    uint64_t free_bytes, disk_bytes;
    struct api_pair pair;
    uint64_t unconnected; /* the other members, by slot, with which this node has no connection */
    uint64_t running_hosts; /* without a quorum: the members, by slot, whose hosts answer on the link */
    const struct core *holder; /* the core that holds this node's VIPs, even in a view of the stored state; or NULL */
    bool is_election_overdue; /* This node has had no leader for longer than an election takes. */
    const struct service_log *service_log; /* It may be NULL. */
    const struct client_reports *client_reports;
    const struct clients_report *(*get_clients_report)(const struct client_reports *reports, int node); /* The function and its result may be NULL. */
    const void *reports_ud;
    const struct value *(*report)(const void *ud, int node); /* what another node last said of itself, or NULL; NULL = none did */
};

/* Working memory; some MiB, of which little is touched in a small cluster; allocated once. */
struct api_scratch
{
    struct plan_scratch plan;
    struct move moves[VIPS_MAX];
    struct vip_spec specs[API_VIPS_MAX];
    uint64_t taken[VIPS_MAX / 64];
    uint16_t slots[VIPS_MAX];
    struct cluster_document document;
    char kept[KEPT_BYTES_MAX];
    struct table sandbox; /* a copy of the table, to try moves on */
};

/* What the loss of each single node would mean, by the planner; made bit by bit, and good as long as what it rests on is. */
#define API_SURVEY_NAMED 5
struct api_survey
{
    uint64_t changed; /* the table's, and the nodes that were usable: 0 = not begun */
    uint64_t usable;
    uint64_t lost_with[NODES_MAX]; /* for each node that was looked at: standing_find_lost_nodes() */
    uint64_t unrunnable[NODES_MAX]; /* for each node: the role checks that it cannot run */
    int next; /* node slot to be looked at; NODES_MAX = done */
    uint32_t stranded[NODES_MAX];                 /* VIPs that nobody could hold without that node ... */
    uint16_t named[NODES_MAX][API_SURVEY_NAMED];  /* ... the first of them, by slot */
    uint64_t last_resorts;                        /* the nodes for which all of them would get a last resort */
    struct
    {
        uint32_t n_vips; /* VIPs that would go to a node which fails one of their ports ... */
        int vip, node;   /* ... the first of them, and that node */
    } unready[NODES_MAX];
};

/* What would follow from a change: api_trial(). */
struct api_effects
{
    struct value *moves;    /* rows, also of VIPs that it does not name; NULL: it would be refused */
    struct value *services; /* what becomes of their connections */
    struct value *warnings; /* sentences */
    bool would_change;      /* false if everything is so already */
};

/* What a request with a document has besides its bytes, from one attempt to the next. */
struct api_note
{
    const struct document *document; /* parsed, or NULL: */
    const char *error;               /* why not */
    struct value_arena *arena;       /* lives until the answer */
    struct value *changes, *wait;    /* of the last attempt: for the answer */
    struct api_effects effects;      /* ... that is only judged */
};

struct api_view
{
    const struct core *core;
    const struct table *table;
    const struct api_daemon *daemon;
    struct api_scratch *scratch;
    time_ns now;
    int64_t wall_ms; /* Unix */
    bool local;      /* there is no leader to ask: marked in the reply */
    const char *asked; /* the node that the client is at; NULL: this one */
    bool admin;      /* the client could change what it asks about */
    const struct api_survey *survey; /* NULL: there is none */
    struct api_note *note; /* NULL unless a client has made the request */
};

enum api_kind api_kind(const char *op);

/* What the note has for the answer as bytes that the table keeps (struct command), into memory that the caller frees; *ret is NULL
 * where there is nothing, or too much. */
void api_pack_note(const struct api_note *note, void **ret, uint32_t *ret_len);

#define API_ANSWERED 1

/* Whether requests of this operation come with a document (or mean one that is kept): before api_read() or api_command() it
 * has to be parsed into the view's note. */
bool api_has_document(const char *op);
#define API_SOURCE_SIZE 256 /* of a document's name */
/* Its text, which the caller frees, and name: 0; API_ANSWERED: *ret_reply is the refusal. */
[[nodiscard]] int api_document_text(const struct api_view *view, const struct control_request *request,
                                struct value_arena *arena, char **ret, size_t *ret_len,
                                char ret_name[API_SOURCE_SIZE], struct control_reply *ret_reply);

/* What this node alone can know of itself, which it tells the leader: {rows: findings, checks: {name: output} of those that fail}. */
struct value *api_own_report(const struct api_view *view, struct value_arena *arena);

/* Answer a request of kind READ, OWN or WAIT; also any other kind, with a refusal. The reply's strings and values are
 * the arena's; should it be too small, the reply is a refusal that needs none. */
void api_read(const struct api_view *view, const struct control_request *request, struct value_arena *arena,
              struct control_reply *ret);

/* Goes on with the survey that "status" shows, by one node, or begins it anew; whether it is done. Takes as long as planning does, at
 * most: some milliseconds with 10,000 VIPs. */
bool api_survey_step(const struct api_view *view, struct api_survey *survey);
/* Whether a "wait" is for the removal of the node with that id. */
bool api_awaits_removal(const struct table *table, const struct control_request *request, uint64_t id);

/* Whether the request shows it. */
bool api_has_survey(const char *op);

/* How long the answer to a "wait" may take that is not over yet, ms. */
uint32_t api_wait_ms(const struct control_request *request);

/* Whether a "wait" is over; false also for arguments that make no sense (api_read() says so at once: see ret_bad). */
bool api_settled(const struct api_view *view, const struct control_request *request, bool *ret_bad);

/* Whether there is something for a client that follows the events; and how long the answer may take that has nothing, ms. */
bool api_events_due(const struct api_view *view, const struct control_request *request);
uint32_t api_events_ms(const struct control_request *request);

/* "vip.announce", at any node: 0, and *ret_vip is to be announced here, now; API_ELSEWHERE: *ret_node is the id of the node that
 * can; API_ANSWERED: *ret_reply is the refusal. `asked`: another node took this one for the holder, so it is not passed on. */
#define API_ELSEWHERE 2
[[nodiscard]] int api_announce(const struct api_view *view, const struct control_request *request, bool asked,
                           struct value_arena *arena, uint16_t *ret_vip, uint64_t *ret_node,
                           struct control_reply *ret_reply);
/* The answer, once it was announced, or, not `done`, was left to the burst that goes on. */
void api_announced(const struct api_view *view, const struct control_request *request, uint16_t vip, bool done,
                   struct value_arena *arena, struct control_reply *ret);

/* Turn a change into a command: 0; its arrays are the scratch's, until the next call. `who` goes into the history,
 * e.g. "uid 0 on a"; it is cut at WHO_SIZE. API_ANSWERED: *ret_reply is the answer, and there is nothing to propose:
 * a refusal, or what is so already, or what this very request (by its id) did before. */
[[nodiscard]] int api_command(const struct api_view *view, const struct control_request *request, const char *who,
                          struct value_arena *arena, struct command *ret, struct control_reply *ret_reply);

/* "leader.transfer": 0 with the id of the voter to hand over to, 0 = whom the leader chooses (then ACT_TRANSFER's way, and
 * api_outcome() once it is on its way); API_ANSWERED with the refusal. */
[[nodiscard]] int api_transfer(const struct api_view *view, const struct control_request *request,
                           struct value_arena *arena, uint64_t *ret_id, struct control_reply *ret_reply);

/* The reply to a change, from what became of it (ACT_REPLY, or table_apply() of its entry); `view` is taken after it was applied. */
void api_outcome(const struct api_view *view, const struct control_request *request, const struct outcome *outcome,
                 struct value_arena *arena, struct control_reply *ret);

/* A reply that says no. `hint` may be NULL and is static; the sentence is the arena's. */
void api_refuse(struct value_arena *arena, struct control_reply *ret, enum error_cause cause, const char *hint,
                const char *format, ...) PRINTF(5, 6);

/* Whether a change was done is not known: nobody answered who could tell. The client's library asks again with the same id. */
void api_unknown(struct control_reply *ret);

/* No leader now: exit code 4, to be tried again by the client's library. */
void api_no_quorum(const struct api_view *view, struct control_reply *ret);
/* If the refusal that api_no_quorum() has made is due to unreachable nodes, this function rewords it to name them. */
void api_name_missing_nodes(const struct api_view *view, struct value_arena *arena, struct control_reply *refusal);

/* Makes the refusal of a node whose table, that of `view`, waits for the switch from an older data format. */
void api_refuse_before_format_switch(const struct api_view *view, struct value_arena *arena, struct control_reply *ret);

/* What applying the command would say, and what would follow, in `arena`. */
struct api_effects api_trial(const struct api_view *view, const struct command *command, struct value_arena *arena, struct outcome *ret);

#endif
