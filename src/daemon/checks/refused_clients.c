/* Turns the packet fence's alerts into extra runs of checks. See refused_clients.h. */

#include "daemon/checks/refused_clients.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "io/fence/ebpf/watched.h"
#include "ownership/holder/stopped_servers.h"
#include "table/vip/early_move.h"

/* A check gets at most one extra run in this time, however many VIPs require it. */
#define EXTRA_RUN_INTERVAL_MS 200
/* A failed extra run is repeated for this long, so that the leader soon learns of the server's return. */
#define REPETITION_MS 5000
/* Each change of a watch is a system call, which must not delay the failover of many VIPs. */
#define CHANGES_PER_UPDATE_MAX 256
#define UPDATE_PAUSE_MS 10

struct watched_vip
{
    struct addr addr;        /* The family is 0 if the VIP is not watched. */
    uint64_t tenure;         /* the index of the move that has brought the VIP here */
    uint64_t awaited_checks; /* These have yet to pass after the VIP's last alert. */
    uint64_t ends_ms;        /* when the watch of a VIP that has moved away ends, or 0 */
    bool has_alerts;
};

struct refused_clients
{
    const struct context *context;
    const struct packet_fence *fence;
    struct health_checks *health;
    struct fence_alerts *alerts; /* NULL until the first VIP has alerts */
    struct timer update_timer;
    struct timer run_timer;
    uint64_t table_changed; /* table->changed as of the last update */
    uint64_t table_applied; /* table->applied as of the last update */
    uint64_t peers;         /* the running nodes as of the last update */
    uint64_t due_checks;    /* These wait for `run_timer`. */
    uint64_t next_runs_ms[CHECKS_MAX];
    uint64_t repetition_ends_ms[CHECKS_MAX];
    unsigned n_changes; /* in the present update */
    bool has_logged_error;
    int vips_end; /* No VIP from this slot on has ever been watched. */
    struct watched_vip vips[VIPS_MAX];
};

static struct fence *get_fence(const struct refused_clients *refused)
{
    return packet_fence_get_ebpf(refused->fence);
}

/* Returns the VIP's checks that do not fail on the node. A weighted check may have failed long ago for
 * another reason, and then says nothing about the server. */
static uint64_t find_working_checks(const struct table *table, const struct vip *vip, int node)
{
    uint64_t checks = early_move_get_checks(table, vip);

    FOR_BITS(check, checks) {
        if (has_bit(table->checks[check].failing, node)) {
            checks &= ~(1ull << check);
        }
    }
    return checks;
}

/* Returns the checks whose failure would move this node's VIP, because they work on another node that could
 * take it. That node must have no doubt about the set `steady_checks`. */
static uint64_t find_decisive_checks(const struct refused_clients *refused, const struct vip *vip,
                                     uint64_t steady_checks)
{
    const struct context *context = refused->context;
    uint64_t own_checks = find_working_checks(context->table, vip, vip->owner);
    uint64_t checks = 0;

    if (own_checks == 0) {
        return 0;
    }
    FOR_BITS(node, refused->peers) {
        if (table_may_own(context->table, node, vip) &&
            (core_get_unsteady_checks(context->core, node, vip) & steady_checks) == 0) {
            checks |= find_working_checks(context->table, vip, node);
        }
    }
    return checks & own_checks;
}

/* ---------------------------------------------------------------- Alerts */

static void start_due_runs(void *ud)
{
    struct refused_clients *refused = ud;
    uint64_t now_ms = daemon_now_ms();

    FOR_BITS(check, refused->due_checks) {
        if (now_ms < refused->next_runs_ms[check]) {
            timer_start_unless_due_sooner(&refused->run_timer, start_due_runs,
                                          refused->next_runs_ms[check] - now_ms);
            continue;
        }
        refused->next_runs_ms[check] = now_ms + EXTRA_RUN_INTERVAL_MS;
        refused->due_checks &= ~(1ull << check);
        health_add_runs(refused->health, 1ull << check);
    }
}

