/* What became of the clients' last requests, as a part of a snapshot. */

#include "wire/snapshot_parts.h"

#define SESSIONS_HEAD 4 /* values before those of the sessions */

static FIELDS(SESSION,
    UINT(session, request),
    UINT_UPTO(session, code, OUTCOME_FAILED),
    UINT(session, index),
    UINT(session, at),
    UINT(session, answer_at),
    UINT(session, answer_size));

/* The oldest first, and what is left of the ring of their answers. */
void snapshot_pack_sessions(struct packer *packer, const struct sessions *sessions)
{
    uint64_t from = sessions->answered > SESSIONS_ANSWERS_BYTES ? sessions->answered - SESSIONS_ANSWERS_BYTES : 0;
    uint64_t wrap = sessions->answered / SESSIONS_ANSWERS_BYTES * SESSIONS_ANSWERS_BYTES;

    pack_array(packer, SESSIONS_HEAD + (size_t)sessions->n * fields_n(SESSION, packer->format));
    pack_uint(packer, sessions->forgotten);
    pack_uint(packer, sessions->answered);
    pack_bytes(packer, sessions->answers + from % SESSIONS_ANSWERS_BYTES, (size_t)((from < wrap ? wrap : sessions->answered) - from));
    pack_bytes(packer, sessions->answers, from < wrap ? (size_t)(sessions->answered - wrap) : 0);
    for (uint16_t slot = sessions->oldest; slot != 0; slot = sessions->list[slot - 1].newer) {
        pack_fields(packer, SESSION, &sessions->list[slot - 1]);
    }
}

void snapshot_unpack_sessions(struct unpacker *unpacker, struct sessions *ret)
{
    uint32_t values = fields_n(SESSION, unpacker->format);
    uint32_t n = unpack_array(unpacker, SESSIONS_HEAD, SESSIONS_HEAD + SESSIONS_MAX * values) - SESSIONS_HEAD;
    uint32_t size[2] = {0};
    const uint8_t *bytes[2];

    ret->forgotten = unpack_uint(unpacker, UINT64_MAX);
    ret->answered = unpack_uint(unpacker, UINT64_MAX);
    bytes[0] = unpack_bytes(unpacker, SESSIONS_ANSWERS_BYTES, &size[0]);
    bytes[1] = unpack_bytes(unpacker, SESSIONS_ANSWERS_BYTES, &size[1]);
    uint64_t all = (uint64_t)size[0] + size[1];
    if (unpacker->failed || n / values * values != n || all != kept(ret->answered, SESSIONS_ANSWERS_BYTES)) {
        unpacker->failed = true;
        return;
    }
    uint64_t at = ret->answered - all;
    for (int part = 0; part < 2; part++) {
        FOR_FIRST(byte, bytes[part], size[part]) {
            ret->answers[at++ % SESSIONS_ANSWERS_BYTES] = *byte;
        }
    }
    for (uint32_t i = 0; i < n / values && !unpacker->failed; i++) {
        struct session session = {0};

        unpack_fields(unpacker, SESSION, &session);
        unpacker->failed = unpacker->failed || session.answer_at > ret->answered || session.answer_size > ret->answered - session.answer_at ||
                           session.request == 0 || !sessions_restore(ret, &session);
    }
}
