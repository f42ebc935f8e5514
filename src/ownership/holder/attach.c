/*
 * Runs the attach programs of this node's VIPs (docs/design/provider-addresses.md).
 *
 * The address is added once the program has made the provider send the VIP here, and the program then
 * verifies that periodically. A program that keeps failing becomes a refusal. On the node to which the
 * provider sent the VIP last, the address is added without waiting for the program.
 */

#include "ownership/holder/holder_private.h"
#include "table/vip/provider.h"

#define FAILURES_BEFORE_REFUSAL 3
#define VERIFY_PAUSE_MIN_NS (1000 * MS)
#define VERIFY_PAUSE_MAX_NS (30000 * MS)

/* A failure so long after the move is the last one, if the VIP can return. */
#define FALLBACK_AFTER_NS (2000 * MS)

/* This delay lets the after-take hook of a VIP that has returned run before its attach program. */
#define CONFIRM_DELAY_NS (100 * MS)

static const struct backoff RETRY = {.first_ms = 1000, .max_delay_ms = 30000};

/* These pauses apply while the VIP would work on its previous node, so that each prolongs an avoidable
 * outage. */
static const struct backoff RETRY_WITH_FALLBACK = {.first_ms = 100, .max_delay_ms = 200};

static struct attach_watch *get_watch(struct core *core, unsigned vip)
{
    return &core->agent.tenures[vip].attach;
}

static void set_state(struct core *core, unsigned vip, enum provider_state state)
{
    if (get_watch(core, vip)->state != state) {
        get_watch(core, vip)->state = state;
        tenure_mark_changed(core, vip);
    }
}

bool attach_is_running(const struct core *core, unsigned vip)
{
    return core->agent.tenures[vip].attach.is_running;
}

void attach_reset(struct core *core, unsigned vip, const struct obstacles *known)
{
    const struct vip *row = &core->table->vips[vip];
    struct attach_watch *watch = get_watch(core, vip);

    *watch = (struct attach_watch){
        .state = known->provider,
        .is_running = watch->is_running, /* The next step kills the program of the previous tenure. */
        .is_routed = tenure_is_current(core, vip) && provider_get_node(row) == core->slot,
        .adopted_ms = row->provider_ms,
    };
}

/* After a dry run has failed on another node, the owner's program shows whether the fault is the provider's.
 */
static void adopt_failed_dry_run(struct core *core, unsigned vip, time_ns now)
{
    const struct vip *row = &core->table->vips[vip];
    struct attach_watch *watch = get_watch(core, vip);

    if (row->obstacles.provider != PROVIDER_RETURNED || row->provider_ms == watch->adopted_ms) {
        return;
    }
    watch->adopted_ms = row->provider_ms;
    if ((watch->state != PROVIDER_IDLE && watch->state != PROVIDER_REPAIRED) ||
        refusal_withholds_address(core, vip)) {
        return;
    }
    set_state(core, vip, PROVIDER_RETURNED);
    watch->n_failures = 0;
    if (!watch->is_running) {
        watch->run_at = now;
    }
    core->agent.watch_at = 0;
}

void attach_handle_table_change(struct core *core, unsigned vip, time_ns now)
{
    adopt_failed_dry_run(core, vip, now);
    if (vip_is_attached(&core->table->vips[vip])) {
        tenure_set_watched(core, vip, true);
    }
}

/* Has the provider send the VIP here, or verifies that it does. */
static void start_program(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct attach_watch *watch = get_watch(core, vip);
    bool verifies = bit_get(core->agent.present, vip) && !provider_is_unconfirmed(watch->state);
    struct action *action = core_act(actions, ACT_HOOK, 0);

    action->hook.vip = (uint16_t)vip;
    action->hook.point = verifies ? HOOK_VERIFY : HOOK_ATTACH;
    action->hook.cause = verifies ? HOOK_AGAIN : HOOK_MOVED;
    action->hook.moved = core->agent.tenures[vip].moved;
    action->hook.within_ms = ATTACH_TIME_MS;
    watch->is_running = true;
    watch->run_at = now + ATTACH_TIME_MS * MS + TENURE_RESULT_TIMEOUT_NS;
    tenure_set_watched(core, vip, true);
}

void attach_stop_program(struct core *core, unsigned vip, struct actions *actions)
{
    struct attach_watch *watch = get_watch(core, vip);

    if (!watch->is_running) {
        return;
    }
    struct action *action = core_act(actions, ACT_HOOK, 0);
    action->hook.vip = (uint16_t)vip;
    action->hook.point = HOOK_ATTACH;
    action->hook.cause = HOOK_LEASE;
    action->hook.moved = core->agent.tenures[vip].moved;
    action->hook.within_ms = 0;
    watch->is_running = false;
    watch->run_at = 0;
}

/* Returns the time of the next verification. A late call of the previous owner is likeliest soon after a
 * move, so the verifications run 1, 2, 4, 8, 16 and 32 s after it, and then every 30 s. */
static time_ns get_next_verify_time(const struct attach_watch *watch, time_ns now)
{
    time_ns pause = watch->attached_at == 0 ? VERIFY_PAUSE_MAX_NS : now - watch->attached_at;

    pause = MAX(pause, VERIFY_PAUSE_MIN_NS);
    return now + MIN(pause, VERIFY_PAUSE_MAX_NS);
}

