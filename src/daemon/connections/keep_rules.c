/* The decisions about kept connections; see keep_rules.h. */

#include "daemon/connections/keep_rules.h"

uint64_t keep_choose_grace_ms(const struct arrival_facts *facts)
{
    if (facts->has_limit) {
        return 0;
    }
    if (!facts->is_owner) {
        return KEEP_GRACE_MS;
    }
    if (facts->has_moved_for_fault || facts->has_temporary_limit) {
        return 0;
    }
    return facts->was_owner_running ? KEEP_PLANNED_GRACE_MS : KEEP_GRACE_MS;
}

const char *keep_find_reason_to_end(const struct departure_facts *facts)
{
    if (facts->obstacle != NULL) {
        return facts->obstacle;
    }
    if (facts->has_lost_routes) {
        return "routes or rules have left the node with another VIP";
    }
    if (facts->is_needed) {
        return "this node opens connections from the VIP or its group, or a new port there, whose packets go "
               "to the new owner";
    }
    if (facts->lacks_owner_at_shutdown) {
        return "the VIP has no owner";
    }
    if (facts->was_absent_too_long) {
        return "this node has had no lease";
    }
    if (facts->unable_ms >= KEEP_GRACE_MS) {
        return facts->has_lease ? "no owner shares a link with this node" : "this node has no lease";
    }
    if (facts->n_silent_rounds >= KEEP_SILENT_ROUNDS_MAX) {
        return "no client has replied to probes, so the network may drop what the new owner forwards";
    }
    if (facts->has_drain_timed_out) {
        return "drain-timeout has passed, so they are reset";
    }
    return facts->is_empty ? "all connections have ended" : NULL;
}

bool keep_is_behind_this_host(const struct way_facts *way)
{
    switch (way->kind) {
    case WAY_LOCAL:
        return true;
    case WAY_DIRECT:
        return !way->link_carries_vips && !way->link_is_shared;
    case WAY_NONE:
    case WAY_GATEWAY:
        break;
    }
    return false;
}

static enum connection_verdict decide_by_gateway(const struct connection_facts *facts)
{
    /* The owner's firewall would see the replies, but not the segments that its packet fence forwards. */
    if (facts->is_gateway_on_owner) {
        return VERDICT_CLIENT_BEHIND_OWNER;
    }
    /* While the node had the VIP, it reached that subnet directly. */
    if (facts->is_client_in_subnet) {
        return VERDICT_OTHER_ROUTE;
    }
    if (facts->uses_link_of_vip) {
        return VERDICT_KEEP;
    }
    /* Replies may leave by another interface if they did so before, and the client's segments do not arrive
     * there. They would do that on an interface with a gateway VIP. */
    if (facts->has_source_rules || facts->to_client.link_carries_vips) {
        return VERDICT_OTHER_ROUTE;
    }
    return VERDICT_KEEP;
}

enum connection_verdict keep_decide_connection(const struct connection_facts *facts)
{
    if (facts->is_client_on_owner) {
        return VERDICT_CLIENT_BEHIND_OWNER; /* It sends to that host's own VIP now. */
    }
    if (facts->is_impersonated) {
        return VERDICT_IMPERSONATED;
    }
    switch (facts->to_client.kind) {
    case WAY_NONE:
        break;
    case WAY_LOCAL:
        return VERDICT_CLIENT_HERE;
    case WAY_DIRECT:
        if (facts->uses_link_of_vip) {
            return VERDICT_KEEP;
        }
        return keep_is_behind_this_host(&facts->to_client) ? VERDICT_CLIENT_HERE : VERDICT_OTHER_ROUTE;
    case WAY_GATEWAY:
        return decide_by_gateway(facts);
    }
    return VERDICT_NO_ROUTE;
}

const char *keep_describe_verdict(enum connection_verdict verdict)
{
    switch (verdict) {
    case VERDICT_KEEP:
        return NULL;
    case VERDICT_NO_ROUTE:
        return "without the VIP, this node has no route to their clients";
    case VERDICT_OTHER_ROUTE:
        return "without the VIP, the way between this node and their clients may be another one";
    case VERDICT_CLIENT_HERE:
        return "their clients run on this node";
    case VERDICT_CLIENT_BEHIND_OWNER:
        return "their clients are on the new owner, or behind it";
    case VERDICT_IMPERSONATED:
        return "a proxy uses the addresses of their clients, and its replies may go to another node";
    }
    return NULL;
}
