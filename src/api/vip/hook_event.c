/* What a hook's program is told of a VIP, as it is when the hook is asked for. */

#include "api/vip/hook_event.h"

#include <string.h>

#include "base/buffer.h"
#include "table/history.h"
#include "wire/value.h"

/* Who had it before the move, as far as history knows. */
static const char *mover(const struct table *table, const struct hook_event *event)
{
    const struct vip *vip = &table->vips[event->vip];
    struct history_iterator walk;
    struct history_event past;
    if (vip->moved == event->moved && vip->prev != SLOT_NONE) {
        return table->nodes[vip->prev].name; /* of thousands that came with one entry, each would be looked for among all */
    }
    history_seek_event(&walk, table, UINT64_MAX);
    while (history_read_previous_event(&walk, &past)) {
        const struct history *entry = &table->history[past.entry % HISTORY_MAX];
        if (entry->index < event->moved) {
            break;
        }
        if (entry->index == event->moved && entry->kind == HISTORY_MOVE && !strcmp(past.subject, event->name)) {
            return past.from >= 0 ? table_name_at(table, past.from, entry->index) : NULL;
        }
    }
    return NULL;
}

void hook_describe(const struct table *table, uint16_t slot, const struct link *link, const char *node, struct hook_event *event)
{
    const struct vip *vip = &table->vips[slot];
    bool takes = event->point != HOOK_BEFORE_RELEASE && event->point != HOOK_AFTER_RELEASE;
    event->vip = slot;
    event->reason = vip->reason;
    event->address = vip->address;
    TEXT_COPY(event->name, vip->name);
    TEXT_COPY(event->group, vip->group != SLOT_NONE ? table->groups[vip->group].name : "");
    TEXT_COPY(event->dev, link ? link->name : vip->settings.dev);
    const char *other = NULL;
    if (event->cause == HOOK_DRY_RUN) {
        other = table->nodes[vip->owner].name;
    } else if (takes) {
        other = mover(table, event);
    } else if (event->cause == HOOK_MOVED && vip->owner >= 0) {
        other = table->nodes[vip->owner].name;
    }
    text_copy(takes ? event->from : event->to, NAME_SIZE, other ? other : "");
    text_copy(takes ? event->to : event->from, NAME_SIZE, node);
}

/* ----------------------------------------------------------------
 * A hook's event as environment and as one line of JSON: the same words in both. */

static const char *or_null(const char *name)
{
    return name[0] != '\0' ? name : NULL;
}

static const char *reason_of(const struct hook_event *event)
{
    switch (event->cause) {
    case HOOK_AGAIN:
        return "again";
    case HOOK_LEASE:
        return "lease";
    case HOOK_FOREIGN:
        return "foreign";
    case HOOK_DRY_RUN:
        return "planned";
    case HOOK_MOVED:
        break;
    }
    return reason_text(event->reason);
}

const char *hook_get_event_word(const struct hook_event *event)
{
    return event->cause == HOOK_DRY_RUN ? "dry-run" : hook_point_text(event->point);
}

void hook_text(const struct hook_event *event, const char *node, const char *cluster, struct hook_text *ret)
{
    const char *point = hook_get_event_word(event), *reason = reason_of(event), *address = ADDR_TEXT(&event->address.addr);
    struct buffer env = buffer_from_array(ret->bytes, sizeof ret->bytes), json = buffer_from_array(ret->json, sizeof ret->json); /* all has its limit: nothing is cut */
    AUTO_ARENA(arena, 16 * HOOK_TEXT_MAX);
    int n = 0;

    buffer_print(&env,
                 "VIPD_EVENT=%s\nVIPD_VIP=%s\nVIPD_ADDRESS=%s\nVIPD_LENGTH=%u\nVIPD_DEV=%s\nVIPD_GROUP=%s\nVIPD_NODE=%s\nVIPD_CLUSTER=%s\nVIPD_REASON=%s\n"
                 "VIPD_FROM=%s\nVIPD_TO=%s\nVIPD_MOVED=%ju\nVIPD_STOPPING=%s",
                 point, event->name, address, event->address.len, event->dev, event->group, node, cluster, reason, event->from, event->to, event->moved,
                 event->stopping ? "yes" : "");
    for (char *rest = ret->bytes; rest && n < HOOK_ENV_MAX;) { /* no name has a line end */
        ret->env[n++] = strsep(&rest, "\n");
    }
    ret->env[n] = NULL;
    value_json(value_row(&arena, "event %s, vip %s, address %s, length %u, dev %s, group %s, node %s, cluster %s, reason %s, from %s, to %s, moved %ju, "
                                 "stopping %d?",
                         point, or_null(event->name), address, event->address.len, or_null(event->dev), or_null(event->group), node, cluster, reason,
                         or_null(event->from), or_null(event->to), event->moved, event->stopping),
               &json);
    buffer_append(&json, "\n");
    ret->json_len = json.used;
}
