/* Looks up the rows of metric_catalogue.h. */

#include "base/metric.h"

#include <assert.h>

#include "base/base.h"

static const struct metric METRICS[] = {
#define X(name, ...) [name] = {__VA_ARGS__},
#include "base/metric_catalogue.h"
#undef X
};

const struct metric *metric_get(enum metric_id id)
{
    assert(id < METRICS_N);
    return &METRICS[id];
}

const struct metric *metric_find(const char *name)
{
    FOR_ALL(metric, METRICS) {
        if (streq(metric->name, name)) {
            return metric;
        }
    }
    return NULL;
}
