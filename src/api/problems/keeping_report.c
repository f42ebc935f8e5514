/* Describes what a move does to the connections of stateless VIPs; see keeping_report.h. */

#include "api/problems/keeping_report.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "table/vip/keeping.h"
#include "table/vip/stateless.h"
#include "wire/value.h"

#define NAMED_VIPS_MAX 4 /* A finding only counts the further VIPs that have the same reason. */
/* Only the move shows what the servers and their clients need. */
#define CONDITION_TEXT "if they can work here without the VIP (the log tells if they cannot)"

struct limited_vips
{
    int n;
    const char *names;
};

static bool is_concerned(const struct table *table, const struct vip *vip)
{
    return stateless_applies_to_vip(table, vip) && vip->settings.enabled;
}

/* Returns what would prevent the surveyed node from keeping the VIP's connections if it moved now. */
static enum keeping_limit predict_limit(const struct table *table, const struct keeping_survey *survey,
                                        uint64_t nodes_with_lost_routes, const struct vip *vip)
{
    enum keeping_limit limit = keeping_find_limit(table, survey, vip);

    if (limit != KEEPING_POSSIBLE) {
        return limit;
    }
    return keeping_find_temporary_limit(table, nodes_with_lost_routes, survey->node, vip);
}

void api_put_vip_keeping(const struct api_call *call, const struct vip *vip, struct value *row)
{
    struct keeping_survey survey;

    if (!is_concerned(call->table, vip) || vip->owner == SLOT_NONE) {
        return;
    }
    keeping_survey_groups(call->table, vip->owner, &survey);
    uint64_t lost_routes = keeping_find_nodes_with_lost_routes(call->table, call->view->wall_ms);
    const char *why = keeping_describe_limit(predict_limit(call->table, &survey, lost_routes, vip));
    value_put_bool(call->arena, row, "keeps_connections", why == NULL);
    if (why != NULL) {
        value_put_string(call->arena, row, "keeps_connections_why", why);
    }
}

static void add_note(const struct api_call *call, const char *message, const char *advice)
{
    api_add_finding(call, message,
                    &(struct finding){.cause = PROBLEM_KEEPING_UNSUPPORTED, .ok = true, .advice = advice});
}

static void record_vip(const struct api_call *call, struct limited_vips *vips, const struct vip *vip)
{
    vips->n++;
    if (vips->n == 1) {
        vips->names = vip->name;
    } else if (vips->n <= NAMED_VIPS_MAX) {
        vips->names = api_format(call, "%s, %s", vips->names, vip->name);
    }
}

static const char *format_names(const struct api_call *call, const struct limited_vips *vips)
{
    if (vips->n <= NAMED_VIPS_MAX) {
        return vips->names;
    }
    return api_format(call, "%s and %d more", vips->names, vips->n - NAMED_VIPS_MAX);
}

/* Reports on the VIPs whose connections the table allows this node to keep. */
static void diagnose_unlimited_vips(const struct api_call *call, const struct limited_vips *vips,
                                    const struct limited_vips *taking_routes)
{
    const char *names = format_names(call, vips);

    if (!streq(call->daemon->fence, "kernel")) {
        add_note(call,
                 api_format(call,
                            "this node has no eBPF packet fence, so open connections are reset when a "
                            "stateless VIP moves to it or from it: %s",
                            names),
                 "to keep them, let this node use the eBPF packet fence");
        return;
    }
    if (taking_routes->n == 0) {
        api_add_ok_finding(call, CATEGORY_CONNECTIONS,
                           "open connections outlive a move of %s " CONDITION_TEXT, names);
        return;
    }
    api_add_ok_finding(call, CATEGORY_CONNECTIONS,
                       "open connections outlive a move of %s " CONDITION_TEXT
                       ", and unless routes leave this node too, with %s",
                       names, format_names(call, taking_routes));
}

void api_diagnose_keeping(const struct api_call *call)
{
    const struct table *table = call->table;
    int self = table_node_by_id(table, call->daemon->id);
    struct limited_vips by_limit[KEEPING_LIMITS_N] = {{0}};
    struct limited_vips taking_routes = {0};
    struct keeping_survey survey;

    if (self == SLOT_NONE || table->nodes[self].witness || !stateless_is_used(table)) {
        return;
    }
    keeping_survey_groups(table, self, &survey);
    uint64_t lost_routes = keeping_find_nodes_with_lost_routes(table, call->view->wall_ms);
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, self)) {
            continue;
        }
        if (is_concerned(table, vip)) {
            record_vip(call, &by_limit[predict_limit(table, &survey, lost_routes, vip)], vip);
        }
        if (vip->owner == self && keeping_vip_takes_routes(table, self, vip)) {
            record_vip(call, &taking_routes, vip);
        }
    }
    if (by_limit[KEEPING_POSSIBLE].n > 0) {
        diagnose_unlimited_vips(call, &by_limit[KEEPING_POSSIBLE], &taking_routes);
    }
    for (int limit = KEEPING_POSSIBLE + 1; limit < KEEPING_LIMITS_N; limit++) {
        if (by_limit[limit].n == 0) {
            continue;
        }
        add_note(call,
                 api_format(call, "a move of %s from this node keeps no open connections, because %s",
                            format_names(call, &by_limit[limit]),
                            keeping_describe_limit((enum keeping_limit)limit)),
                 "clients must reconnect after a move; see docs/configure/connections.md");
    }
}
