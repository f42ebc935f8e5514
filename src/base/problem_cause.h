#ifndef VIPD_BASE_PROBLEM_CAUSE_H
#define VIPD_BASE_PROBLEM_CAUSE_H

/* The stable codes in the key `cause` of findings and of BGP sessions. Scripts rely on them. */

#include <stdint.h>

#include "base/severity.h"

enum problem_cause
{
#define X(name, ...) name,
#include "base/problem_catalogue.h"
#undef X
};
#define PROBLEM_CAUSES_N (PROBLEM_OTHER + 1)

/* The alert for the causes that have no name of their own. It has the label `cause`. */
#define ALERT_NAME_PROBLEM "VipdProblem"
#define ALERT_NAME_NODE_DOWN "VipdNodeDown"
#define ALERT_NAME_VIP_DOWN "VipdVipDown"

enum alert_source
{
    ALERT_SOURCE_MISSING = 0, /* The cause has no row, which is a bug. */
    ALERT_SOURCE_NONE,        /* The cause is silent. */
    ALERT_SOURCE_PROBLEM,     /* Each problem is an alert. */
    ALERT_SOURCE_OUTAGE,      /* Each VIP that has an outage has an alert. */
    ALERT_SOURCE_NODE_ITSELF, /* No leader can report the cause, so a node without a quorum does. */
};

struct alert_rule
{
    enum alert_source source;
    enum severity severity;
    const char *name;
    uint32_t delay_s; /* The problem must last this long. */
    /* These templates have the placeholders {node}, {subject} and {backend}. Without `begins`, the summary is
     * the problem's detail. */
    const char *begins;
    const char *ends;
};

struct problem_cause_row
{
    const char *word;
    const char *category; /* the key `check` of its findings, or NULL if `status` does not list the cause */
    struct alert_rule alert;
};

const struct problem_cause_row *problem_cause_get_row(enum problem_cause cause);

/* Returns the word for `cause` in JSON, for example "node-down". */
const char *problem_cause_to_string(enum problem_cause cause);

/* Returns the cause whose word is `word`, or PROBLEM_OTHER. */
enum problem_cause problem_cause_from_string(const char *word);

#endif
