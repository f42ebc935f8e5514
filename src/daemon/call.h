#ifndef VIPD_DAEMON_CALL_H
#define VIPD_DAEMON_CALL_H

/* Shared by the files that answer clients' requests. A call is one request, of a local client or of a client of another node, from its arrival to
 * its answer.
 *
 * requests.c         decides which node answers each call, and continues calls that wait
 * request_events.c   answers of other nodes, applied entries, a new leader
 * call.c             the list of calls; sends one to another node; answers and ends it
 * call_lead.c        answers as the leader: proposes changes, and asks a majority whether this node still leads
 * call_node.c        requests that are for one node; invite.c: invitations, and hosts that come with one
 * call_view.c        collects the data from which answers are made; reports.c: what nodes say of themselves, to the leader
 * call_document.c    has documents parsed by another thread
 * call_events.c      clients that follow the events */

#include "daemon/access.h"
#include "api/api.h"
#include "api/notices.h"
#include "daemon/daemon.h"
#include "daemon/brought.h"

#define CALL_GUEST UINT32_MAX /* the uid of a host that joins by an invitation: no user has it */
#define CALL_RETRY_MS 10u
#define CALL_READ_PATIENCE_MS 500u /* a reading request waits so long for a leader, or for a leader's majority */
#define CALL_CHANGE_PATIENCE_MS 250u /* a change waits so long for a leader, or until it is possible; then the client is told, and repeats it or gives up.
                                      * With a longer wait it could be made after the client has given up */

enum call_state
{
    CALL_READY = 0, /* to be answered or passed on, from retry_at_ms on */
    CALL_PROPOSED,   /* its command is in the log, and not applied yet */
    CALL_CONFIRMING, /* on the leader, until a majority has confirmed that it still leads */
    CALL_FORWARDED,
    CALL_WAITING, /* op wait, on the leader */
    CALL_FOLLOWING, /* op events, until there is an event */
    CALL_READING, /* another thread parses its document, or a child process makes its answer */
    CALL_DONE,    /* to be freed */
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
    bool open;   /* the bytes are decoded. Not for longer than necessary: the values may take a hundred times as much memory */
    bool judged; /* it was decided whether the client may ask this */
    bool favoured; /* of root or an administrator: it does not wait for requests of others, and may read more (api_view.admin) */
    enum api_kind kind;
    enum call_state state;
    uint64_t leader; /* forwarded to: the leader, or (API_NODE) the node that it is for */
    uint64_t index;  /* proposed as */
    struct outcome trial; /* of a change with --dry-run: the outcome that it would have */
    bool proposed;   /* the change may be in the log, by this node or by a leader that did not answer: it may still be made */
    uint64_t round;  /* CALL_CONFIRMING: of the read index; 0 = not begun */
    bool crowded;    /* it waits because documents of other requests are being parsed */
    bool stalled;    /* a change that may soon be possible: tried again when the next entry is applied */
    bool hurried;    /* CALL_WAITING: something changed, but it is too soon after the last test to test again */
    bool confirmed;  /* this node's table is no older than the request, once it has applied `needed` */
    uint64_t needed;
    struct document *document; /* of an operation that has one */
    char document_error[DOCUMENT_ERROR_SIZE];
    struct api_note note;
    struct value_arena note_arena; /* of the last attempt */
    unsigned judged_aside; /* how often a child process has made a command from it */
    size_t command_len;    /* in that child: of the command, in daemon->command_bytes */
    uint64_t begun_ms, until_ms, retry_at_ms, wait_until_ms;
};

/* Makes the answer to a call, or the command that it asks for (call->command_len). */
typedef void call_maker(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret);

/* Gets the reply and the command that a child has made, valid during the call; told NULL: it has made nothing. */
typedef void call_taker(struct daemon *d, struct call *call, const struct control_reply *told, const void *command, size_t len);

/* An answer that takes longer than a lease may have left: a child makes it (io/process/aside.h). */
struct answering
{
    struct daemon *daemon;
    uint64_t token;
    struct api_view view;
    call_maker *make;
    call_taker *take;
    struct aside *aside; /* NULL: none is being made */
};

struct requests
{
    struct call *calls;
    unsigned n;
    uint64_t tokens;
    struct access access;
    uint64_t next[2]; /* tokens of the calls to begin with, of administrators and of others: there was no time for them */
    uint64_t confirmed; /* rounds of the read index up to this one */
    uint64_t look_ms;   /* when the calls are looked after next, at the latest */
    uv_timer_t timer;
    uv_timer_t rest; /* until the scratch memory is given back */
    uv_idle_t turn;  /* the calls are looked after in the loop's next turn */
    uint64_t announced_ms[VIPS_MAX]; /* when somebody last asked for it, by VIP slot */
    struct answering answering[2]; /* one for administrators, one for readers */
    struct api_scratch scratch;
    struct api_survey survey;
    struct api_daemon daemon;
    struct api_counter counters[32];
    struct api_check checks[CHECKS_MAX];
    char waits[VOTERS_MAX * NAME_SIZE + 192];
    const char *refusals[NODES_MAX];
    char own_address[ADDR_TEXT_MAX];
    char lacks_rule[BROUGHT_TEXT_SIZE];
    char dead_link[DEV_SIZE];
    struct api_hooks hooks;
    struct api_services services;
    struct reports *reports;
    const struct value *(*report_of)(const void *ud, int node);
};

