/*
 * Warns of a change that may put a service on a node that reaches none of its backends, or cannot forward it.
 * These are no refusals, because released versions accepted such changes.
 */

#include "api/review/rules.h"
#include "api/service/service_standby.h"
#include "table/lookup.h"

static bool warn_of_unfit_standby(struct review *review, const struct unfit_standby *unfit)
{
    if (unfit->service == NULL || !review_needs_message(review, OBJECTION_WARNS)) {
        return true;
    }
    const struct objection objection = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "services", .name = unfit->service->name};

    return review_object(review, &objection, "%s", api_describe_unfit_standby(review->call, unfit));
}

bool review_drain(struct review *review)
{
    const struct command *command = review->command;

    if (command->type != COMMAND_DRAIN || !command->drain.on) {
        return true;
    }
    const struct unfit_standby unfit = api_find_unfit_standby(review->call, command->drain.node);
    return warn_of_unfit_standby(review, &unfit);
}

bool review_move_of_vip(struct review *review, const struct vip_change *vip)
{
    int8_t target = vip->after.settings.pinned;

    if (vip->slot == SLOT_NONE || (vip->changed & VIP_SET_PINNED) == 0 || target == SLOT_NONE) {
        return true;
    }
    const struct unfit_standby unfit = api_judge_standby_of_vip(review->call, vip->slot, target);
    return warn_of_unfit_standby(review, &unfit);
}

bool review_nodes_of_vip_with_service(struct review *review, const struct vip_change *vip)
{
    if (vip->slot == SLOT_NONE || (vip->changed & VIP_SET_NODES) == 0 || vip->nodes == 0) {
        return true;
    }
    FOR_BITS(node, vip->nodes) {
        if (!node_faults_prevent_services(&review->table->nodes[node].faults)) {
            return true;
        }
    }
    const struct service *service = table_service_of_vip(review->table, vip->slot);
    if (service == NULL) {
        return true;
    }
    const struct objection objection = make_vip_objection(vip, OBJECTION_WARNS, ERROR_UNSAFE, "nodes");

    return review_object(
        review, &objection,
        "none of the nodes of VIP %s can forward service %s; vipctl explain node %s says why", vip->name,
        service->name, review->table->nodes[__builtin_ctzll(vip->nodes)].name);
}
