/* Applies the entries that grant and withdraw long leases. See long_lease.h. */

#include "table/stored/long_lease.h"

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/format.h"

void apply_long_lease(const struct apply *apply)
{
    struct long_lease *state = &apply->table->long_lease;

    if (apply->table->format >= RETIRED_SETTINGS_FORMAT || state->index != apply->command->long_lease.index) {
        refuse(apply, OUTCOME_STALE, "the long leases were changed in the meantime");
        return;
    }
    switch (state->phase) {
    case LONG_LEASE_NONE:
        state->phase = LONG_LEASE_GRANTED;
        state->granted_index = apply->index;
        state->lease_ms = apply->table->settings.retired.long_lease_ms;
        break;
    case LONG_LEASE_GRANTED:
        state->phase = LONG_LEASE_WITHDRAWN;
        break;
    case LONG_LEASE_WITHDRAWN:
        state->phase = LONG_LEASE_NONE;
        break;
    }
    state->index = apply->index;
    apply_mark_table_changed(apply);
}
