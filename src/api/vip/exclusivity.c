/* Reports the VIPs that have not become exclusive yet. See exclusivity.h. */

#include "api/vip/exclusivity.h"

#include "api/problems/finding.h"
#include "api/request/object.h"
#include "base/buffer.h"
#include "ownership/standing/kind_changes.h"

#define CONFIRMATION_GRACE_MS 1000 /* A healthy cluster confirms a change much sooner. */
#define NAMED_NODES_MAX 3

/* Returns the members for which the VIP's change of kind still waits. */
static uint64_t find_awaited_nodes(const struct api_view *view, const struct vip *vip)
{
    if (vip->kind_change.index <= view->table->kinds.observed) {
        return 0;
    }
    return kind_changes_find_awaited_nodes(view->core, vip->kind_change.index);
}

/* Returns the nodes that --force does not override, because they are running. */
static uint64_t select_leased_nodes(const struct api_view *view, uint64_t nodes)
{
    uint64_t leased = 0;

    FOR_BITS(node, nodes) {
        if (view->table->nodes[node].status == NODE_ADMITTED &&
            core_node_lease_ms(view->core, node, view->now) > 0) {
            leased |= UINT64_C(1) << node;
        }
    }
    return leased;
}

static bool is_kind_in_effect(const struct api_view *view, const struct vip *vip, char *why, size_t size)
{
    const struct table *table = view->table;

    if (vip->settings.stateless && !kind_change_is_committed(table, vip)) {
        text_format(why, size, "the leader has yet to confirm that %s is stateless", vip->name);
        return false;
    }
    if (!kind_change_is_pending(table, vip)) {
        return true;
    }
    if (vip->kind_change.is_known_to_removed_node) {
        text_format(why, size, "%s is not exclusive yet: the removed node %s may still take it for stateless",
                    vip->name, table->kinds.removed_node);
        return false;
    }
    uint64_t awaited = find_awaited_nodes(view, vip);
    if (vip->kind_change.is_forced) {
        awaited = select_leased_nodes(view, awaited);
    }
    if (awaited != 0) {
        text_format(why, size, "%s is not exclusive yet: node %s has not confirmed the change", vip->name,
                    table->nodes[__builtin_ctzll(awaited)].name);
        return false;
    }
    text_format(why, size, "the leader has yet to confirm that %s is exclusive", vip->name);
    return vip->kind_change.is_forced;
}

/* A wait without an operation is for the whole configuration. */
static bool may_change_kinds(const char *operation)
{
    return operation[0] == '\0' || streq(operation, "vip.add") || streq(operation, "vip.set") ||
           streq(operation, "group.set") || streq(operation, "apply");
}

bool api_are_kinds_in_effect(const struct api_view *view, const struct value *args, char *why, size_t size)
{
    const struct value *names = value_get(args, "vips");

    if (!may_change_kinds(value_get_string(args, "until", ""))) {
        return true;
    }
    FOR_ITEMS(name, names) {
        int slot = api_find_vip_slot(view->table, value_as_string(name, ""));

        if (slot != SLOT_NONE && !is_kind_in_effect(view, &view->table->vips[slot], why, size)) {
            return false;
        }
    }
    if (names != NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, view->table) {
        if (!is_kind_in_effect(view, vip, why, size)) {
            return false;
        }
    }
    return true;
}

/* The VIPs that are not exclusive yet for one reason. */
struct pending_vips
{
    const struct vip *last_changed;
    uint32_t n;
};

static const char *describe_vips(const struct api_call *call, const struct pending_vips *pending)
{
    if (pending->n == 1) {
        return api_format(call, "VIP %s is not exclusive yet", pending->last_changed->name);
    }
    return api_format(call, "VIP %s and %u more are not exclusive yet", pending->last_changed->name,
                      pending->n - 1);
}

static void report_awaited_members(const struct api_call *call, const struct pending_vips *pending)
{
    int64_t since_ms = call->table->kinds.open_since_ms;
    int64_t age_ms = call->view->wall_ms - since_ms; /* It is negative if another leader's clock was ahead. */
    uint64_t awaited = find_awaited_nodes(call->view, pending->last_changed);

    if (awaited == 0 || (age_ms >= 0 && age_ms < CONFIRMATION_GRACE_MS)) {
        return;
    }
    const char *nodes = api_join_node_names(call, awaited, NAMED_NODES_MAX);
    api_add_finding(
        call, api_format(call, "%s: the change waits for %s", describe_vips(call, pending), nodes),
        &(struct finding){
            .cause = PROBLEM_VIP_NOT_YET_EXCLUSIVE,
            .node = call->table->nodes[__builtin_ctzll(awaited)].name,
            .vip = pending->last_changed->name,
            .since_ms = since_ms,
            .effect = "A node that has not applied the change takes the VIP for stateless, and becomes a "
                      "second holder if it is cut off.",
            .advice =
                api_format(call, "Start vipd on %s, or repair the disk or the TCP connections there.", nodes),
        });
}

static void report_removed_node(const struct api_call *call, const struct pending_vips *pending)
{
    const struct vip *vip = pending->last_changed;
    const char *node = call->table->kinds.removed_node;
    const char *command = api_format(call, "vipctl vip set %s --stateless no --force", vip->name);

    if (vip->group != SLOT_NONE) {
        command = api_format(call, "vipctl group set %s --stateless no --force",
                             call->table->groups[vip->group].name);
    }
    api_add_finding(call,
                    api_format(call, "%s: node %s was removed before it had learnt of the change",
                               describe_vips(call, pending), node),
                    &(struct finding){
                        .cause = PROBLEM_VIP_NOT_YET_EXCLUSIVE,
                        .vip = vip->name,
                        .effect = "If that node starts with its old data, it can become a second holder.",
                        .command = api_format(call, "%s  # once %s is wiped or off for good", command, node),
                    });
}

void api_add_exclusivity_finding(const struct api_call *call)
{
    struct pending_vips for_members = {0};
    struct pending_vips for_removed_node = {0};

    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (!problem_is_observed_as(problem, PROBLEM_VIP_NOT_YET_EXCLUSIVE)) {
            continue;
        }
        const struct vip *vip = &call->table->vips[problem->subject];
        struct pending_vips *pending =
            vip->kind_change.is_known_to_removed_node ? &for_removed_node : &for_members;
        if (pending->n == 0 || vip->kind_change.index > pending->last_changed->kind_change.index) {
            pending->last_changed = vip;
        }
        pending->n++;
    }
    if (for_members.n > 0) {
        report_awaited_members(call, &for_members);
    }
    if (for_removed_node.n > 0) {
        report_removed_node(call, &for_removed_node);
    }
}
