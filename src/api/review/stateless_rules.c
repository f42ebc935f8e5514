/* Reviews what a change does to stateless VIPs (docs/design/stateless.md). */

#include "api/review/rules.h"
#include "table/stateless.h"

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
static bool review_vips_that_stop_being_stateless(struct review *review, const struct table *result)
{
    const struct node *node = find_unreachable_holder(review->call);

    if (node == NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, review->table) {
        const struct vip *changed = &result->vips[slot];
        bool remains = vip_is_there(changed) && addr_equal(&changed->address.addr, &vip->address.addr);

        if (vip->settings.stateless && !(remains && changed->settings.stateless)) {
            const struct objection objection = {
                .level = OBJECTION_REFUSES,
                .cause = ERROR_INVALID_ARGUMENT,
                .section = "vips",
                .name = changed->name,
                .hint = "try again when that node is up; use --force to do it anyway",
            };
            return review_object(review, &objection,
                                 "VIP %s cannot %s now: node %s has no lease, and may serve it without a "
                                 "quorum until it learns of the change",
                                 vip->name, remains ? "become exclusive" : "be deleted", node->name);
        }
    }
    return true;
}

static bool awaits_removed_node(const struct table *table, const struct vip *vip)
{
    return kind_change_is_pending(table, vip) && vip->kind_change.is_known_to_removed_node;
}

/* A removed node never learns of a change, so only the administrator can vouch for it. */
static bool review_vips_known_to_removed_node(struct review *review, const struct table *result)
{
    const char *node = result->kinds.removed_node;

    FOR_VIPS(slot, vip, result) {
        if (!awaits_removed_node(result, vip) ||
            awaits_removed_node(review->table, &review->table->vips[slot])) {
            continue;
        }
        const struct objection objection = {
            .level = OBJECTION_REFUSES,
            .cause = ERROR_INVALID_ARGUMENT,
            .section = "vips",
            .name = vip->name,
            .hint =
                "use --force once every removed node is wiped (vipctl reset), reinstalled or off for good",
        };
        return review_object(
            review, &objection,
            "VIP %s cannot become exclusive: node %s was removed without learning of it, and "
            "would serve %s as a stateless VIP if it started with its old data",
            vip->name, node, ADDR_TEXT(&vip->address.addr));
    }
    return true;
}

bool review_stateless_vips(struct review *review)
{
    static const struct objection INVALID = {
        .level = OBJECTION_FORBIDS,
        .cause = ERROR_INVALID_ARGUMENT,
        .section = "vips",
        .hint = "a stateless VIP is for servers that run on every node; vipctl group set GROUP --stateless "
                "changes all VIPs of a group",
    };
    const struct table *result = review_get_result(review);
    char error[STATELESS_ERROR_SIZE];

    if (result == NULL) {
        return true;
    }
    if (!stateless_validate_table(result, error)) {
        return review_object(review, &INVALID, "%s", error);
    }
    return review_vips_that_stop_being_stateless(review, result) &&
           review_vips_known_to_removed_node(review, result);
}
