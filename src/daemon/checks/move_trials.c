/* Tries whether the clients of a VIP get answers after its planned move. See move_trials.h. */

#include "daemon/checks/move_trials.h"

#include <stdlib.h>

#include "table/vip/dead_ports.h"

#define TRIALS_MAX 128         /* Further moves have no trial. */
#define RECENT_CLIENT_MS 30000 /* Only a VIP that has answered a client in this time gets a trial. */
#define FIRST_ATTEMPT_MS 1500  /* A trial ends if no client comes in this time. */
#define LAST_ATTEMPT_MS 7000   /* It also ends if none has come after the server's grace by this time. */
#define ANSWER_TIMEOUT_MS 500
#define FAILURE_REPORT_MS 2000 /* The table shows a failure within this time. */
#define PATIENCE_MS                                                                                          \
    60000 /* A trial waits this long for the address and its hooks, and a failure for a client. */

struct trial
{
    int slot;
    int origin;
    uint64_t moved;
    uint64_t seeded_ms;       /* the time of the origin's report whose clients the fence has */
    uint64_t active_ms;       /* when the trial began, or a client last came */
    uint64_t ready_ms;        /* since when this node has had the address, and no pending hooks */
    uint64_t late_attempt_ms; /* when a known client first came after the grace, or 0 */
    uint64_t failed_ms;       /* 0 unless the trial has failed */
    uint64_t n_known_attempts;
};

/* What the clients have got since the move. */
struct evidence
{
    bool has_answered;
    bool has_refused;
    bool has_dead_port;
    uint64_t n_known_attempts;
};

enum verdict
{
    VERDICT_OPEN,
    VERDICT_FAILED,
    VERDICT_OVER,
};

struct move_trials
{
    const struct context *context;
    const struct packet_fence *fence;
    const struct client_reports *reports;
    const struct hooks *hooks;
    uint64_t followed_index; /* The moves up to this log index have been seen. */
    bool has_started;
    unsigned n;
    struct trial items[TRIALS_MAX];
};

struct move_trials *move_trials_new(const struct context *context, const struct packet_fence *fence,
                                    const struct client_reports *reports, const struct hooks *hooks)
{
    struct move_trials *trials = daemon_alloc(sizeof *trials);

    trials->context = context;
    trials->fence = fence;
    trials->reports = reports;
    trials->hooks = hooks;
    return trials;
}

void move_trials_free(struct move_trials *trials)
{
    free(trials);
}

bool move_trials_include(const struct move_trials *trials, int slot)
{
    FOR_FIRST(trial, trials->items, trials->n) {
        if (trial->slot == slot) {
            return true;
        }
    }
    return false;
}

static void remove_trial(struct move_trials *trials, unsigned position)
{
    trials->n--;
    trials->items[position] = trials->items[trials->n];
}

static bool has_arrived_by_plan(const struct move_trials *trials, int slot, int origin)
{
    const struct table *table = trials->context->table;
    const struct vip *vip = &table->vips[slot];

    if (vip->moved <= trials->followed_index || vip->prev != origin ||
        !context_owns_vip(trials->context, vip)) {
        return false;
    }
    return vip_is_there(vip) && reason_is_planned(vip->reason) && dead_ports_apply_to_vip(table, slot);
}

static void begin_trials(struct move_trials *trials, int origin, const struct clients_report *report)
{
    const struct table *table = trials->context->table;
    uint64_t now_ms = daemon_now_ms();
    uint64_t age_ms = now_ms - client_reports_get_time_ms(trials->reports, origin);

    FOR_FIRST(port, report->ports, report->n_ports) {
        int slot = table_vip_by_addr(table, &port->at.addr);

        if (slot == SLOT_NONE || port->idle_ms + age_ms > RECENT_CLIENT_MS || trials->n == TRIALS_MAX) {
            continue;
        }
        if (has_arrived_by_plan(trials, slot, origin) && !move_trials_include(trials, slot)) {
            trials->items[trials->n] = (struct trial){.slot = slot,
                                                      .origin = origin,
                                                      .moved = table->vips[slot].moved,
                                                      .active_ms = now_ms,
                                                      .ready_ms = now_ms};
            trials->n++;
        }
    }
}

static void follow_moves(struct move_trials *trials)
{
    const struct table *table = trials->context->table;

    for (unsigned i = trials->n; i > 0; i--) {
        const struct vip *vip = &table->vips[trials->items[i - 1].slot];

        if (!vip_is_there(vip) || vip->moved != trials->items[i - 1].moved) {
            remove_trial(trials, i - 1);
        }
    }
    FOR_OTHERS(node, member, trials->context) {
        const struct clients_report *report = client_reports_get(trials->reports, node);

        if (report != NULL && trials->has_started && packet_fence_get_ebpf(trials->fence) != NULL) {
            begin_trials(trials, node, report);
        }
    }
    trials->followed_index = table->applied;
}

