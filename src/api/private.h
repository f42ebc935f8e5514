#ifndef VIPD_DAEMON_API_PRIVATE_H
#define VIPD_DAEMON_API_PRIVATE_H

/* Within api/api*.c. */

#include "api/events/notices.h"
#include "ownership/standing.h"

/* What was found so far, by whether it is well and by its place in the order of finding.c. */
#define FINDING_KINDS_N 22
struct findings
{
    const struct receiver *receiver; /* only what that wants to hear of; NULL: all */
    struct value *lists[2][FINDING_KINDS_N];
};

/* A request being answered. */
struct api_call
{
    const struct api_view *view;
    const struct control_request *request;
    struct value_arena *arena;
    struct control_reply *reply;
    /* The view's */
    const struct table *table;
    const struct core *core;
    const struct api_daemon *daemon;
    struct api_scratch *scratch;
    time_ns now;
    bool changed;           /* the answer follows a change */
    struct findings *found; /* while problems are looked for */
};

static inline struct api_call api_begin(const struct api_view *view, const struct control_request *request, struct value_arena *arena,
                                        struct control_reply *reply)
{
    return (struct api_call){ view, request, arena, reply, view->table, view->core, view->daemon, view->scratch, view->now, false, NULL };
}

/* As the core has them now. */
static inline enum vip_state api_vip_state(const struct api_view *view, int slot, char ret_why[192])
{
    return core_vip_state(view->core, slot, view->now, ret_why);
}

static inline enum node_state api_node_state(const struct api_view *view, int slot)
{
    return core_node_state(view->core, slot, view->now);
}

static inline bool api_has_quorum(const struct api_view *view)
{
    return core_has_quorum(view->core, view->now);
}

static inline uint64_t api_usable(const struct api_view *view)
{
    return core_usable(view->core, view->now);
}

/* What the daemon looks at by itself: nobody has asked, and nothing is refused. */
#define API_UNASKED(view, arena) api_begin(view, &(struct control_request){ .op = "" }, arena, &(struct control_reply){ .code = CONTROL_DONE })

/* Values for the answer (wire/value.h). */
#define api_map(call) value_map((call)->arena)
#define api_list(call) value_array((call)->arena)
#define api_text(call, ...) value_format((call)->arena, __VA_ARGS__)
#define api_row(call, ...) value_row((call)->arena, __VA_ARGS__)
#define api_fill(call, map, ...) value_fill((call)->arena, map, __VA_ARGS__)
#define api_push(call, list, item) value_push((call)->arena, list, item)
#define api_say(call, list, ...) value_say((call)->arena, list, __VA_ARGS__)

typedef struct value *api_answer(const struct api_call *call); /* NULL: call->reply has the refusal */
typedef struct value *api_rows(const struct api_call *call, int slot); /* about the object in that slot */
typedef void api_puts(const struct api_call *call, struct value *into);
typedef bool api_translate(const struct api_call *call, struct command *command); /* likewise false */

struct api_operation
{
    const char *op;
    enum api_kind kind;
    api_answer *answer; /* reading ones */
    api_translate *translate; /* changes */
};
/* NULL: there is none of that name. */
const struct api_operation *api_operation(const char *op);

/* An argument, or NULL. */
const struct value *api_arg(const struct api_call *call, const char *key);
/* A text argument, or NULL when missing or of another type. */
const char *api_arg_text(const struct api_call *call, const char *key);

/* argument.c: the name that something new gets, "a service"; false after the refusal. */
bool api_new_name(const struct api_call *call, const char *name, const char *what, char ret[NAME_SIZE]);

/* Slot of what an argument names, or SLOT_NONE after the call was refused with a near name, also where that is NULL. A VIP may be given by its name, its
 * address, or its address with a prefix length, a node by its name or address. */
