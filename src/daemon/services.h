#ifndef VIPD_DAEMON_SERVICES_H
#define VIPD_DAEMON_SERVICES_H

/* Services in the kernel of this node. */

#include "daemon/daemon.h"
#include "io/balance/balance.h"

/* Before privileges are given up: whose tables of flows this run goes on with. */
void services_inherit(void);

void services_open(struct daemon *d);
void services_close(struct daemon *d); /* before the fence goes */

/* The table is known: they are there before this node holds anything. */
void services_caught_up(struct daemon *d);
/* After each turn of the pump. */
void services_poll(struct daemon *d);
/* Where the VIPs are now: before the core acts on a change of the table. */
void services_look(struct daemon *d);
/* The address is about to be removed: from here on nothing is sent on for it. */
void services_leave(struct daemon *d, const struct addr *addr);

/* Flows that another node tells of. */
void services_learn(struct daemon *d, int node, struct flow_copy *flows, size_t n);
/* ... and how many of its datagrams came; or its answer to that. */
void copies_heard(struct daemon *d, int node, const struct flows_mark *mark);
/* That node is connected, maybe after a restart: it may lack them all. */
void copies_reached(struct daemon *d, uint64_t id);
/* A before-release hook of a VIP: it waits until the next owner has the flows of its services. False: there is nothing to wait for. */
bool copies_hold(struct daemon *d, const struct action *action);

/* The programs, for whoever puts them on interfaces; NULL: there are no services. */
struct balance *services_balance(const struct daemon *d);
/* Why they do not work here, or not all; "": they do. */
const char *services_trouble(const struct daemon *d);

#endif
