/* Composes the human-readable message for each event in the cluster's history. */

#include "api/events/event.h"

#include "api/events/move_cause.h"
#include "table/stored/older_causes.h"
#include "base/buffer.h"
#include "table/attribute/attribute.h"
#include "table/condition.h"
#include "table/history.h"
#include "table/outage_members.h"

#define NAMED_MEMBERS_MAX 3 /* The message for an outage only counts its further VIPs. */

const char *api_get_node_name_at_index(const struct table *table, int node, uint64_t index)
{
    const char *name = table_name_at(table, node, index);

    if (name != NULL) {
        return name;
    }

    return node >= 0 ? "a removed node" : "nobody";
}

/* Appends `template` to `out`, and replaces the placeholders that struct event_kind describes. */
static void expand_message_template(const char *template, const struct history *entry, const char *node,
                                    const char *detail, struct buffer *out)
{
    char mac[MAC_TEXT_SIZE];

    for (const char *c = template; *c != '\0'; c++) {
        switch (*c) {
        case '$':
            buffer_append(out, entry->subject);
            break;
        case '@':
            buffer_append(out, node);
            break;
        case '^':
            buffer_append(out, detail);
            break;
        case '#':
            buffer_append(out, mac_format(entry->mac, mac));
            break;
        default:
            buffer_append_bytes(out, c, 1);
            break;
        }
    }
}

/* Returns the condition that a HISTORY_REFUSED or HISTORY_ACCEPTED event is about. */
static enum condition_kind get_refusal_cause(const struct table *table, const struct history *entry)
{
    if (entry->cause.kind == CONDITION_NONE) {
        return older_causes_infer_refusal(table, entry);
    }
    return entry->cause.kind;
}

const char *api_get_event_cause(const struct table *table, const struct history *entry, bool planned)
{
    if (entry->kind == HISTORY_MOVE) {
        return api_explain_move(table, entry).code;
    }
    if (entry->kind == HISTORY_FENCE) {
        /** The node was fenced because it shut down cleanly. */
        /** The node was fenced because its heartbeats stopped, its disk hung, or it did not release or take a
         * VIP in time. */
        return planned ? "shut-down" : "heartbeat-timeout";
    }
    if (entry->kind == HISTORY_LINKS && entry->reason == REASON_HEALTH) {
        return "bgp-session-lost";
    }
    if (entry->kind == HISTORY_UNREACHED) {
        return "vip-unreachable";
    }
    if (entry->kind == HISTORY_CHECK_FAILS) {
        return "check-failed";
    }
    if (entry->kind == HISTORY_NOT_SERVING || history_is_outage_of_held_vips(entry)) {
        /** VIPs were [held, but not serving](../configure/health.md#held-but-not-serving). */
        return "not-serving";
    }
    if (entry->kind == HISTORY_OUTAGE) {
        /** The outage happened because the cluster had no quorum. */
        /** The cluster had a quorum during the outage, but no node held the VIPs. */
        return entry->no_majority ? "no-quorum" : "no-holder";
    }
    if (entry->kind == HISTORY_REFUSED) {
        return CONDITION_TYPES[get_refusal_cause(table, entry)].code;
    }
    return NULL;
}

void api_write_changed_attributes(const struct history *entry, const char *separator, struct buffer *out)
{
    size_t start = out->used;
    char key[ATTRIBUTE_KEY_SIZE];

    FOR_BITS(position, entry->set) {
        uint32_t bit = 1u << position;
        const struct attribute *attribute = attribute_find_by_bit(bit);
        const char *name;

        if (attribute == NULL) {
            continue;
        }
        if (bit == VIP_SET_ENABLED) {
            name = entry->enabled ? "enabled" : "disabled";
        } else if (bit == VIP_SET_LEN) {
            name = "length";
        } else {
            name = attribute_format_json_key(attribute, key);
        }
        buffer_print(out, "%s%s", out->used > start ? separator : "", name);
    }
}

bool api_is_pin_event(const struct history *entry)
{
    return entry->kind == HISTORY_VIP_SET && entry->set == VIP_SET_PINNED &&
           (entry->to >= 0 || entry->from >= 0);
}

static void describe_vip_change(const struct table *table, const struct history *entry, const char *old_name,
                                struct buffer *out)
{
    buffer_print(out, "VIP %s", entry->subject);
    if (old_name[0] != '\0') {
        buffer_print(out, " (formerly %s)", old_name);
    }
    if (entry->set == 0) {
        buffer_append(out, " was changed");
        return;
    }

    buffer_append(out, ": ");
    if (!api_is_pin_event(entry)) {
        api_write_changed_attributes(entry, ", ", out);
        if ((entry->set & VIP_SET_ENABLED) == 0) {
            buffer_append(out, " changed");
        }
    } else if (entry->to >= 0) {
        buffer_print(out, "pinned to %s", api_get_node_name_at_index(table, entry->to, entry->index));
    } else {
        buffer_append(out, "unpinned");
    }
}

static void describe_vip_move(const struct table *table, const struct history *entry, const char *detail,
                              struct buffer *out)
{
    const char *from = api_get_node_name_at_index(table, entry->from, entry->index);
    const char *to = api_get_node_name_at_index(table, entry->to, entry->index);
    struct move_explanation why = api_explain_move(table, entry);

    buffer_print(out, "VIP %s ", entry->subject);
    if (entry->to < 0 && (entry->reason == REASON_DISABLED || entry->reason == REASON_DELETED)) {
        buffer_print(out, "was released by %s", from);
    } else if (entry->to < 0) {
        buffer_print(out, "left %s, and now has no owner", from);
    } else if (entry->from < 0) {
        buffer_print(out, "was assigned to %s", to);
    } else {
        buffer_print(out, "moved from %s to %s", from, to);
    }
    buffer_print(out, ": %s", why.message);
}