enum api_noun
{
    NOUN_VIP = 0,
    NOUN_NODE,
    NOUN_CHECK,
    NOUN_SERVICE,
    NOUN_NOTIFICATION,
    NOUN_GROUP,
};
int api_look_up(const struct api_call *call, enum api_noun noun, const char *name);
/* Of those that begin with their names: the one in the table, or NULL. */
const void *api_object(const struct table *table, enum api_noun noun, const char *name);
/* Checks, services and notifications have these in common; whether an operation is of one; the one that a change was about, into its answer. */
api_answer api_object_list, api_object_show;
api_translate api_object_add, api_object_set, api_object_del;
bool api_is_of_object(const char *op, enum api_noun *ret);
void api_put_object(const struct api_call *call, struct value *result, enum api_noun noun);
#define api_find_vip(call, name) api_look_up(call, NOUN_VIP, name)
#define api_find_node(call, name) api_look_up(call, NOUN_NODE, name)
#define api_find_service(call, name) api_look_up(call, NOUN_SERVICE, name)
/* The same without a refusal. */
int api_vip_slot(const struct table *table, const char *name);

/* dispatch.c: of what was "not found" without a leader to ask: it may be there all the same. */
void api_not_known(const struct api_call *call);

/* How an item of a change's `vips` is found once the change is applied: its name, its new name, or its address. */
const char *api_named(const struct control_request *request, const struct value *item, char buffer[NAME_SIZE]);

/* How many rows the request asks for, at most API_ROWS_MAX. */
uint32_t api_rows_max(const struct api_call *call);

/* Rows. */
api_rows api_vip_row;
struct value *api_words(const struct api_call *call, const char *list); /* of "a,b" */
struct value *api_node_names(const struct api_call *call, uint64_t nodes); /* of a set */
/* attribute.c: an attribute of `of`, the struct that its offset counts from, into a row; hooks as a map. */
struct value *api_hooks(const struct api_call *call, const struct hook hooks[HOOK_POINTS_N]);
void api_put_attribute(const struct api_call *call, struct value *row, const struct attribute *attribute, const void *of);
api_rows api_node_row;
api_answer api_node_rows; /* of all nodes */
const char *api_vip_state_text(enum vip_state state);
int64_t api_vip_since(const struct api_call *call, int vip, enum vip_state state); /* when it came into that state, Unix */

/* reached.c: whether the VIP, in that state, is reached where it is; only REACHED_NO fills in why, a clause that begins with "not reached" */
enum reached api_reached(const struct api_call *call, int vip, enum vip_state state, char ret_why[192]);
void api_put_reached(const struct api_call *call, struct value *row, enum reached reached);
const char *api_dead_link(const struct api_call *call, int node, const struct link *link); /* nobody answers its node there, and since when */
api_rows api_explain_reached; /* a sentence */
const char *api_node_state_text(enum node_state state);
/* event.c. The sentence, without its end, for an event; `was`: the text that its entry has besides, or "". planned: a node that went did so by itself. */
#define API_EVENT_SIZE 512
#define API_WHY_SIZE 160
void api_say_event(const struct table *table, const struct history *event, const char *was, bool planned, char ret[API_EVENT_SIZE]);
/* What there is to know of each kind of event. */
struct event_kind
{
    const char *sentence; /* $ stands for the subject, @ for the node, # for the other host, ^ for the entry's other text; NULL: it has a function */
    enum
    {
        EVENT_NEWS = 1,   /* notifications tell it; not the leader's own steps, nor what another kind says as well */
        EVENT_OF_VIP = 2, /* its subject is one */
        EVENT_ON_NODE = 4,
        EVENT_LASTS = 8,  /* until another one ends it ... */
        EVENT_ENDS = 16,  /* ... which has this */
    } is;
    enum severity severity;
    const char *alert, *label; /* for Alertmanager: the alert's name (NULL: VipdEvent) and the label of the subject, if it is not the node */
};
extern const struct event_kind EVENT_KINDS[HISTORY_KINDS_N];
/* The name that the node had in the entry `index`, for a sentence. */
const char *api_node_then(const struct table *table, int node, uint64_t index);
/* "enabled, prefer": what an event of `vip set` has changed. */
bool api_is_pin(const struct history *entry); /* a VIP was pinned or unpinned, and the entry tells where */
void api_say_changed(const struct history *entry, const char *between, struct buffer *to);
#define API_LOOK_BACK 4096 /* entries of the history in which a beginning or a cause is looked for */
/* Why the VIP left the node `from` in the entry `index`: a clause that names the node or the check. */
const char *api_because(const struct table *table, enum reason reason, int from, const char *vip, uint64_t index, char buf[API_WHY_SIZE]);

