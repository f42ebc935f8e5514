/*
 * This file implements the table of client sessions. The sessions form a list in least-recently-used order,
 * and are found through a hash index with linear probing. A session's slot is its index in sessions->list.
 * The LRU list and the hash index store slot + 1, so that 0 means no session.
 */

#include "table/sessions.h"

#include <string.h>

#define SEQUENCE_BITS 16                                /* the width of the sequence number in a request id */
#define RESPONSE_MAX_BYTES (SESSIONS_ANSWERS_BYTES / 4) /* A larger response is not stored. */
#define FIBONACCI_HASH_FACTOR 0x9e3779b97f4a7c15ull
#define INDEX_MASK (SESSIONS_HASH - 1u)

static_assert((SESSIONS_HASH & INDEX_MASK) == 0 && SESSIONS_HASH >= 2 * SESSIONS_MAX &&
                  SESSIONS_MAX < UINT16_MAX,
              "the index is never nearly full, and its values fit");

/* Returns the position in the hash index at which the search for a request's session starts. */
static uint32_t hash_session_id(uint64_t request)
{
    return (uint32_t)(((request >> SEQUENCE_BITS) * FIBONACCI_HASH_FACTOR) >> 40) & INDEX_MASK;
}

/* Returns the position in the hash index of the request's session, or the free position where it belongs. */
static uint32_t find_hash_index_position(const struct sessions *sessions, uint64_t request)
{
    uint32_t at = hash_session_id(request);

    while (sessions->by_id[at] != 0) {
        const struct session *session = &sessions->list[sessions->by_id[at] - 1];

        if (session->request >> SEQUENCE_BITS == request >> SEQUENCE_BITS) {
            break;
        }
        at = (at + 1) & INDEX_MASK;
    }
    return at;
}

/* Removes a request's session from the hash index. Later entries are shifted back into the gap if a search
 * would otherwise stop before reaching them. */
static void remove_from_hash_index(struct sessions *sessions, uint64_t request)
{
    uint32_t gap = find_hash_index_position(sessions, request);

    for (uint32_t at = (gap + 1) & INDEX_MASK; sessions->by_id[at] != 0; at = (at + 1) & INDEX_MASK) {
        uint32_t home = hash_session_id(sessions->list[sessions->by_id[at] - 1].request);

        if (((at - home) & INDEX_MASK) >= ((at - gap) & INDEX_MASK)) {
            sessions->by_id[gap] = sessions->by_id[at];
            gap = at;
        }
    }
    sessions->by_id[gap] = 0;
}

static void remove_from_lru_list(struct sessions *sessions, uint16_t slot)
{
    const struct session *session = &sessions->list[slot - 1];

    if (session->older != 0) {
        sessions->list[session->older - 1].newer = session->newer;
    } else {
        sessions->oldest = session->newer;
    }
    if (session->newer != 0) {
        sessions->list[session->newer - 1].older = session->older;
    } else {
        sessions->newest = session->older;
    }
}

static void append_to_lru_list(struct sessions *sessions, uint16_t slot)
{
    struct session *session = &sessions->list[slot - 1];

    session->older = sessions->newest;
    session->newer = 0;
    if (session->older != 0) {
        sessions->list[session->older - 1].newer = slot;
    } else {
        sessions->oldest = slot;
    }
    sessions->newest = slot;
}

/* Returns a slot (plus 1) for a new session. If all slots are in use, the least recently used session is
 * evicted. */
static uint16_t allocate_session_slot(struct sessions *sessions)
{
    uint16_t slot = sessions->oldest;

    if (sessions->n < SESSIONS_MAX) {
        sessions->n++;
        return (uint16_t)sessions->n;
    }
    sessions->forgotten = sessions->list[slot - 1].at;
    remove_from_hash_index(sessions, sessions->list[slot - 1].request);
    remove_from_lru_list(sessions, slot);
    return slot;
}

enum session_state sessions_find_request(const struct sessions *sessions, uint64_t request,
                                         const struct session **ret_session)
{
    uint16_t slot = sessions->by_id[find_hash_index_position(sessions, request)];

    *ret_session = NULL;
    if (slot == 0) {
        return SESSION_NEW;
    }
    const struct session *session = &sessions->list[slot - 1];
    /* Sequence numbers wrap around, so they are compared with serial number arithmetic (RFC 1982). */
    uint16_t distance = (uint16_t)(request - session->request);
    if (distance == 0) {
        *ret_session = session;
        return SESSION_DUPLICATE;
    }
    if (distance > UINT16_MAX / 2) {
        *ret_session = session;
        return SESSION_SUPERSEDED;
    }
    return SESSION_NEW;
}

/* Copies `size` bytes out of the ring of responses, wrapping around at its end. */
static void copy_from_response_ring(const struct sessions *sessions, uint64_t offset, uint8_t *ret,
                                    uint32_t size)
{
    for (uint32_t i = 0; i < size; i++) {
        ret[i] = sessions->answers[(offset + i) % SESSIONS_ANSWERS_BYTES];
    }
}

bool sessions_copy_response(const struct sessions *sessions, const struct session *session, void *ret)
{
    if (session->answer_size == 0 || sessions->answered - session->answer_at > SESSIONS_ANSWERS_BYTES) {
        return false;
    }
    copy_from_response_ring(sessions, session->answer_at, ret, session->answer_size);
    return true;
}

void sessions_record_result(struct sessions *sessions, uint64_t request, int code, uint64_t index,
                            uint64_t at, const void *answer, uint32_t answer_size)
{
    uint16_t slot = sessions->by_id[find_hash_index_position(sessions, request)];
    const uint8_t *bytes = answer;

    if (slot != 0) {
        remove_from_lru_list(sessions, slot);
    } else {
        slot = allocate_session_slot(sessions);
        sessions->by_id[find_hash_index_position(sessions, request)] = slot;
    }
    if (answer_size > RESPONSE_MAX_BYTES) {
        answer_size = 0;
    }
    sessions->list[slot - 1] = (struct session){.request = request,
                                                .index = index,
                                                .at = at,
                                                .code = (uint8_t)code,
                                                .answer_at = sessions->answered,
                                                .answer_size = answer_size};
    append_to_lru_list(sessions, slot);
    FOR_FIRST(byte, bytes, answer_size) {
        sessions->answers[sessions->answered % SESSIONS_ANSWERS_BYTES] = *byte;
        sessions->answered++;
    }
}

void sessions_clear(struct sessions *sessions)
{
    if (sessions->n == 0) {
        return;
    }
    memset(sessions, 0, offsetof(struct sessions, list));
    memset(sessions->by_id, 0, sizeof sessions->by_id);
    sessions->answered = 0;
}

bool sessions_restore_from_snapshot(struct sessions *sessions, const struct session *session)
{
    uint32_t at = find_hash_index_position(sessions, session->request);

    if (sessions->by_id[at] != 0 || sessions->n == SESSIONS_MAX) {
        return false;
    }
    sessions->n++;
    uint16_t slot = (uint16_t)sessions->n;
    sessions->list[slot - 1] = *session;
    sessions->by_id[at] = slot;
    append_to_lru_list(sessions, slot);
    return true;
}
