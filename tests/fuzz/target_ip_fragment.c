/* Fuzzes the fragmentation of IP packets (wire/ip_fragment.h). The input's first byte selects the MTU. */

#include <string.h>

#include "base/big_endian.h"
#include "fuzz.h"
#include "wire/checksum.h"
#include "wire/ip_fragment.h"

struct reassembly
{
    size_t mtu;
    size_t next_offset;
    const uint8_t *end; /* the end of the last fragment's data */
};

static void check_fragment(void *ud, const uint8_t *header, size_t header_len, const uint8_t *data,
                           size_t data_len)
{
    struct reassembly *reassembly = ud;

    FUZZ_CHECK(header_len + data_len <= reassembly->mtu);
    if (header[0] >> 4 == 4) {
        FUZZ_CHECK(big_endian_get(header + 2, 2) == header_len + data_len);
        FUZZ_CHECK((big_endian_get(header + 6, 2) & 0x1fff) * 8 == reassembly->next_offset);
        FUZZ_CHECK(checksum_compute(header, header_len) == 0);
    } else {
        FUZZ_CHECK(big_endian_get(header + 4, 2) == 8 + data_len);
        FUZZ_CHECK((big_endian_get(header + 42, 2) & 0xfff8) == reassembly->next_offset);
    }
    reassembly->next_offset += data_len;
    reassembly->end = data + data_len;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    size_t len = size - 1;
    uint8_t *packet = malloc(len);
    struct reassembly reassembly = {.mtu = data[0]};
    const struct ip_fragmentation how = {
        .mtu = data[0], .has_partial_checksum = data[0] & 1, .each = check_fragment, .ud = &reassembly};

    FUZZ_CHECK(packet != NULL);
    memcpy(packet, data + 1, len);
    bool is_ipv4 = packet[0] >> 4 == 4;
    size_t header_len = (size_t)(packet[0] & 0xf) * 4;
    if (is_ipv4 && header_len >= 20 && header_len <= len) { /* The fuzzer would rarely find the checksum. */
        big_endian_put(packet + 10, 0, 2);
        big_endian_put(packet + 10, checksum_compute(packet, header_len), 2);
        reassembly.next_offset = (big_endian_get(packet + 6, 2) & 0x1fff) * 8;
    }
    if (ip_fragment_split(packet, len, &how)) {
        size_t total_len = is_ipv4 ? big_endian_get(packet + 2, 2) : 40 + big_endian_get(packet + 4, 2);
        FUZZ_CHECK(total_len <= len && reassembly.end == packet + total_len);
    }
    free(packet);
    return 0;
}
