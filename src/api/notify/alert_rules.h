#ifndef VIPD_API_NOTIFY_ALERT_RULES_H
#define VIPD_API_NOTIFY_ALERT_RULES_H

/* Says for each cause of a problem whether, when and how notifications report it. */

#include "base/problem_cause.h"

static inline const struct alert_rule *alert_rules_get(enum problem_cause cause)
{
    return &problem_cause_get_row(cause)->alert;
}

#endif
