#ifndef VIPD_API_STATUS_PORT_FINDINGS_H
#define VIPD_API_STATUS_PORT_FINDINGS_H

/* Reports on which nodes the ports of VIPs fail, or are unknown. Both functions need a quorum. */

#include "api/request/call.h"

/* Adds a problem for each port that fails on a node, however many VIPs have that port. */
void api_add_port_findings(const struct api_call *call);

/* Adds the notes of `doctor` on the ports that are unknown on some node, or confirms that all work. */
void api_add_unknown_port_notes(const struct api_call *call);

#endif
