/* Takes each stateless VIP through the states of `enum keeper_state`; see keeper.h. */

#include "daemon/connections/keeper.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/connections/keep_rules.h"
#include "daemon/connections/kept_entries.h"
#include "daemon/connections/nat_exemptions.h"
#include "daemon/connections/withheld_resets.h"
#include "daemon/timer.h"
#include "io/net/bypass_route.h"
#include "io/net/interim_route.h"
#include "table/keeping.h"
#include "table/stateless.h"

/* A grace does not end this soon after a keeper has reported more. */
#define GRACE_AFTER_UPDATE_MS 1000
/* The grace is renewed this often while a second holder is suspected. */
#define SECOND_HOLDER_RENEWAL_MS 500
#define TICK_MS 100
/* A server may still wait on a route that the node has lost this recently. */
#define LOST_ROUTES_MS 30000
#define ROUTE_OVERLAP_MS 500 /* An IPv6 address does not work at once, so the route stays for a moment. */
#define ROUTE_REQUESTS_PER_UPDATE 64
/* An update visits every VIP. The pause after it grows by 1 ms for this many VIPs. */
#define VIPS_PER_PAUSE_MS 100

enum keeper_state
{
    STATE_IDLE,
    STATE_HOLDING,   /* The host has the address, or the table gives the VIP to this node. */
    STATE_KEEPING,   /* The VIP has left, and its connections stay. */
    STATE_RESETTING, /* The connections are being reset, for which the route is still needed. */
};

enum route_state
{
    ROUTE_ABSENT,
    ROUTE_UNCERTAIN, /* The kernel has not answered the last request in time. */
    ROUTE_PRESENT,
};

struct kept_vip
{
    struct addr addr; /* The slot may be reused before this state has become idle. */
    enum keeper_state state;
    enum route_state route;
    int bypass_ifindex; /* the interface of the bypass route that the kernel may have, or 0 */
    bool may_have_sockets;
    bool has_logged;
    bool has_timed_out; /* The running update has ended the VIP's connections for a drain. */
    bool is_in_fence;
    struct fence_kept_vip in_fence;
    uint64_t since_ms;        /* when the state began */
    uint64_t grace_end_ms;    /* 0 outside a grace */
    uint64_t unable_since_ms; /* since when no packets of kept connections can arrive, or 0 */
};

struct keeper
{
    const struct context *context;
    struct keeper_deps deps;
    struct kept_entries *entries;
    struct nat_exemptions *exemptions;
    struct withheld_resets *withheld_resets;
    struct timer timer;
    bool has_started;
    bool has_stateless_vips;
    bool has_had_lease;
    bool was_absent_too_long; /* The holders have reset this node's clients. */
    bool holds_any;
    bool keeps_any;
    bool has_timeouts;   /* Some VIP has `has_timed_out`. */
    bool awaits_removal; /* The host still has the address of another node's VIP. */
    uint64_t definitions_index;
    uint64_t table_changed;
    uint64_t paused_until_ms;
    uint64_t draining_since_ms; /* 0 unless the node is drained or shutting down */
    uint64_t lost_nodes;        /* the nodes that have been absent for longer than the grace */
    uint64_t absent_since_ms[NODES_MAX];
    uint64_t returned_ms[NODES_MAX]; /* when each node's last absence ended */
    int n_route_requests;            /* in the running update */
    struct kept_count count;
    uint64_t surveyed_change; /* the table's `changed` as of the next three members */
    struct keeping_survey survey;
    uint64_t is_owned[VIPS_MAX / 64];
    uint64_t lost_routes_until_ms;
    time_ns second_holder_time; /* core_get_second_holder_time() at the last grace that it has caused */
    int vips_end;
    struct kept_vip vips[VIPS_MAX];
};

static void update_vips(void *ud);

static void keeper_schedule_update(struct keeper *keeper)
{
    uint64_t now_ms = daemon_now_ms();

    timer_start_unless_due_sooner(&keeper->timer, update_vips,
                                  MAX(keeper->paused_until_ms, now_ms + 1) - now_ms);
}

/* Records when a condition began, and returns for how long it has been true. */
static uint64_t keeper_measure_duration_ms(uint64_t *since_ms, bool is_true, uint64_t now_ms)
{
    if (!is_true) {
        *since_ms = 0;
        return 0;
    }
    if (*since_ms == 0) {
        *since_ms = now_ms;
    }
    return now_ms - *since_ms;
}

/* ---------------------------------------------------------------- Which VIPs are concerned */

bool keeper_is_in_charge(const struct keeper *keeper, int slot)
{
    const struct context *context = keeper->context;

    if (!keeping_suits_vip(context->table, &context->table->vips[slot]) || context->config->witness) {
        return false;
    }
    return packet_fence_get_ebpf(keeper->deps.fence) != NULL && context_own_slot(context) != SLOT_NONE;
}