/* rows.c: how a node is, where it is not simply up. */
struct node_trouble
{
    int64_t since_ms; /* of its state, Unix; 0: not known */
    const char *why;  /* a clause, or NULL */
};
void api_node_trouble(const struct api_call *call, int slot, struct node_trouble *ret);
/* "", or ": " and why the node and this one refuse each other */
const char *api_refusal(const struct api_call *call, int slot);
bool api_is_deaf(const struct api_view *view, int slot); /* heard, and without a lease, as the leader knows */
bool api_has_link(const struct node *node); /* one that may carry VIPs is up */
bool api_lacks_link(const struct node *node); /* none is, as it has reported, and it is no witness */
const char *api_node_name(const struct table *table, int node); /* NULL for SLOT_NONE */

/* What the planner is to decide on, but for moves that are not settled: what it would be once they are. */
struct plan_input api_plan_now(const struct api_view *view);

/* How many VIPs each node owns. */
void api_loads(const struct table *table, uint32_t ret[NODES_MAX]);

/* Each answers one operation. */
api_answer api_vip_list, api_vip_show, api_node_show, api_node_list, api_status;
api_puts api_put_survey; /* survey.c: `survives`, `losses` */
api_answer api_leader, api_settings, api_own, api_bgp, api_metrics, api_version;
/* "1.0 on a, b; 1.1 on c"; NULL: all nodes that have said it run the same. */
const char *api_mixed_versions(const struct api_call *call);
/* Formats, as "1 to 2"; "" = not known. */
const char *api_reads(const struct api_call *call, uint32_t first, uint32_t last);
api_answer api_explain, api_plan, api_doctor, api_wait, api_diff, api_export, api_revisions, api_group_list, api_group_show;
/* A sentence for each group whose VIPs have no node in common that people let them be on. `of`: rows of VIPs, and only of their groups. */
struct value *api_groups_split(const struct table *table, struct value_arena *arena, const struct value *of);
/* `warnings` into a result, where there are any. */
void api_put_warnings(struct value_arena *arena, struct value *result, struct value *warnings);
/* api.c: into the result of a change, or of what only judges one. */
void api_put_effects(struct value_arena *arena, struct value *result, const struct api_effects *effects);
api_answer api_history, api_events;

/* history.c: the newest rows of one VIP or node, oldest first. */
struct value *api_history_of(const struct api_call *call, const char *subject, uint32_t max);

/* command.c: the items of a change's `vips`, or NULL after the refusal. */
const struct value *api_vips_argument(const struct api_call *call, uint32_t max);
/* Begins a COMMAND_VIP_SET of the only VIP that the request names; its slot, or SLOT_NONE after the refusal. */
int api_begin_vip_set(const struct api_call *call, struct command *command);

/* trial.c: gives a COMMAND_VIP_ADD its owners, if the planner would move nothing else then. */
void api_choose_owners(const struct api_call *call, struct command *command);

/* Each turns one change into a command; false after the refusal. */
api_translate api_vip_add, api_vip_set, api_vip_del, api_vip_move, api_vip_able, api_drain, api_settings_set, api_rebalance;
#if VIPD_PRETEND_FORMAT
api_translate api_mark;
#endif

/* document.c: the change "apply", and "rollback"; what its answer has. */
api_translate api_apply;
void api_applied(const struct api_call *call, const struct outcome *outcome, struct value *result);
/* document_changes.c: moves what the note has of what changed into the result; it is there once. */
api_puts api_put_noted;
/* Fills the note with what it had when the request was done before. */
void api_restore_note(const struct api_call *call);
/* document_text.c: where the document of a request comes from, for people. */
void api_document_source(const struct control_request *request, char ret[API_SOURCE_SIZE]);
/* The table as a document, whose bytes the caller frees; NULL: no memory. */
struct buffer api_write_document(const struct table *table, bool hides);
/* document_changes.c: what the judged document changes, into the result. */
void api_document_changes(const struct api_call *call, const struct cluster_document *document, struct value *result);

/* What is to be looked at when it was read; whether nothing requires the check. */
api_translate api_settle_service, api_settle_receiver;
bool api_check_is_free(const struct api_call *call, const char *name);
/* argument.c: what a request gives of the object `name` into its struct, by one of the readers of documents; false after the refusal. */
bool api_given(const struct api_call *call, const char *name, const struct value *map, cluster_reads *read, void *into);

