/* Looks up the rows of problem_catalogue.h, and defines the kinds of alert that they name. */

#include "base/problem_cause.h"

#include "base/base.h"

/* clang-format off */
#define UNLISTED NULL

/* A silent cause is a note, or an outage, a lost quorum or an event reports it already. */
#define SILENT {ALERT_SOURCE_NONE}
#define WARNING(delay_s) {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_PROBLEM, delay_s}
#define NAMED(severity, name, begins, ends) {ALERT_SOURCE_PROBLEM, severity, name, 0, begins, ends}
#define OUTAGE(name, begins) \
    {ALERT_SOURCE_OUTAGE, SEVERITY_CRITICAL, name, 0, begins, "the outage of VIP {subject} has ended"}
#define NO_QUORUM {ALERT_SOURCE_NODE_ITSELF, SEVERITY_CRITICAL, "VipdNoQuorum", 10}
#define NODE_FAILED \
    {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_NODE_DOWN, 0, \
     "node {node} failed (heartbeat timeout)", "node {node} is back"}
/* clang-format on */

static const struct problem_cause_row CAUSES[] = {
#define X(name, ...) [name] = {__VA_ARGS__},
#include "base/problem_catalogue.h"
#undef X
};
static_assert(countof(CAUSES) == PROBLEM_CAUSES_N, "PROBLEM_OTHER is the last row");

const struct problem_cause_row *problem_cause_get_row(enum problem_cause cause)
{
    return &CAUSES[cause];
}

const char *problem_cause_to_string(enum problem_cause cause)
{
    return CAUSES[cause].word;
}

enum problem_cause problem_cause_from_string(const char *word)
{
    for (int i = 0; i < PROBLEM_CAUSES_N; i++) {
        if (streq(CAUSES[i].word, word)) {
            return (enum problem_cause)i;
        }
    }
    return PROBLEM_OTHER;
}
