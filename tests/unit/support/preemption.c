/* Imitates a busy machine, on which a thread often loses its processor to the thread or process that it has
 * just woken. `tests/run --stalls` preloads this library into the unit tests that have deadlines.
 *
 * A stall at a random time hardly ever falls between two adjacent statements. These delays follow the calls
 * after which the order of two threads is open. They are drawn anew in each run, because a seed would not
 * repeat that order. */

#include <dlfcn.h>
#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SHORT_DELAY_MAX_MS 20
#define LONG_DELAY_MAX_MS 500
#define DELAYS_PER_LONG_DELAY 16

/* Returns the function that this library has replaced. */
#define ORIGINAL(name) (__extension__(__typeof__(&(name))) dlsym(RTLD_NEXT, #name))

static bool is_in_test;

/* ctest runs at its usual speed, and so do the programs that a test starts, such as `ip`. */
__attribute__((constructor)) static void recognise_test(void)
{
    is_in_test = strncmp(program_invocation_short_name, "test_", strlen("test_")) == 0;
    if (is_in_test) {
        unsetenv("LD_PRELOAD");
    }
}

/* Some tests replace clock_gettime(). */
static int64_t get_time_ms(void)
{
    struct timespec now;

    syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* After a delay, the thread runs undisturbed for as long, so the delays take at most half of its time. */
static void delay_sometimes(void)
{
    static _Thread_local int64_t due_ms;
    int saved_errno = errno;
    uint16_t draw[3];

    if (!is_in_test || get_time_ms() < due_ms) {
        return;
    }
    if (getrandom(draw, sizeof draw, 0) == sizeof draw && draw[0] % 2 == 0) {
        int max_ms = draw[1] % DELAYS_PER_LONG_DELAY == 0 ? LONG_DELAY_MAX_MS : SHORT_DELAY_MAX_MS;
        int delay_ms = draw[2] % max_ms;

        usleep((useconds_t)delay_ms * 1000);
        due_ms = get_time_ms() + delay_ms;
    }
    errno = saved_errno;
}

#define DELAY_AFTER(type, name, parameters, ...)                                                             \
    type name parameters                                                                                     \
    {                                                                                                        \
        type result = ORIGINAL(name)(__VA_ARGS__);                                                           \
        delay_sometimes();                                                                                   \
        return result;                                                                                       \
    }

DELAY_AFTER(pid_t, fork, (void), )
DELAY_AFTER(int, kill, (pid_t pid, int sig), pid, sig)
DELAY_AFTER(int, sem_post, (sem_t * sem), sem)
DELAY_AFTER(int, sem_wait, (sem_t * sem), sem)
DELAY_AFTER(int, eventfd_write, (int fd, eventfd_t value), fd, value)
DELAY_AFTER(ssize_t, write, (int fd, const void *buf, size_t n), fd, buf, n)
DELAY_AFTER(ssize_t, send, (int fd, const void *buf, size_t n, int flags), fd, buf, n, flags)
DELAY_AFTER(ssize_t, sendmsg, (int fd, const struct msghdr *message, int flags), fd, message, flags)
DELAY_AFTER(ssize_t, sendto,
            (int fd, const void *buf, size_t n, int flags, __CONST_SOCKADDR_ARG addr, socklen_t addr_len), fd,
            buf, n, flags, addr, addr_len)
DELAY_AFTER(int, connect, (int fd, __CONST_SOCKADDR_ARG addr, socklen_t len), fd, addr, len)
