#ifndef VIPD_BASE_METRIC_H
#define VIPD_BASE_METRIC_H

/* Declares the metrics of `vipctl metrics`. A released metric keeps its name, type and labels. The numbers of
 * the enum are never stored or sent. */

enum metric_id
{
#define X(name, ...) name,
#include "base/metric_catalogue.h"
#undef X
    METRICS_N
};

struct metric
{
    const char *name;   /* without the prefix "vipd_" */
    const char *type;   /* "gauge", "counter" or "histogram" */
    const char *labels; /* the names of the labels, separated by commas */
    const char *help;
};

/* Returns the static description of a metric. */
const struct metric *metric_get(enum metric_id id);

/* Returns the metric with this name, or NULL if this version does not know it. */
const struct metric *metric_find(const char *name);

#endif
