/* Records in the replicated table which backends fail, and which role checks are passed by no server or by
 * several; see alarms.h. */

#include "daemon/services/alarms.h"

#include <stdlib.h>

#include "api/service/service_report.h"
#include "table/role.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/vip/serving.h"

#define POLL_INTERVAL_MS 500u
#define PROPOSALS_PER_POLL_MAX 16
#define REPORT_DELAY_MS 1000u /* A node's result may take this long to reach the leader. */

/* The alarm state that the leader currently sees for one role check or service, and since when it has seen
 * that state. */
struct observed_alarm
{
    enum alarm alarm;
    uint64_t since_ms;
    uint64_t last_poll; /* the number of the last poll that observed the alarm */
};

/* Since when the leader has seen the evidence (table/role_bar.h) about each server of one role check.
 */
struct observed_role
{
    struct role_evidence evidence; /* that of the last poll */
    uint64_t last_poll;
    uint64_t changed; /* the log index of the last change of the check or service */
    uint64_t since_ms[NODES_MAX];
};
static_assert(BACKENDS_MAX <= NODES_MAX, "since_ms has room for the backends of a service");

struct observed_alarms
{
    struct observed_role roles_of_checks[CHECKS_MAX];
    struct observed_role roles_of_services[SERVICES_MAX];
    struct observed_alarm of_checks[CHECKS_MAX];
    struct observed_alarm of_services[SERVICES_MAX];
};

struct alarms
{
    const struct context *context;
    struct raft_node *raft;
    struct api_services reports;
    uint64_t polled_ms;
    uint64_t n_polls;
    unsigned n_proposals;             /* commands proposed in the current poll */
    struct observed_alarms *observed; /* NULL until this node leads and has something to poll */
};

struct alarms *alarms_new(const struct context *context, struct raft_node *raft,
                          struct backends_report *reports)
{
    struct alarms *alarms = daemon_alloc(sizeof *alarms);

    alarms->context = context;
    alarms->raft = raft;
    alarms->reports = backends_report_get_api_callbacks(reports);
    return alarms;
}

void alarms_free(struct alarms *alarms)
{
    free(alarms->observed);
    free(alarms);
}

/* Returns how long the results of a role check can take to reflect that the role, such as a database's
 * primary, has moved to another server. During that time no server or two servers may pass the check,
 * although nothing is wrong. */
static uint64_t compute_role_change_delay_ms(uint32_t every_ms, uint32_t timeout_ms, unsigned fall,
                                             unsigned rise)
{
    return (uint64_t)every_ms * (fall + rise) + timeout_ms + REPORT_DELAY_MS;
}

/* Records that the current poll has seen the state `alarm`. Returns whether that state should be written to
 * the table. That is so for an alarm that has lasted `delay_ms` without a break, and immediately for
 * ALARM_OFF. */
static bool debounce_alarm(const struct alarms *alarms, struct observed_alarm *observed, enum alarm alarm,
                           uint64_t delay_ms)
{
    if (observed->alarm != alarm || observed->last_poll + 1 != alarms->n_polls) {
        observed->alarm = alarm;
        observed->since_ms = alarms->polled_ms;
    }
    observed->last_poll = alarms->n_polls;
    return alarm == ALARM_OFF || alarms->polled_ms >= observed->since_ms + delay_ms;
}

/* Records the evidence that the current poll has seen. Adds the bars to `command` that begin or end, because
 * their evidence has lasted long enough. */
static void debounce_bars(const struct alarms *alarms, struct observed_role *observed,
                          const struct check_spec *spec, struct role_evidence evidence,
                          struct alarm_command *command)
{
    uint64_t overlap_ms = compute_role_change_delay_ms(spec->every_ms, spec->timeout_ms, spec->fall, 0);

    if (role_bar_uses_program_rules(spec, alarms->context->table->format)) {
        overlap_ms = MAX(overlap_ms, ROLE_BAR_OVERLAP_MS);
    }
    if (observed->last_poll + 1 != alarms->n_polls || observed->changed != command->changed) {
        observed->evidence = (struct role_evidence){0};
    }
    uint64_t continued = (evidence.overlapping & observed->evidence.overlapping) |
                         (evidence.demoted & observed->evidence.demoted);
    observed->evidence = evidence;
    observed->last_poll = alarms->n_polls;
    observed->changed = command->changed;

    FOR_BITS(server, evidence.overlapping | evidence.demoted) {
        if (!has_bit(continued, server)) {
            observed->since_ms[server] = alarms->polled_ms;
        }
        uint64_t lasted_ms = alarms->polled_ms - observed->since_ms[server];
        if (has_bit(evidence.overlapping, server) && lasted_ms >= overlap_ms) {
            command->bars_begun |= UINT64_C(1) << server;
        }
        if (has_bit(evidence.demoted, server) && lasted_ms >= ROLE_BAR_EXPIRY_MS) {
            command->bars_ended |= UINT64_C(1) << server;
        }
    }
}

static bool changes_bars(const struct alarm_command *command)
{
    return (command->bars_begun | command->bars_ended) != 0;
}

/* Proposes a COMMAND_ALARM to Raft, unless this poll has reached its limit of proposals. If the command is
 * skipped or lost, the next poll proposes it again; a duplicate has no effect. */
