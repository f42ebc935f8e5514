#ifndef VIPD_DAEMON_PORTS_PORT_LIST_H
#define VIPD_DAEMON_PORTS_PORT_LIST_H

/* The ports that this node follows: those in the table, and those of its own VIPs that have had a client. */

#include "daemon/ports/port_survey.h"
#include "daemon/ports/tracked_port.h"

/* The counts of the last minute are those since the oldest of several copies. */
constexpr unsigned PORT_COUNT_COPIES_N = 6;

struct port_totals
{
    uint64_t n_attempts;
    uint64_t n_answers;
    uint64_t n_refusals;
};

/* This node's last request for a probe of one endpoint. */
struct probe_request_state
{
    uint64_t asked_ms;
    unsigned turn; /* It chooses the node that is asked. */
    bool is_open;
    bool was_answered;
};

struct port_entry
{
    uint16_t slot;
    struct endpoint at;
    bool is_udp;
    bool is_learnt;
    bool is_judged;           /* Otherwise its clients are only counted. */
    struct addr node_address; /* where this node is probed for the port; the family may be 0 */
    struct tracked_port tracked;
    struct probe_request_state request; /* for probes of the VIP */
    enum port_impact impact;

    uint64_t used_ms;   /* when the port last had a client or an open connection, or this entry began */
    uint64_t worked_ms; /* when it last worked on any node, or did not fail on the holder */
    uint64_t copied_ms;
    struct port_totals copies[PORT_COUNT_COPIES_N]; /* the newest first */

    /* These point into the table and the last survey, and are valid only right after port_list_update(). */
    const struct learnt_port *learnt;
    const struct fence_port_counts *counts;
};

struct port_list
{
    struct port_entry **entries; /* ordered by VIP */
    size_t n;
    size_t n_learnt;
    struct port_change *changes; /* what the fence has yet to learn */
    size_t n_changes;
};

/* Adds and removes entries, so that the list agrees with the table and the survey. `self` is this node's
 * slot. */
void port_list_update(struct port_list *list, const struct table *table, int self,
                      const struct port_survey *survey);

/* Returns the entry of that port of a VIP, or nullptr. */
struct port_entry *port_list_find(const struct port_list *list, const struct table *table,
                                  const struct endpoint *at, bool is_udp);

/* Returns the index after the last entry that has the same VIP as the one at `first`. */
size_t port_list_find_end_of_vip(const struct port_list *list, size_t first);

void port_list_clear(struct port_list *list);

#endif
