/* The cluster and this node as a whole: status, leader, settings, version, what the daemon says of itself. */

#include "api/status/status.h"

#include <string.h>

#include "api/api.h"
#include "api/cluster/maintenance.h"
#include "api/cluster/metrics.h"
#include "api/cluster/rows.h"
#include "api/cluster/survey.h"
#include "api/cluster/timing.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/stateless_holder.h"
#include "api/request/object.h"
#include "api/request/vip_cause.h"
#include "api/service/service_status.h"
#include "api/status/doctor.h"
#include "api/status/summary.h"
#include "api/vip/serving.h"
#include "ownership/core.h"
#include "table/attribute/attribute.h"
#include "table/attribute/type.h"
#include "table/vip/stateless.h"
#include "wire/value.h"

#define UNHELD_MAX 100 /* VIPs that `status` names; its counters have all */

static const char *leader_name(const struct api_view *view)
{
    uint64_t id = core_leader(view->core);

    return id == 0 ? NULL : api_get_node_name(view->table, table_node_by_id(view->table, id));
}

struct value *api_show_leader(const struct api_call *call)
{
    return value_row(call->arena, "leader %s, id %ju, quorum %d", leader_name(call->view), core_leader(call->core),
                     api_has_quorum(call->view));
}

/* By their rows; those of a section are a map of their own. */
struct value *api_show_settings(const struct api_call *call)
{
    struct value *result = value_map(call->arena), *voters = value_map(call->arena), *section = NULL;
    char key[ATTRIBUTE_KEY_SIZE];

    FOR_FIRST(row, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        if (row->type == &ATTRIBUTE_SECTION) {
            section = value_map(call->arena);
            value_put(call->arena, result, attribute_format_json_key(row, key), section);
        } else if (row->type != &ATTRIBUTE_TIMING) {
            api_put_attribute(call, strchr(row->name, '.') != NULL ? section : result, row, &call->table->settings);
        }
    }
    FOR_ALL(voting_attribute, VOTING_ATTRIBUTES) {
        api_put_attribute(call, voters, voting_attribute, &call->table->voting);
    }
    value_fill(call->arena, result, "voters %p", voters);
    api_put_timing(call, result);
    return result;
}

/* ------------------------------------------------------------------------------------------------- this node, status */

static void put_own(const struct api_call *call, struct value *result)
{
    const struct api_daemon *daemon = call->daemon;

    value_fill(call->arena, result, "node %s, version %s, started_ms %jd, fence %s, fence_why %s?", daemon->node, VIPD_VERSION, daemon->started_ms,
               daemon->fence, daemon->fence_why);
    value_fill(call->arena, result, "utc_offset %s", CLOCK_TEXT(call->view->wall_ms, "%z"));
}

struct value *api_show_daemon(const struct api_call *call)
{
    struct value *result = value_map(call->arena), *counters = value_map(call->arena);

    put_own(call, result);
    value_fill(call->arena, result, "cluster %s, quorum %d, caught_up %d, leader %s, index %ju",
               call->table->cluster_id != 0 ? call->table->cluster : call->daemon->cluster, api_has_quorum(call->view), core_caught_up(call->core),
               leader_name(call->view), call->table->applied);
    FOR_FIRST(counter, call->daemon->counters, call->daemon->n_counters) {
        value_put_uint(call->arena, counters, counter->name, counter->value);
    }
    return value_fill(call->arena, result, "counters %p", counters);
}

static void put_vips(const struct api_call *call, struct value *result)
{
    struct value *unheld = value_array(call->arena);
    uint64_t counts[VIP_STATES_N] = { 0 }, total = 0;
    char why[192];

    FOR_VIPS(slot, vip, call->table) {
        int node;
        enum vip_state state = api_get_shown_vip_state(call->view, slot, &node, why);
        total++;
        counts[state == VIP_ATTACHING ? VIP_MOVING : state]++;
        if (state == VIP_UNHELD && unheld != NULL && unheld->n < UNHELD_MAX) {
            value_push(call->arena, unheld, value_row(call->arena, "name %s, why %s, cause %s", vip->name, why,
                                                      api_get_vip_cause(call, slot, state)));
        }
    }
    value_fill(call->arena, result, "vips %p, unheld %p",
               value_row(call->arena, "total %ju, held %ju, moving %ju, unheld %ju, disabled %ju, unknown %ju", total, counts[VIP_HELD], counts[VIP_MOVING],
                         counts[VIP_UNHELD], counts[VIP_DISABLED], counts[VIP_UNKNOWN]),
               unheld);
}

