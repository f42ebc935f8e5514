#ifndef VIPD_WIRE_READ_ROUND_H
#define VIPD_WIRE_READ_ROUND_H

/* Messages for Raft's read index, on the channel of the library's own messages (wire/raft_message.h): a leader asks the voters whether they are
 * still in its term, and they confirm that. Since format 2; little endian:
 *
 *     u8 2 | u8 1 = question, 2 = answer | 6 zeros | u64 term | u64 round */

#include "base/base.h"

#define READ_ROUND_SIZE 24

struct read_round
{
    bool answer;
    uint64_t term;  /* the leader's; of an answer the voter's own, which is the same */
    uint64_t round; /* of that leader, counted from 1 */
};

/* Whether the frame is one of these; what else comes is the library's. */
bool read_round_is(const void *frame, size_t len);
void read_round_encode(const struct read_round *round, uint8_t ret[READ_ROUND_SIZE]);
/* 0; -EBADMSG: another length, reserved bytes in use, a term or round of 0. */
NODISCARD int read_round_decode(const void *frame, size_t len, struct read_round *ret);

#endif
