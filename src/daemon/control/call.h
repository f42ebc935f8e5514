#ifndef VIPD_DAEMON_CONTROL_CALL_H
#define VIPD_DAEMON_CONTROL_CALL_H

/* The list of calls. A call is one request, of a local client or of a client of another node, from its arrival to
 * its answer. A change is proposed or passed on once: if nobody knows what became of it, the client is told so, and repeats it. */

#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/view/view.h"
#include "io/control/control.h"

struct calls;

#define CALL_GUEST UINT32_MAX /* the uid of a host that joins by an invitation: no user has it */
#define CALL_CLUSTER (UINT32_MAX - 1) /* the uid of the leader's own rollback (undo.c) */
#define CALL_AGAIN_MS 10u
#define CALL_TIMEOUT_MS 10000u /* when the client does not say */
#define CALL_READ_PATIENCE_MS 500u /* a reading request waits so long for a leader, or for a leader's majority */
#define CALL_CHANGE_PATIENCE_MS 250u /* a change waits so long for a leader, or until it is possible; then the client is told, and repeats it or gives up.
                                      * With a longer wait it could be made after the client has given up */

/* Declares the memory of an answer. */
#define CALL_ARENA(name) AUTO_ARENA(name, CONTROL_REQUEST_ARENA_MAX)

enum call_state
{
    CALL_WAITS = 0,  /* it is dispatched whenever something happens, but not before soonest_ms; and at latest_ms */
    CALL_CONFIRMING, /* on the leader, until a majority has confirmed that it still leads */
    CALL_PROPOSED,   /* its command is in the log, and not applied yet */
    CALL_FORWARDED,  /* these three are given up at latest_ms */
    CALL_WORKING,    /* another thread parses its document, or a child process makes its answer */
    CALL_DONE,       /* to be freed */
};

struct call
{
    struct calls *calls; /* the list that has it */
    struct call *next;
    uint64_t token;
    struct control_call *local; /* NULL: from another node */
    uint64_t from, corr;        /* that node's id, and its number for the call; from = 0: the connection with it has ended */
    uint64_t guest;             /* 0, or the call is for a host with an invitation (invite.c) */
    uint32_t uid;
    uint8_t *bytes;
    size_t len;
    struct value_arena arena;
    struct control_request request; /* its args only while `open` */
    bool open;     /* the bytes are decoded. Not for longer than necessary: the values may take a hundred times as much memory */
    bool judged;   /* it was decided whether the client may ask this */
    bool favoured; /* of root or an administrator: it does not wait for requests of others, and may read more (api_view.admin) */
    enum api_kind kind;
    enum call_state state;
    uint64_t begun_ms, until_ms, soonest_ms, latest_ms;
    uint64_t wait_until_ms; /* op wait on the leader, and op events once it follows them: when it is answered in any case */

    uint64_t leader;      /* forwarded to: the leader, or (API_NODE) the node that it is for */
    uint64_t index;       /* proposed as; what has to be applied for its round; op events: as far as it was looked; a transfer: not 0 once begun */
    uint64_t round;       /* CALL_CONFIRMING: of the read index; 0 = not begun */
    bool confirmed;       /* this node's table is no older than the request, once it has applied `needed` */
    uint64_t needed;
    bool crowded;         /* it waits because other requests use the parser, the child process or the connection that it needs */
    struct outcome trial; /* of a change with --dry-run: the outcome that it would have */
    struct document *document; /* of an operation that has one */
    char document_error[DOCUMENT_ERROR_SIZE];
    struct api_note note;
    struct value_arena note_arena; /* of the last attempt */
    unsigned judged_aside;         /* how often a child process has made a command from it */
    size_t command_len;            /* in that child: of the command, in the buffer of call_answerer_new() */
};

