/* Says what the pause of a VIP means. See pause.h. */

#include "table/vip/pause.h"

#include "table/table.h"

int64_t pause_get_until_ms(const struct table *table, const struct vip *vip)
{
    return vip_is_paused(vip) ? table->pause_clock.origin_ms + (int64_t)vip->pause_end_ms : 0;
}