static void propose_alarm(struct alarms *alarms, const struct alarm_command *alarm)
{
    if (alarms->n_proposals == PROPOSALS_PER_POLL_MAX) {
        return;
    }
    alarms->n_proposals++;

    const struct command command = {.type = COMMAND_ALARM, .at_ms = daemon_wall_ms(), .alarm = *alarm};
    (void)raft_node_propose(alarms->raft, &command);
}

static void poll_role_check(struct alarms *alarms, int slot)
{
    const struct table *table = alarms->context->table;
    const struct check *check = &table->checks[slot];
    const struct check_spec *spec = &check->spec;
    struct alarm_command command = {.changed = check->changed, .alarm = check->alarm};
    enum alarm alarm;

    if (!role_find_alarm(table, check, &alarm)) {
        return;
    }
    uint64_t delay_ms =
        compute_role_change_delay_ms(spec->every_ms, spec->timeout_ms, spec->fall, spec->rise);
    if (debounce_alarm(alarms, &alarms->observed->of_checks[slot], alarm, delay_ms)) {
        command.alarm = alarm;
    }
    debounce_bars(alarms, &alarms->observed->roles_of_checks[slot], spec, role_bar_observe_nodes(table, slot),
                  &command);
    if (command.alarm != check->alarm || changes_bars(&command)) {
        TEXT_COPY(command.name, spec->name);
        propose_alarm(alarms, &command);
    }
}

/* Returns the report of the node that forwards the service, or NULL if there is none. */
static const struct api_service_report *find_report_of_owner(const struct alarms *alarms, int slot)
{
    const struct table *table = alarms->context->table;
    const struct service *service = &table->services[slot];

    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (table->vips[*vip].owner != SLOT_NONE) {
            return alarms->reports.of(alarms->reports.ud, table->vips[*vip].owner, slot);
        }
    }
    return NULL;
}

/* Puts the roles of the service's backends into `command`. Returns whether they differ from the table's. */
static bool decide_roles_of_backends(struct alarms *alarms, int slot, const struct service_health *health,
                                     struct alarm_command *command)
{
    const struct table *table = alarms->context->table;
    const struct service *service = &table->services[slot];
    const struct role_state stored = role_bar_get_state_of_backends(service);
    const struct role_decision decision = role_bar_decide_backends(service, health, table->format);
    const struct role_state *state = &decision.state;

    command->owning_backends = (uint32_t)state->primary;
    command->retired_backends = (uint32_t)state->retired;
    command->known_replicas = (uint32_t)state->known_replicas;
    command->bars_begun = state->barred & ~stored.barred;
    command->bars_ended = stored.barred & ~state->barred;
    debounce_bars(alarms, &alarms->observed->roles_of_services[slot], &service->check, decision.evidence,
                  command);
    return changes_bars(command) || state->primary != stored.primary || state->retired != stored.retired ||
           state->known_replicas != stored.known_replicas;
}

static void poll_service_alarms(struct alarms *alarms, int slot)
{
    const struct service *service = &alarms->context->table->services[slot];
    const struct check_spec *check = &service->check;
    const struct api_service_report *report = find_report_of_owner(alarms, slot);

    /* After an undrain, an older report still has the failures from the time of the drain. After a move, it
     * has those that the new owner saw without the VIP. */
    if (report == NULL || report->checked < service->changed || report->is_standby) {
        return;
    }
    const struct service_health health = api_get_service_health(service, report);
    const uint32_t recorded = service_get_recorded_failures(service);
    /* A drained backend is expected to fail, so its failure is not recorded. A backend that has no check
     * result keeps the state that the table has for it. */
    const uint32_t failing = health.failing & service_get_non_draining_backends(service);
    struct alarm_command command = {.is_service = true,
                                    .changed = service->changed,
                                    .alarm = service->alarm,
                                    .failed_backends = (recorded | failing) & ~health.passing};
    uint64_t delay_ms = 0;
    bool changes_roles = false;
    enum alarm alarm;

    if (check->role) {
        delay_ms = compute_role_change_delay_ms(check->every_ms, check->timeout_ms, check->fall, check->rise);
        changes_roles = decide_roles_of_backends(alarms, slot, &health, &command);
    }
    if (service_compute_alarm_state(service, &health, &alarm) &&
        debounce_alarm(alarms, &alarms->observed->of_services[slot], alarm, delay_ms)) {
        command.alarm = alarm;
    }
    if (command.alarm != service->alarm || command.failed_backends != recorded || changes_roles) {
        TEXT_COPY(command.name, service->name);
        propose_alarm(alarms, &command);
    }
}

void alarms_poll(struct alarms *alarms)
{
    const struct context *context = alarms->context;
    const struct table *table = context->table;

    if (table->roles == 0 && table->services_end == 0) {
        return;
    }
    uint64_t now_ms = daemon_now_ms();
    if (now_ms < alarms->polled_ms + POLL_INTERVAL_MS) {
        return;
    }
    alarms->polled_ms = now_ms;
    alarms->n_polls++;
    alarms->n_proposals = 0;
    if (!raft_node_is_leader(alarms->raft) || !core_caught_up(context->core) ||
        context_is_stopping(context)) {
        return;
    }
    if (alarms->observed == NULL) {
        alarms->observed = calloc(1, sizeof *alarms->observed);
    }
    if (alarms->observed == NULL) {
        return; /* The next poll tries again. */
    }
    FOR_BITS(slot, table->roles) {
        poll_role_check(alarms, slot);
    }
    for (int slot = 0; slot < table->services_end; slot++) {
        if (table->services[slot].name[0] != '\0') {
            poll_service_alarms(alarms, slot);
        }
    }
}
