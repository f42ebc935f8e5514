/* Encodes and decodes the part of a snapshot that holds the client sessions: the outcome of each client's
 * last request, so that a repeated request is not executed twice. */

#include "wire/snapshot_parts.h"

/*
 * The encoded array begins with the fields `forgotten` and `answered` of struct sessions, and the two parts
 * of the ring buffer of replies.
 */
#define HEADER_VALUES 4

/* clang-format off */
static FIELDS(SESSION,
    UINT(session, request),
    UINT_UPTO(session, code, OUTCOME_FAILED),
    UINT(session, index),
    UINT(session, at),
    UINT(session, answer_at),
    UINT(session, answer_size));
/* clang-format on */

/* Writes the contents of the ring buffer of replies as two byte strings: the part up to the end of the
 * buffer, and the part that has wrapped around to its start. */
static void pack_reply_ring(struct packer *packer, const struct sessions *sessions)
{
    /*
     * These positions are offsets into all bytes that were ever written to the ring buffer, so they do not
     * wrap around.
     */
    uint64_t end = sessions->answered;
    uint64_t start = end > SESSIONS_ANSWERS_BYTES ? end - SESSIONS_ANSWERS_BYTES : 0;
    uint64_t last_wrap = end / SESSIONS_ANSWERS_BYTES * SESSIONS_ANSWERS_BYTES;
    uint64_t first_part_end = start < last_wrap ? last_wrap : end;

    pack_bytes(packer, sessions->answers + start % SESSIONS_ANSWERS_BYTES, (size_t)(first_part_end - start));
    pack_bytes(packer, sessions->answers, (size_t)(end - first_part_end));
}

void snapshot_pack_sessions(struct packer *packer, const struct sessions *sessions)
{
    pack_array(packer, HEADER_VALUES + (size_t)sessions->n * fields_count_values(SESSION, packer->format));
    pack_uint(packer, sessions->forgotten);
    pack_uint(packer, sessions->answered);
    pack_reply_ring(packer, sessions);
    for (uint16_t slot = sessions->oldest; slot != 0; slot = sessions->list[slot - 1].newer) {
        pack_fields(packer, SESSION, &sessions->list[slot - 1]);
    }
}

/* Reads the two byte strings of pack_reply_ring() into the ring buffer. sessions->answered must be set. */
static void unpack_reply_ring(struct unpacker *unpacker, struct sessions *sessions)
{
    uint32_t size[2] = {0};
    const uint8_t *bytes[2];

    bytes[0] = unpack_bytes(unpacker, SESSIONS_ANSWERS_BYTES, &size[0]);
    bytes[1] = unpack_bytes(unpacker, SESSIONS_ANSWERS_BYTES, &size[1]);
    if (unpacker->failed) {
        return;
    }
    uint64_t total_size = (uint64_t)size[0] + size[1];
    if (total_size != count_ring_entries(sessions->answered, SESSIONS_ANSWERS_BYTES)) {
        unpacker->failed = true;
        return;
    }
    uint64_t position = sessions->answered - total_size;
    for (int part = 0; part < 2; part++) {
        FOR_FIRST(byte, bytes[part], size[part]) {
            sessions->answers[position % SESSIONS_ANSWERS_BYTES] = *byte;
            position++;
        }
    }
}

/* Reads one session and adds it to `sessions`. Returns false if the session is invalid. */
static bool unpack_session(struct unpacker *unpacker, struct sessions *sessions)
{
    struct session session = {0};

    unpack_fields(unpacker, SESSION, &session);
    if (unpacker->failed) {
        return false;
    }
    if (session.answer_at > sessions->answered) {
        return false;
    }
    if (session.answer_size > sessions->answered - session.answer_at) {
        return false;
    }
    if (session.request == 0) {
        return false;
    }
    return sessions_restore_from_snapshot(sessions, &session);
}

void snapshot_unpack_sessions(struct unpacker *unpacker, struct sessions *ret)
{
    uint32_t values_per_session = fields_count_values(SESSION, unpacker->format);
    uint32_t n_values =
        unpack_array(unpacker, HEADER_VALUES, HEADER_VALUES + SESSIONS_MAX * values_per_session);

    ret->forgotten = unpack_uint(unpacker, UINT64_MAX);
    ret->answered = unpack_uint(unpacker, UINT64_MAX);
    unpack_reply_ring(unpacker, ret);
    if (unpacker->failed) {
        return;
    }
    uint32_t n_sessions = (n_values - HEADER_VALUES) / values_per_session;
    if (HEADER_VALUES + n_sessions * values_per_session != n_values) {
        unpacker->failed = true;
        return;
    }
    for (uint32_t i = 0; i < n_sessions; i++) {
        if (!unpack_session(unpacker, ret)) {
            unpacker->failed = true;
            return;
        }
    }
}
