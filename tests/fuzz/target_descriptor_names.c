/* Fuzzes the list of names that comes with stored descriptors (base/descriptors.h). */

#include <fcntl.h>
#include <string.h>

#include "base/descriptors.h"
#include "fuzz.h"

#define N_FDS 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct fd_message message;
    struct descriptors store = {0};

    message = (struct fd_message){.n_fds = N_FDS};
    if (size > 0) {
        memcpy(message.text, data, MIN(size, sizeof message.text - 1));
    }
    FOR_FIRST(fd, message.fds, N_FDS) {
        *fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    }
    descriptors_take_from_message(&store, message.text, &message);
    FUZZ_CHECK(store.n <= N_FDS);
    for (size_t i = 0; i < store.n; i++) {
        FUZZ_CHECK(store.names[i][0] != '\0' && strchr(store.names[i], ':') == NULL);
        FUZZ_CHECK(strstr(message.text, store.names[i]) != NULL);
    }
    descriptors_clear(&store);
    fd_message_clear(&message);
    return 0;
}
