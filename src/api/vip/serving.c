/* Describes the VIPs that are held, but not serving. See serving.h. */

#include "api/vip/serving.h"

#include "api/events/notice_events.h"
#include "api/problems/condition_text.h"
#include "api/problems/finding.h"
#include "api/request/object.h"
#include "table/serving.h"
#include "wire/value.h"

#define NAMED_VIPS_MAX 5

struct diagnosis
{
    const char *why;     /* NULL if the VIP has no fault */
    const char *command; /* shows the details */
};

/* The table has no fault of starting units. Yet their check may fail, or an earlier outage may still last. */
static bool is_down_while_starting(const struct api_call *call, int slot)
{
    if (core_starting_units_fail_check(call->core, slot)) {
        return true;
    }
    return call->table->vips[slot].unserved_since_ms != 0 && core_units_are_starting(call->core, slot);
}

static struct diagnosis diagnose_held_vip(const struct api_call *call, int slot)
{
    struct condition condition = {
        .kind = CONDITION_UNITS_STARTING, .node = call->table->vips[slot].owner, .vip = slot};

    if (!serving_find_condition(call->table, slot, &condition) && !is_down_while_starting(call, slot)) {
        return (struct diagnosis){.why = NULL};
    }
    return (struct diagnosis){.why = api_describe_condition(call, &condition, VIEW_SERVING),
                              .command = api_format_condition_command(call, &condition)};
}

void api_put_serving(const struct api_call *call, struct value *row, int slot, bool is_held)
{
    if (!is_held) {
        value_put_bool(call->arena, row, "serving", false);
        return;
    }
    const char *why = diagnose_held_vip(call, slot).why;
    value_fill(call->arena, row, "serving %d, serving_why %s?", why == NULL, why);
}

static bool is_held_and_selected(const struct api_call *call, int slot)
{
    const struct receiver *receiver = call->findings->receiver;
    char why[API_EXPLANATION_SIZE];

    if (receiver != NULL && !notice_filter_matches_vip(call->table, receiver, slot)) {
        return false;
    }
    return api_get_vip_state(call->view, slot, why) == VIP_HELD;
}

/* Adds the problem of `n_vips` VIPs. Only the fault of the first one is explained. */
static void add_problem(const struct api_call *call, int first, uint32_t n_vips, const char *names)
{
    const struct vip *vip = &call->table->vips[first];
    const struct diagnosis diagnosis = diagnose_held_vip(call, first);
    const char *since = api_format_since_time(call, vip->unserved_since_ms);
    struct finding finding = {.check = "serving",
                              .cause = PROBLEM_VIP_NOT_SERVING,
                              .vip = vip->name,
                              .since_ms = vip->unserved_since_ms,
                              .command = diagnosis.command};
    const char *message;

    if (n_vips == 1) {
        message = api_format(call, "VIP %s is held, but not serving%s: %s", names, since, diagnosis.why);
    } else {
        message = api_format(call, "%u VIPs are held, but not serving: %s%s", n_vips, names,
                             n_vips > NAMED_VIPS_MAX ? ", ..." : "");
        finding.effect = api_format(call, "%s%s: %s; for the others, run vipctl vip show VIP", vip->name,
                                    since, diagnosis.why);
    }
    api_add_finding(call, message, &finding);
}

void api_add_serving_finding(const struct api_call *call)
{
    uint64_t faulty[VIPS_MAX / 64];
    const char *names = "";
    int first = SLOT_NONE;
    uint32_t n_vips = 0;

    serving_find_faulty_vips(call->table, faulty);
    FOR_VIPS(slot, vip, call->table) {
        bool is_down = bitset_test(faulty, slot) || is_down_while_starting(call, slot);

        if (!is_down || !is_held_and_selected(call, slot)) {
            continue;
        }
        if (n_vips == 0) {
            first = slot;
            names = vip->name;
        } else if (n_vips < NAMED_VIPS_MAX) {
            names = api_format(call, "%s, %s", names, vip->name);
        }
        n_vips++;
    }
    if (n_vips > 0) {
        add_problem(call, first, n_vips, names);
    }
}
