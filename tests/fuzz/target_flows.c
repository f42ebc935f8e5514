/* Fuzzes the decoders for the datagrams of the flow synchronisation (wire/flows.h). */

#include <errno.h>
#include <string.h>

#include "fuzz.h"
#include "wire/flows.h"

#define CLUSTER 0x1122334455667788ull

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct flow_copy flows[FLOWS_MAX];
    uint8_t encoded[DATAGRAM_MAX];
    size_t n, n_encoded;
    struct flows_mark mark;
    if (flows_decode_mark(data, size, CLUSTER, &mark) == 0) {
        FUZZ_CHECK(flows_encode_mark(&mark, CLUSTER, encoded) == size && memcmp(encoded, data, size) == 0);
    }
    int err = flows_decode(data, size, CLUSTER, flows, &n);
    if (err != 0) {
        FUZZ_CHECK(err == -EBADMSG);
        return 0;
    }
    FUZZ_CHECK(n <= FLOWS_MAX);
    size_t len;
    if (flows_get_datagram_content_kind(data) == FLOWS_OF_SOCKETS) {
        len = flows_encode_sockets(flows, n, CLUSTER, encoded, &n_encoded);
    } else {
        len = flows_encode(flows, n, CLUSTER, encoded, &n_encoded);
    }
    /*
     * The input may be longer than any datagram that the encoder writes. Then not all of its flows are
     * encoded again, and the bytes cannot be compared.
     */
    if (n_encoded == n) {
        FUZZ_CHECK(len == size && memcmp(encoded, data, len) == 0);
    }
    return 0;
}
