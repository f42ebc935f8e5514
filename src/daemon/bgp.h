#ifndef VIPD_DAEMON_BGP_H
#define VIPD_DAEMON_BGP_H

/* Routed VIPs (docs/design/routed-vips.md): the routers of this node. */

#include "daemon/daemon.h"

NODISCARD int bgp_open(struct daemon *d);
void bgp_close(struct daemon *d);
/* The cluster may have another AS number. */
void bgp_table_changed(struct daemon *d);
/* What this node says of its neighbors, and which of the interfaces in the report may carry routed VIPs. */
void bgp_fill(const struct daemon *d, struct report *report);

#endif
