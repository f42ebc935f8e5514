#ifndef VIPD_DAEMON_CONNECTIONS_NAT_EXEMPTIONS_H
#define VIPD_DAEMON_CONNECTIONS_NAT_EXEMPTIONS_H

/* A NAT rule for every local address, such as Docker's, takes a keeper's IPv4 VIP for one, because it reads
 * the table `local` directly. This module exempts such VIPs from the host's destination NAT, so that new
 * connections reach the holder (docs/design/kept-connections.md). */

#include "daemon/context.h"

struct nat_exemptions;

/* `on_done` is called when nat_exemptions_request() may have another result. */
struct nat_exemptions *nat_exemptions_new(const struct context *context, void (*on_done)(void *ud), void *ud);
void nat_exemptions_free(struct nat_exemptions *exemptions);

/* Waits for a running change, and ends all exemptions. */
void nat_exemptions_close(struct nat_exemptions *exemptions);

/* Requests the exemption of the VIP in that slot. Returns whether the VIP may get its local route now, which
 * is also the case if it needs no exemption or cannot have one. */
bool nat_exemptions_request(struct nat_exemptions *exemptions, int slot);

/* Withdraws that request, if there is one. */
void nat_exemptions_withdraw(struct nat_exemptions *exemptions, int slot);

/* Passes the requests on to the kernel. Call it after them, and regularly while there are any. */
void nat_exemptions_poll(struct nat_exemptions *exemptions);

#endif
