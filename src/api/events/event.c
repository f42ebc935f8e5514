/* One sentence for each event of the history: `events`, `history`, the web page and notifications say the same. */

#include "api/events/event.h"

#include "base/buffer.h"
#include "table/attribute.h"
#include "table/history.h"

/* Kinds whose sentence is their subject between two texts. */
#define NEWS EVENT_NOTIFIED
#define VIP_ON_NODE (EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_ON_NODE)

const struct event_kind EVENT_KINDS[HISTORY_KINDS_N] = {
    [HISTORY_FOUND] = { "cluster $ was founded", .flags = NEWS },
    [HISTORY_VIP_ADD] = { "VIP $ was added", .flags = NEWS | EVENT_OF_VIP },
    [HISTORY_VIP_SET] = { .flags = NEWS | EVENT_OF_VIP },
    [HISTORY_VIP_DELETE] = { "VIP $ was deleted", .flags = NEWS | EVENT_OF_VIP },
    [HISTORY_MOVE] = { .flags = NEWS | EVENT_OF_VIP, .alert = "VipdMoved", "vip" },
    [HISTORY_FENCE] = { "node $ failed: it is not heard any more", NEWS | EVENT_BEGINS_PROBLEM, SEVERITY_WARNING, .alert = "VipdNodeDown" },
    [HISTORY_CLEAR] = { "node $ has certainly released its VIPs" },
    [HISTORY_ADMIT] = { "node $ is back", NEWS | EVENT_ENDS_PROBLEM, SEVERITY_WARNING, .alert = "VipdNodeDown" },
    [HISTORY_DRAIN] = { "node $ is drained", .flags = NEWS },
    [HISTORY_UNDRAIN] = { "node $ is no longer drained", .flags = NEWS },
    [HISTORY_LEAVE] = { "node $ shuts down", .flags = NEWS },
    [HISTORY_RETURN] = { "node $ was started again", .flags = NEWS },
    [HISTORY_LINKS] = { "node $: its interfaces have changed" },
    [HISTORY_SETTINGS] = { "the $ were changed", .flags = NEWS },
    [HISTORY_TAKEN] = { "VIP $: another host, #, has its address; @ does not take it", VIP_ON_NODE | EVENT_BEGINS_PROBLEM, SEVERITY_CRITICAL, "VipdAddressConflict",
                        "vip" },
    [HISTORY_DEFENDED] = { "VIP $: another host, #, announces its address; @ defends it, and clients may reach the wrong one", VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
                           SEVERITY_WARNING, "VipdAddressConflict", "vip" },
    [HISTORY_YIELDED] = { "VIP $: another host, #, announces its address; @ gave it up", VIP_ON_NODE | EVENT_BEGINS_PROBLEM, SEVERITY_CRITICAL,
                          "VipdAddressConflict", "vip" },
    [HISTORY_CONFLICT_END] = { "VIP $: another host, #, does not have its address any more; @ holds it", VIP_ON_NODE | EVENT_ENDS_PROBLEM, SEVERITY_WARNING,
                               "VipdAddressConflict", "vip" },
    [HISTORY_APPLY] = { "document $ was applied", .flags = NEWS },
    [HISTORY_NODE_ADD] = { "node $ was added", .flags = NEWS },
    [HISTORY_NODE_SET] = { "node $: its name, address or role was changed" },
    [HISTORY_NODE_REMOVE] = { "node $ is being removed", .flags = NEWS },
    [HISTORY_NODE_GONE] = { "node $ was removed", .flags = NEWS },
    [HISTORY_VOTER] = { "node $ votes" },
    [HISTORY_NO_VOTER] = { "node $ does not vote any more" },
    [HISTORY_RECOVER] = { "the cluster was recovered as $ alone", NEWS, .severity = SEVERITY_WARNING },
    [HISTORY_CHECK_SET] = { "check $ was made or changed" },
    [HISTORY_CHECK_DELETE] = { "check $ was deleted" },
    [HISTORY_CHECK_FAILS] = { "check $ fails on @", NEWS | EVENT_ON_NODE | EVENT_BEGINS_PROBLEM, SEVERITY_WARNING, "VipdCheckFails", "check" },
    [HISTORY_CHECK_PASSES] = { "check $ passes again on @", NEWS | EVENT_ON_NODE | EVENT_ENDS_PROBLEM, SEVERITY_WARNING, "VipdCheckFails", "check" },
    [HISTORY_MAINTENANCE] = { "a maintenance begins; its command is $", .flags = NEWS },
    [HISTORY_MAINTENANCE_DRAINED] = { "node $ is drained for its maintenance", .flags = EVENT_ON_NODE },
    [HISTORY_MAINTENANCE_COMMAND] = { "node $ has run its command", .flags = EVENT_ON_NODE },
    [HISTORY_MAINTENANCE_NODE] = { "node $ is in service again", .flags = EVENT_ON_NODE },
    [HISTORY_MAINTENANCE_FAILED] = { "the maintenance of node $ failed; it stays drained", NEWS | EVENT_ON_NODE, .severity = SEVERITY_WARNING },
    [HISTORY_MAINTENANCE_PAUSE] = { "the maintenance with $ pauses" },
    [HISTORY_MAINTENANCE_RESUME] = { "the maintenance with $ goes on" },
    [HISTORY_MAINTENANCE_ABORT] = { "the maintenance with $ was aborted", .flags = NEWS },
    [HISTORY_MAINTENANCE_END] = { "the maintenance with $ is over", .flags = NEWS },
    [HISTORY_FORMAT] = { "the cluster uses data format $ from here on" },
    [HISTORY_REFUSED] = { "the kernel of @ refuses the address of VIP $", VIP_ON_NODE | EVENT_BEGINS_PROBLEM, SEVERITY_WARNING, "VipdAddressRefused", "vip" },
    [HISTORY_ACCEPTED] = { "the kernel of @ takes the address of VIP $", VIP_ON_NODE | EVENT_ENDS_PROBLEM, SEVERITY_WARNING, "VipdAddressRefused", "vip" },
    [HISTORY_REBALANCE] = { "the VIPs are distributed evenly" },
    [HISTORY_LEADER] = { "node $ leads" },
    [HISTORY_SERVICE_ADD] = { "service $ was added" },
    [HISTORY_SERVICE_SET] = { "service $: ^ changed" },
    [HISTORY_SERVICE_DELETE] = { "service $ was deleted" },
    [HISTORY_SERVICE_DRAIN] = { "service $: backend ^ is drained" },
    [HISTORY_SERVICE_UNDRAIN] = { "service $: backend ^ is no longer drained" },
    [HISTORY_UNREACHED] = { "VIP $ is not reached, though it is held by @", VIP_ON_NODE | EVENT_BEGINS_PROBLEM, SEVERITY_CRITICAL, "VipdVipUnreached",
                            "vip" },
    [HISTORY_REACHED] = { "VIP $ answers again on @", VIP_ON_NODE | EVENT_ENDS_PROBLEM, SEVERITY_CRITICAL, "VipdVipUnreached", "vip" },
    [HISTORY_TIMING] = { "the timing is $ from here on: node @, or its messages, were too late for a faster one" },
    [HISTORY_NOTIFY_ADD] = { "notification $ was added" },
    [HISTORY_NOTIFY_SET] = { "notification $ was changed" },
    [HISTORY_NOTIFY_DELETE] = { "notification $ was deleted" },
    [HISTORY_NOTIFY_TEST] = { "this is a test of notification $", NEWS, .alert = "VipdTest", "subject" },
    [HISTORY_NOTIFY_LOST] = { "a message of notification $ could not be delivered and was given up", NEWS, .severity = SEVERITY_WARNING },
    [HISTORY_OUTAGE] = { .flags = NEWS, SEVERITY_CRITICAL, "VipdOutage" },
    [HISTORY_FENCE_REFUSED] = { "node $ cannot load the kernel fence: it votes, but holds no VIP", NEWS | EVENT_BEGINS_PROBLEM, SEVERITY_WARNING,
                                .alert = "VipdFenceRefused" },
    [HISTORY_FENCE_LOADED] = { "node $ no longer reports an error of the kernel fence", NEWS | EVENT_ENDS_PROBLEM, SEVERITY_WARNING, .alert = "VipdFenceRefused" },
    [HISTORY_SERVICES_REFUSED] = { "node $ cannot forward services", NEWS | EVENT_BEGINS_PROBLEM, SEVERITY_WARNING, .alert = "VipdServicesRefused" },
    [HISTORY_SERVICES_ACCEPTED] = { "node $ no longer reports an error of services", NEWS | EVENT_ENDS_PROBLEM, SEVERITY_WARNING,
                                    .alert = "VipdServicesRefused" },
};