/* Returns whether the VIP has an owner that can forward frames to this node. */
static bool shares_link_with_owner(const struct context *context, const struct vip *vip)
{
    const struct link *own = keeping_find_link(context->table, context_own_slot(context), vip);

    if (own == NULL || vip->owner == SLOT_NONE ||
        keeping_find_link(context->table, vip->owner, vip) == NULL) {
        return false;
    }
    const struct mirror_link *interface = netlink_link(context->netlink, own->name);
    return interface != NULL && !interface->in_vrf;
}

/* Finds out which routes this node may lose with a group, and whether it has just lost some. */
static void keeper_survey_table(struct keeper *keeper)
{
    const struct context *context = keeper->context;
    int self = context_own_slot(context);

    if (keeper->surveyed_change == context->table->changed || self == SLOT_NONE) {
        return;
    }
    keeper->surveyed_change = context->table->changed;
    keeping_survey_groups(context->table, self, &keeper->survey);
    FOR_USED_VIPS(slot, vip, context->table) {
        bool is_owned = context_owns_vip(context, vip);
        bool has_left = !is_owned && bitset_test(keeper->is_owned, slot);
        if (has_left && keeping_vip_takes_routes(context->table, self, vip)) {
            keeper->lost_routes_until_ms = daemon_now_ms() + LOST_ROUTES_MS;
        }
        bitset_assign(keeper->is_owned, slot, is_owned);
    }
}

static bool keeper_has_limit(const struct keeper *keeper, int slot)
{
    const struct table *table = keeper->context->table;

    return keeping_find_limit(table, &keeper->survey, &table->vips[slot]) != KEEPING_POSSIBLE;
}

/* Collects the facts that are known before the VIP has left. */
static struct departure_facts collect_departure_facts(const struct keeper *keeper, int slot)
{
    const struct table *table = keeper->context->table;

    return (struct departure_facts){
        .obstacle = keeping_find_obstacle(table, &keeper->survey, &table->vips[slot]),
        .has_lost_routes = daemon_now_ms() < keeper->lost_routes_until_ms,
        .was_absent_too_long = keeper->was_absent_too_long,
    };
}

bool keeper_will_keep(struct keeper *keeper, int slot)
{
    const struct context *context = keeper->context;

    if (!keeper_is_in_charge(keeper, slot) || !shares_link_with_owner(context, &context->table->vips[slot])) {
        return false;
    }
    keeper_survey_table(keeper);
    const struct departure_facts facts = collect_departure_facts(keeper, slot);
    return keep_find_reason_to_end(&facts) == NULL;
}

/* ---------------------------------------------------------------- A VIP's entry in the fence, and its route
 */

static void keeper_update_fence_entry(struct keeper *keeper, int slot)
{
    struct fence *fence = packet_fence_get_ebpf(keeper->deps.fence);
    struct kept_vip *kept = &keeper->vips[slot];
    struct fence_kept_vip wanted = {.grace_end_ns = kept->grace_end_ms * MS,
                                    .has_route = kept->route != ROUTE_ABSENT && kept->state != STATE_HOLDING};
    bool has_connections = kept->state != STATE_IDLE && kept_entries_include_vip(keeper->entries, slot);

    if (wanted.grace_end_ns == 0 && !wanted.has_route && !has_connections) {
        if (kept->is_in_fence) {
            fence_delete_kept_vip(fence, &kept->addr);
        }
        kept->is_in_fence = false;
        return;
    }
    const struct link *link = wanted.has_route ? core_link_for(keeper->context->core, slot) : NULL;
    if (link != NULL) {
        /* Without an address of its own, the host asks with the sender 0.0.0.0. */
        (void)link_address_beside(link, &kept->addr, &wanted.own);
    }
    if (kept->is_in_fence && kept->in_fence.grace_end_ns == wanted.grace_end_ns &&
        kept->in_fence.has_route == wanted.has_route && addr_equal(&kept->in_fence.own, &wanted.own)) {
        return;
    }
    int err = fence_set_kept_vip(fence, &kept->addr, &wanted);
    if (err < 0) {
        log_write(LOG_KEEPING_FAILED, "what=fence error=\"%s\"", strerror(-err));
        return;
    }
    kept->is_in_fence = true;
    kept->in_fence = wanted;
}

/* The bypass comes first, so that the local route never attracts this host's own connections. */
static int run_route_addition(void *arg)
{
    const struct bypass_route *bypass = arg;

    int err = bypass_route_add(bypass);
    if (err < 0) {
        return err;
    }
    return interim_route_add_on_loopback(&bypass->vip);
}

static int run_route_deletion(void *arg)
{
    const struct bypass_route *bypass = arg;

    return interim_route_delete(&bypass->vip);
}

