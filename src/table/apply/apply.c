/* Applies one committed command to the table.
 *
 * A command names the state that it was decided on and does nothing where the table differs (L0); a request of a client
 * that was done before is answered from memory, so that a retry through a new leader is done once. Whatever happens,
 * the table then stands at the command's index. */

#include "table/apply/apply.h"
#include "table/apply/apply_outage.h"

#include <string.h>

#include "table/vip/blocked.h"
#include "table/detail.h"
#include "table/role_bar.h"
#include "table/upgrade.h"
#include "table/vip/readiness.h"

static void apply_body(const struct apply *apply)
{
    if (apply->command->type != COMMAND_FOUND && apply->table->cluster_id == 0) {
        refuse(apply, OUTCOME_INVALID, "the cluster has not been bootstrapped yet");
        return;
    }
    /* A snapshot has the table's format, so it could not store the effect of a command of a newer format. */
    uint32_t needed_format = MAX(format_since(apply->command->type), apply->command->format);
    bool sets_format = apply->command->type == COMMAND_FOUND || apply->command->type == COMMAND_FORMAT;
    if (needed_format > apply->table->format && !sets_format) {
        refuse(apply, OUTCOME_INVALID, "the cluster still uses an older data format: upgrade every node first");
        return;
    }
    switch (apply->command->type) {
    case COMMAND_FOUND:
        return apply_found(apply);
    case COMMAND_FENCE:
        return apply_fence(apply);
    case COMMAND_CLEAR:
        return apply_clear(apply);
    case COMMAND_ADMIT:
        return apply_admit(apply);
    case COMMAND_MOVE:
        return apply_move(apply);
    case COMMAND_REBALANCE:
        return apply_rebalance(apply);
    case COMMAND_VIP_ADD:
        return apply_vip_add(apply);
    case COMMAND_VIP_SET:
        return apply_vip_set(apply);
    case COMMAND_VIP_DELETE:
        return apply_vip_delete(apply);
    case COMMAND_VIP_PURGE:
        return apply_vip_purge(apply);
    case COMMAND_NODE_REPORT:
        return apply_report(apply);
    case COMMAND_DRAIN:
        return apply_drain(apply);
    case COMMAND_LEAVE:
        return apply_leave(apply);
    case COMMAND_SETTINGS:
        return apply_settings(apply);
    case COMMAND_GROUP_SET:
        return apply_group_set(apply);
    case COMMAND_CONFLICT:
        return apply_conflict(apply);
    case COMMAND_APPLY:
        return apply_document(apply);
    case COMMAND_NODE_ADD:
        return apply_node_add(apply);
    case COMMAND_NODE_SET:
        return apply_node_set(apply);
    case COMMAND_NODE_REMOVE:
        return apply_node_remove(apply);
    case COMMAND_NODE_DELETE:
        return apply_node_delete(apply);
    case COMMAND_VOTERS:
        return apply_voters(apply);
    case COMMAND_VOTING:
        return apply_voting(apply);
    case COMMAND_HEALTH:
        return apply_health(apply);
    case COMMAND_MAINTENANCE:
        return apply_maintenance(apply);
    case COMMAND_FORMAT:
        return apply_format(apply);
    case COMMAND_SERVICE_DRAIN:
        return apply_service_drain(apply);
    case COMMAND_REACHED:
        return apply_reachability_report(apply);
    case COMMAND_TIMING_DONE:
        return apply_end_of_timing_change(apply);
    case COMMAND_TUNE:
        return apply_auto_timing_change(apply);
    case COMMAND_RESTART:
        return apply_restart_announcement(apply);
    case COMMAND_PAIR:
        return apply_pair(apply);
    case COMMAND_ALARM:
        return apply_alarm(apply);
    case COMMAND_LONG_LEASE:
        return apply_long_lease(apply);
    case COMMAND_SERVING:
        return apply_serving(apply);
    case COMMAND_KINDS:
        return kind_change_apply_confirmation(apply);
    case COMMAND_UNDO:
        return last_apply_advance(apply);
    case COMMAND_UNBAR:
        return apply_unbar(apply);
    case COMMAND_PAUSE:
        return apply_pause(apply);
    case COMMAND_PORTS:
        return readiness_apply_updates(apply);
    case COMMAND_OUTAGE:
        return apply_outage(apply);
    case COMMAND_CHECK_SET:
    case COMMAND_CHECK_DELETE:
    case COMMAND_SERVICE_SET:
    case COMMAND_SERVICE_DELETE:
    case COMMAND_NOTIFY_SET:
    case COMMAND_NOTIFY_DELETE:
        return apply_object_command(apply);
    case COMMAND_NOTIFY_TEST:
        return apply_notify_test(apply);
    case COMMAND_DELIVERY:
        return apply_delivery_progress(apply);
#if VIPD_PRETEND_FORMAT
    case COMMAND_MARK:
        memcpy(apply->table->mark, apply->command->mark, sizeof apply->table->mark);
        apply_mark_table_changed(apply);
        return;
#endif
    }
    refuse(apply, OUTCOME_INVALID, "unknown command");
}

void table_apply(struct table *table, uint64_t index, const struct command *command, struct outcome *ret)
{
    struct outcome outcome = {.code = OUTCOME_DONE, .index = index};
    struct apply apply = {.table = table, .index = index, .command = command, .outcome = &outcome};

    table_skip(table, index);
    if (!table_find_request_result(table, command->request, &outcome)) {
        apply_body(&apply);
        apply_date_requested_change(&apply);
        if (table->changed == index) {
            blocked_add_refusals(table);
            role_bar_update_checks(table);
        }
        if (table_get_definitions_index(table) == index) {
            readiness_remove_obsolete_ports(table);
        }
        if (outcome.code == OUTCOME_DONE && table->changed != index) {
            outcome.index = 0;
        }
        apply_store_request_result(&apply);
    }
    *ret = outcome;
}
