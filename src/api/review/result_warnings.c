/* Collects the warnings about the result of a change. See result_warnings.h. */

#include "api/review/result_warnings.h"

#include "api/request/argument.h"
#include "api/service/service_change.h"
#include "api/vip/check_warnings.h"
#include "api/vip/group.h"
#include "base/near.h"
#include "table/lookup.h"

#define HOST_INTERFACES_MAX 1024 /* Further interfaces of this host are not searched. */

void api_warn_of_result(const struct table *table, uint64_t index, const struct value *vip_rows,
                        struct value_arena *arena, struct value *warnings)
{
    api_append_warnings(arena, warnings, api_warn_of_split_groups(table, arena, vip_rows));
    api_warn_of_circular_checks(table, arena, warnings);
    if (index > 0) {
        api_warn_of_unbracketed_ports(table, arena, index, warnings);
        api_warn_of_hidden_files(table, arena, index, warnings);
        api_warn_of_dns_checks(table, arena, index, warnings);
    }
}

/* The table has an interface that carries no VIPs only once a VIP tracks it. */
static bool is_link_in_table(const struct table *table, const char *dev)
{
    FOR_EACH_NODE(slot, node, table) {
        if (link_named(node->links, node->n_links, dev) != NULL) {
            return true;
        }
        FOR_FIRST(tracked, node->tracked, node->n_tracked) {
            if (tracked->up && streq(tracked->name, dev)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns whether it has put a warning about the interface `dev` into `result`. */
static bool warn_if_link_is_unknown(const struct api_call *call, const char *dev, struct value *result)
{
    const struct api_daemon *daemon = call->daemon;
    const char *names[HOST_INTERFACES_MAX];
    char suggestion[NEAR_HINT_SIZE];
    unsigned n_names = 0;

    if (daemon->interfaces != NULL) {
        n_names = daemon->interfaces(daemon->interfaces_ud, names, HOST_INTERFACES_MAX);
    }
    const char *similar = near_name(dev, names, n_names);
    if ((similar != NULL && streq(similar, dev)) || is_link_in_table(call->table, dev)) {
        return false;
    }
    value_fill(call->arena, result, "warning %s",
               api_format(call,
                          "%s has no such interface, and no node has reported an interface \"%s\": a VIP is "
                          "held only where its tracked interfaces are up%s",
                          daemon->node, dev, near_hint(similar, '"', suggestion)));
    return true;
}

void api_warn_of_unknown_tracked_link(const struct api_call *call, struct value *result)
{
    const struct value *attributes = api_get_arg(call, "set");

    if (attributes == NULL) {
        attributes = value_first(api_get_arg(call, "vips"));
    }
    const struct value *track = value_get(attributes, "track");
    if (value_is(track, VALUE_STRING)) {
        warn_if_link_is_unknown(call, value_as_string(track, ""), result);
        return;
    }
    FOR_ITEMS(item, track) {
        if (warn_if_link_is_unknown(call, value_as_string(item, ""), result)) {
            return;
        }
    }
}