static int run_bypass_deletion(void *arg)
{
    return bypass_route_delete(arg);
}

/* Runs one of these requests. Returns 0, REQUESTER_LATE, REQUESTER_BUSY or another negative errno. */
static int run_request(struct keeper *keeper, const struct kept_vip *kept, int (*request)(void *arg))
{
    const struct context *context = keeper->context;
    struct bypass_route bypass = {.vip = kept->addr, .ifindex = kept->bypass_ifindex};

    if (keeper->n_route_requests == ROUTE_REQUESTS_PER_UPDATE) {
        return REQUESTER_BUSY;
    }
    keeper->n_route_requests++;
    TEXT_COPY(bypass.dev, mirror_name(netlink_mirror(context->netlink), bypass.ifindex));
    return requester_run_request(context->requester, request, &bypass, sizeof bypass);
}

/* Adds the VIP's local route with its bypass, or deletes the local route. Returns what run_request() does. */
static int keeper_request_route(struct keeper *keeper, struct kept_vip *kept, bool is_wanted)
{
    int err = run_request(keeper, kept, is_wanted ? run_route_addition : run_route_deletion);

    if (err == 0) {
        kept->route = is_wanted ? ROUTE_PRESENT : ROUTE_ABSENT;
        kept_entries_schedule_update(keeper->entries);
    } else if (err == REQUESTER_LATE) {
        kept->route = ROUTE_UNCERTAIN;
    }
    return err;
}

static void keeper_remove_route(struct keeper *keeper, struct kept_vip *kept)
{
    if (kept->route == ROUTE_ABSENT) {
        return;
    }
    if (netlink_has_interim_route(keeper->context->netlink, &kept->addr)) {
        kept->route = ROUTE_ABSENT; /* An interim route has replaced it. */
        return;
    }
    (void)keeper_request_route(keeper, kept, false); /* After a failure, the next update tries again. */
}

/* After a failure, the next update tries again. */
static void keeper_remove_bypass(struct keeper *keeper, struct kept_vip *kept)
{
    if (kept->bypass_ifindex != 0 && run_request(keeper, kept, run_bypass_deletion) == 0) {
        kept->bypass_ifindex = 0;
    }
}

/* ---------------------------------------------------------------- From state to state */

static enum socket_tracking choose_tracking(const struct keeper *keeper, int slot)
{
    switch (keeper->vips[slot].state) {
    case STATE_HOLDING:
        return keeper_has_limit(keeper, slot) ? TRACKING_ORDINARY : TRACKING_HELD;
    case STATE_KEEPING:
        return TRACKING_DEPARTED;
    case STATE_IDLE:
    case STATE_RESETTING:
        break;
    }
    return TRACKING_ORDINARY;
}

static void end_grace(struct keeper *keeper, struct kept_vip *kept)
{
    if (kept->grace_end_ms != 0) {
        kept->grace_end_ms = 0;
        withheld_resets_schedule(keeper->withheld_resets);
    }
}

static void enter_state(struct keeper *keeper, int slot, enum keeper_state state)
{
    struct kept_vip *kept = &keeper->vips[slot];

    if (kept->state == STATE_IDLE) {
        kept->addr = *context_vip_addr(keeper->context, slot);
        keeper->vips_end = MAX(slot + 1, keeper->vips_end);
    }
    if (state == STATE_KEEPING && kept->route == ROUTE_PRESENT) {
        kept->route = ROUTE_UNCERTAIN; /* The removal of the address may have deleted it. */
    }
    if (state == STATE_IDLE || state == STATE_HOLDING) {
        nat_exemptions_withdraw(keeper->exemptions, slot);
    }
    kept->state = state;
    kept->since_ms = daemon_now_ms();
    end_grace(keeper, kept);
    kept->unable_since_ms = 0;
    kept->has_logged = false;
    socket_table_set_tracking(keeper->deps.sockets, slot, choose_tracking(keeper, slot));
    kept_entries_schedule_update(keeper->entries);
    tickles_schedule_acks(keeper->deps.tickles);
}

static void keeper_extend_grace(struct keeper *keeper, int slot, uint64_t duration_ms)
{
    struct kept_vip *kept = &keeper->vips[slot];

    kept->grace_end_ms = MAX(daemon_now_ms() + duration_ms, kept->grace_end_ms);
    keeper_update_fence_entry(keeper, slot);
    keeper_schedule_update(keeper);
}

