/*
 * Tracks which VIPs arrive at this host and depart from it; see move_cleanup.h. A VIP has departed only when
 * the table gives it to another node, so that connections survive a gap in the lease.
 */

#include "daemon/connections/move_cleanup.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/connections/stale_flows.h"
#include "table/vip/stateless.h"

/* A poll visits every VIP, so it must not follow each batch of a large move. The pause between two polls
 * grows by 1 ms for this many VIPs. */
#define VIPS_PER_PAUSE_MS 100

struct flow_scan
{
    struct job job;
    int err;
    int reroute_err;
    struct stale_flows_input input;
};

struct move_cleanup
{
    const struct context *context;
    struct resets *resets;
    struct socket_table *sockets;
    const struct keeper *keeper;
    uint64_t table_changed; /* table->changed at the last search for departures, or 0 */
    bool awaits_removal;    /* A VIP of another node was still on an interface then. */
    bool has_movements;
    int last_err;
    uint64_t was_here[VIPS_MAX / 64]; /* the VIP slots of which this host may have connections */
    uint8_t movements[VIPS_MAX];      /* the enum vip_movement of each slot, for the next scan */
    uint64_t paused_until_ms;
    struct flow_scan scan;
};

static void record_movement(struct move_cleanup *cleanup, int slot, enum vip_movement movement)
{
    bitset_assign(cleanup->was_here, slot, movement == MOVEMENT_ARRIVED);
    cleanup->movements[slot] = (uint8_t)movement;
    cleanup->has_movements = true;
}

void move_cleanup_record_arrival(struct move_cleanup *cleanup, int slot)
{
    record_movement(cleanup, slot, MOVEMENT_ARRIVED);
}

/* Marks the VIPs that an earlier process may have held when it ended. */
static void assume_vips_of_earlier_process(struct move_cleanup *cleanup)
{
    int self = context_own_slot(cleanup->context);

    FOR_USED_VIPS(slot, vip, cleanup->context->table) {
        if (self != SLOT_NONE && (vip->owner == self || vip->prev == self)) {
            bitset_assign(cleanup->was_here, slot, true);
        }
    }
}

static bool has_listed_forwards(const struct table *table, const struct vip *vip)
{
    return stateless_applies_to_vip(table, vip) && !vip_is_everywhere(vip) && !vip->settings.no_reset;
}

bool move_cleanup_will_list_forwards(const struct move_cleanup *cleanup)
{
    const struct table *table = cleanup->context->table;

    FOR_USED_VIPS(slot, vip, table) {
        if (bitset_test(cleanup->was_here, slot) && vip->owner != SLOT_NONE &&
            has_listed_forwards(table, vip)) {
            return true;
        }
    }
    return false;
}

static void reset_clients(struct move_cleanup *cleanup, int slot)
{
    const struct table *table = cleanup->context->table;
    const struct vip *vip = &table->vips[slot];

    if (!keeper_is_in_charge(cleanup->keeper, slot)) {
        resets_queue_departed(cleanup->resets, slot);
    }
    if (has_listed_forwards(table, vip)) {
        socket_table_add_port_forwards(cleanup->sockets, slot);
    }
}

static void find_departures(struct move_cleanup *cleanup)
{
    const struct context *context = cleanup->context;

    cleanup->awaits_removal = false;
    FOR_USED_VIPS(slot, vip, context->table) {
        if (vip->deleted) {
            bitset_assign(cleanup->was_here, slot, false);
        }
        if (!bitset_test(cleanup->was_here, slot) || vip->owner == SLOT_NONE ||
            context_owns_vip(context, vip)) {
            continue;
        }
        if (context_host_has_vip(context, vip)) {
            cleanup->awaits_removal = true;
            continue;
        }
        record_movement(cleanup, slot, MOVEMENT_DEPARTED);
        if (!vip->settings.no_reset) {
            reset_clients(cleanup, slot);
        }
    }
}

