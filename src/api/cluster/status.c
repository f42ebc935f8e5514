/* The cluster and this node as a whole: status, leader, settings, version, what the daemon says of itself. */

#include "api/private.h"

#define UNHELD_MAX 100 /* VIPs that `status` names; its counters have all */

static const char *leader_name(const struct api_view *view)
{
    uint64_t id = core_leader(view->core);

    return id == 0 ? NULL : api_node_name(view->table, table_node_by_id(view->table, id));
}

struct value *api_leader(const struct api_call *call)
{
    return api_row(call, "leader %s, id %ju, quorum %d", leader_name(call->view), core_leader(call->core),
                   api_has_quorum(call->view));
}

/* By their rows; those of a section are a map of their own. */
struct value *api_settings(const struct api_call *call)
{
    struct value *result = api_map(call), *voters = api_map(call), *section = NULL;
    char key[ATTRIBUTE_KEY_SIZE];

    FOR_FIRST(row, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        if (row->type == ATTRIBUTE_SECTION) {
            section = api_map(call);
            value_put(call->arena, result, attribute_key(row, key), section);
        } else if (row->type != ATTRIBUTE_TIMING) {
            api_put_attribute(call, strchr(row->name, '.') != NULL ? section : result, row, &call->table->settings);
        }
    }
    FOR_ALL(voting_attribute, VOTING_ATTRIBUTES) {
        api_put_attribute(call, voters, voting_attribute, &call->table->voting);
    }
    api_fill(call, result, "voters %p", voters);
    api_put_timing(call, result);
    return result;
}

/* ------------------------------------------------------------------------------------------------- this node, status */

static void put_own(const struct api_call *call, struct value *result)
{
    const struct api_daemon *daemon = call->daemon;

    api_fill(call, result, "node %s, version %s, started_ms %jd, fence %s, fence_why %s?", daemon->node, VIPD_VERSION, daemon->started_ms,
             daemon->fence, daemon->fence_why);
}

struct value *api_own(const struct api_call *call)
{
    struct value *result = api_map(call), *counters = api_map(call);

    put_own(call, result);
    api_fill(call, result, "cluster %s, quorum %d, caught_up %d, leader %s, index %ju",
             call->table->cluster_id != 0 ? call->table->cluster : call->daemon->cluster, api_has_quorum(call->view), core_caught_up(call->core),
             leader_name(call->view), call->table->applied);
    FOR_FIRST(counter, call->daemon->counters, call->daemon->n_counters) {
        value_put_uint(call->arena, counters, counter->name, counter->value);
    }
    return api_fill(call, result, "counters %p", counters);
}

static void put_vips(const struct api_call *call, struct value *result)
{
    struct value *unheld = api_list(call);
    uint64_t counts[VIP_STATES_N] = { 0 }, total = 0;
    char why[192];

    FOR_VIPS(slot, vip, call->table) {
        enum vip_state state = api_vip_state(call->view, slot, why);
        total++;
        counts[state == VIP_ATTACHING ? VIP_MOVING : state]++;
        if (state == VIP_UNHELD && unheld != NULL && unheld->n < UNHELD_MAX) {
            api_push(call, unheld, api_row(call, "name %s, why %s", vip->name, why));
        }
    }
    api_fill(call, result, "vips %p, unheld %p",
             api_row(call, "total %ju, held %ju, moving %ju, unheld %ju, disabled %ju, unknown %ju", total, counts[VIP_HELD], counts[VIP_MOVING],
                     counts[VIP_UNHELD], counts[VIP_DISABLED], counts[VIP_UNKNOWN]),
             unheld);
}

/* `problems`, and their sentences alone as `warnings`. */
static void put_problems(const struct api_call *call, struct value *result)
{
    struct value *problems = api_problems(call, NULL), *warnings = api_list(call);

    FOR_ITEMS(row, problems) {
        api_say(call, warnings, "%s", value_get_string(row, "text", ""));
    }
    api_fill(call, result, "problems %p, warnings %p", problems, warnings);
}

/* A slow disk is no problem: it makes changes and failovers slower, and nothing else. */
static void put_slow_disks(const struct api_call *call, struct value *result)
{
    struct value *disks = api_list(call);

    FOR_NODES(slot, call->table) {
        struct core_disk disk = core_get_disk(call->core, slot, call->now);
        if (disk.sync_ms >= API_SLOW_SYNC_MS) {
            api_push(call, disks, api_row(call, "node %s, sync_ms %u", call->table->nodes[slot].name, disk.sync_ms));
        }
    }
    api_fill(call, result, "slow_disks %p", disks);
}

struct value *api_status(const struct api_call *call)
{
    struct value *result = api_row(call, "cluster %s, quorum %d, leader %s, index %ju",
                                   call->table->cluster_id != 0 ? call->table->cluster : call->daemon->cluster, api_has_quorum(call->view),
                                   leader_name(call->view), call->table->applied);
    put_own(call, result);
    api_fill(call, result, "nodes %p", api_node_rows(call));
    put_vips(call, result);
    api_put_services(call, result);
    api_put_timing(call, result);
    struct value *maintenance = api_maintenance_line(call);
    api_fill(call, result, "maintenance %p?", maintenance);
    put_slow_disks(call, result);
    put_problems(call, result);
    api_put_survey(call, result);
    return result;
}