/* vip_fit.c, for command.c: each returns false after the refusal. A VIP as `vip.add` has it; a name that no other VIP than slot `self` has. */
bool api_vip_spec(const struct api_call *call, const struct value *item, struct vip_spec *ret);
bool api_name_is_free(const struct api_call *call, const char *name, int self);
/* VIPs of a group move together, so none of them is apart from another one; a document is refused for that, too. `self`: the slot of
 * the VIP that is to be so, or SLOT_NONE. */
bool api_group_can_be(const struct api_call *call, const struct vip_spec *spec, int self);
/* Some node that may own it has an interface for it; --force does without. */
bool api_place_is_there(const struct api_call *call, const struct vip_spec *spec);
/* A "warning" into the result of such a change, when it has a VIP track an interface that no node has told of. */
api_puts api_warn_of_links;
/* A node that may own VIPs, or SLOT_NONE after the refusal. */
int api_find_owner(const struct api_call *call, const char *name);

/* member.c, for command.c and wait.c. */
api_translate api_node_add, api_node_set, api_node_remove;
bool api_member_settled(const struct api_view *view, const struct value *args, int node, char *why, size_t size);
/* check.c. "passes", "fails" or "unknown"; names of a set of checks; those of
 * the VIP's checks that fail on a node. */
struct value *api_check_names(const struct api_call *call, uint64_t checks);
uint64_t api_failing(const struct table *table, const struct vip *vip, int node);
api_rows api_check_row;
api_answer api_check_own;

/* service.c, service_change.c. The row of a service; what `status` warns of; whether what was asked
 * of a service is real; whether a change needs no entry. */
api_rows api_service_row;
struct value *api_explain_service(const struct api_call *call, const char *name);
/* What a node says of a service's backends, NULL: nothing; the nodes that own its VIPs; the node whose word counts. */
const struct api_service *api_service_said(const struct api_call *call, int node, int slot);
uint64_t api_service_owners(const struct table *table, const struct service *service);
int api_service_judge(const struct api_call *call, const struct service *service);
const struct api_service *api_judge_said(const struct api_call *call, int slot); /* what that one says */
/* On a node that may own one of the VIPs, a backend gets the clients' packets as they are: that node has to know the service, too. */
bool api_service_early(const struct api_call *call, int slot, const struct backend *backend);
/* What becomes of connections: when these VIPs move, and `failed` nodes are gone; when the table is another one. Rows of services that it
 * touches: name, connections, ended, moved_percent (of new ones, to other backends), text. */
struct value *api_services_moved(const struct api_call *call, const struct move *moves, uint32_t n, const uint64_t *nowhere, uint64_t failed);
struct value *api_services_after(const struct api_call *call, const struct table *after);
/* Of a backend that passes its check and does not answer clients: a sentence; else NULL. */
const char *api_backend_unanswered(const struct api_call *call, int slot, int i);
/* Its connections through all owners of the VIPs; what the first owner finds of it. */
struct api_load
{
    uint64_t open, rate, unanswered;
};
struct api_load api_backend_load(const struct api_call *call, int slot, int i);
enum api_verdict api_backend_verdict(const struct api_call *call, int slot, int i);
api_puts api_put_services; /* service_status.c: `services` of `status`, if there are any */
bool api_service_settled(const struct api_view *view, const struct value *args, char *why, size_t size);
/* A sentence for each backend whose address seems to have a port in it, of the services that were changed in the entry `since` or later. */
void api_warn_of_hidden_ports(const struct table *table, struct value_arena *arena, uint64_t since, struct value *warnings);
api_translate api_service_drain;
bool api_service_is_so(const struct table *table, const struct command *command);

/* receiver.c: receivers of notifications. */
api_rows api_receiver_row;
api_translate api_notify_test;
bool api_notify_is_so(const struct table *table, const struct command *command);
void api_put_test(const struct api_call *call, const struct outcome *outcome, struct value *result); /* the number of its event */

/* maintenance.c. What is now, and in short for `status` (NULL: nothing is under way); whether nothing that was begun is under
 * way any more. */
