#ifndef VIPD_DAEMON_CHECKS_PORT_SURVEY_H
#define VIPD_DAEMON_CHECKS_PORT_SURVEY_H

/* Reads the packet fence's counts of clients, and passes them to the reports and the trials. It also puts the
 * VIPs whose server has stopped into this node's report (docs/design/serving.md). */

#include "daemon/checks/move_trials.h"
#include "daemon/own_report.h"

struct port_survey;

struct port_survey_deps
{
    const struct packet_fence *fence;
    struct own_report *own_report;
    struct client_reports *reports;
    struct move_trials *trials;
};

struct port_survey *port_survey_new(const struct context *context, const struct port_survey_deps *deps);
void port_survey_free(struct port_survey *survey);

/* Waits for a running survey. Call it before the packet fence is closed. */
void port_survey_close(struct port_survey *survey);

/* Starts a survey if one is due. A node without served ports makes none. */
void port_survey_poll(struct port_survey *survey);

#endif
