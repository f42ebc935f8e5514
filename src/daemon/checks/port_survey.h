#ifndef VIPD_DAEMON_CHECKS_PORT_SURVEY_H
#define VIPD_DAEMON_CHECKS_PORT_SURVEY_H

/* Judges by the packet fence's counts whether the server of a VIP has stopped, and puts such VIPs into this
 * node's report (docs/design/serving.md, "A server that refuses its clients"). */

#include "daemon/fence/packet_fence.h"
#include "daemon/own_report.h"

struct port_survey;

struct port_survey *port_survey_new(const struct context *context, const struct packet_fence *fence,
                                    struct own_report *own_report);
void port_survey_free(struct port_survey *survey);

/* Waits for a running survey. Call it before the packet fence is closed. */
void port_survey_close(struct port_survey *survey);

/* Starts a survey if clients have been refused since the last one, or if that one found a dead port. */
void port_survey_poll(struct port_survey *survey);

#endif
