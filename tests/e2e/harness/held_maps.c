/*
 * This library blocks a worker thread of the daemon. Tests load it with LD_PRELOAD.
 *
 * While the file named by the environment variable HELD_MAPS exists, every thread except the main thread
 * blocks when it creates an eBPF map. A thread that blocks writes a byte to the file.
 */

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYSCALL_ARGS_N 6
#define POLL_US 10000

static void wait_while_hold_file_exists(void)
{
    const char *path = getenv("HELD_MAPS");

    if (path == NULL) {
        return;
    }
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (write(fd, "x", 1) != 1) {
        abort();
    }
    close(fd);
    while (access(path, F_OK) == 0) {
        usleep(POLL_US);
    }
}

long syscall(long number, ...)
{
    long (*next)(long, ...) = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    long args[SYSCALL_ARGS_N];
    va_list list;

    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGS_N; i++) {
        args[i] = va_arg(list, long);
    }
    va_end(list);
    if (number == SYS_bpf && (int)args[0] == BPF_MAP_CREATE && gettid() != getpid()) {
        wait_while_hold_file_exists();
    }
    return next(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
