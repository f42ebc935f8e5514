/* Counts the drops of this node's interfaces. See interface_flaps.h. */

#include "daemon/vip/interface_flaps.h"

#include "base/base.h"
#include "base/buffer.h"

/* Returns the interface's entry. If there is no room for a new one, it replaces the one that was used longest
 * ago. */
static struct link_drops *find_or_add_drops(struct interface_flaps *flaps, const char *dev)
{
    struct link_drops *entry = &flaps->links[0];

    FOR_FIRST(drops, flaps->links, flaps->n_links) {
        if (streq(drops->dev, dev)) {
            return drops;
        }
        if (drops->last_ms < entry->last_ms) {
            entry = drops;
        }
    }
    if (flaps->n_links < countof(flaps->links)) {
        entry = &flaps->links[flaps->n_links];
        flaps->n_links++;
    }
    *entry = (struct link_drops){0};
    TEXT_COPY(entry->dev, dev);
    return entry;
}

void interface_flaps_count_drop(struct interface_flaps *flaps, struct backoff rule, const char *dev,
                                uint64_t now_ms)
{
    struct link_drops *drops = find_or_add_drops(flaps, dev);

    drops->count = backoff_count_failure(rule, drops->count, now_ms - drops->last_ms);
    drops->last_ms = now_ms;
}

uint64_t interface_flaps_get_hold_down_ms(const struct interface_flaps *flaps, struct backoff rule,
                                          const char *dev, uint64_t now_ms)
{
    FOR_FIRST(drops, flaps->links, flaps->n_links) {
        if (streq(drops->dev, dev)) {
            uint64_t end_ms = drops->last_ms + backoff_delay_ms(rule, drops->count);

            return now_ms < end_ms ? end_ms - now_ms : 0;
        }
    }
    return 0;
}