/* ---------------------------------------------------------------- call.c: the list */

/* The call with that number, or NULL. */
struct call *call_find(struct daemon *d, uint64_t token);
/* A call with a copy of the request; NULL: too many, or no memory. `favoured`: it has the places that are kept for such. */
struct call *call_new(struct daemon *d, bool favoured, const void *bytes, size_t len);
/* Decodes the request, unless that was done; false: others take the room, or it is none (ret_why). */
bool call_open(struct daemon *d, struct call *call, const char **ret_why);
/* The same for a call that was judged, when its request is needed again. */
void call_reopen(struct daemon *d, struct call *call);
/* Has the call tried again after that time. */
void call_again(struct call *call, uint64_t after_ms);
/* The same as soon as the documents of other requests have been parsed. */
void call_let_others(struct call *call);

/* ---------------------------------------------------------------- call.c: to another node */

#define CALL_FORWARD_HEAD 12 /* u64 number of the call, u32 uid, big endian */
#define CALL_FAVOURED (1ull << 63) /* in the number: an administrator's. It comes back with the answer */
#define CALL_REPLY_HEAD 8

/* Passes it on to a node; false: it cannot be reached. */
bool call_forward(struct daemon *d, struct call *call, uint64_t to);
/* The same with another request than the call's own. */
bool call_forward_bytes(struct daemon *d, struct call *call, uint64_t to, const void *bytes, size_t len);

/* ---------------------------------------------------------------- call_view.c */

/* The data from which answers are made. local: there is no leader to ask, so the answer comes from this node's table. */
struct api_view requests_view(struct daemon *d, bool local);
/* The same, with what takes longer to find out of this node itself. */
struct api_view requests_own_view(struct daemon *d, bool local);
/* The same, with the call's document and notes. */
struct api_view call_view(struct daemon *d, struct call *call, bool local);

/* ---------------------------------------------------------------- reports.c: what nodes say of themselves */

struct reports;
void reports_open(struct daemon *d);
void reports_close(struct reports *reports);
void reports_tell(struct daemon *d); /* the leader, if there is something new */
void reports_take(struct daemon *d, const struct call *call); /* another node's */

/* ---------------------------------------------------------------- invite.c */

/* Makes the answer to a guest from the reply to its call. */
void invite_answered(struct daemon *d, const struct call *call, const void *frame, size_t len);

/* ---------------------------------------------------------------- call.c: each answers, and with it ends the call */

void call_send(struct daemon *d, struct call *call, const void *frame, size_t len);
void call_finish(struct daemon *d, struct call *call, const struct control_reply *reply);
void call_answer(struct daemon *d, struct call *call, bool local);
void call_refuse(struct daemon *d, struct call *call, enum control_code code, const char *why, const char *hint);
/* Whether the call may still wait for a leader, or for an answer of the leader. */
bool call_is_patient(const struct call *call, uint64_t now);
/* Has a child make the answer, if the call is about a document or for one node: then, or once there is a child, it is answered, or `take` gets the command.
 * False: it has to be made here. */
bool call_aside(struct daemon *d, struct call *call, const struct api_view *view, call_maker *make, call_taker *take);
void call_outcome(struct daemon *d, struct call *call, const struct outcome *outcome);
/* There is no leader. A change that was proposed may still be committed, and is not called undone. */
void call_no_quorum(struct daemon *d, struct call *call);

/* ---------------------------------------------------------------- call_lead.c */

/* Whether this node has shown that it led when the call came; else that is under way, and the call looked after anew. */
bool call_confirm(struct daemon *d, struct call *call);
bool call_begin_rounds(struct daemon *d); /* one for all that want one; whether calls can go on at once */
void call_look_at_round(struct daemon *d, struct call *call);
/* How far this node must have applied the log to answer: false, the leader cannot be asked; what it answered. */
bool call_ask_index(struct daemon *d, struct call *call);
void call_take_index(struct call *call, const void *frame, size_t len);
/* The answer to a change that changes nothing. */
void call_no_change(struct daemon *d, struct call *call, const struct control_reply *reply);

/* ---------------------------------------------------------------- call_events.c */

void call_follow(struct daemon *d, struct call *call);
void call_poll_events(struct daemon *d, struct call *call, uint64_t now);

/* ---------------------------------------------------------------- call_document.c */

/* Has the call's document parsed; false: it needs none, or that was done. Else it is under way and the call is asked anew, or it was
 * answered. */
bool call_read_document(struct daemon *d, struct call *call);
void call_free_document(struct daemon *d, struct document *document); /* on the thread that read it */
/* The answer by this node's own table, once its document is parsed. */
void call_answer_alone(struct daemon *d, struct call *call);

/* ---------------------------------------------------------------- what is asked of whom */

/* This node leads: does what the request says. */
void call_lead(struct daemon *d, struct call *call);
/* What is asked of one node about the cluster's keys, which it does or passes on to that node. */
void call_key(struct daemon *d, struct call *call);
/* Its node did not answer in time. */
void call_no_node(struct daemon *d, struct call *call);
/* What is asked of the node that holds a VIP. */
void call_announce(struct daemon *d, struct call *call);
/* A new invitation, by this node. */
void call_invite(struct daemon *d, struct call *call);

/* requests.c: enters it in the list and looks after it at once. */
void call_begin(struct daemon *d, struct call *call);

#endif
