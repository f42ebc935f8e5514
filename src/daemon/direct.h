#ifndef VIPD_DAEMON_DIRECT_H
#define VIPD_DAEMON_DIRECT_H

/* Backends of services in mode direct: they have the VIP as well, which a check of their own address would not notice. */

#include "daemon/daemon.h"
#include "io/check/check.h"

/* This host's own address in the subnet in which `addr` is; NULL: it has none there. */
const struct addr *direct_own(const struct daemon *d, const struct addr *addr);

/* From which address the backend is asked for the VIP instead of its own address; NULL: it is not, as it is a node, or services do not work here. */
const struct addr *direct_asks(const struct daemon *d, const struct service *service, const struct addr *backend);

/* The VIP behind `after`, of the backend's address family: an index of the service's VIPs. */
uint8_t direct_next(const struct daemon *d, const struct service *service, const struct addr *backend, uint8_t after);

/* Before the connection of a check is opened. -errno */
NODISCARD int direct_open(const struct daemon *d, const struct endpoint *own, const struct endpoint *backend, const struct addr *vip);

/* Whether a backend of a service in mode direct has the VIP, where its check does not ask for it: a UDP port, which may be silent, or a program.
 *
 * Happy path: a connection to the VIP is tried at the backend's link address; whoever has the VIP answers it, if only by refusing it. Failure
 * modes: nobody answers: then a connection to the backend's own address is tried, and if that one is answered, the VIP is missing; if not, as
 * behind a firewall, nothing is known, which does not count against the backend. */
struct direct_probe
{
    struct daemon *d;
    struct check_run *run; /* NULL: none is under way */
    struct endpoint at;    /* of the backend */
    struct addr vip;
    uint32_t timeout_ms;
    bool asks_host; /* its own address, not the VIP */
    bool again;     /* the other one of the two comes next */
    bool missing;   /* what was found last */
};

/* Looks once, unless it does so already. From `own`, this host's address on the link. */
void direct_probe_look(struct direct_probe *probe, const struct addr *own);
void direct_probe_stop(struct direct_probe *probe);

#endif
