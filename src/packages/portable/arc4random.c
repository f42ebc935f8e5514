/* Provides arc4random_buf() for Debian's archive of Expat, which salts its hash tables with it. glibc has
 * this function only since 2.36, and the portable programs must run on 2.34. */

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

/* Fills the buffer with random bytes. As in glibc, the process aborts if the kernel provides none. */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved.
__attribute__((visibility("hidden"))) void arc4random_buf(void *buffer, size_t size)
{
    size_t n_filled = 0;

    while (n_filled < size) {
        ssize_t n = getrandom((char *)buffer + n_filled, size - n_filled, 0);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            abort();
        }
        n_filled += (size_t)n;
    }
}
