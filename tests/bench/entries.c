/* Waits until an eBPF map has a given number of entries.
 *
 *   bench_entries MAP COUNT WITHIN_S     MAP is the map's id, as shown in /proc/PID/fdinfo
 *
 * Prints the number of entries, and the time (nanoseconds of CLOCK_MONOTONIC) at which it first reached
 * COUNT. The time is 0 if the map has fewer entries after WITHIN_S seconds. Exits with 1 if the map cannot be
 * read. */
#include <bpf/bpf.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum
{
    BATCH = 8192,
    KEY_MAX = 64,
    VALUE_MAX = 64
};

static char keys[BATCH * KEY_MAX], values[BATCH * VALUE_MAX];

static int64_t get_time_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

static long count_map_entries(int fd)
{
    uint32_t cursor = 0, n;
    long all = 0;
    int r = 0;
    for (void *from = NULL; r == 0; from = &cursor) {
        n = BATCH;
        r = bpf_map_lookup_batch(fd, from, &cursor, keys, values, &n, NULL) == 0 ? 0 : errno;
        all += r == 0 || r == ENOENT ? (long)n : 0;
    }
    return r == ENOENT ? all : -1;
}

int main(int argc, char **argv)
{
    struct bpf_map_info info = {0};
    uint32_t len = sizeof info;
    if (argc != 4) {
        fprintf(stderr, "usage: bench_entries MAP COUNT WITHIN_S\n");
        return 2;
    }
    int fd = bpf_map_get_fd_by_id((uint32_t)strtoul(argv[1], NULL, 10));
    if (fd < 0 || bpf_obj_get_info_by_fd(fd, &info, &len) != 0 || info.key_size > KEY_MAX ||
        info.value_size > VALUE_MAX) {
        fprintf(stderr, "bench_entries: %s: %s\n", argv[1], strerror(errno));
        return 1;
    }
    const struct timespec pause = {.tv_nsec = 5000000};
    long wanted = strtol(argv[2], NULL, 10), found;
    int64_t end = get_time_ns() + (int64_t)strtol(argv[3], NULL, 10) * 1000000000, now;
    while ((found = count_map_entries(fd)) >= 0 && found < wanted && get_time_ns() < end) {
        nanosleep(&pause, NULL);
    }
    now = get_time_ns();
    printf("%ld %lld\n", found, found >= wanted ? (long long)now : 0LL);
    return found < 0;
}
