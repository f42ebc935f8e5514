#ifndef VIPD_DAEMON_CALL_H
#define VIPD_DAEMON_CALL_H

/* Shared by the files that answer clients' requests. A call is one request, of a local client or of a client of another node, from its arrival to
 * its answer. A change is proposed or passed on once: if nobody knows what became of it, the client is told so, and repeats it.
 *
 * requests.c         decides which node answers each call, continues calls that wait, and hears what happens meanwhile
 * call.c             the list of calls; sends one to another node; answers and ends it
 * call_lead.c        answers as the leader: proposes changes, and asks a majority whether this node still leads
 * call_node.c        requests that one node answers itself; invite.c: invitations, and hosts that come with one
 * call_view.c        collects the data from which answers are made, with what nodes say of themselves to the leader
 * call_document.c    has documents parsed by another thread */

#include "io/control/access.h"
#include "daemon/daemon.h"

#define CALL_GUEST UINT32_MAX /* the uid of a host that joins by an invitation: no user has it */
#define CALL_AGAIN_MS 10u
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
    bool crowded;         /* it waits because documents of other requests are being parsed */
    struct outcome trial; /* of a change with --dry-run: the outcome that it would have */
    struct document *document; /* of an operation that has one */
    char document_error[DOCUMENT_ERROR_SIZE];
    struct api_note note;
    struct value_arena note_arena; /* of the last attempt */
    unsigned judged_aside;         /* how often a child process has made a command from it */
    size_t command_len;            /* in that child: of the command, in daemon->command_bytes */
};

/* Makes the answer to a call, or the command that it asks for (call->command_len). */
typedef void call_maker(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret);
/* Gets the reply and the command that a child has made, valid during the call; told NULL: it has made nothing. */
typedef void call_taker(struct daemon *d, struct call *call, const struct control_reply *told, const void *command, size_t len);

struct requests
{
    struct call *calls; /* the newest first */
    unsigned n;
    uint64_t tokens;
    struct access access;
    uint64_t next[2];   /* tokens of the calls to begin with, of others and of administrators: there was no time for them */
    uint64_t confirmed; /* rounds of the read index up to this one */
    uint64_t look_ms;   /* when the calls are looked after next, at the latest */
    struct timer timer;
    struct timer rest;               /* until the scratch memory is given back */
    uint64_t announced_ms[VIPS_MAX]; /* when somebody last asked for it, by VIP slot */
    struct answering /* an answer that takes longer than a lease may have left: a child makes it (io/process/aside.h) */
    {
        struct daemon *daemon;
        struct call *call;
        struct api_view view;
        call_maker *make;
        call_taker *take;
        struct aside *aside; /* NULL: none is being made */
    } answering[2]; /* for readers and for administrators */

    /* call_view.c */
    struct api_scratch scratch;
    struct api_survey survey;
    struct api_daemon daemon;
    struct api_counter counters[32];
    char waits[VOTERS_MAX * NAME_SIZE + 192];
    const char *refusals[NODES_MAX];
    char own_address[ADDR_TEXT_MAX];
    struct api_hooks hooks;
    struct api_services services;
    struct timer report_timer;
    uint64_t told_leader, told_ms, told_hash; /* of this node's last report */
    struct node_report
    {
        uint64_t id; /* whose; 0 = nobody's */
        struct value_arena arena;
        const struct value *args;
    } reports[NODES_MAX];
};

#define FOR_CALLS(each, d) for (struct call *each = (d)->requests->calls; each; (each) = (each)->next) // NOLINT(bugprone-macro-parentheses)

static inline bool call_is(const struct call *call, const char *op)
{
    return streq(call->request.op, op);
}

/* ---------------------------------------------------------------- call.c: the list */

/* The call with that number, or NULL. */
struct call *call_find(struct daemon *d, uint64_t token);
/* A call with a copy of the request; NULL: too many, or no memory. `favoured`: it has the places that are kept for such. */
struct call *call_new(struct daemon *d, bool favoured, const void *bytes, size_t len);
/* Decodes the request, unless that was done; false: others take the room, or it is none (*ret_why, which may be NULL, says so). */
bool call_open(struct daemon *d, struct call *call, const char **ret_why);