static void copy_udp_services(const struct table *table, struct stale_flows_input *input)
{
    input->n_services = 0;
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->protocol == SERVICE_TCP) {
            continue;
        }
        struct udp_service *copy = &input->services[input->n_services++];

        copy->n_vips = service->n_vips;
        copy->n_ports = service->n_ports;
        memcpy(copy->vips, service->vips, sizeof copy->vips);
        memcpy(copy->ports, service->ports, sizeof copy->ports);
    }
}

static void start_flow_scan(struct move_cleanup *cleanup)
{
    const struct context *context = cleanup->context;
    const struct mirror *mirror = netlink_mirror(context->netlink);
    struct stale_flows_input *input = &cleanup->scan.input;
    uint64_t has_service[VIPS_MAX / 64] = {};

    FOR_FIRST(service, context->table->services, context->table->services_end) {
        FOR_FIRST(slot, service->vips, service->n_vips) {
            bitset_assign(has_service, *slot, true);
        }
    }
    input->n_vips = 0;
    FOR_USED_VIPS(slot, vip, context->table) {
        input->vips[input->n_vips++] = (struct moved_vip){.addr = addr_without_zone(&vip->address.addr),
                                                          .slot = (uint16_t)slot,
                                                          .movement = cleanup->movements[slot],
                                                          .has_service = bitset_test(has_service, slot)};
        cleanup->movements[slot] = MOVEMENT_NONE;
    }
    input->n_host_addrs = 0;
    FOR_FIRST(entry, mirror->addresses, mirror->end) {
        input->host_addrs[input->n_host_addrs++] = entry->addr;
    }
    copy_udp_services(context->table, input);
    cleanup->has_movements = false;
    worker_queue(context->workers[WORKER_TABLES], &cleanup->scan.job);
}

void move_cleanup_poll(struct move_cleanup *cleanup)
{
    const struct context *context = cleanup->context;

    if (!context->caught_up || context_is_stopping(context)) {
        return;
    }
    if (uv_now(context->loop) < cleanup->paused_until_ms) {
        return;
    }
    if (cleanup->awaits_removal || cleanup->has_movements) {
        cleanup->paused_until_ms =
            uv_now(context->loop) + (uint64_t)context->table->n_vips / VIPS_PER_PAUSE_MS;
    }
    if (cleanup->table_changed == 0) {
        assume_vips_of_earlier_process(cleanup);
    }
    if (cleanup->table_changed != context->table->changed || cleanup->awaits_removal) {
        cleanup->table_changed = context->table->changed;
        find_departures(cleanup);
    }
    if (cleanup->has_movements && !job_is_pending(&cleanup->scan.job)) {
        start_flow_scan(cleanup);
    }
}

static void run_flow_scan(void *data)
{
    struct flow_scan *scan = data;

    scan->reroute_err = stale_flows_reroute(&scan->input);
    scan->err = stale_flows_delete(&scan->input);
}

static void on_flow_scan_done(void *ud)
{
    struct move_cleanup *cleanup = ud;

    if (cleanup->scan.err < 0 && cleanup->scan.err != cleanup->last_err) {
        log_write(LOG_CONNTRACK_FAILED, "error=\"%s\"", strerror(-cleanup->scan.err));
    }
    cleanup->last_err = cleanup->scan.err;
    (void)log_error(LOG_NETLINK, "cached routes", cleanup->scan.reroute_err);
    move_cleanup_poll(cleanup);
}

struct move_cleanup *move_cleanup_new(const struct context *context, struct resets *resets,
                                      struct socket_table *sockets, const struct keeper *keeper)
{
    struct move_cleanup *cleanup = daemon_alloc(sizeof *cleanup);

    cleanup->context = context;
    cleanup->resets = resets;
    cleanup->sockets = sockets;
    cleanup->keeper = keeper;
    cleanup->scan.job =
        (struct job){.work = run_flow_scan, .data = &cleanup->scan, .done = on_flow_scan_done, .ud = cleanup};
    return cleanup;
}

void move_cleanup_close(struct move_cleanup *cleanup)
{
    worker_cancel(cleanup->context->workers[WORKER_TABLES], &cleanup->scan.job);
}

void move_cleanup_free(struct move_cleanup *cleanup)
{
    free(cleanup);
}
