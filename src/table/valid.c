/* This file validates a whole replicated table, with the same functions that validate commands. */

#include "table/valid.h"

#include <string.h>

#include "table/apply/apply.h"
#include "table/vip/track.h"
#include "table/vip/units.h"
#include "table/vip/open_ports.h"
#include "table/vip/vip_texts.h"

static bool validate_node_names(const struct apply *apply)
{
    FOR_FIRST(node, apply->table->nodes, NODES_MAX) {
        /* A deleted node keeps its name for the history, so that name is validated too. */
        if (node->name[0] != '\0' && !check_name(apply, "node", node->name)) {
            return false;
        }
    }
    return true;
}

static bool validate_stored_groups(const struct apply *apply)
{
    FOR_FIRST(group, apply->table->groups, GROUPS_MAX) {
        if (group->name[0] == '\0') {
            continue;
        }
        if (!check_name(apply, "group", group->name)) {
            return false;
        }
        if (!check_hooks(apply, group->hooks)) {
            return false;
        }
        if (!check_failback(apply, group->failback)) {
            return false;
        }
    }
    return true;
}

static bool validate_stored_vip(const struct apply *apply, int slot)
{
    const struct vip *vip = &apply->table->vips[slot];
    const struct vip_texts texts = table_get_vip_strings(apply->table, slot);

    if (!check_name(apply, "VIP", vip->name) || !check_manager(apply, texts.managed_by)) {
        return false;
    }
    if (!check_vip_host(apply, &vip->address)) {
        return false;
    }
    if (!check_dev(apply, vip->settings.dev)) {
        return false;
    }
    if (!track_is_valid_interface_list(texts.track)) {
        return false;
    }
    if (!units_list_is_valid(texts.unit)) {
        return false;
    }
    if (open_ports_count(texts.ports) < 0) {
        return false;
    }
    if (!ignored_ports_are_valid(texts.ignore_ports)) {
        return false;
    }
    if (!check_routes(apply, texts.route)) {
        return false;
    }
    if (!check_rules(apply, texts.rule)) {
        return false;
    }
    if (!check_hooks(apply, table_vip_hooks(apply->table, slot))) {
        return false;
    }
    if (!check_failback(apply, vip->settings.failback)) {
        return false;
    }
    return check_vip_zone(apply, &vip->address.addr, &vip->settings, &vip->settings, 0);
}

static bool validate_stored_vips(const struct apply *apply)
{
    FOR_USED_VIPS(slot, vip, apply->table) {
        if (!validate_stored_vip(apply, slot)) {
            return false;
        }
    }
    return true;
}

static bool validate_plain_objects(const struct apply *apply)
{
    FOR_PLAIN_KINDS(kind)
    {
        for (int slot = 0; slot < object_get_slots_end(apply->table, kind); slot++) {
            if (object_exists(apply->table, kind, slot) &&
                !object_get_type(kind)->validate(apply, object_get_name(apply->table, kind, slot))) {
                return false;
            }
        }
    }
    return true;
}

static bool validate_cluster_settings(const struct apply *apply)
{
    const struct table *table = apply->table;

    if (!check_name(apply, "cluster", table->cluster)) {
        return false;
    }
    if (!check_timing(apply, &table->timing)) {
        return false;
    }
    if (table->timing_change.open && !check_timing(apply, &table->timing_change.lenient)) {
        return false;
    }
    if (!check_settings(apply, &table->settings)) {
        return false;
    }
    return check_voting(apply, &table->voting);
}

static bool validate_table_contents(const struct apply *apply)
{
    if (apply->table->cluster_id == 0) {
        return true; /* The cluster has not been bootstrapped yet, so its table is empty. */
    }
    if (!validate_cluster_settings(apply)) {
        return false;
    }
    if (!validate_node_names(apply)) {
        return false;
    }
    if (!validate_stored_groups(apply)) {
        return false;
    }
    if (!validate_stored_vips(apply)) {
        return false;
    }
    return validate_plain_objects(apply);
}

bool table_validate(const struct table *table, char ret_why[TABLE_ERROR_SIZE])
{
    struct outcome outcome = {.code = OUTCOME_DONE};
    /* Casting away const is safe, because validation only reads the table. */
    const struct apply apply = {.table = (struct table *)table, .outcome = &outcome};
    bool is_valid = validate_table_contents(&apply);

    static_assert(sizeof outcome.detail == TABLE_ERROR_SIZE, "the message fits");
    memcpy(ret_why, outcome.detail, sizeof outcome.detail);
    return is_valid;
}
