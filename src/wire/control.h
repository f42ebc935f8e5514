#ifndef VIPD_WIRE_CONTROL_H
#define VIPD_WIRE_CONTROL_H

/* The control protocol's envelope: one request, one reply. On the socket each is a 4-byte big-endian length and that
 * many bytes of one MessagePack map (docs/design/control-protocol.md).
 *
 *     request {v: 1, id, op, args: {...}, force, dry_run, timeout_ms, since}
 *     reply   {v: 1, code, cause, error, hint, index, retry, brief, unknown, local, result}
 *
 * Unknown keys are ignored, so that either side may be the newer one; an unknown v is refused. */

#include "base/error_cause.h"
#include "wire/value.h"

#define CONTROL_VERSION 1
#define CONTROL_FRAME_SIZE 4             /* the length in front of each message */
#define CONTROL_REQUEST_MAX (9u << 20)   /* bytes of a request, without its length */
#define CONTROL_REPLY_MAX (16u << 20)    /* the same of a reply */
#define CONTROL_REQUEST_ARENA_MAX ((size_t)24 << 20) /* for the tree of a request and of its reply */
#define CONTROL_LIST_ARENA_MAX ((size_t)96 << 20)   /* at the client, for the rows of many replies */
#define CONTROL_OP_SIZE 32
#define CONTROL_SERIAL_BITS 16 /* of a request's id: they count the requests of one client */
#define CONTROL_SERIAL_MAX 0xffffu
#define CONTROL_TIMEOUT_MAX_MS 3600000u

/* Exit codes of vipctl, too. */
enum control_code
{
    CONTROL_DONE = 0,
    CONTROL_FAILED,
    CONTROL_USAGE,     /* the request makes no sense */
    CONTROL_UNSAFE,    /* refused; `hint` names the flag that overrides */
    CONTROL_NO_QUORUM, /* no leader now; nothing was done, or what was done is found again by the request's id */
    CONTROL_TIMEOUT,
    CONTROL_NOT_FOUND,
    CONTROL_CONFLICT,
};
#define CONTROL_CODES_N (CONTROL_CONFLICT + 1)

/* What a person is told then, by whoever finds it out. */
#define CONTROL_UNKNOWN_ERROR "the reply was lost: the change may have been made, or may still be made"
#define CONTROL_UNKNOWN_HINT "vipctl history shows whether the change was made"

struct control_request
{
    uint64_t id; /* the client's session, random, and in the lower 16 bits a number that grows; the same when a request is repeated,
                  * so that a change is done once (table/sessions.h). 0: a reading request */
    char op[CONTROL_OP_SIZE]; /* "vip.add" */
    const struct value *args; /* a map; NULL when encoding = an empty one, never NULL once decoded */
    bool force;
    bool dry_run;
    uint32_t timeout_ms; /* how long the client waits for the reply; 0 = not said */
    bool has_since;
    uint64_t since; /* an index that the log had when the request was first sent: it was not done before */
    const char *sudo_user; /* the user behind sudo, as the client claims it, or NULL; it grants nothing */
};

#define CONTROL_BRIEF_RETRY_MS 3000 /* within this time, the leader learns what has been installed on a host */

struct control_reply
{
    enum control_code code;
    const char *cause; /* a word of base/error_cause.h, or of a newer version; NULL when code is CONTROL_DONE */
    const char *error; /* one sentence; NULL when code is CONTROL_DONE */
    const char *hint;  /* what to do, the flag that overrides; or NULL */
    uint64_t index;    /* Raft index of the change, or that the answer was read at; 0 = none */
    bool retry;        /* nothing was done now, and the same request may soon be: send it again, with the same id */
    bool is_retry_brief; /* with `retry`: if the request is still refused after CONTROL_BRIEF_RETRY_MS, that is final */
    bool unknown;      /* of a change: whether it was or will be done is not known; `code` is CONTROL_TIMEOUT */
    bool local;        /* read from the answering node's own view: there was no leader to ask */
    const struct value *result; /* or NULL */
};

/* Returns an error reply with the word and the exit code of `cause`. The strings are not copied; `hint` may be NULL. */
struct control_reply control_make_error(enum error_cause cause, const char *error, const char *hint);

/* Decode. 0; -EBADMSG with *ret_why one sentence for a person (static); -E2BIG. Strings and values are the arena's. */
[[nodiscard]] int control_request_decode(struct value_arena *arena, const void *bytes, size_t len,
                                     struct control_request *ret, const char **ret_why);
[[nodiscard]] int control_reply_decode(struct value_arena *arena, const void *bytes, size_t len,
                                   struct control_reply *ret);

/* The same for a reply that has its length in front. */
[[nodiscard]] int control_reply_decode_frame(struct value_arena *arena, const void *frame, size_t len, struct control_reply *ret);

/* Encode with the length in front, into memory that the caller frees. -E2BIG: over the limit; -ENOMEM. */
[[nodiscard]] int control_request_encode(const struct control_request *request, void **ret, size_t *ret_len);
[[nodiscard]] int control_reply_encode(const struct control_reply *reply, void **ret, size_t *ret_len);

/* Puts `since` into an encoded request without one, of which `bytes` has no length in front and is realloc()ed. -EBADMSG: it has too many keys. */
[[nodiscard]] int control_request_date(uint8_t **bytes, size_t *len, uint64_t since);

/* The length in front of a message, from its CONTROL_FRAME_SIZE bytes. */
uint32_t control_frame_len(const unsigned char bytes[CONTROL_FRAME_SIZE]);

#endif