static void request_runs(struct refused_clients *refused, uint64_t checks)
{
    FOR_BITS(check, checks) {
        refused->repetition_ends_ms[check] = daemon_now_ms() + REPETITION_MS;
    }
    refused->due_checks |= checks;
    timer_start_unless_due_sooner(&refused->run_timer, start_due_runs, 0);
}

static void release_resets(struct refused_clients *refused, struct watched_vip *watched)
{
    watched->awaited_checks = 0;
    fence_release_resets(get_fence(refused), &watched->addr);
}

static void on_alert(void *ud, const struct addr *addr)
{
    struct refused_clients *refused = ud;
    const struct table *table = refused->context->table;
    int slot = table_vip_by_addr(table, addr);

    if (slot == SLOT_NONE || !addr_equal(&refused->vips[slot].addr, addr)) {
        return;
    }
    const struct vip *vip = &table->vips[slot];
    if (!context_owns_vip(refused->context, vip)) {
        return; /* The VIP is on its way, so the client's next SYN reaches the new owner. */
    }
    uint64_t checks = find_decisive_checks(refused, vip, early_move_get_checks(table, vip));
    if (checks == 0) {
        release_resets(refused, &refused->vips[slot]);
        return;
    }
    refused->vips[slot].awaited_checks = checks;
    request_runs(refused, checks);
}

void refused_clients_handle_run(struct refused_clients *refused, int check, bool has_failed)
{
    if (has_bit(refused->due_checks, check)) {
        return; /* The run is older than the last alert. */
    }
    FOR_FIRST(watched, refused->vips, refused->vips_end) {
        if (!has_bit(watched->awaited_checks, check)) {
            continue;
        }
        if (has_failed) {
            watched->awaited_checks = 0; /* The hold goes on while the VIP moves. */
            continue;
        }
        watched->awaited_checks &= ~(1ull << check);
        if (watched->awaited_checks == 0) {
            release_resets(refused, watched);
        }
    }
    if (has_failed && daemon_now_ms() < refused->repetition_ends_ms[check]) {
        refused->due_checks |= 1ull << check;
        timer_start_unless_due_sooner(&refused->run_timer, start_due_runs, 0);
    }
}

/* ---------------------------------------------------------------- Watches */

static void update_watches(void *ud);

static bool needs_alerts(const struct refused_clients *refused, const struct vip *vip)
{
    return refused->context->table->checks_index != 0 && find_decisive_checks(refused, vip, 0) != 0;
}

static int add_to_fence(struct refused_clients *refused, const struct watched_vip *watched)
{
    if (watched->has_alerts && refused->alerts == NULL) {
        int err = fence_alerts_open(&refused->alerts, get_fence(refused), refused->context->loop, on_alert,
                                    refused);
        if (err < 0) {
            return err;
        }
    }
    return fence_watch_vip(get_fence(refused), &watched->addr, watched->tenure, watched->has_alerts);
}

/* After an error, the next update tries again. */
static void begin_watch(struct refused_clients *refused, int slot)
{
    const struct vip *vip = &refused->context->table->vips[slot];
    const struct watched_vip watched = {
        .addr = vip->address.addr, .tenure = vip->moved, .has_alerts = needs_alerts(refused, vip)};

    int err = add_to_fence(refused, &watched);
    if (err < 0) {
        if (!refused->has_logged_error) {
            log_write(LOG_NETLINK, "what=fence error=\"cannot watch %s for refused clients: %s\"",
                      ADDR_TEXT(&vip->address.addr), strerror(-err));
        }
        refused->has_logged_error = true;
        return;
    }
    refused->vips[slot] = watched;
    refused->vips_end = MAX(refused->vips_end, slot + 1);
    refused->n_changes++;
}

static void end_watch(struct refused_clients *refused, struct watched_vip *watched)
{
    fence_unwatch_vip(get_fence(refused), &watched->addr);
    *watched = (struct watched_vip){0};
    refused->n_changes++;
}

static bool should_watch(const struct refused_clients *refused, int slot)
{
    const struct vip *vip = &refused->context->table->vips[slot];

    return vip_is_there(vip) && context_owns_vip(refused->context, vip);
}