void keeper_prepare_vip(struct keeper *keeper, int slot)
{
    const struct vip *vip = &keeper->context->table->vips[slot];
    struct kept_vip *kept = &keeper->vips[slot];
    bool is_slot_reused = kept->state != STATE_IDLE && !addr_equal(&kept->addr, &vip->address.addr);

    if (!keeper_is_in_charge(keeper, slot) || is_slot_reused) {
        return;
    }
    keeper_survey_table(keeper);
    if (kept->state != STATE_HOLDING) {
        enter_state(keeper, slot, STATE_HOLDING);
    }
    kept->may_have_sockets = true;
    keeper->holds_any = true;
    keeper->count.is_incomplete = true;
    const struct arrival_facts facts = {
        .is_owner = context_owns_vip(keeper->context, vip),
        .has_moved_for_fault = keeping_has_moved_for_fault(keeper->context->table, vip),
        .was_owner_running = reason_is_planned(vip->reason) || vip->reason == REASON_HEALTH,
        .has_limit = keeper_has_limit(keeper, slot),
    };
    uint64_t grace_ms = keep_choose_grace_ms(&facts);
    if (grace_ms > 0) {
        keeper_extend_grace(keeper, slot, grace_ms);
        return;
    }
    keeper_update_fence_entry(keeper, slot);
    keeper_schedule_update(keeper);
}

static void begin_resetting(struct keeper *keeper, int slot, const char *why)
{
    struct kept_vip *kept = &keeper->vips[slot];
    const struct vip *vip = &keeper->context->table->vips[slot];
    uint32_t n_left = socket_table_count_kept(keeper->deps.sockets, slot);

    if (kept->state == STATE_KEEPING && (kept->has_logged || n_left > 0)) {
        log_write(LOG_KEEPING_ENDED, "address=%s connections=%u why=\"%s\"", ADDR_TEXT(&kept->addr), n_left,
                  why);
    }
    if (kept->may_have_sockets && !vip->settings.no_reset) {
        resets_queue_abandoned(keeper->deps.resets, &kept->addr);
    }
    enter_state(keeper, slot, STATE_RESETTING);
}

static bool is_same_vip(const struct keeper *keeper, int slot)
{
    return addr_equal(&keeper->vips[slot].addr, context_vip_addr(keeper->context, slot));
}

static void update_idle_vip(struct keeper *keeper, int slot)
{
    const struct context *context = keeper->context;
    const struct vip *vip = &context->table->vips[slot];

    if (!keeper_is_in_charge(keeper, slot)) {
        return;
    }
    if (context_host_has_vip(context, vip)) {
        enter_state(keeper, slot, STATE_HOLDING);
        keeper->vips[slot].may_have_sockets = true;
        if (!keeper->has_started) {
            keeper_extend_grace(keeper, slot, KEEP_GRACE_MS); /* The keepers have yet to send their tables. */
        }
        return;
    }
    if (!keeper->has_started) { /* The previous process may have held the VIP, or kept its connections. */
        bool is_own = context_owns_vip(context, vip);
        enter_state(keeper, slot, is_own ? STATE_HOLDING : STATE_KEEPING);
        keeper->vips[slot].may_have_sockets = is_own || vip->prev == context_own_slot(context);
    }
}

static void update_held_vip(struct keeper *keeper, int slot, uint64_t now_ms)
{
    const struct context *context = keeper->context;
    const struct vip *vip = &context->table->vips[slot];
    struct kept_vip *kept = &keeper->vips[slot];
    bool is_here =
        is_same_vip(keeper, slot) && (context_owns_vip(context, vip) || context_host_has_vip(context, vip));

    if (!is_here) {
        if (is_same_vip(keeper, slot) && keeper_will_keep(keeper, slot)) {
            enter_state(keeper, slot, STATE_KEEPING);
        } else {
            begin_resetting(keeper, slot, "");
        }
        return;
    }
    if (!keeper_is_in_charge(keeper, slot)) {
        kept->may_have_sockets = false; /* They are now treated like those of an exclusive VIP. */
        begin_resetting(keeper, slot, "");
        return;
    }
    socket_table_set_tracking(keeper->deps.sockets, slot, choose_tracking(keeper, slot));
    if (kept->grace_end_ms != 0 && now_ms >= kept->grace_end_ms) {
        end_grace(keeper, kept);
        tickles_schedule_acks(keeper->deps.tickles);
    }
    keeper_remove_bypass(keeper, kept);
    if (now_ms >= kept->since_ms + ROUTE_OVERLAP_MS) {
        keeper_remove_route(keeper, kept);
    }
}

static bool has_drain_timed_out(const struct keeper *keeper, const struct kept_vip *kept, uint64_t now_ms)
{
    uint64_t start_ms = MAX(keeper->draining_since_ms, kept->since_ms);

    return keeper->draining_since_ms != 0 &&
           now_ms >= start_ms + keeper->context->table->settings.drain_timeout_ms;
}