const char *api_get_node_name_at_index(const struct table *table, int node, uint64_t index)
{
    const char *name = table_name_at(table, node, index);

    return name != NULL ? name : node >= 0 ? "a node that is gone" : "nobody";
}

/* The check that failed, or the fault of the network, for which the VIP left the node in the entry `index`; NULL: the history does not say. */
static const struct history *fault_before(const struct table *table, int node, const char *vip, uint64_t index)
{
    int slot = table_vip_by_name(table, vip);
    uint64_t checks = slot == SLOT_NONE ? UINT64_MAX : table_checks_of(table, &table->vips[slot]);

    FOR_ENTRIES_BEFORE(entry, table, table->n_history, API_HISTORY_SEARCH_ENTRIES_MAX) {
        int check = entry->kind == HISTORY_CHECK_FAILS ? table_check_by_name(table, entry->subject) : SLOT_NONE;
        if (entry->index > index || entry->to != node) {
            continue;
        }
        bool is_refused_program = entry->kind == HISTORY_FENCE_REFUSED ||
                                  (entry->kind == HISTORY_SERVICES_REFUSED && slot != SLOT_NONE && table_service_of_vip(table, slot) != NULL);
        if ((check != SLOT_NONE && has_bit(checks, check)) || entry->kind == HISTORY_LINKS || is_refused_program ||
            ((entry->kind == HISTORY_UNREACHED || entry->kind == HISTORY_REFUSED) && streq(entry->subject, vip))) {
            return entry;
        }
    }
    return NULL;
}

