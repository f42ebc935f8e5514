/* Hooks as this node has run them, for `vip show` and `doctor`. */

#include "api/problems/hook.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "base/buffer.h"
#include "wire/value.h"

#define PROGRAMS_MAX 32 /* that `doctor` looks at */

/* {node, hooks: {"after-take": {at_ms, took_ms, failed, detail}}} */
struct value *api_list_local_hook_runs(const struct api_call *call)
{
    const struct api_hooks *hooks = call->daemon->hooks;
    int slot = api_resolve_vip(call, api_get_string_arg(call, "name"));
    struct value *runs = value_map(call->arena);

    if (slot == SLOT_NONE) {
        return NULL;
    }
    for (int i = 0; i < HOOK_RUNS_N; i++) {
        struct api_hook last;
        if (hooks == NULL || hooks->last == NULL || !hooks->last(hooks->ud, slot, (enum hook_point)i, &last)) {
            continue;
        }
        value_put(call->arena, runs, hook_point_text((enum hook_point)i),
                  value_row(call->arena, "at_ms %jd, took_ms %u, failed %d, detail %s", last.at_ms, last.took_ms, last.failed,
                            last.detail[0] != '\0' ? last.detail : NULL));
    }
    return value_row(call->arena, "node %s, hooks %p", call->daemon->node, runs);
}

/* ------------------------------------------------------------------------------------------------------------ doctor */

struct seen
{
    const char *programs[PROGRAMS_MAX];
    unsigned n, unfit;
    uint32_t vips, failed;
    int vip; /* one that failed, ... */
    enum hook_point point;
    struct api_hook last;
};

static void look_at_program(const struct api_call *call,  struct seen *seen,
                            const char *program)
{
    const struct api_hooks *hooks = call->daemon->hooks;
    char why[192];

    for (unsigned i = 0; i < seen->n; i++) {
        if (streq(seen->programs[i], program)) {
            return;
        }
    }
    if (seen->n == PROGRAMS_MAX) {
        return;
    }
    seen->programs[seen->n++] = program;
    if (!hooks->fit(hooks->ud, program, why, sizeof why)) {
        seen->unfit++;
        api_add_problem(call, PROBLEM_HOOK_FAILING, "install the program in hooks-dir on every node; it must be owned by root and writable only by root",
                        "hook program %s cannot be run here: %s", program, why);
    }
}

static bool may_hold(const struct table *table, int node, const struct vip *vip)
{
    return vip_is_there(vip) && node != SLOT_NONE && !table->nodes[node].witness &&
           (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node));
}

/* Returns false for a VIP that certainly has no hook and no provider program. Each node checks all VIPs once a second, so this test is cheap. */
static bool may_have_programs(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];

    return bitset_test(table->hooked, slot) || vip->group != SLOT_NONE || vip_is_attached(vip);
}

/* Empty: none is run then. */
static const char *program_of(const struct table *table, const struct vip *vip, enum hook_point point)
{
    if (point >= HOOK_POINTS_N) {
        return vip->settings.attach;
    }
    const struct hook *hook = table_hook(table, vip, point);
    return hook != NULL ? hook->program : "";
}

/* Returns whether a failed run still matters. That of a provider's program does only on the VIP's owner, and on a node that the VIP avoids. */
static bool is_failure_current(const struct api_call *call, const struct vip *vip, enum hook_point point)
{
    int self = table_node_by_id(call->table, call->daemon->id);

    if (point < HOOK_POINTS_N || vip->owner == self) {
        return true;
    }
    return point == HOOK_ATTACH && has_bit(vip->refused, self);
}

static void look_at_vip(const struct api_call *call,  struct seen *seen, int slot)
{
    const struct api_hooks *hooks = call->daemon->hooks;
    bool any = false;

    for (int i = 0; i < HOOK_RUNS_N; i++) {
        const char *program = program_of(call->table, &call->table->vips[slot], (enum hook_point)i);
        struct api_hook last;
        if (program[0] == '\0') {
            continue;
        }
        any = true;
        look_at_program(call, seen, program);
        if (hooks->last(hooks->ud, slot, (enum hook_point)i, &last) && last.failed && is_failure_current(call, &call->table->vips[slot], (enum hook_point)i)) {
            seen->failed++;
            if (last.at_ms >= seen->last.at_ms) {
                seen->vip = slot;
                seen->point = (enum hook_point)i;
                seen->last = last;
            }
        }
    }
    seen->vips += any;
}

void api_add_hook_findings(const struct api_call *call)
{
    const struct api_hooks *hooks = call->daemon->hooks;
    const struct table *table = call->table;
    int self = table_node_by_id(table, call->daemon->id);
    struct seen seen = { .n = 0 };

    if (hooks == NULL || hooks->last == NULL) {
        return;
    }
    if (hooks->exposed_secret != NULL) {
        api_add_problem(call, PROBLEM_SECRET_EXPOSED,
                        api_format(call, "chown vipd %s; chmod 600 %s; then replace the secret", hooks->exposed_secret, hooks->exposed_secret),
                        "%s contains a token or password, and is readable by users who are not cluster administrators", hooks->exposed_secret);
    }
    for (int slot = 0; slot < table->vips_end; slot++) {
        if (may_have_programs(table, slot) && may_hold(table, self, &table->vips[slot])) {
            look_at_vip(call, &seen, slot);
        }
    }
    if (seen.failed > 0) {
        const char *vip = table->vips[seen.vip].name;
        api_add_problem(call, PROBLEM_HOOK_FAILING,
                        api_format(call, "%s; for details, run vipctl vip show %s on node %s", seen.point < HOOK_POINTS_N ? "the failure did not stop the move" : "vipd retries the program", vip,
                                   call->daemon->node),
                        "%u hook%s failed on this node; the latest was %s of VIP %s: %s", seen.failed, plural(seen.failed), hook_point_text(seen.point), vip,
                        seen.last.detail[0] != '\0' ? seen.last.detail : "its output is no longer available");
    }
    if (hooks->dropped_lately) {
        api_add_problem(call, PROBLEM_HOOK_FAILING, "make the hooks faster, or use hooks on fewer VIPs",
                        "some hooks were skipped in the last ten minutes, because too many were queued (%ju skipped since vipd started)", hooks->dropped);
    }
    if (seen.vips > 0 && seen.failed == 0 && seen.unfit == 0 && !hooks->dropped_lately) {
        api_add_ok_finding(call, CATEGORY_HOOKS, "the hooks of %u VIP%s can be run here", seen.vips, plural(seen.vips));
    }
}
