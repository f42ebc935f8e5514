#ifndef VIPD_DAEMON_REACH_LINK_CHECK_H
#define VIPD_DAEMON_REACH_LINK_CHECK_H

/*
 * Decides for each interface of this node whether any host replies on it, and so whether VIPs may be placed
 * there. It probes the other nodes and, if they do not reply, consults the kernel's neighbour table.
 */

#include "daemon/context.h"
#include "daemon/own_report.h"
#include "daemon/reach/neighbours.h"
#include "daemon/reach/probes.h"
#include "daemon/reach/round.h"
#include "daemon/vip/conflict.h"

struct link_check;

struct link_check_deps
{
    struct own_report *own_report;
    struct conflict_detector *conflict;
    const struct reach_round *round;
    struct reach_neighbours *neighbours;
    struct reach_probes *probes;
};

struct link_check *link_check_new(const struct context *context, const struct link_check_deps *deps);
void link_check_free(struct link_check *check);

/* Finds for each interface a VIP that could be on it. Interfaces without one are not checked. */
void link_check_select_vip_per_link(struct link_check *check);

/*
 * Checks the interfaces that are due in this tick, and updates this node's health report. Returns the
 * address of a VIP in a subnet where no node has replied lately, or NULL.
 */
const struct addr *link_check_test_due_links(struct link_check *check);

#endif
