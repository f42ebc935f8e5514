#include "table/sessions.h"

#define SERIAL_BITS 16
#define MASK (SESSIONS_HASH - 1u)

_Static_assert((SESSIONS_HASH & MASK) == 0 && SESSIONS_HASH >= 2 * SESSIONS_MAX && SESSIONS_MAX < UINT16_MAX,
               "the index is never nearly full, and its values fit");

static uint32_t home_of(uint64_t request)
{
    return (uint32_t)(((request >> SERIAL_BITS) * 0x9e3779b97f4a7c15ull) >> 40) & MASK;
}

/* Where the index has the client, or the free place where it would. */
static uint32_t place_of(const struct sessions *sessions, uint64_t request)
{
    uint32_t at = home_of(request);

    while (sessions->by_id[at] != 0 && (sessions->list[sessions->by_id[at] - 1].request ^ request) >> SERIAL_BITS != 0) {
        at = (at + 1) & MASK;
    }
    return at;
}

/* Closes the gap by shifting back whatever would not be found across it. */
static void take_out(struct sessions *sessions, uint64_t request)
{
    uint32_t gap = place_of(sessions, request);

    for (uint32_t at = (gap + 1) & MASK; sessions->by_id[at] != 0; at = (at + 1) & MASK) {
        uint32_t home = home_of(sessions->list[sessions->by_id[at] - 1].request);

        if (((at - home) & MASK) >= ((at - gap) & MASK)) {
            sessions->by_id[gap] = sessions->by_id[at];
            gap = at;
        }
    }
    sessions->by_id[gap] = 0;
}

static void unlink_slot(struct sessions *sessions, uint16_t slot)
{
    const struct session *session = &sessions->list[slot - 1];

    *(session->older != 0 ? &sessions->list[session->older - 1].newer : &sessions->oldest) = session->newer;
    *(session->newer != 0 ? &sessions->list[session->newer - 1].older : &sessions->newest) = session->older;
}

static void link_newest(struct sessions *sessions, uint16_t slot)
{
    struct session *session = &sessions->list[slot - 1];

    session->older = sessions->newest;
    session->newer = 0;
    *(session->older != 0 ? &sessions->list[session->older - 1].newer : &sessions->oldest) = slot;
    sessions->newest = slot;
}

/* A slot for a client that has none: a new one, or that of the client which has changed nothing for longest. */
static uint16_t make_room(struct sessions *sessions)
{
    uint16_t slot = sessions->oldest;

    if (sessions->n < SESSIONS_MAX) {
        return (uint16_t)++sessions->n;
    }
    sessions->forgotten = sessions->list[slot - 1].at;
    take_out(sessions, sessions->list[slot - 1].request);
    unlink_slot(sessions, slot);
    return slot;
}

enum session_state sessions_find(const struct sessions *sessions, uint64_t request, const struct session **ret_session)
{
    uint16_t slot = sessions->by_id[place_of(sessions, request)];

    *ret_session = slot == 0 ? NULL : &sessions->list[slot - 1];
    if (slot == 0) {
        return SESSION_NEW;
    }
    uint16_t ahead = (uint16_t)(request - (*ret_session)->request);
    if (ahead == 0) {
        return SESSION_SAME;
    }
    if (ahead > UINT16_MAX / 2) {
        return SESSION_LATER;
    }
    *ret_session = NULL;
    return SESSION_NEW;
}

/* The ring's bytes from `at` on, of which there are at most two pieces. */
static void copy_answer(const struct sessions *sessions, uint64_t at, uint8_t *ret, uint32_t size)
{
    for (uint32_t i = 0; i < size; i++) {
        ret[i] = sessions->answers[(at + i) % SESSIONS_ANSWERS_BYTES];
    }
}

bool sessions_answer(const struct sessions *sessions, const struct session *session, void *ret)
{
    if (session->answer_size == 0 || sessions->answered - session->answer_at > SESSIONS_ANSWERS_BYTES) {
        return false;
    }
    copy_answer(sessions, session->answer_at, ret, session->answer_size);
    return true;
}

void sessions_remember(struct sessions *sessions, uint64_t request, int code, uint64_t index, uint64_t at, const void *answer,
                       uint32_t answer_size)
{
    uint16_t slot = sessions->by_id[place_of(sessions, request)];
    const uint8_t *bytes = answer;

    if (slot != 0) {
        unlink_slot(sessions, slot);
    } else {
        slot = make_room(sessions);
        sessions->by_id[place_of(sessions, request)] = slot;
    }
    answer_size = answer_size <= SESSIONS_ANSWERS_BYTES / 4 ? answer_size : 0;
    sessions->list[slot - 1] = (struct session){.request = request, .index = index, .at = at, .code = (uint8_t)code,
                                                .answer_at = sessions->answered, .answer_size = answer_size};
    link_newest(sessions, slot);
    FOR_FIRST(byte, bytes, answer_size) {
        sessions->answers[sessions->answered++ % SESSIONS_ANSWERS_BYTES] = *byte;
    }
}

bool sessions_restore(struct sessions *sessions, const struct session *session)
{
    uint32_t at = place_of(sessions, session->request);

    if (sessions->by_id[at] != 0 || sessions->n == SESSIONS_MAX) {
        return false;
    }
    uint16_t slot = (uint16_t)++sessions->n;
    sessions->list[slot - 1] = *session;
    sessions->by_id[at] = slot;
    link_newest(sessions, slot);
    return true;
}
