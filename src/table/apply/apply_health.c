/* Health checks come, change and go; what nodes say of them. One that runs something else than before is not known
 * anywhere, until the nodes have looked at what it says now; where only what is made of it was changed, they have. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/format.h"
#include "table/lookup.h"
#include "table/target.h"

/* What nodes that read format 1 only let a check look at: every node has to apply the same. */
static bool is_ascii(const char *text)
{
    while (*text != '\0' && (unsigned char)*text < 0x80) {
        text++;
    }
    return *text == '\0';
}

bool apply_validate_check(const struct apply *apply, const void *spec)
{
    const struct check_spec *wanted = spec;
    struct target target;

    if (!check_name(apply, "check", wanted->name) || !check_manager(apply, wanted->managed_by)) {
        return false;
    }
    const char *wrong = check_spec_validate_options(wanted);
    if (wrong != NULL) {
        return refuse(apply, OUTCOME_INVALID, "check: %s", wrong);
    }
    if (strnlen(wanted->target, CHECK_TARGET_SIZE) == CHECK_TARGET_SIZE ||
        target_parse(wanted->kind, wanted->target, &target) != NULL) {
        return refuse(apply, OUTCOME_INVALID, "check: the target to test is missing");
    }
    if (apply->table->format < UTF8_TARGETS_FORMAT && !is_ascii(wanted->target)) {
        return refuse(apply, OUTCOME_INVALID, "check: non-ASCII characters need data format 2: upgrade every node first");
    }
    if (apply->table->format < check_spec_get_min_format(wanted)) {
        return refuse(apply, OUTCOME_INVALID, "check: this setting needs data format %u: upgrade every node first", check_spec_get_min_format(wanted));
    }
    return true;
}

static void changed(const struct apply *apply, enum history_kind kind, const char *name)
{
    lookup_checks(apply->table);
    apply->table->checks_index = apply->index;
    apply_add_simple_history_event(apply, kind, name);
}

bool apply_store_check(const struct apply *apply, int slot, const void *spec)
{
    const struct check_spec *wanted = spec;
    struct check *check = &apply->table->checks[slot];

    if (check->changed != 0 && check_spec_equal(&check->spec, wanted)) {
        return false;
    }
    bool known = check->changed != 0 && check_spec_runs_same(&check->spec, wanted);
    const struct check before = *check;
    memset(check, 0, sizeof *check);
    if (known) {
        check->passing = before.passing;
        check->failing = before.failing;
        check->recovered = before.recovered;
    }
    if (wanted->role) {
        check->alarm = before.alarm;
        check->bar = before.bar;
        check->seen_passing = before.seen_passing;
        check->replicas = before.replicas & check->failing;
        check->unknown = before.unknown & check->failing;
        check->bar.known_replicas = known ? before.bar.known_replicas : 0;
    }
    check->is_unproven = apply->table->format >= UNPROVEN_CHECKS_FORMAT && (!known || before.is_unproven);
    check_spec_assign(&check->spec, wanted);
    check->changed = apply->index;
    changed(apply, HISTORY_CHECK_SET, check->spec.name);
    return true;
}

const char *apply_find_user_of_check(const struct table *table, int check)
{
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip_is_there(vip) && has_bit(vip->settings.checks, check)) {
            return vip->name;
        }
    }
    FOR_FIRST(group, table->groups, GROUPS_MAX) {
        if (group->name[0] != '\0' && has_bit(group->checks, check)) {
            return group->name;
        }
    }
    return NULL;
}

void apply_remove_check(const struct apply *apply, int slot)
{
    char name[NAME_SIZE];

    memcpy(name, apply->table->checks[slot].spec.name, sizeof name);
    FOR_FIRST(vip, apply->table->vips, apply->table->vips_end) { /* those that are deleted */
        vip->settings.checks &= ~(1ull << slot);
    }
    memset(&apply->table->checks[slot], 0, sizeof apply->table->checks[slot]);
    changed(apply, HISTORY_CHECK_DELETE, name);
}

/* Brings one node's verdict on one check into the table; whether that changed anything. */
static bool judge(const struct apply *apply, int slot, int node)
{
    const struct command *command = apply->command;
    struct check *check = &apply->table->checks[slot];
    uint64_t bit = 1ull << node;
    bool passes = command->health.passing >> slot & 1, fails = command->health.failing >> slot & 1;
    bool passed = (check->passing & bit) != 0, failed = (check->failing & bit) != 0;

    if (check->spec.name[0] == '\0' || (passes && fails) || (passes == passed && fails == failed)) {
        return false;
    }
    check->passing = passes ? check->passing | bit : check->passing & ~bit;
    check->failing = fails ? check->failing | bit : check->failing & ~bit;
    check->is_unproven &= !passes;
    if (check->spec.role) { /* Failing it is normal, so only a change of the role is an event. */
        if ((passed && fails) || (failed && passes)) {
            apply_add_history_event(apply, fails ? HISTORY_ROLE_LOST : HISTORY_ROLE_GAINED, REASON_HEALTH, SLOT_NONE, node, check->spec.name);
        }
    } else if (fails || failed) { /* not for the first pass: a start is no news */
        apply_add_history_event(apply, fails ? HISTORY_CHECK_FAILS : HISTORY_CHECK_PASSES, REASON_HEALTH, SLOT_NONE, node,
                      check->spec.name);
    }
    return true;
}

/* Stores how a node fails a role check. Returns whether that has changed. */
static bool record_role_answer(const struct apply *apply, int slot, int node)
{
    struct check *check = &apply->table->checks[slot];
    uint64_t bit = UINT64_C(1) << node;
    uint64_t failing = check->failing & bit;
    uint64_t replica = has_bit(apply->command->health.replicas, slot) ? failing : 0;
    uint64_t unknown = has_bit(apply->command->health.unknown, slot) ? failing & ~replica : 0;

    if ((check->replicas & bit) == replica && (check->unknown & bit) == unknown) {
        return false;
    }
    check->replicas = (check->replicas & ~bit) | replica;
    check->is_unproven &= replica == 0; /* Only a program that reaches its database can say that. */
    check->unknown = (check->unknown & ~bit) | unknown;
    return true;
}

/* Stores whether a node fails a check only because of its hold-down. Returns whether that has changed. */
static bool record_recovery(const struct apply *apply, int slot, int node)
{
    struct check *check = &apply->table->checks[slot];
    uint64_t bit = UINT64_C(1) << node;
    uint64_t recovered = has_bit(apply->command->health.recovered, slot) ? check->failing & bit : 0;

    if ((check->recovered & bit) == recovered) {
        return false;
    }
    check->recovered = (check->recovered & ~bit) | recovered;
    return true;
}

void apply_health(const struct apply *apply)
{
    int node = apply->command->health.node;
    bool any = false;

    if (!check_node_id(apply, node, apply->command->health.id)) {
        return;
    }
    if (RULE(L0) && apply->command->health.checks != apply->table->checks_index) {
        refuse(apply, OUTCOME_STALE, "the checks were changed in the meantime");
        return;
    }
    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        any |= judge(apply, slot, node);
        any |= record_recovery(apply, slot, node);
    }
    FOR_BITS(slot, apply->table->roles) {
        any |= record_role_answer(apply, slot, node);
    }
    if (any) {
        apply_mark_table_changed(apply);
    }
}
