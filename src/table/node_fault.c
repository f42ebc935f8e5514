/* This file stores and compares the reasons why a node could not load its eBPF programs. */

#include "table/node_fault.h"

#include <string.h>

#include "table/vip/blocked.h"
#include "table/condition.h"
#include "table/kernel_error.h"

const struct node_fault_type NODE_FAULT_TYPES[] = {
    {CONDITION_NO_PACKET_FENCE, offsetof(struct node_faults, fence), HISTORY_FENCE_REFUSED,
     HISTORY_FENCE_LOADED},
    {CONDITION_CANNOT_FORWARD_SERVICES, offsetof(struct node_faults, services), HISTORY_SERVICES_REFUSED,
     HISTORY_SERVICES_ACCEPTED},
};
static_assert(countof(NODE_FAULT_TYPES) == NODE_FAULTS_N, "each member of struct node_faults has a row");

enum condition_kind node_faults_find_effect(const struct node_faults *faults, unsigned effects)
{
    FOR_FIRST(type, NODE_FAULT_TYPES, NODE_FAULTS_N) {
        if (node_faults_include(faults, type) && condition_has_effect(type->condition, effects)) {
            return type->condition;
        }
    }
    return CONDITION_NONE;
}

bool node_fault_set(char fault[NODE_FAULT_TEXT_SIZE], const char *reason)
{
    char text[NODE_FAULT_TEXT_SIZE] = "";

    TEXT_COPY(text, reason);
    kernel_error_replace_unprintable(text);
    if (streq(fault, text)) {
        return false;
    }
    memcpy(fault, text, sizeof text);
    return true;
}

bool node_faults_equal(const struct node_faults *a, const struct node_faults *b)
{
    FOR_FIRST(type, NODE_FAULT_TYPES, NODE_FAULTS_N) {
        if (!streq(node_faults_get_text(a, type), node_faults_get_text(b, type))) {
            return false;
        }
    }
    return a->gateway == b->gateway && blocked_vips_equal(&a->blocked, &b->blocked) &&
           dead_ports_equal(&a->dead_ports, &b->dead_ports);
}
