/* Describes the pauses of VIPs. See pause.h. */

#include "api/vip/pause.h"

#include "ownership/leader/pauses.h"
#include "wire/value.h"

constexpr uint32_t LISTED_PAUSES_MAX = 20;

void api_put_pause(const struct api_call *call, struct value *row, int slot)
{
    const struct vip *vip = &call->table->vips[slot];

    if (!vip_is_paused(vip)) {
        return;
    }
    uint64_t clock_ms = MIN(pauses_read_clock_ms(call->core, call->now), vip->pause_end_ms);
    value_fill(call->arena, row, "paused_until_ms %jd, pause_left_ms %ju",
               pause_get_until_ms(call->table, vip), vip->pause_end_ms - clock_ms);
}

void api_put_pause_summary(const struct api_call *call, struct value *result)
{
    struct value *rows = value_array(call->arena);
    uint32_t n_paused = 0;

    FOR_VIPS(slot, vip, call->table) {
        if (!vip_is_paused(vip)) {
            continue;
        }
        n_paused++;
        if (n_paused <= LISTED_PAUSES_MAX) {
            struct value *row = value_row(call->arena, "name %s", vip->name);

            api_put_pause(call, row, slot);
            value_push(call->arena, rows, row);
        }
    }
    value_fill(call->arena, result, "paused %u, pauses %p", n_paused, rows);
}
