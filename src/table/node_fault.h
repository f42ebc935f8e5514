#ifndef VIPD_TABLE_NODE_FAULT_H
#define VIPD_TABLE_NODE_FAULT_H

/* The eBPF programs that a node's kernel has refused, and why. Each node reports its own. */

#include <stdbool.h>

#define NODE_FAULTS_FORMAT 6 /* the first format that has them */
#define NODE_FAULT_TEXT_SIZE 256

/* An empty string means that there is no such fault. */
struct node_faults
{
    char fence[NODE_FAULT_TEXT_SIZE];    /* The node votes, but reports no interface as up, and so holds no VIP. */
    char services[NODE_FAULT_TEXT_SIZE]; /* The node is the last choice for a VIP that has a service. */
};

static inline bool node_faults_have_fence(const struct node_faults *faults)
{
    return faults->fence[0] != '\0';
}

static inline bool node_faults_have_services(const struct node_faults *faults)
{
    return faults->services[0] != '\0';
}

/* Copies a reason into a member of struct node_faults. Returns whether that member has changed. */
bool node_fault_set(char fault[NODE_FAULT_TEXT_SIZE], const char *reason);

bool node_faults_equal(const struct node_faults *a, const struct node_faults *b);

#endif