/* Returns why this node stops keeping the VIP's connections now, or NULL. */
static const char *find_reason_to_give_up(struct keeper *keeper, int slot, uint64_t now_ms)
{
    const struct context *context = keeper->context;
    const struct vip *vip = &context->table->vips[slot];
    struct kept_vip *kept = &keeper->vips[slot];

    if (!is_same_vip(keeper, slot) || !keeper_is_in_charge(keeper, slot)) {
        return "the VIP's settings have changed";
    }
    struct departure_facts facts = collect_departure_facts(keeper, slot);
    facts.lacks_owner_at_shutdown = vip->owner == SLOT_NONE && context->phase == PHASE_SHUTTING_DOWN;
    facts.has_lease = core_is_leased(context->core, daemon_now());
    bool is_unable = !facts.has_lease || !shares_link_with_owner(context, vip);
    facts.unable_ms = keeper_measure_duration_ms(&kept->unable_since_ms, is_unable, now_ms);
    facts.has_drain_timed_out = has_drain_timed_out(keeper, kept, now_ms);
    facts.is_source = socket_table_is_source(keeper->deps.sockets, slot);
    facts.is_empty = socket_table_get_tracking(keeper->deps.sockets, slot) != TRACKING_DEPARTED &&
                     socket_table_count_kept(keeper->deps.sockets, slot) == 0;
    return keep_find_reason_to_end(&facts);
}

static void add_route(struct keeper *keeper, int slot)
{
    const struct link *link = core_link_for(keeper->context->core, slot);
    struct kept_vip *kept = &keeper->vips[slot];

    if (kept->bypass_ifindex == 0 && link != NULL && link->up) {
        kept->bypass_ifindex = (int)netlink_index(keeper->context->netlink, link->name);
    }
    if (kept->bypass_ifindex == 0) {
        return; /* The node gives up unless the interface returns within the grace. */
    }
    int err = keeper_request_route(keeper, kept, true);
    if (err < 0 && !requester_is_overdue_or_busy(err)) {
        log_write(LOG_KEEPING_FAILED, "what=route vip=%s error=\"%s\"",
                  keeper->context->table->vips[slot].name, strerror(-err));
        begin_resetting(keeper, slot, "the kernel refuses the routes for kept connections");
    }
}

static void update_kept_vip(struct keeper *keeper, int slot, uint64_t now_ms)
{
    const struct context *context = keeper->context;
    const struct vip *vip = &context->table->vips[slot];
    struct kept_vip *kept = &keeper->vips[slot];
    uint32_t n_connections = socket_table_count_kept(keeper->deps.sockets, slot);
    bool is_counted = socket_table_get_tracking(keeper->deps.sockets, slot) == TRACKING_KEPT;

    kept->may_have_sockets |= n_connections > 0;
    const char *why = find_reason_to_give_up(keeper, slot, now_ms);
    if (why != NULL && is_same_vip(keeper, slot) && context_owns_vip(context, vip)) {
        enter_state(keeper, slot, STATE_HOLDING); /* The VIP returns, so a reset could hit new connections. */
        return;
    }
    if (why != NULL) {
        if (has_drain_timed_out(keeper, kept, now_ms)) {
            keeper->count.n_timed_out += n_connections;
            kept->has_timed_out = n_connections > 0 && !vip->settings.no_reset;
            keeper->has_timeouts |= kept->has_timed_out;
        }
        begin_resetting(keeper, slot, why);
        return;
    }
    if (is_counted && !kept->has_logged) {
        kept->has_logged = true;
        log_write(LOG_CONNECTIONS_KEPT, "vip=%s connections=%u", vip->name, n_connections);
    }
    if (n_connections > 0 && kept->route != ROUTE_PRESENT &&
        nat_exemptions_request(keeper->exemptions, slot)) {
        add_route(keeper, slot);
    }
    if (kept->state == STATE_KEEPING && kept->route == ROUTE_PRESENT &&
        socket_table_get_tracking(keeper->deps.sockets, slot) == TRACKING_LISTED) {
        socket_table_set_tracking(keeper->deps.sockets, slot, TRACKING_ROUTED);
    }
}

static void update_resetting_vip(struct keeper *keeper, int slot)
{
    struct kept_vip *kept = &keeper->vips[slot];

    if (kept->may_have_sockets && !resets_are_done(keeper->deps.resets)) {
        return;
    }
    keeper_remove_route(keeper, kept);
    if (kept->route != ROUTE_ABSENT) {
        return;
    }
    keeper_remove_bypass(keeper, kept);
    if (kept->bypass_ifindex == 0) {
        kept->may_have_sockets = false;
        enter_state(keeper, slot, STATE_IDLE);
    }
}

/* Returns whether the VIP's state has changed. */
static bool keeper_advance_vip(struct keeper *keeper, int slot, uint64_t now_ms)
{
    enum keeper_state state = keeper->vips[slot].state;

    switch (state) {
    case STATE_IDLE:
        update_idle_vip(keeper, slot);
        break;
    case STATE_HOLDING:
        update_held_vip(keeper, slot, now_ms);
        break;
    case STATE_KEEPING:
        update_kept_vip(keeper, slot, now_ms);
        break;
    case STATE_RESETTING:
        update_resetting_vip(keeper, slot);
        break;
    }
    return keeper->vips[slot].state != state;
}

