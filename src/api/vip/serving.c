/* Describes the VIPs whose clients are not served. See serving.h. */

#include "api/vip/serving.h"

#include "api/problems/condition_text.h"
#include "api/problems/finding.h"
#include "api/request/object.h"
#include "api/vip/pause.h"
#include "api/vip/served.h"
#include "wire/value.h"

#define NAMED_VIPS_MAX 5

/* The VIPs of one problem. Only the first one is explained. */
struct vip_list
{
    uint32_t n;
    int first;
    int64_t since_ms;
    const char *names;
};

void api_put_serving(const struct api_call *call, struct value *row, int slot, bool is_held)
{
    const struct served served = api_judge_served(call, NULL, slot);
    struct condition fault;

    bool may_have_fault = served.state == SERVED_FAULTY || served.state == SERVED_PAUSED;
    if (is_held && may_have_fault && api_find_serving_fault(call, slot, &fault)) {
        value_fill(call->arena, row, "serving %d, serving_why %s", false,
                   api_describe_condition(call, &fault, VIEW_SERVING));
    } else {
        value_put_bool(call->arena, row, "serving", is_held);
    }
    if (served.state == SERVED_UNKNOWN) {
        value_put(call->arena, row, "served", value_nil(call->arena));
    } else {
        value_put_bool(call->arena, row, "served", served.state == SERVED_YES);
    }
    value_put_bool(call->arena, row, "outage", served.is_outage);
    api_put_pause(call, row, slot);
}

void api_put_outage_summary(const struct api_call *call, struct value *result)
{
    struct served_scan scan;
    uint32_t n_outages = 0;

    api_begin_served_scan(call, &scan);
    FOR_VIPS(slot, vip, call->table) {
        if (api_judge_served(call, &scan, slot).is_outage) {
            n_outages++;
        }
    }
    value_fill(call->arena, result, "outages %u, served_without_quorum %d", n_outages,
               api_are_all_vips_served_without_quorum(call));
    api_put_pause_summary(call, result);
}

static void add_vip(const struct api_call *call, struct vip_list *list, int slot, int64_t since_ms)
{
    const char *name = call->table->vips[slot].name;

    if (list->n == 0) {
        *list = (struct vip_list){.first = slot, .since_ms = since_ms, .names = name};
    } else if (list->n < NAMED_VIPS_MAX) {
        list->names = api_format(call, "%s, %s", list->names, name);
    } else if (list->n == NAMED_VIPS_MAX) {
        list->names = api_format(call, "%s, ...", list->names);
    }
    list->n++;
}

/* `state` continues "VIP web is ...", and `why` explains the first VIP. */
static void add_problem(const struct api_call *call, const struct vip_list *list, const char *state,
                        const char *why, struct finding finding)
{
    const char *name = call->table->vips[list->first].name;
    const char *since = api_format_since_time(call, list->since_ms);

    finding.is_derived = true;
    finding.vip = name;
    finding.since_ms = list->since_ms;
    if (list->n == 1) {
        api_add_finding(call, api_format(call, "VIP %s is %s%s: %s", name, state, since, why), &finding);
        return;
    }
    finding.effect = api_format(call, "%s%s: %s; for the others, run vipctl vip show VIP", name, since, why);
    api_add_finding(call, api_format(call, "%u VIPs are %s: %s", list->n, state, list->names), &finding);
}

static void add_problem_of_held_vips(const struct api_call *call, const struct vip_list *list)
{
    const struct vip *vip = &call->table->vips[list->first];
    struct condition fault = {.kind = CONDITION_UNITS_STARTING, .node = vip->owner, .vip = list->first};
    struct finding finding = {.cause = PROBLEM_VIP_NOT_SERVING};
    const char *why = "its checks, units or backends have not shown yet that it works again";

    if (api_find_serving_fault(call, list->first, &fault) ||
        core_units_are_starting(call->core, list->first)) {
        why = api_describe_condition(call, &fault, VIEW_SERVING);
        finding.command = api_format_condition_command(call, &fault);
    } else {
        finding.command = api_format(call, "vipctl explain vip %s", vip->name);
    }
    add_problem(call, list, "held, but not serving", why, finding);
}

static void add_problem_of_moving_vips(const struct api_call *call, const struct vip_list *list)
{
    const char *name = call->table->vips[list->first].name;
    char why[API_EXPLANATION_SIZE];

    (void)api_get_vip_state(call->view, list->first, why); /* Only the explanation is needed. */
    add_problem(call, list, "moving, and not served", why,
                (struct finding){.cause = PROBLEM_VIP_MOVE_OVERDUE,
                                 .command = api_format(call, "vipctl explain vip %s", name)});
}

void api_add_serving_findings(const struct api_call *call)
{
    struct vip_list held = {0};
    struct vip_list moving = {0};

    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (problem_is_observed_as(problem, PROBLEM_VIP_NOT_SERVING)) {
            add_vip(call, &held, problem->subject, problem->since_ms);
        } else if (problem_is_observed_as(problem, PROBLEM_VIP_MOVE_OVERDUE)) {
            add_vip(call, &moving, problem->subject, problem->since_ms);
        }
    }
    if (held.n > 0) {
        add_problem_of_held_vips(call, &held);
    }
    if (moving.n > 0) {
        add_problem_of_moving_vips(call, &moving);
    }
}
