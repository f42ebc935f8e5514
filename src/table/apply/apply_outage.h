#ifndef VIPD_TABLE_APPLY_APPLY_OUTAGE_H
#define VIPD_TABLE_APPLY_APPLY_OUTAGE_H

/* Adds past outages to the history. See docs/design/serving.md. */

#include "table/apply/apply.h"

/* An outage that is being collected. It begins with only `until_ms` set. */
struct past_outage
{
    int64_t from_ms;
    int64_t until_ms;
    uint16_t n_vips;
    uint64_t vips[VIPS_MAX / 64]; /* a set of slots */
};

/* Adds the VIP in `slot` if the table has a fault of it, with a time that no earlier outage covers. */
void past_outage_add_faulty_vip(struct past_outage *outage, const struct table *table, int slot);

/* Adds the outage to the history, and returns its entry. Returns nullptr if it has no VIP. */
struct history *apply_record_outage(const struct apply *apply, const struct past_outage *outage,
                                    enum reason reason);

/* Applies COMMAND_OUTAGE. An outage is recorded only after its end, because during it the cluster may have
 * been unable to commit anything. */
void apply_outage(const struct apply *apply);

#endif
