/*
 * This library imitates a worker thread that gets no processor time. test_starved_worker.py loads it with
 * LD_PRELOAD.
 *
 * While the file HOLD_FILE exists, every thread but the first waits before its calls of bpf() with the
 * command HELD_BPF_COMMAND. It writes its thread id into that file.
 */

#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYSCALL_ARGS_N 6
#define POLL_INTERVAL_US 5000

static void wait_while_held(int command)
{
    const char *path = getenv("HOLD_FILE");
    const char *held_command = getenv("HELD_BPF_COMMAND");

    if (path == NULL || held_command == NULL || command != strtol(held_command, NULL, 10)) {
        return;
    }
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    (void)dprintf(fd, "%d\n", gettid());
    (void)close(fd);
    while (access(path, F_OK) == 0) {
        (void)usleep(POLL_INTERVAL_US);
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
    if (number == SYS_bpf && gettid() != getpid()) {
        wait_while_held((int)args[0]);
    }
    return next(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
