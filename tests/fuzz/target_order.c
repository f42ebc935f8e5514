/* Fuzzes the parser for the delivery request that vipd-notify reads from its standard input
 * (notify/order.h). */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "notify/order.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct order order;
    char *bytes = malloc(size + 1);

    if (bytes == NULL) {
        return 0;
    }
    if (size > 0) {
        memcpy(bytes, data, size);
    }
    bytes[size] = '\0';
    if (order_parse(bytes, size, &order)) {
        FUZZ_CHECK(order.message + order.message_len == bytes + size && order.n_to <= ORDER_TO_MAX);
        FUZZ_CHECK(order_is_mail(&order) == (order.from != NULL && order.n_to > 0));
        FUZZ_CHECK(strlen(order.url) > 7 && strchr(order.url, '\n') == NULL);
        (void)order_is_local(&order);
    }
    free(bytes);
    return 0;
}
