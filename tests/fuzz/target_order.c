/* Fuzzes the parser for the delivery request that vipd-notify reads from its standard input
 * (notify/delivery_request.h). */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "notify/delivery_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct delivery_request order;
    char *bytes = malloc(size + 1);

    if (bytes == NULL) {
        return 0;
    }
    if (size > 0) {
        memcpy(bytes, data, size);
    }
    bytes[size] = '\0';
    if (delivery_request_parse(bytes, size, &order)) {
        FUZZ_CHECK(order.message + order.message_len == bytes + size &&
                   order.n_to <= DELIVERY_RECIPIENTS_MAX);
        FUZZ_CHECK(delivery_is_mail(&order) == (order.from != NULL && order.n_to > 0));
        FUZZ_CHECK(strlen(order.url) > 7 && strchr(order.url, '\n') == NULL);
        (void)delivery_is_to_localhost(&order);
    }
    free(bytes);
    return 0;
}
