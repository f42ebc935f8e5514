/* The buckets of duration histograms. */

#include "base/histogram.h"

static const uint64_t BOUNDS_US[HISTOGRAM_BOUNDS] = {
    1000,   2500,    5000,    10000,   25000,    50000,    100000,   250000,    500000,
    750000, 1000000, 2500000, 5000000, 10000000, 30000000, 60000000, 300000000,
};

void histogram_add_sample(struct histogram *histogram, uint64_t duration_us)
{
    unsigned bucket = 0;

    while (bucket < HISTOGRAM_BOUNDS && duration_us > BOUNDS_US[bucket]) {
        bucket++;
    }
    histogram->counts[bucket]++;
    histogram->sum_us += duration_us;
}

uint64_t histogram_get_bucket_bound_us(unsigned bucket)
{
    return BOUNDS_US[bucket];
}
