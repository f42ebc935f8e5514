/* Computes how evenly a service's clients are spread over its backends, and how many move when one leaves.
 *
 *   bench_spread BACKENDS
 *
 * Prints one line of JSON with these figures:
 *   percent       by how many percent the fullest backend exceeds its share
 *   without_one   the worst such figure when one backend is removed
 *   left          the worst such figure for N_RANDOM_POOLS subsets of this size from a large pool
 *   others_moved  how many slots of other backends moved when each backend in turn was removed */
#include <stdio.h>
#include <stdlib.h>

#include "placement/slots.h"

enum
{
    N_RANDOM_POOLS = 500
};

static uint8_t slots[SLOTS_N], rest[SLOTS_N];

static double compute_fullest_backend_excess_percent(const struct slots_backend *backends, unsigned n)
{
    unsigned counts[SLOTS_BACKENDS_MAX] = {0}, most = 0;
    slots_assign_all(backends, n, slots);
    for (unsigned i = 0; i < SLOTS_N; i++) {
        most = ++counts[slots[i]] > most ? counts[slots[i]] : most;
    }
    return 100.0 * most * n / SLOTS_N - 100;
}

/*
 * Returns how many slots of the service's hash table move between the remaining backends when backend `gone`
 * is removed. Also computes by how many percent the fullest remaining backend exceeds its share, and stores
 * that in *worst if it is higher.
 */
static unsigned count_slots_moved_by_removal(const struct slots_backend *backends, unsigned n, unsigned gone,
                                             double *worst)
{
    struct slots_backend left[SLOTS_BACKENDS_MAX];
    unsigned moved = 0;
    for (unsigned i = 0; i + 1 < n; i++) {
        left[i] = backends[i + (i >= gone)];
    }
    double above = compute_fullest_backend_excess_percent(left, n - 1);
    *worst = above > *worst ? above : *worst;
    slots_assign_all(backends, n, slots);
    slots_assign_all(left, n - 1, rest);
    for (unsigned i = 0; i < SLOTS_N; i++) {
        moved += slots[i] != gone && rest[i] + (rest[i] >= gone) != slots[i];
    }
    return moved;
}

static double find_worst_excess_of_random_pools(unsigned n)
{
    struct slots_backend all[SLOTS_BACKENDS_MAX];
    double worst = 0;
    for (unsigned i = 0; i < SLOTS_BACKENDS_MAX; i++) {
        all[i] = (struct slots_backend){.weight = 100, .place = (uint8_t)i};
    }
    for (unsigned pool = 0; pool < N_RANDOM_POOLS; pool++) {
        for (unsigned i = 0; i < n; i++) {
            unsigned other =
                i + (unsigned)(slot_mix_bits(pool * SLOTS_BACKENDS_MAX + i) % (SLOTS_BACKENDS_MAX - i));
            struct slots_backend here = all[i];
            all[i] = all[other];
            all[other] = here;
        }
        double above = compute_fullest_backend_excess_percent(all, n);
        worst = above > worst ? above : worst;
    }
    return worst;
}

int main(int argc, char **argv)
{
    unsigned n = argc == 2 ? (unsigned)strtoul(argv[1], NULL, 10) : 0, moved = 0;
    struct slots_backend backends[SLOTS_BACKENDS_MAX];
    double without = 0;
    if (n < 2 || n > SLOTS_BACKENDS_MAX) {
        fprintf(stderr, "usage: bench_spread BACKENDS (2 to %d)\n", SLOTS_BACKENDS_MAX);
        return 2;
    }
    for (unsigned i = 0; i < n; i++) {
        backends[i] = (struct slots_backend){.weight = 100, .place = (uint8_t)i};
    }
    for (unsigned gone = 0; gone < n; gone++) {
        moved += count_slots_moved_by_removal(backends, n, gone, &without);
    }
    printf("{\"percent\": %.2f, \"without_one\": %.2f, \"left\": %.2f, \"others_moved\": %u}\n",
           compute_fullest_backend_excess_percent(backends, n), without, find_worst_excess_of_random_pools(n),
           moved);
    return 0;
}
