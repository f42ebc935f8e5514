/*
 * Fuzzes the function that extracts from the eBPF verifier's log why a program was rejected
 * (io/fence/ebpf/verifier_log.h).
 */

#include <string.h>

#include "fuzz.h"
#include "io/fence/ebpf/verifier_log.h"

#define REASON_SIZE 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char reason[REASON_SIZE] = "";
    char *warning = calloc(size + 1, 1);

    FUZZ_CHECK(warning != NULL);
    if (size > 0) {
        memcpy(warning, data, size);
    }
    bool found = verifier_log_find_reason(warning, reason, sizeof reason);
    FUZZ_CHECK(found == (reason[0] != '\0'));
    free(warning);
    return 0;
}
