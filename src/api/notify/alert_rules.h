#ifndef VIPD_API_NOTIFY_ALERT_RULES_H
#define VIPD_API_NOTIFY_ALERT_RULES_H

/* Says for each cause of a problem whether, when and how notifications report it. */

#include "base/problem_cause.h"
#include "table/receiver.h"

/* The alert for the causes that have no name of their own. It has the label `cause`. */
#define ALERT_NAME_PROBLEM "VipdProblem"
#define ALERT_NAME_NODE_DOWN "VipdNodeDown"
#define ALERT_NAME_VIP_DOWN "VipdVipDown"
#define ALERT_NAME_CONFLICT "VipdAddressConflict"

enum alert_source
{
    ALERT_SOURCE_MISSING = 0, /* The cause has no row, which is a bug. */
    ALERT_SOURCE_NONE,        /* The cause is silent. */
    ALERT_SOURCE_PROBLEM,     /* Each problem is an alert. */
    ALERT_SOURCE_OUTAGE,      /* Each VIP that has an outage has an alert. */
    ALERT_SOURCE_NODE_ITSELF, /* No leader can report the cause (daemon/notify/quorum_alert.h). */
};

struct alert_rule
{
    enum alert_source source;
    enum severity severity;
    const char *name;
    uint32_t delay_s; /* The problem must last this long. */
    bool is_basic;    /* The alert is also sent with `alarms: basic`. */
    /* These templates have the placeholders {node}, {subject} and {backend}. Without `begins`, the summary is
     * the finding's text. */
    const char *begins;
    const char *ends;
};

const struct alert_rule *alert_rules_get(enum problem_cause cause);

#endif
