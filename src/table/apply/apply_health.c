/* Health checks come, change and go; what nodes say of them. One that runs something else than before is not known
 * anywhere, until the nodes have looked at what it says now; where only what is made of it was changed, they have. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/lookup.h"
#include "table/target.h"

/* Slot of the check of that name, SLOT_NONE, or the outcome set: it is another one than was decided on (L0). */
static int find(const struct apply *apply)
{
    const char *name = apply->command->check.spec.name;
    int slot = table_check_by_name(apply->table, name);
    uint64_t changed = slot == SLOT_NONE ? 0 : apply->table->checks[slot].changed;

    if (RULE(L0) && changed != apply->command->check.changed) {
        refuse(apply, OUTCOME_STALE, "check %s was changed in the meantime", name);
    }
    return slot;
}

/* What nodes that read format 1 only let a check look at: every node has to apply the same. */
static bool is_ascii(const char *text)
{
    while (*text != '\0' && (unsigned char)*text < 0x80) {
        text++;
    }
    return *text == '\0';
}

bool apply_check_may(const struct apply *apply, const struct check_spec *spec)
{
    struct target target;
    const char *wrong = check_spec_validate_options(spec);

    if (wrong != NULL) {
        return refuse(apply, OUTCOME_INVALID, "check: %s", wrong);
    }
    if (strnlen(spec->target, CHECK_TARGET_SIZE) == CHECK_TARGET_SIZE ||
        target_parse(spec->kind, spec->target, &target) != NULL) {
        return refuse(apply, OUTCOME_INVALID, "check: the target to test is missing");
    }
    if (apply->table->format < 2 && !is_ascii(spec->target)) {
        return refuse(apply, OUTCOME_INVALID, "check: non-ASCII characters need data format 2: upgrade every node first");
    }
    if (apply->table->format < check_spec_get_min_format(spec)) {
        return refuse(apply, OUTCOME_INVALID, "check: this setting needs data format %u: upgrade every node first", check_spec_get_min_format(spec));
    }
    return true;
}

static void changed(const struct apply *apply, enum history_kind kind, const char *name)
{
    lookup_checks(apply->table);
    apply->table->checks_index = apply->index;
    apply_add_simple_history_event(apply, kind, name);
    apply_mark_new_revision(apply);
}

void apply_check_put(const struct apply *apply, int slot, const struct check_spec *spec)
{
    struct check *check = &apply->table->checks[slot];

    if (check->changed != 0 && check_spec_equal(&check->spec, spec)) {
        return;
    }
    bool known = check->changed != 0 && check_spec_runs_same(&check->spec, spec);
    uint64_t passing = known ? check->passing : 0, failing = known ? check->failing : 0;
    enum alarm alarm = spec->role ? check->alarm : ALARM_OFF;
    memset(check, 0, sizeof *check);
    check->alarm = alarm;
    check->passing = passing;
    check->failing = failing;
    check_spec_assign(&check->spec, spec);
    check->changed = apply->index;
    changed(apply, HISTORY_CHECK_SET, check->spec.name);
}

void apply_check_set(const struct apply *apply)
{
    const struct check_spec *spec = &apply->command->check.spec;

    if (!check_name(apply, "check", spec->name) || !apply_check_may(apply, spec)) {
        return;
    }
    int slot = find(apply);
    if (apply->outcome->code != OUTCOME_DONE) {
        return;
    }
    if (slot == SLOT_NONE) {
        slot = SLOT_FREE(apply->table->checks);
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_LIMIT, "cannot add check %s: a cluster can have at most 64 checks", spec->name);
        return;
    }
    apply_check_put(apply, slot, spec);
}

/* What requires the check, or NULL. */
static const char *user_of(const struct table *table, int check)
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

void apply_check_remove(const struct apply *apply, int slot)
{
    char name[NAME_SIZE];

    memcpy(name, apply->table->checks[slot].spec.name, sizeof name);
    FOR_FIRST(vip, apply->table->vips, apply->table->vips_end) { /* those that are deleted */
        vip->settings.checks &= ~(1ull << slot);
    }
    memset(&apply->table->checks[slot], 0, sizeof apply->table->checks[slot]);
    changed(apply, HISTORY_CHECK_DELETE, name);
}

void apply_check_delete(const struct apply *apply)
{
    const char *name = apply->command->check.spec.name, *user;
    int slot = find(apply);

    if (apply->outcome->code != OUTCOME_DONE) {
        return;
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no check %s", name);
        return;
    }
    user = user_of(apply->table, slot);
    if (user != NULL) {
        detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_STILL_IN_USE, "the check is required by %s", user);
        return;
    }
    apply_check_remove(apply, slot);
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
    }
    if (any) {
        apply_mark_table_changed(apply);
    }
}
