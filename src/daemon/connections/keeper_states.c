/* Takes each stateless VIP through the states of `enum keeper_state`; see keeper_private.h. */

#include <string.h>

#include "daemon/connections/keeper_private.h"
#include "table/history.h"

#define ROUTE_OVERLAP_MS 500 /* An IPv6 address does not work at once, so the route stays for a moment. */

/* ---------------------------------------------------------------- Which VIPs are concerned */

bool keeper_is_in_charge(const struct keeper *keeper, int slot)
{
    const struct context *context = keeper->context;

    if (!keeping_suits_vip(context->table, &context->table->vips[slot]) || context->config->witness) {
        return false;
    }
    return packet_fence_get_ebpf(keeper->deps.fence) != NULL && context_own_slot(context) != SLOT_NONE;
}

bool keeper_diverts_vip(const struct keeper *keeper, int slot)
{
    const struct kept_vip *kept = &keeper->vips[slot];

    return kept->route != ROUTE_ABSENT && kept->bypass_ifindex == 0;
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

void keeper_survey_table(struct keeper *keeper)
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
            keeper->lost_routes_until_ms = daemon_now_ms() + KEEPING_LOST_ROUTES_MS;
            socket_table_retain_closed(keeper->deps.sockets, keeper->lost_routes_until_ms);
        }
        bitset_assign(keeper->is_owned, slot, is_owned);
    }
}

bool keeper_has_limit(const struct keeper *keeper, int slot)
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
    kept->forwarder = SLOT_NONE;
    kept->n_silent_rounds = 0;
    kept->has_logged = false;
    socket_table_set_tracking(keeper->deps.sockets, slot, choose_tracking(keeper, slot));
    kept_entries_schedule_update(keeper->entries);
    tickles_schedule_acks(keeper->deps.tickles);
}

void keeper_extend_grace(struct keeper *keeper, int slot, uint64_t duration_ms)
{
    struct kept_vip *kept = &keeper->vips[slot];

    kept->grace_end_ms = MAX(daemon_now_ms() + duration_ms, kept->grace_end_ms);
    keeper_update_fence_entry(keeper, slot);
    keeper_schedule_update(keeper);
}

/* Many VIPs may arrive at once, so the history is read only once for them. */
static bool has_former_owner_temporary_limit(struct keeper *keeper, const struct vip *vip)
{
    const struct table *table = keeper->context->table;

    if (vip->prev == SLOT_NONE) {
        return false;
    }
    if (keeper->history_length != history_get_next_event_number(table)) {
        keeper->history_length = history_get_next_event_number(table);
        keeper->nodes_with_lost_routes = keeping_find_nodes_with_lost_routes(table, daemon_wall_ms());
    }
    return keeping_find_temporary_limit(table, keeper->nodes_with_lost_routes, vip->prev, vip) !=
           KEEPING_POSSIBLE;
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
    keeper_remove_bypass(keeper, kept); /* It would hide the address from this host's own programs. */
    kept->may_have_sockets = true;
    keeper->holds_any = true;
    keeper->count.is_incomplete = true;
    const struct arrival_facts facts = {
        .is_owner = context_owns_vip(keeper->context, vip),
        .has_moved_for_fault = keeping_has_moved_for_fault(vip),
        .was_owner_running = reason_is_planned(vip->reason) || vip->reason == REASON_HEALTH,
        .has_limit = keeper_has_limit(keeper, slot),
        .has_temporary_limit = has_former_owner_temporary_limit(keeper, vip),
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

/* Logs why a VIP that has just left keeps nothing, unless `vipctl vip show` has said so beforehand. */
static void log_unkept_departure(const struct keeper *keeper, int slot)
{
    if (!is_same_vip(keeper, slot) || !keeper_is_in_charge(keeper, slot) || keeper_has_limit(keeper, slot)) {
        return;
    }
    const struct departure_facts facts = collect_departure_facts(keeper, slot);
    const char *why = keep_find_reason_to_end(&facts);
    /* The count lacks the connections of the last second and the port forwards. */
    if (why != NULL && (facts.has_lost_routes || socket_table_count_kept(keeper->deps.sockets, slot) > 0)) {
        log_write(LOG_CONNECTIONS_NOT_KEPT, "vip=%s why=\"%s\"", keeper->context->table->vips[slot].name,
                  why);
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
            log_unkept_departure(keeper, slot);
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
    facts.n_silent_rounds = kept->n_silent_rounds;
    facts.has_drain_timed_out = has_drain_timed_out(keeper, kept, now_ms);
    facts.is_needed = socket_table_is_vip_needed(keeper->deps.sockets, slot);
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
    keeper_schedule_probes(keeper, slot);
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

bool keeper_advance_vip(struct keeper *keeper, int slot, uint64_t now_ms)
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
