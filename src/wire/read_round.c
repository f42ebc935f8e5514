/* Encodes and decodes the messages for Raft's read index. read_round.h describes their layout. */

#include "wire/read_round.h"

#include <errno.h>

/*
 * This is the first byte of a read index message. It distinguishes them from the messages of the Raft
 * library, whose first byte is 1.
 */
#define READ_ROUND_FORMAT 2

/*
 * A message begins with one of these 64-bit little-endian numbers. Their bytes are READ_ROUND_FORMAT, the
 * type (1 for a request, 2 for a reply), and six zeros.
 */
#define REQUEST_HEADER (READ_ROUND_FORMAT | 1 << 8)
#define REPLY_HEADER (READ_ROUND_FORMAT | 2 << 8)

#define TERM_OFFSET 8
#define ROUND_OFFSET 16

static void write_little_endian_64(uint8_t *to, uint64_t value)
{
    for (int i = 0; i < 8; i++) {
        to[i] = (uint8_t)(value >> (8 * i));
    }
}

static uint64_t read_little_endian_64(const uint8_t *from)
{
    uint64_t value = 0;

    for (int i = 7; i >= 0; i--) {
        value = value << 8 | from[i];
    }
    return value;
}

bool read_round_matches_frame(const void *frame, size_t len)
{
    return len > 0 && *(const uint8_t *)frame == READ_ROUND_FORMAT;
}

void read_round_encode(const struct read_round *round, uint8_t ret[READ_ROUND_SIZE])
{
    write_little_endian_64(ret, round->answer ? REPLY_HEADER : REQUEST_HEADER);
    write_little_endian_64(ret + TERM_OFFSET, round->term);
    write_little_endian_64(ret + ROUND_OFFSET, round->round);
}

int read_round_decode(const void *frame, size_t len, struct read_round *ret)
{
    const uint8_t *bytes = frame;

    if (len != READ_ROUND_SIZE) {
        return -EBADMSG;
    }
    uint64_t header = read_little_endian_64(bytes);
    uint64_t term = read_little_endian_64(bytes + TERM_OFFSET);
    uint64_t round = read_little_endian_64(bytes + ROUND_OFFSET);
    if (header != REQUEST_HEADER && header != REPLY_HEADER) {
        return -EBADMSG;
    }
    if (term == 0) {
        return -EBADMSG;
    }
    if (round == 0) {
        return -EBADMSG;
    }
    *ret = (struct read_round){.answer = header == REPLY_HEADER, .term = term, .round = round};
    return 0;
}