struct calls_ops
{
    /* Some call can go on: the calls must be polled in the loop's next iteration. */
    void (*wake)(void *ud);
    /* The call of a host with an invitation has got this framed reply. */
    void (*guest_answered)(void *ud, const struct call *call, const void *frame, size_t len);
};

/* Declares `each`, and loops over the calls from the newest to the oldest. */
#define FOR_CALLS(each, calls) for (struct call *each = calls_first(calls); each; (each) = (each)->next) // NOLINT(bugprone-macro-parentheses)

static inline bool call_is(const struct call *call, const char *op)
{
    return streq(call->request.op, op);
}

/* Returns whether two calls count against the same limits. One uid can be an administrator on one node, and a read-only user on another. */
static inline bool call_has_same_user(const struct call *a, const struct call *b)
{
    return a->uid == b->uid && a->favoured == b->favoured;
}

/* ---------------------------------------------------------------- the list */

struct calls *calls_new(const struct context *context, const struct members *members, struct view_source *view, const struct calls_ops *ops, void *ud);
void calls_free(struct calls *calls);

/* Returns the newest call, or NULL. */
struct call *calls_first(const struct calls *calls);
/* Has the calls polled in the loop's next iteration. */
void calls_wake(struct calls *calls);
/* Takes the calls that are done out of the list, and calls `release` for each before it frees the call. */
void calls_free_done(struct calls *calls, void (*release)(void *ud, struct call *call), void *ud);

/* The call with that number, or NULL. */
struct call *call_find(struct calls *calls, uint64_t token);
/* A call with a copy of the request; NULL: too many, or no memory. Administrators (`favoured`) have places of their own. */
struct call *call_new(struct calls *calls, bool favoured, bool is_forwarded, const void *bytes, size_t len);
/* Gives a new call its number and its default timeout, and enters it in the list. */
void call_enlist(struct call *call);
/* Decodes the request, unless that was done; false: others take the room, or it is none (*ret_why, which may be NULL, says so). */
bool call_open(struct call *call, const char **ret_why);

/* Has it dispatched again after that time. */
void call_again(struct call *call, uint64_t after_ms);
/* ... whenever something happens, as often as a look at every VIP can be afforded, and at that time. */
void call_watch(struct call *call, uint64_t until_ms);
/* ... soon, because other requests use what it needs. */
void call_let_others(struct call *call);
/* Whether this node has shown that it led when the call came; else that is under way, and the call dispatched anew. */
bool call_confirm(struct call *call);

/* Whether it may still wait for a leader. */
bool call_is_patient(const struct call *call);
/* The node whose client has asked. */
const char *call_origin(const struct call *call);
/* The data from which answers are made, with the call's document and notes. local: there is no leader to ask, so the answer comes from this node's table. */
struct api_view call_view(struct call *call, bool local);

/* ---------------------------------------------------------------- to another node */

#define CALL_FAVOURED (1ull << 63) /* in the number: an administrator's. It comes back with the answer */

/* Defers a read-only user's call while the connection to that node has a backlog, because Raft's messages and those of administrators would have
 * to wait behind its request or reply. Returns whether the call was deferred. */
bool call_wait_for_connection(struct call *call, uint64_t node);
/* Passes it on to a node (or defers it as above), or asks that node something else in its place (`instead`, or NULL); false: it cannot be reached. */
bool call_forward(struct call *call, uint64_t to, const struct control_request *instead);
/* Does the same with the leader. */
bool call_forward_to_leader(struct call *call, const struct control_request *instead);

/* ---------------------------------------------------------------- each answers, and with it ends the call */

void call_send(struct call *call, const void *frame, size_t len);
void call_finish(struct call *call, const struct control_reply *reply);
void call_refuse(struct call *call, enum error_cause cause, const char *hint, const char *format, ...) PRINTF(4, 5);
void call_outcome(struct call *call, const struct outcome *outcome);
/* There is no leader. A change that was proposed or passed on may still be committed, and is not called undone. */
void call_no_quorum(struct call *call);

#endif