/* Ends the watch in that slot unless it is still needed. A VIP that has moved away keeps its watch for the
 * length of a hold, because its address is removed only a moment later. */
static void end_outdated_watch(struct refused_clients *refused, int slot)
{
    struct watched_vip *watched = &refused->vips[slot];
    const struct vip *vip = &refused->context->table->vips[slot];
    uint64_t now_ms = daemon_now_ms();

    if (!vip_is_there(vip) || !addr_equal(&vip->address.addr, &watched->addr) || vip->owner == SLOT_NONE) {
        end_watch(refused, watched);
        return;
    }
    if (context_owns_vip(refused->context, vip)) {
        if (vip->moved != watched->tenure || watched->has_alerts != needs_alerts(refused, vip)) {
            end_watch(refused, watched);
        }
        return;
    }
    if (watched->ends_ms == 0) {
        watched->ends_ms = now_ms + FENCE_ALERT_HOLD_MS;
        watched->awaited_checks = 0;
    }
    if (now_ms >= watched->ends_ms) {
        end_watch(refused, watched);
        return;
    }
    timer_start_unless_due_sooner(&refused->update_timer, update_watches, watched->ends_ms - now_ms);
}

static void update_watches(void *ud)
{
    struct refused_clients *refused = ud;

    refused->n_changes = 0;
    for (int slot = 0; slot < refused->vips_end && refused->n_changes < CHANGES_PER_UPDATE_MAX; slot++) {
        if (refused->vips[slot].addr.family != 0) {
            end_outdated_watch(refused, slot);
        }
    }
    FOR_VIPS(slot, vip, refused->context->table) {
        if (refused->n_changes < CHANGES_PER_UPDATE_MAX && refused->vips[slot].addr.family == 0 &&
            should_watch(refused, slot)) {
            begin_watch(refused, slot);
        }
    }
    if (refused->n_changes >= CHANGES_PER_UPDATE_MAX) {
        timer_start_unless_due_sooner(&refused->update_timer, update_watches, UPDATE_PAUSE_MS);
    }
}

/* Runs the checks of the VIPs that have just arrived in an early move. The leader knew only their last runs,
 * and this node's server may have stopped since. */
static void check_early_arrivals(struct refused_clients *refused)
{
    const struct table *table = refused->context->table;
    uint64_t known_index = refused->table_applied;

    refused->table_applied = table->applied;
    if (known_index == 0 || table->checks_index == 0) {
        return;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->moved > known_index && early_move_was_last(vip) && context_owns_vip(refused->context, vip)) {
            request_runs(refused, find_working_checks(table, vip, vip->owner));
        }
    }
}

void refused_clients_poll(struct refused_clients *refused)
{
    const struct context *context = refused->context;

    if (!context->caught_up || context_is_closed(context) || get_fence(refused) == NULL) {
        return;
    }
    uint64_t peers = core_get_running_peers(context->core, daemon_now());
    if (refused->table_changed == context->table->changed && refused->peers == peers) {
        return;
    }
    refused->table_changed = context->table->changed;
    refused->peers = peers;
    update_watches(refused);
    check_early_arrivals(refused);
}

/* ---------------------------------------------------------------- Start and stop */

struct refused_clients *refused_clients_new(const struct context *context, const struct packet_fence *fence,
                                            struct health_checks *health)
{
    struct refused_clients *refused = daemon_alloc(sizeof *refused);

    refused->context = context;
    refused->fence = fence;
    refused->health = health;
    timer_init(&refused->update_timer, context, refused);
    timer_init(&refused->run_timer, context, refused);
    return refused;
}

void refused_clients_close(struct refused_clients *refused)
{
    FOR_FIRST(watched, refused->vips, refused->vips_end) {
        if (watched->addr.family != 0) {
            end_watch(refused, watched);
        }
    }
    fence_alerts_close(refused->alerts);
    refused->alerts = NULL;
}

void refused_clients_free(struct refused_clients *refused)
{
    free(refused);
}
