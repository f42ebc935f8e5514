#ifndef VIPD_API_PROBLEMS_PROBLEM_H
#define VIPD_API_PROBLEMS_PROBLEM_H

/* A problem is one fault of one object. `status`, alerts and metrics all read the same list of them. See
 * docs/design/problems.md. */

#include "api/request/call.h"
#include "base/problem_cause.h"
#include "table/notify/alert.h"

/* The port of a VIP that a problem is about. */
struct problem_port
{
    uint16_t number; /* 0 if it is about none */
    bool is_udp;
};

struct problem
{
    enum problem_cause cause;
    enum alert_subject kind;
    int subject;        /* a slot, unless `kind` is ALERT_SUBJECT_NONE */
    int node;           /* a slot, or SLOT_NONE */
    int backend;        /* for PROBLEM_BACKEND_FAILING, an index into the service's backends */
    bool in_family[2];  /* for a service, whether its IPv4 and its IPv6 backends have the problem */
    int64_t since_ms;   /* the Unix time at which it began, or 0 if that is not known */
    const char *detail; /* a sentence that describes it, or NULL if the other members do */

    struct problem_port port; /* With one, the problem stands for all VIPs that fail this port on the node. */

    /* A fault is usually observed first, and confirmed when the table has it, or when its grace is over. */
    bool is_observed;  /* `status` lists it. */
    bool is_confirmed; /* It gets an alert, and is counted in the metric. */
    bool is_excused;   /* It is paused or a duplicate, so it is never confirmed, but keeps an open alert. */

    bool is_unserved; /* It is the reason why the VIP's clients are not served. A VIP has at most one such. */
    struct problem *next;
};

struct problem_list
{
    struct problem *first;
    struct problem *last;
};

#define FOR_PROBLEMS(problem, list)                                                                          \
    for (const struct problem *problem = (list)->first; (problem) != NULL; (problem) = (problem)->next)

/* Appends a copy of `problem`, in the call's arena. */
void api_append_problem(const struct api_call *call, struct problem_list *list,
                        const struct problem *problem);

/* Returns whether `status` lists the problem under that cause. */
static inline bool problem_is_observed_as(const struct problem *problem, enum problem_cause cause)
{
    return problem->cause == cause && problem->is_observed;
}

#endif
