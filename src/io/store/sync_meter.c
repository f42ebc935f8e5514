/* Measures how long a disk's syncs take, and schedules test writes. See sync_meter.h. */

#include "io/store/sync_meter.h"

#include <string.h>

#include "base/base.h"

#define IDLE_MIN_MS 10000 /* minimum time between two test writes */
#define IDLE_MAX_MS 45000 /* A disk failure must be detected within a minute. */

/*
 * The pause between test writes is at least this many times the duration of a sync, because a failover
 * during a test write would have to wait for it.
 */
#define IDLE_SYNCS 20

/*
 * After a sync that takes at least this long, test writes are repeated quickly to confirm that the disk is
 * slow. The quick test writes stop after a faster sync, or when all stored samples are this slow.
 */
#define CONFIRM_MS 100

/*
 * The pause before a test write that confirms a slow sync. It keeps the disk free for the next write of an
 * election or a failover.
 */
#define CONFIRM_IDLE_MS 500

void sync_meter_record(struct sync_meter *meter, uint64_t took_us, int error, uint64_t now_ms)
{
    meter->sampled_ms = now_ms;
    meter->error = error;
    if (error != 0) {
        return;
    }
    memmove(meter->samples_ms + 1, meter->samples_ms, sizeof meter->samples_ms - sizeof meter->samples_ms[0]);
    meter->samples_ms[0] = (uint32_t)MIN(took_us / 1000, UINT32_MAX);
    histogram_add_sample(&meter->histogram, took_us);
}

uint32_t sync_meter_get_sync_ms(const struct sync_meter *meter)
{
    uint32_t shortest_ms = UINT32_MAX;

    for (size_t i = 0; i < SYNC_METER_SAMPLES; i++) {
        shortest_ms = MIN(shortest_ms, meter->samples_ms[i]);
    }
    return shortest_ms;
}

bool sync_meter_is_test_write_due(const struct sync_meter *meter, uint64_t now_ms)
{
    uint32_t sync_ms = sync_meter_get_sync_ms(meter);

    if (meter->sampled_ms == 0 || meter->error != 0) {
        return true;
    }
    if (meter->samples_ms[0] >= CONFIRM_MS && sync_ms < CONFIRM_MS) {
        return now_ms - meter->sampled_ms >= (uint64_t)meter->samples_ms[0] + CONFIRM_IDLE_MS;
    }
    uint64_t idle_ms = MAX((uint64_t)sync_ms * IDLE_SYNCS, IDLE_MIN_MS);
    return now_ms - meter->sampled_ms >= MIN(idle_ms, IDLE_MAX_MS);
}
