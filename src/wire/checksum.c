/* Computes the Internet checksum (RFC 1071). */

#include "wire/checksum.h"

#define ADDRESS_BYTES 16

/* Returns the sum of the bytes as big-endian 16-bit words. An odd last byte is the high half of a word. */
static uint64_t sum_16_bit_words(const uint8_t *bytes, size_t size)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < size; i++) {
        sum += i % 2 == 0 ? (uint64_t)bytes[i] << 8 : bytes[i];
    }
    return sum;
}

static uint16_t fold_and_complement_sum(uint64_t sum)
{
    while (sum >> 16 != 0) {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    return (uint16_t)~sum;
}

uint16_t checksum_with_addresses(const uint8_t *source, const uint8_t *target, uint8_t protocol,
                                 const uint8_t *message, size_t size)
{
    return fold_and_complement_sum(size + protocol + sum_16_bit_words(source, ADDRESS_BYTES) +
                                   sum_16_bit_words(target, ADDRESS_BYTES) + sum_16_bit_words(message, size));
}

uint16_t checksum_compute(const uint8_t *bytes, size_t size)
{
    return fold_and_complement_sum(sum_16_bit_words(bytes, size));
}
