#include "wire/checksum.h"

/* Big-endian words; an odd byte at the end is the first half of one. */
static uint64_t sum_of(const uint8_t *bytes, size_t size)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < size; i++) {
        sum += i % 2 == 0 ? (uint64_t)bytes[i] << 8 : bytes[i];
    }
    return sum;
}

static uint16_t fold(uint64_t sum)
{
    while (sum >> 16 != 0) {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    return (uint16_t)~sum;
}

uint16_t checksum_with_addresses(const uint8_t *source, const uint8_t *target, uint8_t protocol, const uint8_t *message, size_t size)
{
    return fold(size + protocol + sum_of(source, 16) + sum_of(target, 16) + sum_of(message, size));
}

uint16_t checksum_of(const uint8_t *bytes, size_t size)
{
    return fold(sum_of(bytes, size));
}
