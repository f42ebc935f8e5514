/* This file stores and compares the reasons why a node could not load its eBPF programs. */

#include "table/node_fault.h"

#include <string.h>

#include "table/kernel_error.h"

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
    return streq(a->fence, b->fence) && streq(a->services, b->services);
}
