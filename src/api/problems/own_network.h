#ifndef VIPD_API_PROBLEMS_OWN_NETWORK_H
#define VIPD_API_PROBLEMS_OWN_NETWORK_H

/* Diagnoses this node's addresses, rules and interfaces. */

#include "api/request/call.h"

/*
 * Adds problems for IP addresses and rules on the host that interfere with vipd, and for load-balancing
 * services that cannot run.
 */
void api_diagnose_host_network(const struct api_call *call);

/* Adds problems for interfaces that cannot carry VIPs. */
void api_diagnose_interfaces(const struct api_call *call);

/* Adds a note if a switch seems to limit ARP. */
void api_diagnose_arp_limit(const struct api_call *call);

#endif