/* ---------------------------------------------------------------- Updating all VIPs */

static void update_lost_nodes(struct keeper *keeper, uint64_t now_ms)
{
    const struct context *context = keeper->context;
    /* While this node has no lease, the table may be out of date, and the others probably have none. */
    bool has_lease = core_is_leased(context->core, daemon_now());
    uint64_t lost_nodes = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        const struct node *member = &context->table->nodes[node];
        bool is_absent = !has_lease || !member->used || member->status != NODE_ADMITTED;
        if (!is_absent && keeper->absent_since_ms[node] != 0) {
            keeper->returned_ms[node] = now_ms;
        }
        if (keeper_measure_duration_ms(&keeper->absent_since_ms[node], is_absent, now_ms) >= KEEP_GRACE_MS) {
            lost_nodes |= UINT64_C(1) << node;
        }
    }
    if (lost_nodes != keeper->lost_nodes) {
        keeper->lost_nodes = lost_nodes;
        kept_entries_schedule_update(keeper->entries);
        tickles_schedule_acks(keeper->deps.tickles);
    }
}

/* Adds a VIP to the summary of all VIPs. Returns whether its state can change as time passes. */
static bool add_to_summary(struct keeper *keeper, int slot)
{
    const struct kept_vip *kept = &keeper->vips[slot];
    const struct vip *vip = &keeper->context->table->vips[slot];

    switch (kept->state) {
    case STATE_IDLE:
        return false;
    case STATE_HOLDING:
        keeper->holds_any = true;
        keeper->awaits_removal |= !context_owns_vip(keeper->context, vip);
        keeper->count.is_incomplete |= context_host_has_vip(keeper->context, vip);
        return kept->is_in_fence || kept->route != ROUTE_ABSENT || kept->bypass_ifindex != 0 ||
               keeper->awaits_removal;
    case STATE_KEEPING:
        keeper->keeps_any = true;
        if (socket_table_get_tracking(keeper->deps.sockets, slot) == TRACKING_KEPT) {
            keeper->count.n_connections += socket_table_count_kept(keeper->deps.sockets, slot);
        } else {
            keeper->count.is_incomplete = true;
        }
        return true;
    case STATE_RESETTING:
        keeper->count.is_incomplete = true;
        return true;
    }
    return false;
}

/* Deletes the port forwards that have outlasted a drain, so that the next drain does not wait for them again.
 * In all other cases they are left alone, as those of an exclusive VIP are. */
static void delete_timed_out_forwards(struct keeper *keeper)
{
    const struct socket_table *sockets = keeper->deps.sockets;

    if (!keeper->has_timeouts) {
        return;
    }
    for (uint32_t i = 0; i < socket_table_get_end_index(sockets); i++) {
        if (!socket_table_is_kept(sockets, i)) {
            continue;
        }
        const struct connection *connection = socket_table_get_connection(sockets, i);
        int slot = table_vip_by_addr(keeper->context->table, &connection->local.addr);
        if (slot != SLOT_NONE && keeper->vips[slot].has_timed_out) {
            resets_queue_port_forward(keeper->deps.resets, connection);
        }
    }
    keeper->has_timeouts = false;
    FOR_FIRST(kept, keeper->vips, keeper->vips_end) {
        kept->has_timed_out = false;
    }
}

static void update_vips(void *ud)
{
    struct keeper *keeper = ud;
    const struct context *context = keeper->context;
    int self = context_own_slot(context);
    uint64_t now_ms = daemon_now_ms();
    bool needs_tick = false;

    if (context_is_stopping(context)) {
        return;
    }
    bool is_draining =
        context->phase == PHASE_SHUTTING_DOWN || (self != SLOT_NONE && context->table->nodes[self].draining);
    (void)keeper_measure_duration_ms(&keeper->draining_since_ms, is_draining,
                                     now_ms); /* Its start is needed. */
    update_lost_nodes(keeper, now_ms);
    keeper_survey_table(keeper);
    keeper->n_route_requests = 0;
    keeper->count = (struct kept_count){.n_timed_out = is_draining ? keeper->count.n_timed_out : 0};
    keeper->holds_any = false;
    keeper->keeps_any = false;
    keeper->awaits_removal = false;
    for (int slot = 0; slot < MAX(context->table->vips_end, keeper->vips_end); slot++) {
        if (keeper_advance_vip(keeper, slot, now_ms)) {
            (void)keeper_advance_vip(keeper, slot, now_ms); /* A further change waits for the next update. */
        }
        keeper_update_fence_entry(keeper, slot);
        needs_tick |= add_to_summary(keeper, slot);
    }
    keeper->has_started = true;
    keeper->paused_until_ms = now_ms + (uint64_t)context->table->n_vips / VIPS_PER_PAUSE_MS;
    if (core_is_leased(context->core, daemon_now())) {
        keeper->was_absent_too_long = false;
    }
    if (needs_tick) {
        timer_start_unless_due_sooner(&keeper->timer, update_vips,
                                      TICK_MS + keeper->paused_until_ms - now_ms);
    }
    delete_timed_out_forwards(keeper);
    resets_poll(keeper->deps.resets);
    nat_exemptions_poll(keeper->exemptions);
}