/* Has it dispatched again after that time. */
void call_again(struct call *call, uint64_t after_ms);
/* ... whenever something happens, as often as a look at every VIP can be afforded, and at that time. */
void call_watch(const struct daemon *d, struct call *call, uint64_t until_ms);
/* ... as soon as the documents of other requests have been parsed. */
void call_let_others(struct call *call);

/* Whether it may still wait for a leader. */
bool call_is_patient(const struct call *call);
/* The node whose client has asked. */
const char *call_origin(const struct daemon *d, const struct call *call);

/* ---------------------------------------------------------------- call.c: to another node */

#define CALL_FORWARD_HEAD 12       /* u64 number of the call, u32 uid, big endian */
#define CALL_FAVOURED (1ull << 63) /* in the number: an administrator's. It comes back with the answer */
#define CALL_REPLY_HEAD 8

/* Passes it on to a node, or asks that node something else in its place (`instead`, or NULL); false: it cannot be reached. */
bool call_forward(struct daemon *d, struct call *call, uint64_t to, const struct control_request *instead);

/* ---------------------------------------------------------------- call.c: each answers, and with it ends the call */

void call_send(struct daemon *d, struct call *call, const void *frame, size_t len);
void call_finish(struct daemon *d, struct call *call, const struct control_reply *reply);
void call_refuse(struct daemon *d, struct call *call, enum control_code code, const char *hint, const char *format, ...) PRINTF(5, 6);
void call_answer(struct daemon *d, struct call *call, bool local);
void call_outcome(struct daemon *d, struct call *call, const struct outcome *outcome);
/* There is no leader. A change that was proposed or passed on may still be committed, and is not called undone. */
void call_no_quorum(struct daemon *d, struct call *call);

/* Has a child make the answer, if the call is about a document or for one node: then, or once there is a child, it is answered, or `take` gets the command.
 * False: it has to be made here. */
bool call_aside(struct daemon *d, struct call *call, const struct api_view *view, call_maker *make, call_taker *take);

/* ---------------------------------------------------------------- call_view.c */

/* The data from which answers are made. local: there is no leader to ask, so the answer comes from this node's table. */
struct api_view requests_view(struct daemon *d, bool local);
/* The same, with the call's document and notes. */
struct api_view call_view(struct daemon *d, struct call *call, bool local);

daemon_fn reports_begin; /* from now on it looks each second at what this node alone can know of itself */
daemon_fn reports_tell;  /* the leader, if there is something new */
void reports_take(struct daemon *d, const struct call *call); /* another node's */

/* ---------------------------------------------------------------- call_lead.c */

/* This node leads: does what the request says. */
void call_lead(struct daemon *d, struct call *call);
/* Whether this node has shown that it led when the call came; else that is under way, and the call dispatched anew. */
bool call_confirm(struct call *call);
bool call_begin_rounds(struct daemon *d); /* one for all that want one; whether calls can go on at once */

/* ---------------------------------------------------------------- call_document.c */

/* Has the call's document parsed; false: it needs none, or that was done. Else it is under way and the call is dispatched anew, or it was answered. */
bool call_read_document(struct daemon *d, struct call *call);
void call_free_document(struct daemon *d, struct document *document); /* on the thread that read it */

/* ---------------------------------------------------------------- call_node.c, invite.c */

void call_key(struct daemon *d, struct call *call);      /* about the cluster's keys, for one node */
void call_announce(struct daemon *d, struct call *call); /* for the node that holds a VIP */
void call_no_node(struct daemon *d, struct call *call);  /* the node of either did not answer in time */
void call_follow(struct daemon *d, struct call *call);   /* op events */
void call_invite(struct daemon *d, struct call *call);   /* a new invitation, by this node */
/* Makes the answer to a guest from the reply to its call. */
void invite_answered(struct daemon *d, const struct call *call, const void *frame, size_t len);

/* requests.c: enters it in the list and looks after it at once. */
void call_begin(struct daemon *d, struct call *call);

#endif