static void handle_program_success(struct core *core, unsigned vip, const struct event *event)
{
    struct attach_watch *watch = get_watch(core, vip);
    bool is_present = bit_get(core->agent.present, vip);

    watch->n_failures = 0;
    watch->is_routed = true;
    if (event->hook.point == HOOK_ATTACH) {
        watch->attached_at = event->now;
    }
    if (!is_present && event->hook.point == HOOK_ATTACH) {
        watch->run_at = 0; /* attach_handle_address_added() continues. */
        return;
    }
    if (event->hook.point == HOOK_VERIFY && watch->state == PROVIDER_RETURNED) {
        /* A verification may use a cache, so it does not show that the API works. */
        watch->run_at = event->now;
        return;
    }
    watch->run_at = get_next_verify_time(watch, event->now);
    if (is_present) {
        refusal_end(core, vip, REFUSAL_ATTACH);
    }
    if (event->hook.result.end == PROGRAM_REPAIRED) {
        set_state(core, vip, PROVIDER_REPAIRED);
    } else if (watch->state != PROVIDER_REPAIRED) {
        set_state(core, vip, PROVIDER_IDLE);
    }
}

static void handle_program_failure(struct core *core, unsigned vip, const struct event *event)
{
    const struct vip *row = &core->table->vips[vip];
    struct attach_watch *watch = get_watch(core, vip);
    struct refusal refusal = {.kind = REFUSAL_ATTACH, .program = event->hook.result};

    watch->n_failures++;
    watch->run_at = event->now + backoff_delay_ms(RETRY, watch->n_failures) * MS;
    if (event->hook.point == HOOK_VERIFY) {
        return;
    }
    if (refusal_withholds_address(core, vip)) {
        refusal_begin(core, vip, refusal, event->now); /* This records the latest result. */
    }
    if (watch->state == PROVIDER_RETURNED) {
        set_state(core, vip, PROVIDER_UNCONFIRMED);
    }
    if (watch->state != PROVIDER_ATTACHING) {
        return;
    }
    bool has_fallback = provider_can_fall_back_to(core->table, provider_get_node(row), row);
    bool is_late = event->now - core->agent.tenures[vip].since >= FALLBACK_AFTER_NS;
    if (watch->n_failures >= FAILURES_BEFORE_REFUSAL || (has_fallback && is_late)) {
        set_state(core, vip, PROVIDER_IDLE);
        refusal_begin(core, vip, refusal, event->now);
    } else if (has_fallback) {
        watch->run_at = event->now + backoff_delay_ms(RETRY_WITH_FALLBACK, watch->n_failures) * MS;
    }
}

void attach_handle_result(struct core *core, const struct event *event)
{
    unsigned vip = event->hook.vip;
    struct attach_watch *watch = get_watch(core, vip);

    if (!watch->is_running || core->agent.tenures[vip].moved != event->hook.moved ||
        !tenure_is_current(core, vip)) {
        return; /* The result is about an earlier move. */
    }
    watch->is_running = false;
    core->due.vips = true;
    core->agent.watch_at = 0;
    if (event->hook.result.end == PROGRAM_SUCCEEDED || event->hook.result.end == PROGRAM_REPAIRED) {
        handle_program_success(core, vip, event);
    } else {
        handle_program_failure(core, vip, event);
    }
}

void attach_handle_address_added(struct core *core, unsigned vip, time_ns now)
{
    struct attach_watch *watch = get_watch(core, vip);

    if (watch->state == PROVIDER_ATTACHING || refusal_withholds_address(core, vip)) {
        set_state(core, vip, PROVIDER_IDLE);
        watch->n_failures = 0;
        watch->run_at = now + VERIFY_PAUSE_MIN_NS;
    } else if (watch->state == PROVIDER_RETURNED && watch->run_at == 0) {
        watch->run_at = now + CONFIRM_DELAY_NS;
    }
}

void attach_handle_kernel_error(struct core *core, unsigned vip)
{
    set_state(core, vip, PROVIDER_IDLE); /* The program has nothing to do until the address is added. */
}

bool attach_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                        struct actions *actions)
{
    struct attach_watch *watch = get_watch(core, vip);

    if (!vip_is_attached(&core->table->vips[vip]) || watch->is_routed) {
        return true;
    }
    if (watch->is_running || now < watch->run_at) {
        return false;
    }
    (*n_actions)++;
    start_program(core, vip, now, actions);
    if (watch->state == PROVIDER_IDLE && !refusal_withholds_address(core, vip)) {
        set_state(core, vip, PROVIDER_ATTACHING);
    }
    return false;
}

bool attach_step(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    const struct vip *row = &core->table->vips[vip];
    struct attach_watch *watch = get_watch(core, vip);
    bool is_present = bit_get(core->agent.present, vip);

    if (!vip_is_attached(row)) {
        attach_stop_program(core, vip, actions);
        set_state(core, vip, PROVIDER_IDLE);
        return false;
    }
    if (watch->state == PROVIDER_REPAIRED && row->obstacles.provider == PROVIDER_REPAIRED) {
        set_state(core, vip, PROVIDER_IDLE); /* The history has the event. */
    }
    /* Without the right to the VIP, the program could undo the next owner's request to the provider. */
    bool has_right = core_is_leased(core, now) && right_permitted(core, vip, now);
    bool is_due = now >= watch->run_at;
    if (!has_right || (watch->is_running && is_due)) {
        attach_stop_program(core, vip, actions);
    } else if (is_due && is_present && !bit_get(core->agent.silent, vip)) {
        start_program(core, vip, now, actions);
    }
    if (now >= watch->run_at && !is_present) {
        core->due.vips = true;
    }
    tenure_set_deadline(watch->run_at, now, actions);
    return true;
}
