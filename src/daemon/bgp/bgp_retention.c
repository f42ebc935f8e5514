/* Decides whether a node keeps its routed VIPs without a BGP session; see bgp_retention.h. */

#include "daemon/bgp/bgp_retention.h"

#include <string.h>

#include "table/bgp.h"

/* After a router has failed, the other nodes notice and report the loss of their BGP sessions within this
 * time. */
#define PEER_REPORT_MS 2000

/* After a router has come back, BIRD reconnects to it within this time. BIRD waits for up to four seconds
 * after an error, and then one more before it connects. */
#define RECONNECT_MS 7000

#define KEEPALIVES_PER_HOLD_TIME 3

static const struct neighbor *find_session_carrying_family(const struct neighbor *neighbors, unsigned n,
                                                           uint8_t family)
{
    FOR_FIRST(neighbor, neighbors, n) {
        if ((neighbor_get_routed_families(neighbor) & family) != 0 && neighbor->dev[0] != '\0') {
            return neighbor;
        }
    }
    return NULL;
}

static bool could_take_routed_vips(const struct node *node, uint8_t family)
{
    if (!node->used || node->status != NODE_ADMITTED || node->draining || node->leaving) {
        return false;
    }
    return find_session_carrying_family(node->neighbors, node->n_neighbors, family) != NULL;
}

static void update_peer_session_times(struct bgp_retention *retention,
                                      const struct bgp_retention_input *input)
{
    for (int slot = 0; slot < NODES_MAX; slot++) {
        if (slot == input->self || !could_take_routed_vips(&input->table->nodes[slot], input->family)) {
            retention->peer_up_since_ms[slot] = 0;
        } else if (retention->peer_up_since_ms[slot] == 0) {
            retention->peer_up_since_ms[slot] = input->now_ms;
        }
    }
}

/* Returns this node's neighbor with which `peer` has a session, or NULL. */
static const struct neighbor *find_shared_router(const struct bgp_retention_input *input,
                                                 const struct node *peer)
{
    FOR_FIRST(theirs, peer->neighbors, peer->n_neighbors) {
        FOR_FIRST(own, input->neighbors, input->n_neighbors) {
            if (theirs->up && addr_equal(&theirs->at.addr, &own->at.addr)) {
                return own;
            }
        }
    }
    return NULL;
}

/* Returns the time at which this node, which has lost its BGP session, should give up its routed VIPs because
 * the node in `slot` still has a session. A result of 0 means at once. */
static uint64_t compute_release_time_ms(const struct bgp_retention *retention,
                                        const struct bgp_retention_input *input, int slot)
{
    uint64_t up_since_ms = retention->peer_up_since_ms[slot];

    if (input->is_bird_restarting) {
        return UINT64_MAX;
    }
    if (!input->bird_runs || input->n_neighbors == 0) {
        return 0;
    }
    if (input->reconfigured_ms != 0 && retention->lost_ms < input->reconfigured_ms + PEER_REPORT_MS) {
        /* BIRD reset the session for a new file. */
        return MAX(retention->lost_ms, up_since_ms) + RECONNECT_MS;
    }
    const struct neighbor *shared = find_shared_router(input, &input->table->nodes[slot]);
    if (!shared) {
        return 0;
    }
    if (up_since_ms > retention->lost_ms) {
        return up_since_ms + RECONNECT_MS;
    }
    if (shared->details.error == NEIGHBOR_ERROR_HOLD_TIMER_EXPIRED) {
        /* The peer may have received its last keepalive up to one interval later. */
        return retention->lost_ms + PEER_REPORT_MS + input->hold_ms / KEEPALIVES_PER_HOLD_TIME;
    }
    return retention->lost_ms + PEER_REPORT_MS;
}

static bool owns_routed_vip_of_family(const struct bgp_retention_input *input)
{
    FOR_VIPS(slot, vip, input->table) {
        if (vip->settings.bgp && vip->owner == input->self &&
            link_family_bit(vip->address.addr.family) == input->family) {
            return true;
        }
    }
    return false;
}

static bool should_release_routed_vips(const struct bgp_retention *retention,
                                       const struct bgp_retention_input *input)
{
    for (int slot = 0; slot < NODES_MAX; slot++) {
        if (retention->peer_up_since_ms[slot] != 0 &&
            input->now_ms >= compute_release_time_ms(retention, input, slot)) {
            return true;
        }
    }
    return !owns_routed_vip_of_family(input);
}

void bgp_retention_update(struct bgp_retention *retention, const struct bgp_retention_input *input)
{
    const struct neighbor *session =
        find_session_carrying_family(input->neighbors, input->n_neighbors, input->family);

    update_peer_session_times(retention, input);
    if (session) {
        TEXT_COPY(retention->dev, session->dev);
        retention->lost_ms = 0;
        return;
    }
    if (retention->dev[0] == '\0') {
        return;
    }
    if (retention->lost_ms == 0) {
        retention->lost_ms = input->now_ms;
    }
    if (should_release_routed_vips(retention, input)) {
        retention->dev[0] = '\0';
    }
}

const char *bgp_retention_get_dev(const struct bgp_retention *retention)
{
    return retention->lost_ms != 0 ? retention->dev : "";
}
