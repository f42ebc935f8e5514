#ifndef VIPD_API_NOTIFY_ALERT_LIST_H
#define VIPD_API_NOTIFY_ALERT_LIST_H

/* Lists the alerts that the cluster's present problems call for. Only the leader can make that list. */

#include "api/request/call.h"
#include "base/buffer.h"
#include "base/problem_cause.h"
#include "table/notify/alert.h"

/* One more alert stands for the outages of all further VIPs. */
#define ALERT_OUTAGES_MAX 48

struct present_alert
{
    struct alert alert;
    uint32_t delay_ms; /* The problem must last this long before it is announced. */
    bool is_outage;    /* The alert is an outage, or the cause of one. */
    bool is_paused;    /* The alert is open, and a pause excuses its problem. */
};

struct alert_list
{
    bool is_outage_undecided; /* A VIP is not served, and it is too early to call that an outage. */
    uint32_t n;
    struct present_alert items[ALERTS_MAX];
};

/* Fills `ret` with the present alerts. If there are too many, it leaves out warnings that are not stored. */
void alert_list_collect(const struct api_call *call, struct alert_list *ret);

/* The number of objects that have each problem, by cause and severity. */
struct alert_counts
{
    uint32_t n[PROBLEM_CAUSES_N][SEVERITY_CRITICAL + 1];
};

/* Counts the problems from which alert_list_collect() makes alerts. The result depends neither on the
 * receivers nor on the capacity of the list. */
void alert_list_count(const struct api_call *call, struct alert_counts *ret);

/* Appends a template of struct alert_rule to `out`, with the alert's labels filled in. */
void alert_write_text(const struct alert *alert, const char *template, struct buffer *out);

#endif