void api_write_outage_length(int64_t length_ms, struct buffer *out)
{
    int64_t seconds = length_ms / 1000;

    if (seconds < 120) {
        buffer_print(out, "%jd s", (intmax_t)seconds);
    } else if (seconds < 7200) {
        buffer_print(out, "%jd min", (intmax_t)seconds / 60);
    } else {
        buffer_print(out, "%jd h", (intmax_t)seconds / 3600);
    }
}

static void write_outage_members(const struct table *table, const struct history *entry, struct buffer *out)
{
    struct outage_members members = {.entry = entry};
    unsigned n_named = 0;

    while (n_named < NAMED_MEMBERS_MAX && outage_members_read_next(table, &members)) {
        if (n_named == 0) {
            buffer_print(out, "VIP%s ", plural(entry->missed));
        } else {
            buffer_append(out, n_named + 1 == entry->missed ? " and " : ", ");
        }
        buffer_append(out, members.name);
        n_named++;
    }
    if (n_named == 0) {
        buffer_print(out, "%u VIPs", entry->missed);
    } else if (n_named < entry->missed) {
        buffer_print(out, " and %u more", entry->missed - n_named);
    }
}

/* The message has no time of day, because its reader may be in another time zone. */
static void describe_outage(const struct table *table, const struct history *entry, const char *detail,
                            struct buffer *out)
{
    bool is_upper_bound = entry->includes_takeover || entry->lacks_report;

    if (entry->no_majority) {
        buffer_append(out, "no quorum for a time; "); /* The outage may have begun sooner, and ended later. */
    }
    write_outage_members(table, entry, out);
    buffer_print(out, " %s %s for %s", entry->missed == 1 ? "was" : "were",
                 history_is_outage_of_held_vips(entry) ? "not serving" : "down",
                 is_upper_bound ? "at most " : "");
    api_write_outage_length((int64_t)entry->took_ms + (is_upper_bound ? 999 : 500), out);
    if (entry->includes_takeover) {
        buffer_append(out, "; the absent nodes may have served before the takeover");
    } else if (entry->lacks_report && !entry->is_ordinary) {
        buffer_append(out, "; a node that has not returned may have served meanwhile");
    }
}

/*
 * Returns the message template for an event: the one in EVENT_KINDS, or a more precise one for a special
 * case.
 */
static const char *choose_message_template(const struct history *entry, const char *detail, bool planned)
{
    if (entry->kind == HISTORY_FENCE && planned) {
        return "node $ has shut down";
    }
    if (entry->kind == HISTORY_ADMIT && planned) {
        return "node $ is in service";
    }
    if (entry->kind == HISTORY_LINKS && entry->reason == REASON_HEALTH) {
        return "node $ has lost its BGP session";
    }
    if (entry->kind == HISTORY_SERVICE_SET && detail[0] == '\0') {
        return "service $ was changed";
    }
    if (entry->kind == HISTORY_TIMING && entry->to == SLOT_NONE) {
        return "the timing is now $";
    }
    return EVENT_KINDS[entry->kind].message;
}

/*
 * Describes a HISTORY_REFUSED or HISTORY_ACCEPTED event. For a VIP that a provider routes, the message says
 * that the VIP's attach program fails or works again. For other VIPs, the message is about the node's kernel.
 */
static void describe_kernel_or_provider_refusal(const struct table *table, const struct history *entry,
                                                const char *detail, struct buffer *out)
{
    const char *node = api_get_node_name_at_index(table, entry->to, entry->index);
    int vip = table_vip_by_name(table, entry->subject);

    if (get_refusal_cause(table, entry) != CONDITION_ATTACH_FAILED) {
        expand_message_template(EVENT_KINDS[entry->kind].message, entry, node, detail, out);
        return;
    }
    if (vip != SLOT_NONE && vip_is_attached(&table->vips[vip])) {
        buffer_print(out, "program %s", table->vips[vip].settings.attach);
    } else {
        buffer_append(out, "the attach program");
    }
    buffer_print(out, ", which makes the provider route VIP %s to %s, %s", entry->subject, node,
                 entry->kind == HISTORY_REFUSED ? "fails" : "works again");
}

typedef void describe_event_fn(const struct table *table, const struct history *entry, const char *detail,
                               struct buffer *out);

/* This table has the kinds of event whose message needs more than a template. */
static describe_event_fn *const DESCRIBERS[HISTORY_KINDS_N] = {
    [HISTORY_MOVE] = describe_vip_move,
    [HISTORY_OUTAGE] = describe_outage,
    [HISTORY_VIP_SET] = describe_vip_change,
    [HISTORY_REFUSED] = describe_kernel_or_provider_refusal,
    [HISTORY_ACCEPTED] = describe_kernel_or_provider_refusal,
};

void api_describe_event(const struct table *table, const struct history *entry, const char *detail,
                        bool planned, char ret[API_EVENT_MESSAGE_SIZE])
{
    struct buffer out = buffer_from_array(ret, API_EVENT_MESSAGE_SIZE);

    if (DESCRIBERS[entry->kind] != NULL) {
        DESCRIBERS[entry->kind](table, entry, detail, &out);
        return;
    }
    const char *node = api_get_node_name_at_index(table, entry->to, entry->index);
    expand_message_template(choose_message_template(entry, detail, planned), entry, node, detail, &out);
}
