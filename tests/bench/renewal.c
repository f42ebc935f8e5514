/* Measures the processor time that the nftables fence takes to renew a lease, at the pace of the timing
 * "fast".
 *
 *     bench_renewal SECONDS persistent|spare
 *
 * It runs in a network namespace of its own, and prints the median and the mean in microseconds. The kernel
 * executes a renewal within the system calls, so the thread's clock includes that work. */

#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/heap.h"
#include "io/fence/ebpf/fence.h"
#include "io/fence/nft/nft_fence.h"
#include "io/process/clock.h"
#include "table/timing.h"

#define NS_PER_MS UINT64_C(1000000)
#define RENEWALS_MAX 30000

static bool enter_new_namespace(void)
{
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};

    if (unshare(CLONE_NEWNET) < 0) {
        return false;
    }
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM, 0);
    return fd >= 0 && ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
}

static int compare_durations_ns(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a;
    uint64_t second = *(const uint64_t *)b;

    if (first == second) {
        return 0;
    }
    return first < second ? -1 : 1;
}

/* Renews the lease at the heartbeat interval of the timing "fast" for `seconds`, and prints the median and
 * mean processor time of a renewal. Returns 0, or a negative errno that fence_error() describes. */
static int measure_lease_renewal_cpu_time(struct nft_fence *fence, unsigned long seconds)
{
    static uint64_t costs_ns[RENEWALS_MAX];
    const struct timing *fast = timing_find_profile("fast");
    size_t n = MAX(MIN(seconds * 1000 / fast->interval_ms, RENEWALS_MAX), 1);
    uint64_t total_ns = 0;
    int err = nft_fence_activate(fence);

    if (err < 0) {
        return err;
    }
    for (size_t i = 0; i < n; i++) {
        (void)usleep(fast->interval_ms * 1000); /* The CPU caches go cold, as between two heartbeats. */
        uint64_t end_ns = clock_ns(CLOCK_BOOTTIME) + (fast->promise_ms - fast->margin_ms) * NS_PER_MS;
        uint64_t before_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);
        err = nft_fence_set_lease(fence, end_ns);
        if (err < 0) {
            return err;
        }
        costs_ns[i] = clock_ns(CLOCK_THREAD_CPUTIME_ID) - before_ns;
        total_ns += costs_ns[i];
    }
    qsort(costs_ns, n, sizeof *costs_ns, compare_durations_ns);
    uint64_t median_ns = costs_ns[n / 2];
    printf("%.1f %.1f\n", (double)median_ns / 1000, (double)total_ns / (double)n / 1000);
    return 0;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: bench_renewal SECONDS persistent|spare\n");
        return 2;
    }
    if (!enter_new_namespace()) {
        perror("bench_renewal: a network namespace");
        return 1;
    }
    const struct nft_fence_options options = {.inherited_fd = -1, .uses_spare = streq(argv[2], "spare")};
    struct nft_fence *fence = NULL;
    int err = nft_fence_open(&options, &fence);
    if (err == 0) {
        err = measure_lease_renewal_cpu_time(fence, strtoul(argv[1], NULL, 10));
    }
    if (err < 0) {
        fprintf(stderr, "bench_renewal: %s\n", fence_error());
    }
    (void)nft_fence_close(fence, false); /* The nftables tables vanish with the network namespace. */
    return err < 0 ? 1 : 0;
}
