/* What a hook's program is told of a VIP, as it is when the hook is asked for. */

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/err.h"
#include "daemon/daemon.h"
#include "daemon/hooks.h"
#include "table/history.h"
#include "wire/value.h"

/* Who had it before the move, as far as history knows. */
static const char *mover(const struct table *table, const struct hook_event *event)
{
    const struct vip *vip = &table->vips[event->vip];
    struct history_walk walk;
    struct history_event past;
    if (vip->moved == event->moved && vip->prev != SLOT_NONE) {
        return table->nodes[vip->prev].name; /* of thousands that came with one entry, each would be looked for among all */
    }
    history_go(&walk, table, UINT64_MAX);
    while (history_previous(&walk, &past)) {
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

void hook_describe(const struct daemon *d, uint16_t slot, struct hook_event *event)
{
    const struct table *table = d->table;
    const struct vip *vip = &table->vips[slot];
    const struct link *link = core_link_for(d->core, slot);
    bool takes = event->point != HOOK_BEFORE_RELEASE && event->point != HOOK_AFTER_RELEASE;
    const char *other;
    event->vip = slot;
    event->reason = vip->reason;
    event->stopping = d->shutting || d->stopping;
    event->address = vip->address;
    memcpy(event->name, vip->name, sizeof event->name);
    if (vip->group != SLOT_NONE) {
        memcpy(event->group, table->groups[vip->group].name, sizeof event->group);
    }
    snprintf(event->dev, sizeof event->dev, "%s", link ? link->name : vip->settings.dev);
    other = takes ? mover(table, event)
                  : event->cause == HOOK_MOVED && vip->owner >= 0 ? table->nodes[vip->owner].name : NULL;
    snprintf(takes ? event->from : event->to, NAME_SIZE, "%s", other ? other : "");
    snprintf(takes ? event->to : event->from, NAME_SIZE, "%s", d->config->node);
}

/* ----------------------------------------------------------------
 * A hook's event as environment and as one line of JSON: the same words in both. */

struct writer
{
    struct hook_text *to;
    size_t used;
    int n;
};

/* Everything has its limit, so that nothing is ever cut. */
static void PRINTF(2, 3) put_env(struct writer *writer, const char *format, ...)
{
    char *at = writer->to->bytes + writer->used;
    va_list args;
    va_start(args, format);
    int n = vsnprintf(at, HOOK_TEXT_MAX - writer->used, format, args);
    va_end(args);
    if (n >= 0 && writer->used + (size_t)n < HOOK_TEXT_MAX && writer->n < HOOK_ENV_MAX) {
        writer->to->env[writer->n++] = at;
        writer->used += (size_t)n + 1;
    }
}

static const char *or_null(const char *name)
{
    return name[0] != '\0' ? name : NULL;
}

static const char *reason_of(const struct hook_event *event)
{
    switch (event->cause) {
    case HOOK_MOVED:
        return reason_text(event->reason);
    case HOOK_AGAIN:
        return "again";
    case HOOK_LEASE:
        return "lease";
    case HOOK_FOREIGN:
        return "foreign";
    }
    return "unknown";
}

void hook_text(const struct hook_event *event, const char *node, const char *cluster, struct hook_text *ret)
{
    const char *point = hook_point_text(event->point), *reason = reason_of(event);
    char address[ADDR_TEXT_MAX];
    struct writer writer = {.to = ret};
    memset(ret, 0, sizeof(*ret));
    addr_format(&event->address.addr, address);
    put_env(&writer, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
    put_env(&writer, "LANG=C.UTF-8");
    put_env(&writer, "VIPD_EVENT=%s", point);
    put_env(&writer, "VIPD_VIP=%s", event->name);
    put_env(&writer, "VIPD_ADDRESS=%s", address);
    put_env(&writer, "VIPD_LENGTH=%u", event->address.len);
    put_env(&writer, "VIPD_DEV=%s", event->dev);
    put_env(&writer, "VIPD_GROUP=%s", event->group);
    put_env(&writer, "VIPD_NODE=%s", node);
    put_env(&writer, "VIPD_CLUSTER=%s", cluster);
    put_env(&writer, "VIPD_REASON=%s", reason);
    put_env(&writer, "VIPD_FROM=%s", event->from);
    put_env(&writer, "VIPD_TO=%s", event->to);
    put_env(&writer, "VIPD_MOVED=%llu", (unsigned long long)event->moved);
    put_env(&writer, "VIPD_STOPPING=%s", event->stopping ? "yes" : "");
    struct buffer json = buffer_of(ret->json, sizeof ret->json);
    struct value_arena arena;
    value_arena_init(&arena, 16 * HOOK_TEXT_MAX);
    value_json(value_row(&arena, "event %s, vip %s, address %s, length %u, dev %s, group %s, node %s, cluster %s, reason %s, from %s, to %s, moved %ju, "
                                 "stopping %d?",
                         point, or_null(event->name), address, event->address.len, or_null(event->dev), or_null(event->group), node, cluster, reason,
                         or_null(event->from), or_null(event->to), event->moved, event->stopping),
               &json);
    value_arena_close(&arena);
    buffer_put(&json, "\n");
    ret->json_len = json.used;
}