const char *api_describe_move_reason(const struct table *table, enum reason reason, int from, const char *vip, uint64_t index, char buf[API_MOVE_REASON_SIZE])
{
    const char *node = from >= 0 ? api_get_node_name_at_index(table, from, index) : "its node";
    const struct history *fault;

    switch (reason) {
    case REASON_CRASH:
        return text_format(buf, API_MOVE_REASON_SIZE, "%.63s failed", node);
    case REASON_HEALTH:
        fault = fault_before(table, from, vip, index);
        if (fault == NULL) {
            snprintf(buf, API_MOVE_REASON_SIZE, "an interface or a health check failed on %.63s", node);
        } else if (fault->kind == HISTORY_CHECK_FAILS) {
            snprintf(buf, API_MOVE_REASON_SIZE, "check %.63s failed on %.63s", fault->subject, node);
        } else if (fault->kind == HISTORY_FENCE_REFUSED) {
            snprintf(buf, API_MOVE_REASON_SIZE, "%.63s cannot load the kernel fence", node);
        } else if (fault->kind == HISTORY_SERVICES_REFUSED) {
            snprintf(buf, API_MOVE_REASON_SIZE, "%.63s cannot forward its services", node);
        } else if (fault->kind != HISTORY_LINKS) {
            snprintf(buf, API_MOVE_REASON_SIZE, fault->kind == HISTORY_REFUSED ? "%.63s could not take it" : "it was not reached on %.63s", node);
        } else {
            snprintf(buf, API_MOVE_REASON_SIZE, "%s of %.63s failed", fault->reason == REASON_HEALTH ? "the BGP session" : "an interface", node);
        }
        return buf;
    case REASON_DRAIN:
        return text_format(buf, API_MOVE_REASON_SIZE, "%.63s is drained or shuts down", node);
    case REASON_NEW:
        return "added or enabled";
    case REASON_MANUAL:
        return "moved by hand";
    case REASON_DISABLED:
        return "disabled";
    case REASON_DELETED:
        return "deleted";
    case REASON_REBALANCE:
        return "to even out the nodes";
    case REASON_PREFER:
        return "it prefers that node";
    case REASON_RETURN:
        return "back where it was";
    }
    return reason_text(reason);
}

/* "prefer, nodes changed" of `vip set`; "" where nothing is known. */
void api_write_changed_attributes(const struct history *entry, const char *between, struct buffer *to)
{
    size_t begin = to->used;
    char key[ATTRIBUTE_KEY_SIZE];

    FOR_BITS(at, entry->set) {
        uint32_t bit = 1u << at;
        const struct attribute *attribute = attribute_by_bit(bit);

        if (attribute != NULL) {
            buffer_print(to, "%s%s", to->used > begin ? between : "",
                         bit == VIP_SET_ENABLED ? entry->enabled ? "enabled" : "disabled" : bit == VIP_SET_LEN ? "length" : attribute_key(attribute, key));
        }
    }
}

bool api_is_pin_event(const struct history *entry)
{
    return entry->kind == HISTORY_VIP_SET && entry->set == VIP_SET_PINNED && (entry->to >= 0 || entry->from >= 0);
}

