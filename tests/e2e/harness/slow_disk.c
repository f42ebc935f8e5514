/* Makes about every second fdatasync() take up to 200 ms, followed by a short period of normal speed.
 * stalls.py preloads this library. */

#include <stdint.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SLOWEST_MS 200

static int64_t get_time_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int fdatasync(int fd)
{
    static _Thread_local int64_t due_ms;
    uint16_t draw[3];

    if (get_time_ms() >= due_ms && getrandom(draw, sizeof draw, 0) == sizeof draw && draw[0] % 2 == 0) {
        usleep(draw[1] % SLOWEST_MS * 1000);
        due_ms = get_time_ms() + draw[2] % (SLOWEST_MS / 4);
    }
    return (int)syscall(SYS_fdatasync, fd);
}
