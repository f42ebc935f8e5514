#ifndef VIPD_API_STATUS_SUMMARY_H
#define VIPD_API_STATUS_SUMMARY_H

/* Says in two lines what is down, and what to type. `vipctl status` and the web page begin with them. */

#include "api/problems/finding.h"

/* The strings are in the call's arena. */
struct summary
{
    const char *text;    /* clauses such as "VIP db is down; node c is down", or NULL */
    const char *advice;  /* sentences that lead to the command if there is one, or NULL */
    const char *command; /* a command line that the user can copy, or NULL */
};

/* Summarises `problems`, which is the result of api_list_problems(). Without problems, the summary is empty.
 */
struct summary api_summarise_problems(const struct api_call *call, const struct listed_finding *problems);

#endif
