#ifndef VIPD_WIRE_READ_ROUND_H
#define VIPD_WIRE_READ_ROUND_H

/* Messages for Raft's read index. The leader sends a request to the voters, and their replies confirm that
 * they are still in its term. The messages share a channel with those of the Raft library
 * (wire/raft_message.h). The layout is little endian:
 *
 *     u8 2 | u8 1 = request, 2 = reply | 6 zeros | u64 term | u64 round */

#include "base/base.h"

#define READ_ROUND_SIZE 24

struct read_round
{
    bool answer;    /* true in a reply, false in a request */
    uint64_t term;  /* the sender's Raft term, which in a reply is also the leader's */
    uint64_t round; /* the number of the leader's request, counted from 1 */
};

/* Returns whether a frame is a read index request or reply. All other frames belong to the Raft library. */
bool read_round_matches_frame(const void *frame, size_t len);

/* Writes the READ_ROUND_SIZE bytes of a request or reply. */
void read_round_encode(const struct read_round *round, uint8_t ret[READ_ROUND_SIZE]);

/* Parses a request or reply. Returns 0, or -EBADMSG if the length or the header is wrong, or if the term
 * or the round is 0. */
[[nodiscard]] int read_round_decode(const void *frame, size_t len, struct read_round *ret);

#endif