/* Returns for how long this node has had no lease. Only the table knows that of the time before the start. */
static int64_t measure_own_absence_ms(const struct keeper *keeper)
{
    const struct context *context = keeper->context;
    int self = context_own_slot(context);

    if (keeper->has_had_lease) {
        return (int64_t)core_get_ms_without_lease(context->core, daemon_now());
    }
    if (self == SLOT_NONE || context->table->nodes[self].status == NODE_ADMITTED) {
        return 0;
    }
    return daemon_wall_ms() - context->table->nodes[self].since_ms;
}

/* A second holder accepts connections, whose clients return to this owner before it has learnt of them. */
static void begin_grace_for_second_holder(struct keeper *keeper)
{
    const struct context *context = keeper->context;
    time_ns suspected_at = core_get_second_holder_time(context->core);

    if (suspected_at < keeper->second_holder_time + SECOND_HOLDER_RENEWAL_MS * MS) {
        return;
    }
    keeper->second_holder_time = suspected_at;
    keeper_survey_table(keeper);
    for (int slot = 0; slot < keeper->vips_end; slot++) {
        const struct vip *vip = &context->table->vips[slot];

        if (keeper->vips[slot].state == STATE_HOLDING && context_owns_vip(context, vip) &&
            !keeper_has_limit(keeper, slot)) {
            keeper_extend_grace(keeper, slot, KEEP_PLANNED_GRACE_MS);
        }
    }
}

void keeper_poll(struct keeper *keeper)
{
    const struct context *context = keeper->context;
    bool has_table_changed = keeper->table_changed != context->table->changed;

    if (keeper->definitions_index != table_get_definitions_index(context->table)) {
        keeper->definitions_index = table_get_definitions_index(context->table);
        keeper->has_stateless_vips = stateless_is_used(context->table);
    }
    if (!context->caught_up) {
        keeper->count.is_incomplete = keeper->has_stateless_vips;
        return;
    }
    if (!keeper->has_stateless_vips && keeper->vips_end == 0) {
        keeper->has_started = true;
        keeper->count.is_incomplete = false;
        return;
    }
    begin_grace_for_second_holder(keeper);
    keeper->has_had_lease |= core_is_leased(context->core, daemon_now());
    keeper->was_absent_too_long |= measure_own_absence_ms(keeper) >= KEEP_GRACE_MS;
    if (keeper->has_started && !has_table_changed && !keeper->awaits_removal &&
        !keeper->was_absent_too_long) {
        return;
    }
    if (has_table_changed) {
        keeper->table_changed = context->table->changed;
        kept_entries_schedule_update(keeper->entries); /* A node's MAC address may have changed. */
    }
    if (daemon_now_ms() < keeper->paused_until_ms) {
        keeper_schedule_update(keeper);
        return;
    }
    update_vips(keeper);
}

struct kept_count keeper_get_count(const struct keeper *keeper)
{
    return keeper->count;
}

/* ---------------------------------------------------------------- Callbacks of the other modules */

static uint32_t get_end_index(void *ud, int node)
{
    const struct keeper *keeper = ud;

    if (node == context_own_slot(keeper->context)) {
        return keeper->keeps_any ? socket_table_get_end_index(keeper->deps.sockets) : 0;
    }
    return keeper->holds_any ? tickles_get_end_index(keeper->deps.tickles, node) : 0;
}

static const struct connection *get_connection(void *ud, int node, uint32_t index)
{
    const struct keeper *keeper = ud;

    if (node != context_own_slot(keeper->context)) {
        return tickles_get_kept_connection(keeper->deps.tickles, node, index);
    }
    if (!socket_table_is_kept(keeper->deps.sockets, index)) {
        return NULL;
    }
    return socket_table_get_connection(keeper->deps.sockets, index);
}

