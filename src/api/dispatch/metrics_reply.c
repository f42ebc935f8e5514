/* Builds the reply to "metrics". See metrics_reply.h. */

#include "api/dispatch/metrics_reply.h"

#include "api/cluster/metrics.h"
#include "api/notify/alert_list.h"
#include "api/notify/alert_rules.h"
#include "base/metric.h"
#include "wire/value.h"

static void add_problem_samples(const struct api_call *call, const struct alert_counts *counts,
                                enum problem_cause cause, struct value *samples)
{
    const struct alert_rule *rule = alert_rules_get(cause);

    if (rule->source == ALERT_SOURCE_NONE || rule->source == ALERT_SOURCE_NODE_ITSELF) {
        return;
    }
    for (enum severity severity = SEVERITY_WARNING; severity <= SEVERITY_CRITICAL; severity++) {
        uint64_t n_objects = counts->n[cause][severity];

        if (severity != rule->severity && n_objects == 0) {
            continue;
        }
        struct value *labels = value_row(call->arena, "cause %s, severity %s", problem_cause_to_string(cause),
                                         severity_text(severity));
        value_push(call->arena, samples, value_row(call->arena, "value %ju, labels %p", n_objects, labels));
    }
}

static struct value *make_problem_family(const struct api_call *call)
{
    const struct metric *metric = metric_get(METRIC_PROBLEMS);
    struct value *samples = value_array(call->arena);
    struct alert_counts counts;

    alert_list_count(call, &counts);
    for (enum problem_cause cause = 0; cause < PROBLEM_CAUSES_N; cause++) {
        add_problem_samples(call, &counts, cause, samples);
    }
    return value_row(call->arena, "name %s, type %s, help %s, samples %p", metric->name, metric->type,
                     metric->help, samples);
}

struct value *api_show_metrics(const struct api_call *call)
{
    struct value *families = api_list_metric_families(call);

    /* Only the leader has the reports of all nodes, and its table may be stale without a quorum. */
    if (call->daemon->metrics != NULL && core_is_leader(call->core) && api_has_quorum(call->view)) {
        value_push(call->arena, families, make_problem_family(call));
    }
    return value_row(call->arena, "families %p", families);
}