uint64_t move_trials_follow_table(struct move_trials *trials)
{
    uint64_t index = UINT64_MAX;

    if (trials->followed_index != trials->context->table->applied) {
        follow_moves(trials);
    }
    FOR_FIRST(trial, trials->items, trials->n) {
        if (trial->failed_ms == 0 || daemon_now_ms() < trial->failed_ms + FAILURE_REPORT_MS) {
            index = MIN(index, trial->moved);
        }
    }
    return index != UINT64_MAX ? index : 0;
}

/* The evidence of an earlier process is lost. */
static void end_inherited_failures(const struct context *context)
{
    FOR_VIPS(slot, vip, context->table) {
        if (vip->obstacles.refusal.kind == REFUSAL_CLIENTS && context_owns_vip(context, vip)) {
            POST_EVENT(context, EV_TRIAL, .trial = {.vip = (uint16_t)slot});
        }
    }
}

bool move_trials_poll(struct move_trials *trials)
{
    struct fence *fence = packet_fence_get_ebpf(trials->fence);
    uint64_t seeded_origins = 0;

    if (!trials->has_started && trials->context->caught_up) {
        trials->has_started = true;
        end_inherited_failures(trials->context);
    }
    FOR_FIRST(trial, trials->items, trials->n) {
        const struct clients_report *report = client_reports_get(trials->reports, trial->origin);
        uint64_t report_ms = client_reports_get_time_ms(trials->reports, trial->origin);

        if (report != NULL && report_ms != trial->seeded_ms && !has_bit(seeded_origins, trial->origin)) {
            fence_add_known_clients(fence, report->known_clients);
            seeded_origins |= 1ull << trial->origin;
        }
        trial->seeded_ms = report_ms;
    }
    return trials->n > 0;
}

/* Silence proves something only if a client that the origin has answered still tries after the grace. */
static enum verdict judge_trial(struct trial *trial, const struct evidence *evidence, uint64_t now_ms)
{
    bool is_grace_over = now_ms >= trial->ready_ms + SERVER_START_GRACE_MS;

    if (evidence->n_known_attempts != trial->n_known_attempts || evidence->has_dead_port) {
        trial->n_known_attempts = evidence->n_known_attempts;
        trial->active_ms = now_ms;
        if (is_grace_over && trial->late_attempt_ms == 0) {
            trial->late_attempt_ms = now_ms;
        }
    }
    if (evidence->has_answered || now_ms >= trial->active_ms + PATIENCE_MS) {
        return VERDICT_OVER;
    }
    if (trial->late_attempt_ms != 0) {
        return now_ms >= trial->late_attempt_ms + ANSWER_TIMEOUT_MS ? VERDICT_FAILED : VERDICT_OPEN;
    }
    bool has_had_clients = evidence->n_known_attempts > 0 || evidence->has_refused;
    uint64_t length_ms = has_had_clients ? LAST_ATTEMPT_MS : FIRST_ATTEMPT_MS;
    return now_ms >= trial->ready_ms + length_ms ? VERDICT_OVER : VERDICT_OPEN;
}

static void add_evidence(const struct trial *trial, const struct fence_port *port, struct evidence *evidence)
{
    evidence->has_answered |= port->answer_tenure == trial->moved;
    if (port->totals_tenure == trial->moved) {
        evidence->has_refused |= port->n_refusals > 0;
        evidence->n_known_attempts += port->n_known_attempts;
    }
}

void move_trials_judge(struct move_trials *trials, const struct fence_port *ports, size_t n_ports,
                       const struct fence_port *dead, size_t n_dead)
{
    const struct context *context = trials->context;
    uint64_t now_ms = daemon_now_ms();

    (void)move_trials_follow_table(trials); /* The events below then leave the list as it is. */
    for (unsigned i = trials->n; i > 0; i--) {
        struct trial *trial = &trials->items[i - 1];
        const struct vip *vip = &context->table->vips[trial->slot];
        const uint16_t slot = (uint16_t)trial->slot;
        struct evidence evidence = {0};

        FOR_FIRST(port, ports, n_ports) {
            if (addr_equal(&port->at.addr, &vip->address.addr)) {
                add_evidence(trial, port, &evidence);
            }
        }
        FOR_FIRST(port, dead, n_dead) {
            evidence.has_dead_port |=
                port->refusal_tenure == trial->moved && addr_equal(&port->at.addr, &vip->address.addr);
        }
        if (!context_host_has_vip(context, vip) || hooks_are_pending(trials->hooks, slot)) {
            trial->ready_ms = now_ms;
        }
        enum verdict verdict = judge_trial(trial, &evidence, now_ms);
        if (verdict == VERDICT_OVER) {
            remove_trial(trials, i - 1);
            POST_EVENT(context, EV_TRIAL, .trial = {.vip = slot});
        } else if (verdict == VERDICT_FAILED && trial->failed_ms == 0) {
            trial->failed_ms = now_ms;
            POST_EVENT(context, EV_TRIAL, .trial = {.vip = slot, .has_failed = true});
        }
    }
}
