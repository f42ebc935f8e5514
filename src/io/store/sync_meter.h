#ifndef VIPD_IO_STORE_SYNC_METER_H
#define VIPD_IO_STORE_SYNC_METER_H

/*
 * Keeps the durations of a disk's last syncs, and decides when an idle disk is tested by a write. The module
 * does no I/O.
 */

#include <stdint.h>

#include "base/histogram.h"

#define SYNC_METER_SAMPLES 3

/* A new meter must be zero-initialised. */
struct sync_meter
{
    uint32_t samples_ms[SYNC_METER_SAMPLES]; /* durations of the last syncs, the newest first */
    uint64_t sampled_ms;                     /* when the last sync ended, or 0 */
    int error;                               /* the errno of the last sync, or 0 */
    struct histogram histogram;
};

/* Records a sync that ended at `now_ms`. `error` is its errno, or 0. */
void sync_meter_record(struct sync_meter *meter, uint64_t took_us, int error, uint64_t now_ms);

/* Returns the shortest duration of the last syncs, so that a single slow one does not count as the disk's
 * speed. */
uint32_t sync_meter_get_sync_ms(const struct sync_meter *meter);

/* Returns whether it is time for a test write. */
bool sync_meter_is_test_write_due(const struct sync_meter *meter, uint64_t now_ms);

#endif
