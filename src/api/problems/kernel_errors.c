/* What the kernels of the nodes refused to do for VIPs, as messages for people (table/kernel_error.h). */

#include "api/private.h"

const char *api_route_error(const struct table *table, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return NULL;
    }
    return kernel_errors_find(&table->nodes[vip->owner].kernel_errors, &vip->address.addr, false);
}

struct value *api_explain_kernel_errors(const struct api_call *call, const struct vip *vip)
{
    struct value *rows = api_list(call);
    const char *route_error = api_route_error(call->table, vip);

    FOR_EACH_NODE(slot, node, call->table) {
        const char *error = kernel_errors_find(&node->kernel_errors, &vip->address.addr, true);
        bool still_refuses = has_bit(vip->refused, slot) || (slot == vip->owner && conflict_is_refusal(vip->conflict.kind));

        if (error != NULL && still_refuses) {
            api_push(call, rows, api_row(call, "node %s, text %s", node->name, api_phrase(call, "the address: %s", error)));
        }
    }
    if (route_error != NULL) {
        api_push(call, rows, api_row(call, "node %s, text %s", api_node_name(call->table, vip->owner), route_error));
    }
    return rows;
}

void api_find_route_errors(const struct api_call *call, int slot)
{
    const struct node *node = &call->table->nodes[slot];

    for (int i = 0; i < node->kernel_errors.n; i++) {
        const struct kernel_error *error = &node->kernel_errors.items[i];
        int vip_slot = table_vip_by_addr(call->table, &error->vip);

        if (error->is_about_address || vip_slot == SLOT_NONE) {
            continue;
        }
        const struct vip *vip = &call->table->vips[vip_slot];
        if (vip->deleted || vip->owner != slot) {
            continue;
        }
        api_find(call, api_phrase(call, "node %s holds VIP %s, but its kernel refuses %s", node->name, vip->name, error->text), "routes",
                 .node = node->name, .vip = vip->name, .effect = "traffic that needs it may not arrive",
                 .command = api_phrase(call, "vipctl vip show %s", vip->name));
    }
}
