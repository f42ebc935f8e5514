/* Remembers since when units have been starting. See unit_starts.h. */

#include "ownership/lease/unit_starts.h"

#include "ownership/lease/lease_private.h"

/* Returns 0 if the VIP was not starting in the last report. */
static time_ns find_time(const struct unit_start_times *times, int slot)
{
    for (unsigned i = 0; i < times->vips.n; i++) {
        if (times->vips.vips[i] == slot) {
            return times->since[i];
        }
    }
    return times->unlisted_since;
}

void unit_starts_note_report(struct unit_start_times *times, uint64_t run, bool starts_units,
                             const struct lacks *pending, time_ns now)
{
    if (!starts_units || run != times->run) {
        times->run = run;
        times->unlisted_since = 0;
        times->vips.n = 0;
    }
    if (!starts_units) {
        return;
    }
    if (pending->n == 0) {
        if (times->unlisted_since == 0) {
            times->unlisted_since = now;
        }
        return;
    }
    struct unit_start_times next = {.run = run, .vips = *pending};
    for (unsigned i = 0; i < pending->n; i++) {
        time_ns since = find_time(times, pending->vips[i]);

        next.since[i] = since != 0 ? since : now;
    }
    *times = next;
}

time_ns unit_starts_get_time(const struct core *core, int slot)
{
    int owner = (int)core->table->vips[slot].owner;

    if (owner == SLOT_NONE) {
        return 0;
    }
    return find_time(owner == core->slot ? &core->units.start_times : &core->hearing[owner].start_times,
                     slot);
}
