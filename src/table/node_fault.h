#ifndef VIPD_TABLE_NODE_FAULT_H
#define VIPD_TABLE_NODE_FAULT_H

/* This module records which eBPF programs a node's kernel has rejected, and why. Each node reports its own
 * faults. */

#include <stddef.h>
#include <stdint.h>

#include "table/format.h"
#include "table/history_entry.h"
#include "table/stored/dead_ports.h"

#define NODE_FAULT_TEXT_SIZE 256

#define BLOCKED_VIPS_MAX 128 /* Each of them has a unit, so there are at most UNITS_MAX. */

/* The VIPs with a unit that a node could not start, for example because it is missing (table/vip/blocked.h).
 */
struct blocked_vips
{
    uint16_t n;
    uint16_t slots[BLOCKED_VIPS_MAX];
};

/* Whether a node's gateways reply to its echo requests (daemon/reach/isolation.h). */
enum gateway_contact : uint8_t
{
    GATEWAY_CONTACT_GOOD, /* They reply, or have never done so. */
    GATEWAY_CONTACT_DOUBTFUL,
    GATEWAY_CONTACT_LOST,
};

/* Each string is the reason why an eBPF program could not be loaded, or an empty string if there is no
 * fault. */
struct node_faults
{
    /* Without the packet fence, the node still votes, but reports no interface as up and so holds no VIP. */
    char fence[NODE_FAULT_TEXT_SIZE];
    /*
     * Without the load balancer's eBPF programs, the node is the last choice as the owner of a VIP that has
     * a service.
     */
    char services[NODE_FAULT_TEXT_SIZE];
    struct blocked_vips blocked; /* This must come after the strings. */
    struct dead_ports dead_ports;
    enum gateway_contact gateway;
};

/* The meaning of one member of struct node_faults. */
struct node_fault_type
{
    enum condition_kind condition;
    size_t offset;
    enum history_kind begin_event;
    enum history_kind end_event;
};

/* This table has a row for each string of struct node_faults. A maintenance stores flags in its order. */
#define NODE_FAULTS_N (offsetof(struct node_faults, blocked) / NODE_FAULT_TEXT_SIZE)
extern const struct node_fault_type NODE_FAULT_TYPES[];

static inline const char *node_faults_get_text(const struct node_faults *faults,
                                               const struct node_fault_type *type)
{
    return (const char *)faults + type->offset;
}

static inline bool node_faults_include(const struct node_faults *faults, const struct node_fault_type *type)
{
    return node_faults_get_text(faults, type)[0] != '\0';
}

/* Returns the condition of the first fault that has one of `effects` (enum condition_effect), or
 * CONDITION_NONE. */
enum condition_kind node_faults_find_effect(const struct node_faults *faults, unsigned effects);

static inline bool node_faults_include_packet_fence(const struct node_faults *faults)
{
    return faults->fence[0] != '\0';
}

static inline bool node_faults_include_services(const struct node_faults *faults)
{
    return faults->services[0] != '\0';
}

/* Returns whether the node runs no load balancer. That needs the eBPF packet fence too. */
static inline bool node_faults_prevent_services(const struct node_faults *faults)
{
    return node_faults_include_packet_fence(faults) || node_faults_include_services(faults);
}

/* Copies a reason into a member of struct node_faults. Returns whether that member has changed. */
bool node_fault_set(char fault[NODE_FAULT_TEXT_SIZE], const char *reason);

/* Returns whether `a` and `b` have the same faults with the same reasons. */
bool node_faults_equal(const struct node_faults *a, const struct node_faults *b);

#endif
