#ifndef VIPD_DAEMON_PORTS_PORT_COUNTS_H
#define VIPD_DAEMON_PORTS_PORT_COUNTS_H

/* Turns the followed ports of this node's VIPs into its report about clients. */

#include "daemon/ports/port_list.h"
#include "wire/clients_report.h"

/* Fills `ret`, and renews the entries' copies of their counts. */
void port_counts_fill_report(const struct port_list *list, uint64_t now_ms, struct clients_report *ret);

#endif
