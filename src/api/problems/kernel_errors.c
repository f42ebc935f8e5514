/* Reports the addresses, routes and rules of VIPs that a node's kernel rejected (table/kernel_error.h). */

#include "api/problems/kernel_errors.h"

#include "api/problems/finding.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "wire/value.h"

const char *api_get_route_error(const struct table *table, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return NULL;
    }
    return kernel_errors_find(&table->nodes[vip->owner].kernel_errors, &vip->address.addr, false);
}

struct value *api_explain_kernel_errors(const struct api_call *call, const struct vip *vip)
{
    struct value *rows = value_array(call->arena);
    const char *route_error = api_get_route_error(call->table, vip);

    FOR_EACH_NODE(slot, node, call->table) {
        const char *error = kernel_errors_find(&node->kernel_errors, &vip->address.addr, true);
        bool still_refuses = has_bit(vip->refused, slot) ||
                             (slot == vip->owner && vip->obstacles.refusal.kind != REFUSAL_NONE);

        if (error != NULL && still_refuses) {
            value_push(call->arena, rows,
                       value_row(call->arena, "node %s, text %s", node->name,
                                 api_format(call, "the address: %s", error)));
        }
    }
    if (route_error != NULL) {
        value_push(call->arena, rows,
                   value_row(call->arena, "node %s, text %s", api_get_node_name(call->table, vip->owner),
                             route_error));
    }
    return rows;
}

void api_add_route_error_findings(const struct api_call *call, int slot)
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
        api_add_finding(call,
                        api_format(call, "node %s holds VIP %s, but its kernel refuses %s", node->name,
                                   vip->name, error->text),
                        &(struct finding){
                            .cause = PROBLEM_ROUTE_REJECTED,
                            .node = node->name,
                            .vip = vip->name,
                            .effect = "traffic that depends on this route or rule may be lost",
                            .command = api_format(call, "vipctl vip show %s", vip->name),
                        });
    }
}
