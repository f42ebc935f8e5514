/* A table that came as a whole is judged by the functions that judge commands. */

#include "table/valid.h"

#include "table/apply.h"
#include "table/track.h"
#include "table/vip_texts.h"

static bool nodes_valid(const struct apply *apply)
{
    FOR_FIRST(node, apply->table->nodes, NODES_MAX) {
        if (node->name[0] != '\0' && !check_name(apply, "node", node->name)) { /* of those that were deleted, too */
            return false;
        }
    }
    return true;
}

static bool groups_valid(const struct apply *apply)
{
    FOR_FIRST(group, apply->table->groups, GROUPS_MAX) {
        if (group->name[0] != '\0' &&
            (!check_name(apply, "group", group->name) || !check_hooks(apply, group->hooks) || !check_failback(apply, group->failback))) {
            return false;
        }
    }
    return true;
}

static bool checks_valid(const struct apply *apply)
{
    FOR_FIRST(check, apply->table->checks, CHECKS_MAX) {
        const struct check_spec *spec = &check->spec;

        if (spec->name[0] != '\0' && (!check_name(apply, "check", spec->name) || !apply_check_may(apply, spec))) {
            return false;
        }
    }
    return true;
}

static bool vips_valid(const struct apply *apply)
{
    for (int slot = 0; slot < apply->table->vips_end; slot++) {
        const struct vip *vip = &apply->table->vips[slot];
        const struct vip_texts texts = table_vip_texts(apply->table, slot);

        if (vip->used && (!check_name(apply, "VIP", vip->name) || !check_vip_host(apply, &vip->address) || !check_dev(apply, vip->settings.dev) ||
                          !track_is_list(texts.track) || !check_routes(apply, texts.route) || !check_rules(apply, texts.rule) ||
                          !check_hooks(apply, table_vip_hooks(apply->table, slot)) || !check_failback(apply, vip->settings.failback) ||
                          !check_vip_zone(apply, &vip->address.addr, &vip->settings, &vip->settings, 0))) {
            return false;
        }
    }
    return true;
}

static bool services_valid(const struct apply *apply)
{
    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        if (service->name[0] != '\0' && !apply_service_may(apply, service)) {
            return false;
        }
    }
    return true;
}

static bool receivers_valid(const struct apply *apply)
{
    FOR_FIRST(receiver, apply->table->receivers, RECEIVERS_MAX) {
        if (receiver->name[0] != '\0' && !apply_receiver_may(apply, receiver)) {
            return false;
        }
    }
    return true;
}

bool table_valid(const struct table *table, char ret_why[192])
{
    struct outcome outcome = {.code = OUTCOME_DONE};
    const struct apply apply = {.table = (struct table *)table, .outcome = &outcome}; /* it is only read */
    bool valid = table->cluster_id == 0 ||
                 (check_name(&apply, "cluster", table->cluster) && check_timing(&apply, &table->timing) &&
                  (!table->timing_change.open || check_timing(&apply, &table->timing_change.lenient)) &&
                  check_settings(&apply, &table->settings) && check_voting(&apply, &table->voting) && nodes_valid(&apply) &&
                  groups_valid(&apply) && checks_valid(&apply) && vips_valid(&apply) && services_valid(&apply) &&
                  receivers_valid(&apply));

    memcpy(ret_why, outcome.detail, sizeof outcome.detail);
    return valid;
}
