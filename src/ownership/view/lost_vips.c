/* Predicts which VIPs would have no holder after the failure of a node. See docs/design/survival.md. */

#include <string.h>

#include "ownership/view/lost_vips.h"
#include "ownership/view/view_private.h"
#include "table/managed.h"

#define STATE_MESSAGE_SIZE 192 /* bytes of the message that core_vip_state() writes */

uint32_t lost_vips_find(const struct core *core, int node, time_ns now, struct plan_scratch *scratch,
                        struct move *moves, uint64_t ret_vips[VIPS_MAX / 64])
{
    struct plan_input input;
    uint32_t n_lost = 0;

    overview_plan_input(core, now, &input);
    input.unsettled = NULL;
    input.excluded = standing_find_lost_nodes(core, 1ull << node, now);
    if ((input.excluded & core->owners) == 0) {
        memset(ret_vips, 0, VIPS_MAX / 8);
        return 0;
    }
    uint32_t n_moves = plan_moves(&input, scratch, moves, VIPS_MAX);
    /*
     * The count that plan_stranded() returns is not used, because the loop below removes some VIPs from the
     * set.
     */
    (void)plan_stranded(&input, moves, n_moves, ret_vips);
    for (int slot = 0; slot < core->table->vips_end; slot++) {
        if (!bit_get(ret_vips, (unsigned)slot)) {
            continue;
        }
        char why[STATE_MESSAGE_SIZE];
        const struct vip *vip = &core->table->vips[slot];
        if (!managed_is_vip_bound(core->table, vip) &&
            (vip->owner == node || core_vip_state(core, slot, now, why) == VIP_HELD)) {
            n_lost++;
        } else {
            bit_put(ret_vips, (unsigned)slot, false);
        }
    }
    return n_lost;
}
