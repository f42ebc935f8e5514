/* Tries a change on a copy of the table, and validates its stateless VIPs. See stateless_review.h. */

#include "api/vip/stateless_review.h"

#include "api/api.h"
#include "api/request/refusal.h"
#include "base/heap.h"
#include "table/stateless.h"

static bool sets_attribute(const struct command *command)
{
    if (command->type == COMMAND_VIP_SET) {
        return command->vip_set.spec.settings.stateless;
    }
    if (command->type == COMMAND_VIP_ADD) {
        FOR_FIRST(spec, command->vip_add.vips, command->vip_add.n_vips) {
            if (spec->settings.stateless) {
                return true;
            }
        }
    }
    if (command->type == COMMAND_APPLY) {
        FOR_FIRST(item, command->apply.vips, command->apply.n_vips) {
            if (item->spec.settings.stateless) {
                return true;
            }
        }
    }
    return false;
}

/* A copy of a large table takes milliseconds, so only a change that needs one gets it. */
static bool may_concern_stateless_vip(const struct table *table, const struct command *command)
{
    bool changes_vips = command->type == COMMAND_VIP_ADD || command->type == COMMAND_VIP_SET ||
                        command->type == COMMAND_APPLY || command->type == COMMAND_GROUP_SET ||
                        command->type == COMMAND_CHECK_SET || command->type == COMMAND_VIP_DELETE;

    return changes_vips && (sets_attribute(command) || stateless_is_used(table));
}

/* Returns a member that may be serving stateless VIPs without a quorum, or NULL. A drained node counts too,
 * because it may not have learnt of its drain. */
static const struct node *find_unreachable_holder(const struct api_call *call)
{
    FOR_EACH_NODE(slot, node, call->table) {
        bool may_serve = !node->witness && node->n_links > 0;
        bool has_lease = node->status == NODE_ADMITTED && core_node_lease_ms(call->core, slot, call->now) > 0;

        if (may_serve && !has_lease) {
            return node;
        }
    }
    return NULL;
}

/* A node that does not learn of the change would go on treating the VIP as stateless. That also holds for a
 * deleted VIP, whose address could then be added as an exclusive VIP. */
static bool review_vips_that_stop_being_stateless(const struct api_call *call, const struct table *after)
{
    const struct node *node = call->request->force ? NULL : find_unreachable_holder(call);

    if (node == NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, call->table) {
        const struct vip *changed = &after->vips[slot];
        bool remains = vip_is_there(changed) && addr_equal(&changed->address.addr, &vip->address.addr);

        if (vip->settings.stateless && !(remains && changed->settings.stateless)) {
            api_reject(call, ERROR_INVALID_ARGUMENT,
                       "try again when that node is up; use --force to do it anyway",
                       "VIP %s cannot %s now: node %s has no lease, and may serve it without a "
                       "quorum until it learns of the change",
                       vip->name, remains ? "become exclusive" : "be deleted", node->name);
            return false;
        }
    }
    return true;
}

bool api_review_stateless_vips(const struct api_call *call, const struct command *command)
{
    char error[STATELESS_ERROR_SIZE];
    struct outcome outcome;

    if (!may_concern_stateless_vip(call->table, command)) {
        return true;
    }
    AUTO_FREE struct table *after = HEAP_NEW(struct table, 1);
    if (after == NULL) {
        api_reject(call, ERROR_OUT_OF_MEMORY, NULL, "out of memory while validating the change");
        return false;
    }
    table_copy(after, call->table);
    table_apply(after, after->applied + 1, command, &outcome);
    if (outcome.code != OUTCOME_DONE) {
        return true; /* The client gets that error when the command is applied. */
    }
    if (!stateless_validate_table(after, error)) {
        api_reject(call, ERROR_INVALID_ARGUMENT,
                   "a stateless VIP is for servers that run on every node; to change all VIPs of a group, "
                   "edit the output of vipctl export, and run vipctl apply",
                   "%s", error);
        return false;
    }
    return review_vips_that_stop_being_stateless(call, after);
}
