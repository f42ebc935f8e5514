/* This file applies COMMAND_ALARM, which turns the health check results that the leader has observed into
 * events of the history. The results are those of services' backends and of role checks
 * (table/role.h). The command also begins and ends the bars on stale primaries
 * (table/role_bar.h), as COMMAND_UNBAR does for an administrator. */

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/role_bar.h"
#include "table/service/service_text.h"

/* The kinds of history events that mark the start and the end of an alarm, either for services or for role
 * checks. */
struct alarm_events
{
    enum history_kind none_begins, none_ends;
    enum history_kind several_begins, several_ends;
};

static const struct alarm_events SERVICE_EVENTS = {HISTORY_SERVICE_DOWN, HISTORY_SERVICE_UP,
                                                   HISTORY_SERVICE_SPLIT, HISTORY_SERVICE_SPLIT_END};
static const struct alarm_events ROLE_EVENTS = {HISTORY_ROLE_MISSING, HISTORY_ROLE_MISSING_END,
                                                HISTORY_ROLE_SPLIT, HISTORY_ROLE_SPLIT_END};

/* Replaces `*stored` by the command's alarm, and records the end of the old alarm and the start of the new
 * one. */
static void change_alarm(const struct apply *apply, enum alarm *stored, const struct alarm_events *events)
{
    const struct alarm_command *command = &apply->command->alarm;

    if (*stored == command->alarm) {
        return;
    }
    if (*stored != ALARM_OFF) {
        enum history_kind kind = *stored == ALARM_NONE_PASSES ? events->none_ends : events->several_ends;
        apply_add_simple_history_event(apply, kind, command->name);
    }
    if (command->alarm != ALARM_OFF) {
        enum history_kind kind =
            command->alarm == ALARM_NONE_PASSES ? events->none_begins : events->several_begins;
        apply_add_simple_history_event(apply, kind, command->name);
    }
    *stored = command->alarm;
}

static void record_backend_result(const struct apply *apply, const struct service *service,
                                  struct backend *backend, bool has_failed)
{
    const struct endpoint at = {.addr = backend->at.addr, .port = service_get_backend_port(service, backend)};

    if (backend->has_failed == has_failed) {
        return;
    }
    backend->has_failed = has_failed;
    if (!service->check.role) {
        apply_add_simple_history_event(apply, has_failed ? HISTORY_BACKEND_FAILS : HISTORY_BACKEND_PASSES,
                                       service->name);
    } else if (!has_failed) {
        apply_add_simple_history_event(apply, HISTORY_BACKEND_ROLE, service->name);
    } else {
        return; /* Only one backend should have the role, so failing a role check is no event. */
    }
    apply_set_history_detail(apply, SERVICE_ENDPOINT_TEXT(&at));
}

static void record_backend_roles(const struct apply *apply, struct service *service)
{
    const struct alarm_command *command = &apply->command->alarm;
    uint64_t barred = (role_bar_get_barred_backends(service) | command->bars_begun) & ~command->bars_ended;
    const struct role_state state = {.primary = command->owning_backends & ~barred,
                                     .retired = command->retired_backends,
                                     .barred = barred,
                                     .known_replicas = command->known_replicas};

    if (role_bar_set_state_of_backends(service, &state)) {
        apply_mark_table_changed(apply);
    }
}

/* The results may have changed since the leader proposed the command, so they are tested again (rule L0). */
static void record_node_bars(const struct apply *apply, int slot)
{
    const struct alarm_command *command = &apply->command->alarm;
    const struct role_evidence evidence = role_bar_observe_nodes(apply->table, slot);
    uint64_t begun = command->bars_begun & evidence.overlapping;
    uint64_t ended = command->bars_ended & evidence.demoted;
    struct role_state *bar = &apply->table->checks[slot].bar;

    if ((begun | ended) != 0) {
        bar->barred = (bar->barred | begun) & ~ended;
        apply_mark_table_changed(apply);
    }
}

static void apply_service_alarm(const struct apply *apply)
{
    const struct alarm_command *command = &apply->command->alarm;
    int slot = table_service_by_name(apply->table, command->name);

    if (slot == SLOT_NONE || apply->table->services[slot].changed != command->changed) {
        refuse(apply, OUTCOME_STALE, "service %s was changed in the meantime", command->name);
        return;
    }
    struct service *service = &apply->table->services[slot];
    for (int i = 0; i < service->n_backends; i++) {
        record_backend_result(apply, service, &service->backends[i], has_bit(command->failed_backends, i));
    }
    if (service->check.role) {
        record_backend_roles(apply, service);
    }
    change_alarm(apply, &service->alarm, &SERVICE_EVENTS);
}

static void apply_role_alarm(const struct apply *apply)
{
    const struct alarm_command *command = &apply->command->alarm;
    int slot = table_check_by_name(apply->table, command->name);

    if (slot == SLOT_NONE || apply->table->checks[slot].changed != command->changed) {
        refuse(apply, OUTCOME_STALE, "check %s was changed in the meantime", command->name);
        return;
    }
    record_node_bars(apply, slot);
    change_alarm(apply, &apply->table->checks[slot].alarm, &ROLE_EVENTS);
}

void apply_alarm(const struct apply *apply)
{
    if (apply->command->alarm.is_service) {
        apply_service_alarm(apply);
    } else {
        apply_role_alarm(apply);
    }
}

void apply_unbar(const struct apply *apply)
{
    const char *name = apply->command->unbar.check;
    int8_t node = apply->command->unbar.node;
    int slot = table_check_by_name(apply->table, name);

    if (!check_node_id(apply, node, apply->command->unbar.id)) {
        return;
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no check %s", name);
        return;
    }
    struct role_state *bar = &apply->table->checks[slot].bar;
    if (has_bit(bar->barred, node)) {
        bar->barred &= ~(UINT64_C(1) << node);
        apply_add_history_event(apply, HISTORY_ROLE_UNBARRED, REASON_HEALTH, SLOT_NONE, node, name);
        apply_mark_table_changed(apply);
    }
}