api_answer api_maintenance_row, api_maintenance_line;
bool api_maintenance_settled(const struct api_view *view, char *why, size_t size);
api_answer api_maintenance_plan;
api_translate api_maintenance_begin, api_maintenance_change;
/* A move as a row; `table` says who owns the VIP before it. */
struct value *api_move_row(const struct api_call *call, const struct table *table, const struct move *move);
/* hook.c: what became of a VIP's hooks here; what `doctor` says of hooks (it adds rows with `find`). */
api_answer api_hook_own;
/* finding.c: something that was looked at. What it is about, since when, what follows from it (a clause), and a line to copy; NULL and 0: not told. */
struct finding
{
    const char *check; /* of what kind */
    bool ok;
    const char *node, *vip;
    int64_t since_ms; /* Unix */
    const char *effect, *command;
    const char *advice; /* what to do where that is no command; NULL: the command */
};
/* Adds it to call->found; `text` is a sentence without its end that begins with what it is about. */
void api_add_finding(const struct api_call *call, const char *text, const struct finding *finding);
#define api_find(call, text, ...) api_add_finding(call, text, &(struct finding){ __VA_ARGS__ })
/* The same of what there is no more to say of. */
#define api_wrong(call, kind, todo, ...) api_find(call, api_phrase(call, __VA_ARGS__), kind, .advice = (todo))
#define api_well(call, kind, ...) api_find(call, api_phrase(call, __VA_ARGS__), kind, .ok = true)
/* The row of the first problem of that kind, or NULL. */
struct value *api_found(const struct api_call *call, const char *check);
/* Of each kind of which nothing was found, that it is well. */
void api_find_the_rest_well(const struct api_call *call);
/* Moves the problems, or what is well, to the end of `rows`. */
void api_take_findings(const struct api_call *call, bool ok, struct value *rows);
const char *api_names(const struct api_call *call, uint64_t nodes, unsigned max); /* "a, b and 3 more" */
const char *api_since(const struct api_call *call, int64_t since_ms);            /* " since 08:04:50", or "" */
/* What the node says of itself, or NULL: as api_own_report(). */
const struct value *api_report_of(const struct api_call *call, int node);

/* doctor.c: all problems, causes first: rows of check, text, since_ms?, node?, vip?, effect?, command?, advice. */
struct value *api_problems(const struct api_call *call, const struct receiver *receiver); /* for it, where it is not NULL */

typedef void api_examines(const struct api_call *call);
api_examines api_hook_doctor, api_notify_doctor, api_find_reached, api_find_services, api_find_routed_in_subnets;
/* kernel_errors.c: Returns what the kernel of the VIP's owner refuses of its routes and rules, or NULL. */
const char *api_route_error(const struct table *table, const struct vip *vip);
/* Returns a list of rows, each with a node and what its kernel refuses of the VIP. */
struct value *api_explain_kernel_errors(const struct api_call *call, const struct vip *vip);
/* Adds a finding for each VIP of the node whose route or rule the kernel refuses. */
void api_find_route_errors(const struct api_call *call, int slot);

void api_find_routers(const struct api_call *call, int slot);
/* Why the node has no session with its i-th router; NULL: it has one, or needs none. */
const char *api_missing_session(const struct api_call *call, int slot, unsigned i);
/* What is wrong with a routed VIP in the subnet of another node than its owner; else NULL. */
const char *api_routed_in_subnet(const struct api_call *call, const struct vip *vip);

/* What a client is to wait for after a change ({vips, to, node, until}), or NULL. */
struct value *api_wait_for(struct value_arena *arena, const struct control_request *request);

/* A text that lives as long as the answer; "" when the arena is full. */
const char *api_vformat(const struct api_call *call, const char *format, va_list args) PRINTF(2, 0);
#define api_phrase(call, ...) value_as_string(api_text(call, __VA_ARGS__), "")

/* Refuse within a call. api_no() returns SLOT_NONE, api_deny() false, api_none() NULL. */
int api_no(const struct api_call *call, enum control_code code, const char *hint, const char *format, ...) PRINTF(4, 5);
#define api_deny(...) (api_no(__VA_ARGS__), false)
#define api_none(...) (api_no(__VA_ARGS__), NULL)
/* False after the refusal: the cluster's format is not yet the one that `what` came with. */
bool api_has_format(const struct api_call *call, uint32_t since, const char *what);

/* timing.c: what `settings` says of it. */
api_puts api_put_timing;
/* That the timing is slower because of the node, or NULL. */
const char *api_timing_of_node(const struct api_call *call, int node);
api_examines api_timing_doctor;

#endif