static bool find_path(void *ud, int node, int slot, struct fence_kept_path *ret_path)
{
    const struct keeper *keeper = ud;
    const struct context *context = keeper->context;
    const struct kept_vip *kept = &keeper->vips[slot];

    if (node == context_own_slot(context)) {
        return kept->state == STATE_KEEPING && kept->route == ROUTE_PRESENT;
    }
    if (kept->state != STATE_HOLDING || has_bit(keeper->lost_nodes, node)) {
        return false;
    }
    const struct link *own = core_link_for(context->core, slot);
    const struct link *other = keeping_find_link(context->table, node, &context->table->vips[slot]);
    if (own == NULL || other == NULL) {
        return false;
    }
    ret_path->ifindex = netlink_index(context->netlink, own->name);
    memcpy(ret_path->own_mac, own->mac, MAC_SIZE);
    memcpy(ret_path->keeper_mac, other->mac, MAC_SIZE);
    return true;
}

static void on_kernel_changed(void *ud)
{
    keeper_schedule_update(ud);
}

static void on_sockets_scanned(void *ud)
{
    struct keeper *keeper = ud;

    if (keeper->keeps_any) {
        kept_entries_schedule_update(keeper->entries);
        keeper_schedule_update(keeper);
    }
}

static bool defers_tickle(void *ud, int node, int slot, bool is_kept)
{
    const struct keeper *keeper = ud;
    struct fence_kept_path path;

    return keeper->vips[slot].grace_end_ms != 0 || (is_kept && find_path(ud, node, slot, &path));
}

/* The former owner's own time without a lease begins later than the grace, if the failover was early. */
static bool may_learn_of_connections(void *ud, int slot)
{
    const struct keeper *keeper = ud;
    int node = keeper->context->table->vips[slot].prev;

    if (keeper->vips[slot].grace_end_ms != 0) {
        return true;
    }
    if (node == SLOT_NONE) {
        return false;
    }
    if (keeper->absent_since_ms[node] != 0) {
        return daemon_now_ms() < keeper->absent_since_ms[node] + KEEP_GRACE_MS;
    }
    return daemon_now_ms() < keeper->returned_ms[node] + GRACE_AFTER_UPDATE_MS;
}

static void on_remote_entry_changed(void *ud, const struct connection *kept)
{
    struct keeper *keeper = ud;

    if (!keeper->holds_any) {
        return;
    }
    kept_entries_schedule_update(keeper->entries);
    int slot = kept != NULL ? table_vip_by_addr(keeper->context->table, &kept->local.addr) : SLOT_NONE;
    if (slot == SLOT_NONE || keeper->vips[slot].grace_end_ms == 0) {
        return;
    }
    if (keeper->vips[slot].grace_end_ms < daemon_now_ms() + GRACE_AFTER_UPDATE_MS) {
        keeper_extend_grace(keeper, slot, 2 * (uint64_t)GRACE_AFTER_UPDATE_MS);
    }
}

/* The node sends its table anew, and the connections must not be reset meanwhile. */
static void on_remote_table_cleared(void *ud, int node)
{
    struct keeper *keeper = ud;

    if (!kept_entries_include_node(keeper->entries, node) || context_is_stopping(keeper->context)) {
        return;
    }
    for (int slot = 0; slot < keeper->vips_end; slot++) {
        if (keeper->vips[slot].state == STATE_HOLDING && kept_entries_include_vip(keeper->entries, slot)) {
            keeper_extend_grace(keeper, slot, KEEP_GRACE_MS);
        }
    }
    kept_entries_schedule_update(keeper->entries);
}

/* ---------------------------------------------------------------- Start and stop */

struct keeper *keeper_new(const struct context *context, const struct keeper_deps *deps)
{
    static const struct kept_entries_ops ENTRIES_OPS = {.get_end_index = get_end_index,
                                                        .get_connection = get_connection,
                                                        .find_path = find_path,
                                                        .vips_changed = on_kernel_changed};
    static const struct tickles_listener TICKLES_LISTENER = {.defers_tickle = defers_tickle,
                                                             .entry_changed = on_remote_entry_changed,
                                                             .table_cleared = on_remote_table_cleared};
    struct keeper *keeper = daemon_alloc(sizeof *keeper);

    keeper->context = context;
    keeper->deps = *deps;
    keeper->entries = kept_entries_new(context, deps->fence, &ENTRIES_OPS, keeper);
    keeper->exemptions = nat_exemptions_new(context, on_kernel_changed, keeper);
    keeper->withheld_resets = withheld_resets_new(context, deps->fence, may_learn_of_connections, keeper);
    timer_init(&keeper->timer, context, keeper);
    tickles_set_listener(deps->tickles, &TICKLES_LISTENER, keeper);
    socket_table_set_listener(deps->sockets, on_sockets_scanned, keeper);
    return keeper;
}

void keeper_close(struct keeper *keeper)
{
    nat_exemptions_close(keeper->exemptions);
}

void keeper_free(struct keeper *keeper)
{
    withheld_resets_free(keeper->withheld_resets);
    nat_exemptions_free(keeper->exemptions);
    kept_entries_free(keeper->entries);
    free(keeper);
}
