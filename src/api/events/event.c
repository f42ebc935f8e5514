/* Composes the human-readable message for each event in the cluster's history. */

#include "api/events/event.h"

#include "api/events/move_cause.h"
#include "table/stored/older_causes.h"
#include "base/buffer.h"
#include "table/attribute/attribute.h"
#include "table/condition.h"
#include "table/history.h"
#include "table/outage_members.h"

#define VIP_ON_NODE (EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_ON_NODE)

#define NAMED_MEMBERS_MAX 3 /* The message for an outage only counts its further VIPs. */

/* tests/e2e/diagnosis/test_events.py reads the rows of this table. */
/* clang-format off */
const struct event_kind EVENT_KINDS[] = {
    [HISTORY_FOUND] = {.message = "cluster $ was created", .flags = EVENT_NOTIFIED},
    [HISTORY_VIP_ADD] = {.message = "VIP $ was added", .flags = EVENT_NOTIFIED | EVENT_OF_VIP},
    /** The VIP was changed. */
    [HISTORY_VIP_SET] = {.flags = EVENT_NOTIFIED | EVENT_OF_VIP},
    [HISTORY_VIP_DELETE] = {.message = "VIP $ was deleted", .flags = EVENT_NOTIFIED | EVENT_OF_VIP},
    /** The VIP got a new owner, or lost its owner. That is a warning if a fault caused it. */
    [HISTORY_MOVE] = {.flags = EVENT_NOTIFIED | EVENT_OF_VIP, .alert = "VipdMoved", .label = "vip"},
    /** The node's lease is no longer renewed, because its heartbeats stopped or it was shut down. The host
     * is not powered off. After a shutdown, the severity is info. */
    [HISTORY_FENCE] = {
        .message = "node $ failed (heartbeat timeout)",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdNodeDown",
    },
    [HISTORY_CLEAR] = {.message = "node $ can no longer hold VIPs, so they are safe to take over"},
    /** The node is in service, for the first time or after it was fenced. Unless it had failed, the severity
     * is info. */
    [HISTORY_ADMIT] = {
        .message = "node $ is back",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdNodeDown",
    },
    [HISTORY_DRAIN] = {.message = "node $ is drained", .flags = EVENT_NOTIFIED},
    [HISTORY_UNDRAIN] = {.message = "node $ is no longer drained", .flags = EVENT_NOTIFIED},
    [HISTORY_LEAVE] = {.message = "node $ is shutting down", .flags = EVENT_NOTIFIED},
    [HISTORY_RETURN] = {.message = "node $ was restarted", .flags = EVENT_NOTIFIED},
    /** The node's interfaces changed, or it lost its BGP session. */
    [HISTORY_LINKS] = {.message = "the interfaces of node $ changed"},
    /** The cluster's settings were changed. */
    [HISTORY_SETTINGS] = {.message = "the $ were changed", .flags = EVENT_NOTIFIED},
    [HISTORY_TAKEN] = {
        .message = "address conflict on VIP $: host # has the address, so @ does not take it",
        .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdAddressConflict",
        .label = "vip",
    },
    [HISTORY_DEFENDED] = {
        .message = "address conflict on VIP $: host # announces the address; @ defends it, but clients may reach the wrong host",
        .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdAddressConflict",
        .label = "vip",
    },
    [HISTORY_YIELDED] = {
        .message = "address conflict on VIP $: host # announces the address, so @ released it",
        .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdAddressConflict",
        .label = "vip",
    },
    [HISTORY_CONFLICT_END] = {
        .message = "the address conflict on VIP $ with host # is over; @ holds the VIP",
        .flags = VIP_ON_NODE | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdAddressConflict",
        .label = "vip",
    },
    [HISTORY_APPLY] = {.message = "document $ was applied", .flags = EVENT_NOTIFIED},
    /** A document that was applied with `--undo` has harmed a VIP or a service, so the cluster rolls it back. */
    [HISTORY_UNDO] = {
        .message = "the last document is being undone, because $ has not proved to work with it",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_WARNING,
    },
    [HISTORY_UNDO_FAILED] = {
        .message = "the last document could not be undone; vipctl rollback $ shows why",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_CRITICAL,
    },
    [HISTORY_NODE_ADD] = {.message = "node $ was added", .flags = EVENT_NOTIFIED},
    [HISTORY_NODE_SET] = {.message = "the name, address or role of node $ was changed"},
    [HISTORY_NODE_REMOVE] = {.message = "node $ is being removed", .flags = EVENT_NOTIFIED},
    [HISTORY_NODE_GONE] = {.message = "node $ was removed", .flags = EVENT_NOTIFIED},
    [HISTORY_VOTER] = {.message = "node $ is now a voter"},
    [HISTORY_NO_VOTER] = {.message = "node $ is no longer a voter"},
    [HISTORY_RECOVER] = {
        .message = "the cluster was recovered with $ as its only node",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_WARNING,
    },
    [HISTORY_CHECK_SET] = {.message = "the definition of check $ was saved"},
    [HISTORY_CHECK_DELETE] = {.message = "check $ was deleted"},
    [HISTORY_CHECK_FAILS] = {
        .message = "check $ fails on @",
        .flags = EVENT_NOTIFIED | EVENT_ON_NODE | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdCheckFails",
        .label = "check",
    },
    [HISTORY_CHECK_PASSES] = {
        .message = "check $ passes again on @",
        .flags = EVENT_NOTIFIED | EVENT_ON_NODE | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdCheckFails",
        .label = "check",
    },
    [HISTORY_MAINTENANCE] = {.message = "rolling maintenance started with the command $", .flags = EVENT_NOTIFIED},
    [HISTORY_MAINTENANCE_DRAINED] = {
        .message = "node $ is drained for maintenance",
        .flags = EVENT_ON_NODE,
    },
    [HISTORY_MAINTENANCE_COMMAND] = {.message = "node $ finished the maintenance command", .flags = EVENT_ON_NODE},
    [HISTORY_MAINTENANCE_NODE] = {.message = "node $ is in service again", .flags = EVENT_ON_NODE},
    [HISTORY_MAINTENANCE_FAILED] = {
        .message = "the maintenance of node $ failed; the node stays drained",
        .flags = EVENT_NOTIFIED | EVENT_ON_NODE,
        .severity = SEVERITY_WARNING,
    },
    [HISTORY_MAINTENANCE_PAUSE] = {.message = "rolling maintenance ($) was paused"},
    [HISTORY_MAINTENANCE_RESUME] = {.message = "rolling maintenance ($) was resumed"},
    [HISTORY_MAINTENANCE_ABORT] = {.message = "rolling maintenance ($) was aborted", .flags = EVENT_NOTIFIED},
    [HISTORY_MAINTENANCE_END] = {.message = "rolling maintenance ($) finished", .flags = EVENT_NOTIFIED},
    [HISTORY_FORMAT] = {.message = "the cluster now uses data format $"},
    /** The owner's kernel refused the address, or the VIP's attach program failed. After a failed dry run,
     * the event names the target of the move. */
    [HISTORY_REFUSED] = {
        .message = "the kernel of @ refuses the address of VIP $",
        .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdAddressRefused",
        .label = "vip",
    },
    /** The owner's kernel accepts the address, or the attach program works again. */
    [HISTORY_ACCEPTED] = {
        .message = "the kernel of @ now accepts the address of VIP $",
        .flags = VIP_ON_NODE | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdAddressRefused",
        .label = "vip",
    },
    [HISTORY_REBALANCE] = {.message = "rebalancing of the VIPs was requested"},
    [HISTORY_LEADER] = {.message = "node $ became the leader"},
    [HISTORY_SERVICE_ADD] = {.message = "service $ was added"},
    /** The service was changed. */
    [HISTORY_SERVICE_SET] = {.message = "service $: ^ changed"},
    [HISTORY_SERVICE_DELETE] = {.message = "service $ was deleted"},
    [HISTORY_SERVICE_DRAIN] = {.message = "service $: backend ^ is drained"},
    [HISTORY_SERVICE_UNDRAIN] = {.message = "service $: backend ^ is no longer drained"},
    [HISTORY_UNREACHED] = {
        .message = "VIP $ is unreachable, although @ holds it",
        .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdVipUnreached",
        .label = "vip",
    },
    [HISTORY_REACHED] = {
        .message = "VIP $ is reachable again on @",
        .flags = VIP_ON_NODE | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdVipUnreached",
        .label = "vip",
    },
    [HISTORY_TIMING] = {
        .message = "the timing was slowed to $ because node @ stalled or its messages were delayed",
    },
    [HISTORY_NOTIFY_ADD] = {.message = "notification $ was added"},
    [HISTORY_NOTIFY_SET] = {.message = "notification $ was changed"},
    [HISTORY_NOTIFY_DELETE] = {.message = "notification $ was deleted"},
    [HISTORY_NOTIFY_TEST] = {
        .message = "this is a test of notification $",
        .flags = EVENT_NOTIFIED,
        .alert = "VipdTest",
        .label = "subject",
    },
    [HISTORY_NOTIFY_LOST] = {
        .message = "a message of notification $ could not be delivered and was dropped",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_WARNING,
    },
    /** For a time, at least one VIP was not held by any node, or was not serving. A notification sends this
     * as a warning, because it is over. If it was no longer than a failover or a move may take, its severity is
     * info, and it is not sent. */
    [HISTORY_OUTAGE] = {.flags = EVENT_NOTIFIED, .severity = SEVERITY_CRITICAL, .alert = "VipdOutage"},
    [HISTORY_FENCE_REFUSED] = {
        .message = "node $ cannot load the packet fence: it votes, but holds no VIP",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdFenceRefused",
    },
    [HISTORY_FENCE_LOADED] = {
        .message = "node $ no longer reports a packet fence error",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdFenceRefused",
    },
    [HISTORY_SERVICES_REFUSED] = {
        .message = "node $ cannot forward services",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdServicesRefused",
    },
    [HISTORY_SERVICES_ACCEPTED] = {
        .message = "node $ no longer reports an error in forwarding services",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdServicesRefused",
    },
    [HISTORY_NOT_SERVING] = {
        .message = "VIP $ is held, but is not serving its clients",
        .flags = EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdVipNotServing",
        .label = "vip",
    },
    [HISTORY_NOT_SERVING_END] = {
        .message = "the outage of VIP $ has ended",
        .flags = EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdVipNotServing",
        .label = "vip",
    },
    [HISTORY_UNIT_FAILS] = {
        .message = "a systemd unit of VIP $ failed on @",
        .flags = VIP_ON_NODE,
        .severity = SEVERITY_WARNING,
    },
    [HISTORY_UNIT_RUNS] = {
        .message = "the systemd units of VIP $ no longer fail on @",
        .flags = VIP_ON_NODE,
        .severity = SEVERITY_WARNING,
    },
    [HISTORY_TAKEOVER] = {
        .message = "node $ took over: it is the only voter until other nodes return",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_WARNING,
    },
    [HISTORY_YIELDED_BRANCH] = {
        .message = "node $ has returned from the losing side of a takeover; any changes that only that side had are in "
                   "split-brain-TIME.yaml in the node's data directory",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_WARNING,
        .alert = "VipdChangesSaved",
    },
    [HISTORY_SPLIT_BRAIN] = {
        .message = "split brain: both nodes took over, and may have held the same VIPs; the changes of $ are kept, and the other "
                   "node saves its own changes in its data directory",
        .flags = EVENT_NOTIFIED,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdSplitBrain",
    },
    [HISTORY_BACKEND_FAILS] = {
        .message = "service $: backend ^ fails its check",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM | EVENT_OF_SERVICE,
        .severity = SEVERITY_WARNING,
        .alert = "VipdBackendDown",
        .label = "service",
    },
    [HISTORY_BACKEND_PASSES] = {
        .message = "service $: backend ^ passes its check again",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM | EVENT_OF_SERVICE,
        .severity = SEVERITY_WARNING,
        .alert = "VipdBackendDown",
        .label = "service",
    },
    [HISTORY_BACKEND_ROLE] = {
        .message = "service $: backend ^ now has the role",
        .flags = EVENT_NOTIFIED | EVENT_OF_SERVICE,
    },
    [HISTORY_SERVICE_DOWN] = {
        .message = "service $ is down: no backend passes its check",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM | EVENT_OF_SERVICE,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdServiceDown",
        .label = "service",
    },
    [HISTORY_SERVICE_UP] = {
        .message = "service $ has a backend that passes its check again",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM | EVENT_OF_SERVICE,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdServiceDown",
        .label = "service",
    },
    [HISTORY_SERVICE_SPLIT] = {
        .message = "service $: several backends have the role that only one should have",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM | EVENT_OF_SERVICE,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdRoleSplit",
        .label = "service",
    },
    [HISTORY_SERVICE_SPLIT_END] = {
        .message = "service $: there are no longer several backends with the role",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM | EVENT_OF_SERVICE,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdRoleSplit",
        .label = "service",
    },
    [HISTORY_ROLE_GAINED] = {
        .message = "check $: node @ now has the role",
        .flags = EVENT_NOTIFIED | EVENT_ON_NODE,
    },
    [HISTORY_ROLE_LOST] = {
        .message = "check $: node @ no longer has the role",
        .flags = EVENT_NOTIFIED | EVENT_ON_NODE,
    },
    [HISTORY_ROLE_UNBARRED] = {
        .message = "check $: the bar of node @ was ended",
        .flags = EVENT_NOTIFIED | EVENT_ON_NODE,
    },
    /** The VIP was [paused](../operate/pause.md). */
    [HISTORY_VIP_PAUSE] = {.message = "VIP $ is paused for ^", .flags = EVENT_NOTIFIED | EVENT_OF_VIP},
    [HISTORY_VIP_RESUME] = {.message = "VIP $ is no longer paused", .flags = EVENT_NOTIFIED | EVENT_OF_VIP},
    [HISTORY_ROLE_MISSING] = {
        .message = "check $: no node has the role",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdRoleMissing",
        .label = "check",
    },
    [HISTORY_ROLE_MISSING_END] = {
        .message = "check $: a node has the role again",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_WARNING,
        .alert = "VipdRoleMissing",
        .label = "check",
    },
    [HISTORY_ROLE_SPLIT] = {
        .message = "check $: several nodes have the role that only one should have",
        .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdRoleSplit",
        .label = "check",
    },
    [HISTORY_ROLE_SPLIT_END] = {
        .message = "check $: there are no longer several nodes with the role",
        .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
        .severity = SEVERITY_CRITICAL,
        .alert = "VipdRoleSplit",
        .label = "check",
    },
    [HISTORY_REPAIRED] = {
        .message = "the provider was not routing VIP $ to its owner @; the owner has repaired the routing",
        .flags = VIP_ON_NODE,
        .severity = SEVERITY_WARNING,
    },
};
/* clang-format on */
static_assert(countof(EVENT_KINDS) == HISTORY_KINDS_N, "each kind of event has a row");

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
