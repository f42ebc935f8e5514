/* Warns of health checks whose result depends on where their own VIP is, or whose file is hidden. */

#include "api/vip/check_warnings.h"

#include "api/problems/finding.h"
#include "base/buffer.h"
#include "base/hidden_path.h"
#include "table/lookup.h"
#include "table/target.h"
#include "table/units.h"
#include "wire/value.h"

#define MESSAGE_SIZE 256

struct circular_check
{
    const struct vip *vip;
    char message[MESSAGE_SIZE];
    const char *advice;
};

/* Returns the VIP whose unit or address the check tests, or NULL. */
static const struct vip *find_tested_vip(const struct table *table, const struct check_spec *spec)
{
    struct target target;

    if (spec->kind == CHECK_UNIT) {
        FOR_FIRST(vip, table->vips, table->vips_end) {
            if (vip_is_there(vip) && units_list_contains(units_get_list(table, vip), spec->target)) {
                return vip;
            }
        }
        return NULL;
    }
    if (target_parse(spec->kind, spec->target, &target) != NULL || target.at.addr.family == 0) {
        return NULL;
    }
    int slot = table_vip_by_addr(table, &target.at.addr);
    return slot != SLOT_NONE && vip_is_there(&table->vips[slot]) ? &table->vips[slot] : NULL;
}

/* Returns whether the check in `slot` tests a VIP that requires it. If so, it fills in *ret. */
static bool describe_if_circular(const struct table *table, int slot, struct circular_check *ret)
{
    const struct check_spec *spec = &table->checks[slot].spec;

    if (spec->name[0] == '\0') {
        return false;
    }
    ret->vip = find_tested_vip(table, spec);
    if (ret->vip == NULL || !has_bit(table_checks_of(table, ret->vip), slot)) {
        return false;
    }
    const char *subject = "address, so every node tests the owner";
    ret->advice = "test localhost or {address} instead";
    if (spec->kind == CHECK_UNIT) {
        subject = "unit, which runs only on the owner";
        ret->advice = "do not require the check: a failure of the unit moves the VIP anyway";
    }
    text_format(ret->message, sizeof ret->message,
                "VIP %s may not fail over: check %s tests the VIP's own %s", ret->vip->name, spec->name,
                subject);
    return true;
}

struct value *api_warn_of_circular_checks(const struct table *table, struct value_arena *arena,
                                          struct value *warnings)
{
    struct circular_check found;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (describe_if_circular(table, slot, &found)) {
            value_say(arena, warnings, "%s; %s", found.message, found.advice);
        }
    }
    return warnings;
}

void api_add_circular_check_findings(const struct api_call *call)
{
    struct circular_check found;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (describe_if_circular(call->table, slot, &found)) {
            const struct finding finding = {.check = "checks",
                                            .cause = PROBLEM_CHECK_CIRCULAR,
                                            .vip = found.vip->name,
                                            .advice = found.advice};
            api_add_finding(call, api_format(call, "%s", found.message), &finding);
        }
    }
}

void api_warn_of_hidden_files(const struct table *table, struct value_arena *arena, uint64_t min_index,
                              struct value *warnings)
{
    FOR_ALL(check, table->checks) {
        if (check->spec.name[0] == '\0' || check->spec.kind != CHECK_FILE || check->changed < min_index) {
            continue;
        }
        const char *directory = hidden_path_find(check->spec.target);
        if (directory != NULL) {
            value_say(arena, warnings, "check %s: " HIDDEN_PATH_WARNING, check->spec.name, directory);
        }
    }
}
