/*
 * Warns of a change that may put a service on a node that reaches none of its backends, or cannot forward it.
 */

#include "api/problems/inventory.h"
#include "api/review/rules.h"
#include "api/service/service_standby.h"
#include "table/lookup.h"
#include "table/object_command.h"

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

static uint64_t find_nodes_that_cannot_forward(const struct review *review)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, review->table) {
        if (node_faults_prevent_services(&node->faults) || api_node_lacks_ebpf(review->call, slot)) {
            nodes |= UINT64_C(1) << slot;
        }
    }
    return nodes;
}

bool review_nodes_of_vip_with_service(struct review *review, const struct vip_change *vip)
{
    if (vip->slot == SLOT_NONE || (vip->changed & VIP_SET_NODES) == 0 || vip->nodes == 0) {
        return true;
    }
    const struct service *service = table_service_of_vip(review->table, vip->slot);
    if (service == NULL || (vip->nodes & ~find_nodes_that_cannot_forward(review)) != 0) {
        return true;
    }
    const struct objection objection = make_vip_objection(vip, OBJECTION_WARNS, ERROR_UNSAFE, "nodes");

    return review_object(
        review, &objection,
        "none of the nodes of VIP %s can forward service %s; vipctl explain node %s says why", vip->name,
        service->name, review->table->nodes[__builtin_ctzll(vip->nodes)].name);
}

static bool may_change_services(const struct command *command)
{
    struct object_change change;

    if (object_command_read(command, &change)) {
        return change.kind == OBJECT_SERVICE && !change.is_deletion;
    }
    return command->type == COMMAND_APPLY && command->apply.objects[OBJECT_SERVICE].n > 0;
}

/* One VIP stands for all of the service that have only nodes in the set `unable`. */
static bool review_vips_of_service(struct review *review, const struct table *result,
                                   const struct service *service, uint64_t unable)
{
    const struct objection objection = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "services", .name = service->name};

    FOR_FIRST(slot, service->vips, service->n_vips) {
        const struct vip *vip = &result->vips[*slot];
        const uint64_t nodes = review_find_allowed_nodes(result, &vip->settings);

        if (nodes != 0 && (nodes & ~unable) == 0) {
            return review_object(review, &objection,
                                 "none of the nodes of VIP %s can forward service %s, which needs eBPF; "
                                 "vipctl doctor on %s shows its packet fence",
                                 vip->name, service->name, result->nodes[__builtin_ctzll(nodes)].name);
        }
    }
    return true;
}

bool review_nodes_of_changed_services(struct review *review)
{
    if (!may_change_services(review->command)) {
        return true;
    }
    const uint64_t unable = find_nodes_that_cannot_forward(review);
    if (unable == 0) {
        return true;
    }
    const struct table *result = review_get_result(review);
    if (result == NULL) {
        return true;
    }
    FOR_FIRST(service, result->services, result->services_end) {
        bool is_changed = service->name[0] != '\0' && service->changed > review->table->applied;

        if (is_changed && !review_vips_of_service(review, result, service, unable)) {
            return false;
        }
    }
    return true;
}