static void say_set(const struct table *table, const struct history *entry, const char *was, struct buffer *to)
{
    buffer_print(to, "VIP %s%s%s%s", entry->subject, was[0] != '\0' ? ", which was " : "", was, entry->set != 0 ? ": " : " was changed");
    if (api_is_pin_event(entry)) {
        buffer_print(to, entry->to >= 0 ? "pinned to %s" : "unpinned", api_get_node_name_at_index(table, entry->to, entry->index));
    } else {
        api_write_changed_attributes(entry, ", ", to);
        buffer_put(to, entry->set != 0 && (entry->set & VIP_SET_ENABLED) == 0 ? " changed" : "");
    }
}

static void say_move(const struct table *table, const struct history *entry, struct buffer *text)
{
    const char *from = api_get_node_name_at_index(table, entry->from, entry->index), *to = api_get_node_name_at_index(table, entry->to, entry->index);
    char why[API_MOVE_REASON_SIZE];

    buffer_print(text, "VIP %s ", entry->subject);
    if (entry->to < 0) {
        buffer_print(text, entry->reason == REASON_DISABLED || entry->reason == REASON_DELETED ? "was released by %s" : "left %s, and no node has it", from);
    } else if (entry->from < 0) {
        buffer_print(text, "went to %s", to);
    } else {
        buffer_print(text, "moved from %s to %s", from, to);
    }
    buffer_print(text, ": %s", api_describe_move_reason(table, entry->reason, entry->from, entry->subject, entry->index, why));
}

static void say_outage(const struct history *entry, struct buffer *to)
{
    const char *from = CLOCK_TEXT(entry->at_ms - entry->took_ms, entry->took_ms < 43200000 ? "%T" : "%F %T"), *until = CLOCK_TEXT(entry->at_ms, "%T");

    buffer_print(to, entry->no_majority ? "no majority from %s to %s; " : "", from, until);
    if (entry->missed == 1) {
        buffer_print(to, "VIP %s was", entry->subject);
    } else {
        buffer_print(to, "%u VIPs were", entry->missed);
    }
    buffer_print(to, entry->no_majority ? " held by nobody" : " held by nobody from %s to %s", from, until);
}

/* That of its kind, unless the event is a milder case of it. */
static const char *sentence_of(const struct history *entry, const char *was, bool planned)
{
    return entry->kind == HISTORY_FENCE && planned                    ? "node $ has shut down"
           : entry->kind == HISTORY_ADMIT && planned                  ? "node $ is in service"
           : entry->kind == HISTORY_LINKS && entry->reason == REASON_HEALTH ? "node $ has lost its BGP session"
           : entry->kind == HISTORY_SERVICE_SET && was[0] == '\0'     ? "service $ was changed"
           : entry->kind == HISTORY_TIMING && entry->to == SLOT_NONE ? "the timing is $ from here on"
                                                                      : EVENT_KINDS[entry->kind].message;
}

void api_describe_event(const struct table *table, const struct history *entry, const char *was, bool planned, char ret[API_EVENT_MESSAGE_SIZE])
{
    const char *node = api_get_node_name_at_index(table, entry->to, entry->index);
    int vip = entry->kind == HISTORY_REFUSED || entry->kind == HISTORY_ACCEPTED ? table_vip_by_name(table, entry->subject) : SLOT_NONE;
    struct buffer to = buffer_of(ret, API_EVENT_MESSAGE_SIZE);
    char mac[MAC_TEXT_SIZE];

    if (entry->kind == HISTORY_MOVE) {
        say_move(table, entry, &to);
    } else if (entry->kind == HISTORY_OUTAGE) {
        say_outage(entry, &to);
    } else if (entry->kind == HISTORY_VIP_SET) {
        say_set(table, entry, was, &to);
    } else if (vip != SLOT_NONE && vip_is_attached(&table->vips[vip])) {
        buffer_print(&to, "program %s, which has the provider send VIP %s to %s, %s", table->vips[vip].settings.attach, entry->subject, node,
                     entry->kind == HISTORY_REFUSED ? "fails" : "works again");
    } else {
        for (const char *c = sentence_of(entry, was, planned); *c != '\0'; c++) {
            buffer_put(&to, *c == '$' ? entry->subject : *c == '@' ? node : *c == '^' ? was : *c == '#' ? mac_format(entry->mac, mac) : (char[]){ *c, '\0' });
        }
    }
}
