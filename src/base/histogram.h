#ifndef VIPD_BASE_HISTOGRAM_H
#define VIPD_BASE_HISTOGRAM_H

/* A histogram of durations. All histograms have the same buckets, from 1 ms to 5 minutes. */

#include <stdint.h>

/* The number of buckets with an upper bound. One more bucket counts all longer durations. */
#define HISTOGRAM_BOUNDS 17

/* A zero-initialised histogram is empty. */
struct histogram
{
    uint64_t counts[HISTOGRAM_BOUNDS + 1]; /* number of samples in each bucket; not cumulative */
    uint64_t sum_us;
};

/* Counts a duration in the first bucket whose upper bound it does not exceed. */
void histogram_add_sample(struct histogram *histogram, uint64_t duration_us);

/* Returns the inclusive upper bound of a bucket in microseconds. `bucket` is less than HISTOGRAM_BOUNDS. */
uint64_t histogram_get_bucket_bound_us(unsigned bucket);

#endif