/* `problems`, and their sentences alone as `warnings`. */
static void put_problems(const struct api_call *call, struct value *result)
{
    const struct listed_finding *list = api_list_problems(call, NULL);
    struct value *problems = value_array(call->arena), *warnings = value_array(call->arena);

    api_append_finding_rows(call, list, problems);
    for (const struct listed_finding *problem = list; problem != NULL; problem = problem->next) {
        value_say(call->arena, warnings, "%s", problem->message);
    }
    value_fill(call->arena, result, "problems %p, warnings %p", problems, warnings);

    const struct summary summary = api_summarise_problems(call, list);
    if (summary.text != NULL) {
        value_fill(call->arena, result, "summary %p",
                   value_row(call->arena, "text %s, advice %s?, command %s?", summary.text, summary.advice, summary.command));
    }
}

/* The author of a change may have gone before the cluster has undone it. */
static void put_recent_undo(const struct api_call *call, struct value *result)
{
    constexpr int64_t SHOWN_MS = 3600 * 1000;
    const struct table *table = call->table;
    const struct last_apply *last = &table->last_apply;

    if (last->state != UNDO_DONE || last->why[0] == '\0') {
        return;
    }
    FOR_ALL(kept, table->kept) {
        if (kept->revision == last->revision && kept->until_ms > call->view->wall_ms - SHOWN_MS) {
            value_put(call->arena, result, "undone",
                      value_row(call->arena, "revision %ju, at_ms %jd, why %s", last->revision, kept->until_ms, last->why));
            return;
        }
    }
}

/* A slow disk is no problem: it makes changes and failovers slower, and nothing else. */
static void put_slow_disks(const struct api_call *call, struct value *result)
{
    struct value *disks = value_array(call->arena);

    FOR_NODES(slot, call->table) {
        struct core_disk disk = core_get_disk(call->core, slot, call->now);
        if (disk.sync_ms >= API_SLOW_SYNC_MS) {
            value_push(call->arena, disks, value_row(call->arena, "node %s, sync_ms %u", call->table->nodes[slot].name, disk.sync_ms));
        }
    }
    value_fill(call->arena, result, "slow_disks %p", disks);
}

/* Counts the connections that stay on former owners of stateless VIPs. Each node's row has its share. */
static void put_kept_connections(const struct api_call *call, struct value *result)
{
    uint64_t n_kept = 0;

    FOR_NODES(slot, call->table) {
        n_kept += core_count_kept_connections(call->core, slot, call->now);
    }
    value_put_uint(call->arena, result, "kept_connections", n_kept);
}

struct value *api_show_status(const struct api_call *call)
{
    struct value *result = value_row(call->arena, "cluster %s, quorum %d, leader %s, index %ju",
                                     call->table->cluster_id != 0 ? call->table->cluster : call->daemon->cluster, api_has_quorum(call->view),
                                     leader_name(call->view), call->table->applied);
    put_own(call, result);
    value_fill(call->arena, result, "nodes %p", api_make_node_rows(call));
    put_vips(call, result);
    value_put_bool(call->arena, result, "has_stateless", stateless_is_used(call->table));
    value_put_bool(call->arena, result, "all_stateless", stateless_covers_all_vips(call->table));
    api_put_outage_summary(call, result);
    api_put_service_summary(call, result);
    api_put_timing(call, result);
    api_put_failover_time(call, result);
    struct value *maintenance = api_make_maintenance_summary(call);
    value_fill(call->arena, result, "maintenance %p?", maintenance);
    put_recent_undo(call, result);
    put_slow_disks(call, result);
    put_kept_connections(call, result);
    api_put_pair(call, result);
    put_problems(call, result);
    api_put_node_loss_analysis(call, result);
    return result;
}
