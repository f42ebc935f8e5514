#include "wire/read_round.h"

#define FORMAT 2

enum
{
    QUESTION = 1,
    ANSWER = 2,
};

static void put(uint8_t *to, uint64_t value)
{
    for (int i = 0; i < 8; i++) {
        to[i] = (uint8_t)(value >> (8 * i));
    }
}

static uint64_t get(const uint8_t *from)
{
    uint64_t value = 0;

    for (int i = 7; i >= 0; i--) {
        value = value << 8 | from[i];
    }
    return value;
}

bool read_round_is(const void *frame, size_t len)
{
    return len > 0 && *(const uint8_t *)frame == FORMAT;
}

void read_round_encode(const struct read_round *round, uint8_t ret[READ_ROUND_SIZE])
{
    put(ret, FORMAT | (uint64_t)(round->answer ? ANSWER : QUESTION) << 8);
    put(ret + 8, round->term);
    put(ret + 16, round->round);
}

int read_round_decode(const void *frame, size_t len, struct read_round *ret)
{
    const uint8_t *bytes = frame;

    if (len != READ_ROUND_SIZE) {
        return -EBADMSG;
    }
    uint64_t head = get(bytes), term = get(bytes + 8), round = get(bytes + 16);
    if ((head != (FORMAT | QUESTION << 8) && head != (FORMAT | ANSWER << 8)) || term == 0 || round == 0) {
        return -EBADMSG;
    }
    *ret = (struct read_round){.answer = head >> 8 == ANSWER, .term = term, .round = round};
    return 0;
}
