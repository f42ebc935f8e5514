#ifndef VIPD_TABLE_SESSIONS_H
#define VIPD_TABLE_SESSIONS_H

/*
 * Client sessions remember the result of each client's last change, so that a retried request is executed
 * only once and gets the same response. See docs/design/answers.md.
 *
 * A request id has the client's session id in its upper 48 bits and a sequence number in its lower 16 bits,
 * so a client needs one session however many changes it makes. With more than SESSIONS_MAX clients, the
 * session that has been idle longest is evicted, and `forgotten` records the log index of its request. If a
 * request is not found but was first sent before that index, its session may have been evicted, so it may
 * already have been executed.
 */

#include "base/base.h"
#include "table/limits.h"

struct table;
struct outcome;

enum outcome_code : uint8_t;

struct session
{
    uint64_t request; /* the id of the client's last request, which is never 0 */
    uint64_t index;   /* outcome.index of the request: its log index, or 0 if it changed nothing */
    uint64_t at;      /* the index of the log entry at which the request was executed or rejected */
    /* The response starts in the ring buffer `answers` at this offset modulo the buffer's size. */
    uint64_t answer_at;
    uint32_t answer_size;   /* the response's size in bytes */
    uint16_t older, newer;  /* the neighbours in the LRU list, as slot + 1, or 0 for none */
    enum outcome_code code; /* the request's result */
};

struct sessions
{
    uint64_t forgotten; /* the log index of the last evicted session's request, or 0 if none was evicted */
    uint32_t n;         /* the number of sessions, which fill `list` from its start */
    uint16_t oldest, newest; /* the ends of the LRU list, as slot + 1 */
    struct session list[SESSIONS_MAX];
    uint16_t by_id[SESSIONS_HASH];           /* a hash index by session id, derived from `list` */
    uint64_t answered;                       /* the total number of bytes ever written to `answers` */
    uint8_t answers[SESSIONS_ANSWERS_BYTES]; /* a ring buffer with the newest responses */
};

enum session_state
{
    SESSION_NEW = 0,    /* The request has not been seen before, as far as is known. */
    SESSION_DUPLICATE,  /* This request has already been executed or rejected. */
    SESSION_SUPERSEDED, /* The client has sent a later request and no longer waits for this one. */
};

/*
 * Looks up a request id, and returns whether the request is new, a duplicate, or superseded by a later
 * request of the same client. Sets *ret_session to the client's session, or to NULL if the result is
 * SESSION_NEW.
 */
enum session_state sessions_find_request(const struct sessions *sessions, uint64_t request,
                                         const struct session **ret_session);

/* Copies a session's stored response, of session->answer_size bytes, to `ret`. Returns false if the session
 * has no response, or if newer responses have overwritten it. */
bool sessions_copy_response(const struct sessions *sessions, const struct session *session, void *ret);

/* Records a request and its response as the last one of its client. This may evict the oldest session. The
 * parameters have the meanings of the fields of struct session. */
void sessions_record_result(struct sessions *sessions, uint64_t request, int code, uint64_t index,
                            uint64_t at, const void *answer, uint32_t answer_size);

/* Removes all sessions. An empty list is not written to, so its pages use no memory. */
void sessions_clear(struct sessions *sessions);

/* Adds a session from a snapshot as the newest one. Returns false if its client already has a session, or if
 * the list is full. */
bool sessions_restore_from_snapshot(struct sessions *sessions, const struct session *session);

#endif
