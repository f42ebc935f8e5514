/* Finds out whether the segments of kept connections reach this node; see keeper_private.h. A switch may drop
 * those that the holder forwards, and only the client's reply to a probe tells that from an idle client. */

#include <string.h>

#include "daemon/connections/keeper_private.h"
#include "io/net/tickle.h"
#include "ownership/holder/stopped_servers.h"

#define PROBES_PER_ROUND 128

static bool awaits_forwarded_segment(const struct keeper *keeper, int slot)
{
    const struct kept_vip *kept = &keeper->vips[slot];

    return kept->state == STATE_KEEPING && kept->forwarder != keeper->context->table->vips[slot].owner &&
           socket_table_get_tracking(keeper->deps.sockets, slot) == TRACKING_KEPT;
}

/* Reads what has arrived for the VIP since the last round. Returns whether its clients must be probed. */
static bool check_arrivals(struct keeper *keeper, int slot, uint64_t running_peers)
{
    const struct table *table = keeper->context->table;
    const struct vip *vip = &table->vips[slot];
    struct kept_vip *kept = &keeper->vips[slot];
    uint8_t sender[MAC_SIZE];

    if (vip->owner == SLOT_NONE || !has_bit(running_peers, vip->owner) || kept->unable_since_ms != 0) {
        kept->n_silent_rounds = 0; /* The silence has another cause, which has its own time limit. */
        return false;
    }
    if (!fence_take_kept_sender(packet_fence_get_ebpf(keeper->deps.fence), &kept->addr, sender)) {
        return true;
    }
    kept->n_silent_rounds = 0;
    /* A client with an outdated cache still sends to this node, which proves nothing for later. */
    const struct link *link = keeping_find_link(table, vip->owner, vip);
    if (link == NULL || memcmp(sender, link->mac, MAC_SIZE) != 0) {
        return true;
    }
    kept->forwarder = (int)vip->owner;
    return false;
}

/* Probes the next few connections of the VIPs in `is_due`, and marks their VIPs in `is_probed`. */
static void send_probes(struct keeper *keeper, const uint64_t *is_due, uint64_t *is_probed)
{
    const struct socket_table *sockets = keeper->deps.sockets;
    uint32_t end = socket_table_get_end_index(sockets);
    AUTO_CLOSE int ipv4_fd = tickle_open_socket(4);
    AUTO_CLOSE int ipv6_fd = tickle_open_socket(6);
    int n_probes = 0;

    for (uint32_t i = 0; i < end && n_probes < PROBES_PER_ROUND; i++) {
        keeper->probed_index = (keeper->probed_index + 1) % end;
        if (!socket_table_needs_forwarding(sockets, keeper->probed_index)) {
            continue;
        }
        const struct connection *connection = socket_table_get_connection(sockets, keeper->probed_index);
        int slot = table_vip_by_addr(keeper->context->table, &connection->local.addr);
        if (slot == SLOT_NONE || !bitset_test(is_due, slot)) {
            continue;
        }
        n_probes++;
        /* A probe that cannot be sent, as for this host's own firewall, shows nothing. */
        if (tickle_send_syn_ack(connection->local.addr.family == 4 ? ipv4_fd : ipv6_fd, connection) == 0) {
            bitset_assign(is_probed, slot, true);
        }
    }
}

static void run_round(void *ud)
{
    struct keeper *keeper = ud;
    uint64_t running_peers = core_get_running_peers(keeper->context->core, daemon_now());
    uint64_t is_due[VIPS_MAX / 64] = {0};
    uint64_t is_probed[VIPS_MAX / 64] = {0};
    bool is_any_due = false;

    if (context_is_stopping(keeper->context)) {
        return;
    }
    for (int slot = 0; slot < keeper->vips_end; slot++) {
        if (awaits_forwarded_segment(keeper, slot) && check_arrivals(keeper, slot, running_peers)) {
            bitset_assign(is_due, slot, true);
            is_any_due = true;
        }
    }
    if (!is_any_due) {
        return;
    }
    send_probes(keeper, is_due, is_probed);
    for (int slot = 0; slot < keeper->vips_end; slot++) {
        keeper->vips[slot].n_silent_rounds += bitset_test(is_probed, slot);
    }
    timer_start(&keeper->probe_timer, run_round, KEEP_PROBE_INTERVAL_MS);
}

void keeper_schedule_probes(struct keeper *keeper, int slot)
{
    if (awaits_forwarded_segment(keeper, slot) && !timer_is_active(&keeper->probe_timer)) {
        timer_start(&keeper->probe_timer, run_round, KEEP_PROBE_INTERVAL_MS);
    }
}
