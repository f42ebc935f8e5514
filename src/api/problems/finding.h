#ifndef VIPD_API_PROBLEMS_FINDING_H
#define VIPD_API_PROBLEMS_FINDING_H

/* Collects findings, the results of the diagnostics behind `vipctl doctor`. A finding is either a problem or
 * a confirmation that something is in order. Functions that add findings need `call->findings` to be set. */

#include "api/problems/problem.h"

/* The categories of findings, in the order of output. */
enum finding_category
{
    CATEGORY_SERVING,
    CATEGORY_FOUNDING,
    CATEGORY_ADDRESS,
    CATEGORY_INTERFACES,
    CATEGORY_QUORUM,
    CATEGORY_LEADER,
    CATEGORY_NODE,
    CATEGORY_LINKS,
    CATEGORY_BGP,
    CATEGORY_DISK,
    CATEGORY_ROOM,
    CATEGORY_CLOCK,
    CATEGORY_FOREIGN,
    CATEGORY_CHECKS,
    CATEGORY_READINESS,
    CATEGORY_DRAIN,
    CATEGORY_MAINTENANCE,
    CATEGORY_ROUTES,
    CATEGORY_REACHED,
    CATEGORY_HELD,
    CATEGORY_UP_TO_DATE,
    CATEGORY_VERSIONS,
    CATEGORY_SERVICES,
    CATEGORY_NOTIFICATIONS,
    CATEGORY_TIMING,
    CATEGORY_HOOKS,
    CATEGORY_CONNECTIONS,
    CATEGORY_KEY,
    CATEGORY_FENCE,
    CATEGORY_ARBITER,
};
/* This category, the later ones and unknown ones share the last list. */
#define CATEGORY_FIRST_UNORDERED CATEGORY_NOTIFICATIONS
#define FINDING_CATEGORIES_N (CATEGORY_FIRST_UNORDERED + 1)

/* The details of one finding. Members that are NULL or 0 are left out of the finding's row. */
struct finding
{
    const char *check; /* the category, if the cause has none or another node has reported the finding */
    enum problem_cause cause; /* must be set for a problem */
    bool ok;                  /* false for a problem */
    const char *node;         /* the name of the affected node */
    const char *vip;          /* the name of the affected VIP */
    struct problem_port port; /* the affected port of that VIP */
    bool is_on_holder;        /* The port fails on the node that owns the VIP. */
    bool is_paused;           /* All its VIPs are paused, so it gets no new alert. */
    int64_t since_ms;         /* Unix time at which the problem began */
    const char *effect;       /* the problem's consequence */
    const char *command;      /* a command line that the user can copy */
    const char *advice;       /* what the user should do; the default is `command` */
    bool is_derived;          /* It only describes problems that `findings->objects` has. */
};

/* A finding in a list. Its strings are in the call's arena. */
struct listed_finding
{
    struct finding details;
    const char *message;
    bool is_duplicate; /* Another problem of the list reports the same fault. */
    struct listed_finding *next;
};

struct finding_list
{
    struct listed_finding *first;
    struct listed_finding *last;
};

/* The findings that have been collected so far. */
struct findings
{
    struct problem_list objects; /* the result of api_detect_object_problems(), which findings group */
    struct finding_list lists[2][FINDING_CATEGORIES_N]; /* by `ok` and category */
};

/*
 * Adds a diagnostic result to call->findings. `message` begins with what is affected, such as a node or a
 * VIP, and has no full stop.
 */
void api_add_finding(const struct api_call *call, const char *message, const struct finding *finding);

/*
 * Adds a problem to call->findings. It has a printf-formatted message and `advice`,
 * and no other details.
 */
void api_add_problem(const struct api_call *call, enum problem_cause cause, const char *advice,
                     const char *format, ...) PRINTF(4, 5);

/* Adds a finding with a formatted message which confirms that the category is in order. */
void api_add_ok_finding(const struct api_call *call, enum finding_category category, const char *format, ...)
    PRINTF(3, 4);

/* Returns the first problem in the category, or NULL if the category has no problem. */
struct listed_finding *api_get_first_problem(const struct api_call *call, enum finding_category category);

/*
 * Confirms that a category is in order, for each category that has no finding yet and has an `ok_message` in
 * CATEGORIES.
 */
void api_add_default_ok_findings(const struct api_call *call);

/* Removes the confirmations from call->findings if `ok` is true, and otherwise the problems. Returns them as
 * one list, ordered by category, or NULL if there are none. */
struct listed_finding *api_take_findings(const struct api_call *call, bool ok);

/* Appends a row for each finding of the list to the array `rows`. */
void api_append_finding_rows(const struct api_call *call, const struct listed_finding *list,
                             struct value *rows);

/* Returns the names of the nodes in the bit set `nodes` as a string like "a, b and 3 more". The list is cut
 * after `max` names, unless that would leave out only one. */
const char *api_join_node_names(const struct api_call *call, uint64_t nodes, unsigned max);

/* Works like api_join_node_names(), but returns a string like "a, b or c". */
const char *api_join_alternative_nodes(const struct api_call *call, uint64_t nodes, unsigned max);

/* Returns a string like " since 08:04:50", with the date unless it is today's. Returns "" if the Unix time
 * `since_ms` is not positive. */
const char *api_format_since_time(const struct api_call *call, int64_t since_ms);

#endif
