#ifndef VIPD_CORE_SESSIONS_H
#define VIPD_CORE_SESSIONS_H

/* What became of the clients' last changes, so that one which is asked for again is done once and gets the same answer.
 *
 * A request's id has the client's session in its upper 48 bits and counts its requests in the lower 16, so a client takes one place
 * however many changes it makes. When there are more than SESSIONS_MAX clients the one that has changed nothing for longest is
 * forgotten, and `forgotten` says up to which entry that is so: a request that was first sent before it, and is not
 * found, may have been done. */

#include "base/base.h"
#include "table/limits.h"

struct table;
struct outcome;

enum outcome_code;

struct session
{
    uint64_t request; /* the last one; never 0 */
    uint64_t index;   /* of its outcome */
    uint64_t at;      /* the entry by which it was decided */
    uint64_t answer_at; /* in the ring of answers, counted from its beginning ever */
    uint32_t answer_size;
    uint16_t older, newer; /* slot + 1; 0 = none */
    uint8_t code; /* enum outcome_code */
};

struct sessions
{
    uint64_t forgotten; /* 0 = nobody yet */
    uint32_t n;         /* slots in use: the first ones */
    uint16_t oldest, newest; /* slot + 1 */
    struct session list[SESSIONS_MAX];
    uint16_t by_id[SESSIONS_HASH]; /* derived */
    uint64_t answered; /* bytes of answers ever; the ring keeps the last ones */
    uint8_t answers[SESSIONS_ANSWERS_BYTES];
};

enum session_state
{
    SESSION_NEW = 0,  /* as far as is known */
    SESSION_SAME,     /* this very request was decided before */
    SESSION_LATER,    /* a later one of the same client was: nobody waits for this one any more */
};
/* *ret_session is NULL for SESSION_NEW. */
enum session_state sessions_find(const struct sessions *sessions, uint64_t request, const struct session **ret_session);
/* The answer's bytes into `ret`, of answer_size; false: there is none, or it had to make room. */
bool sessions_answer(const struct sessions *sessions, const struct session *session, void *ret);
/* The last request of its client is this one from now on. */
void sessions_remember(struct sessions *sessions, uint64_t request, int code, uint64_t index, uint64_t at, const void *answer,
                       uint32_t answer_size);
/* One more, newer than all others, as it was written down; false: it is there already, or there is no room. */
bool sessions_restore(struct sessions *sessions, const struct session *session);

#endif
