/* Reviews what a change does to stateless VIPs (docs/design/stateless.md). */

#include "api/review/rules.h"
#include "ownership/standing/contact.h"
#include "table/vip/stateless.h"

static bool has_lease(const struct api_call *call, int node)
{
    return call->table->nodes[node].status == NODE_ADMITTED &&
           core_node_lease_ms(call->core, node, call->now) > 0;
}

/* Returns a member that may be serving stateless VIPs without a quorum, or NULL. A drained node counts too,
 * because it may not have learnt of its drain. */
static const struct node *find_unreachable_holder(const struct api_call *call)
{
    FOR_EACH_NODE(slot, node, call->table) {
        bool may_serve = !node->witness && node->n_links > 0;

        if (may_serve && !has_lease(call, slot)) {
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

/* Such a member has a lease, so the change is accepted, but it stays incomplete. */
static bool warn_of_disconnected_member(struct review *review, const struct table *result)
{
    static const struct objection WARNING = {.level = OBJECTION_WARNS, .section = "vips"};
    int leader = table_node_by_id(review->table, core_leader(review->call->core));

    if (leader == SLOT_NONE || review->is_forced) {
        return true;
    }
    FOR_VIPS(slot, vip, result) {
        if (!kind_change_is_pending(result, vip) ||
            kind_change_is_pending(review->table, &review->table->vips[slot])) {
            continue;
        }
        FOR_EACH_NODE(member, node, review->table) {
            if (!node->witness && !contact_exists(review->call->core, leader, member)) {
                return review_object(
                    review, &WARNING,
                    "VIP %s is not exclusive until node %s, which the leader cannot reach, has "
                    "applied the change",
                    vip->name, node->name);
            }
        }
        break;
    }
    return true;
}

bool review_removal(struct review *review)
{
    static const struct objection WARNING = {.level = OBJECTION_WARNS, .section = "nodes"};

    if (review->command->type != COMMAND_NODE_REMOVE || !stateless_is_used(review->table)) {
        return true;
    }
    int slot = (int)review->command->node_remove.node;
    const struct node *node = &review->table->nodes[slot];
    if (node->witness || has_lease(review->call, slot)) {
        return true;
    }
    return review_object(
        review, &WARNING,
        "node %s is down, and does not learn of its removal. If it starts in isolation, it serves "
        "the stateless VIPs, so run vipctl reset on it or reinstall it",
        node->name);
}

/* `first` is the first VIP of the same group, which may be `vip` itself. */
static bool review_kind_of_vip(struct review *review, const struct table *result, const struct vip *vip,
                               const struct vip *first)
{
    const struct objection objection = {
        .level = OBJECTION_FORBIDS,
        .cause = ERROR_INVALID_ARGUMENT,
        .section = "vips",
        .name = vip->name,
        .attribute = "stateless",
        .hint = "a stateless VIP is for servers that run on every node; vipctl group set GROUP --stateless "
                "changes all VIPs of a group",
    };
    bool is_stateless = vip->settings.stateless;
    const char *feature = is_stateless ? stateless_find_exclusive_feature(result, vip) : NULL;

    if (feature != NULL) {
        return review_object(review, &objection, "VIP %s cannot be stateless and have %s", vip->name,
                             feature);
    }
    if (first->settings.stateless == is_stateless) {
        return true;
    }
    return review_object(review, &objection,
                         "group %s cannot have both the stateless VIP %s and the exclusive VIP %s",
                         result->groups[vip->group].name, is_stateless ? vip->name : first->name,
                         is_stateless ? first->name : vip->name);
}

bool review_stateless_vips(struct review *review)
{
    const struct table *result = review_get_result(review);
    const struct vip *first_of_group[GROUPS_MAX] = {0};

    if (result == NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, result) {
        bool has_group = vip->group != SLOT_NONE;

        if (has_group && first_of_group[vip->group] == NULL) {
            first_of_group[vip->group] = vip;
        }
        if (!review_kind_of_vip(review, result, vip, has_group ? first_of_group[vip->group] : vip)) {
            return false;
        }
    }
    if (review->offline_errors != NULL) {
        return true;
    }
    return review_vips_that_stop_being_stateless(review, result) &&
           review_vips_known_to_removed_node(review, result) && warn_of_disconnected_member(review, result);
}
