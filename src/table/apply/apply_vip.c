/* VIPs come, change and go. An address is unique over all VIPs, tombstones included; a name over those that are not
 * deleted. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/compact_spec.h"
#include "table/detail.h"
#include "table/vip/first_probe.h"
#include "table/format.h"
#include "table/lookup.h"
#include "table/role_bar.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

/* ------------------------------------------------------------------ attributes */

static void set_text(char *to, size_t size, const char *from)
{
    size_t len = strnlen(from, size - 1);

    memset(to, 0, size);
    memcpy(to, from, len);
}

/* A VIP has no outage before it is added or enabled. */
static void begin_record_of_outages(const struct apply *apply, struct vip *vip)
{
    if (apply->table->format >= OUTAGE_MEMBERS_FORMAT) {
        vip->held_ms = apply->command->at_ms;
    }
}

/* Brings the attributes named in `set` into `vip`, which is not in the table yet, name and what lies apart aside. The group comes
 * last, because it may be made. */
static void assign(const struct apply *apply, struct vip *vip, const struct vip_spec *spec, uint32_t set)
{
    const struct vip_settings *settings = &spec->settings;

    if ((set & VIP_SET_DEV) != 0) {
        apply_forget_refusal(vip, strncmp(vip->settings.dev, settings->dev, DEV_SIZE) == 0 ? 0 : UINT64_MAX);
    }
    if ((set & VIP_SET_ATTACH) != 0 && strncmp(vip->settings.attach, settings->attach, HOOK_PROGRAM_SIZE) != 0) {
        apply_forget_refusal(vip, UINT64_MAX);
    }
    if ((set & VIP_SET_UNIT) != 0) {
        apply_forget_refusal(vip, UINT64_MAX);
    }
    if ((set & VIP_SET_PINNED) != 0) {
        vip->is_pin_forced = apply->command->is_forced && settings->pinned != SLOT_NONE && apply->table->format >= READINESS_FORMAT;
        apply_forget_refusal(vip, settings->pinned == SLOT_NONE ? 0 : 1ull << settings->pinned); /* it shall try again */
        if (settings->pinned != SLOT_NONE && role_bar_lift(apply->table, vip, settings->pinned)) {
            apply_mark_table_changed(apply);
        }
    }
    if ((set & VIP_SET_ENABLED) != 0 && !vip->settings.enabled) {
        begin_record_of_outages(apply, vip);
    }
    first_probe_record_change(vip, settings, set);
    vip_settings_assign(&vip->settings, settings, set);
    if ((set & VIP_SET_GROUP) != 0) {
        vip->group = (int16_t)apply_group_named(apply, spec->group);
    }
    if ((set & VIP_SET_LEN) != 0) {
        vip->address.len = spec->address.len;
    }
}

/* Brings into the table what it keeps apart from a VIP, where `set` names it; whether that is another than before. */
static bool set_apart(struct table *table, int slot, const struct vip_spec *spec, uint32_t set)
{
    bool changed = table_set_vip_strings(table, slot, &spec->texts, set);

    if ((set & VIP_SET_HOOKS) == 0 || hooks_equal(table_vip_hooks(table, slot), spec->hooks)) {
        return changed;
    }
    table_set_vip_hooks(table, slot, spec->hooks);
    return true;
}

/* The same as assign() with the name, all of it judged; false with the outcome set. */
static bool set_attributes(const struct apply *apply, struct vip *vip, int slot, const struct vip_spec *spec,
                           uint32_t set)
{
    if (!check_vip_attributes(apply, spec, set)) {
        return false;
    }
    if ((set & VIP_SET_APART) != 0 && !check_vip_apart(apply, spec, slot)) {
        return false;
    }
    if ((set & VIP_SET_NAME) != 0 && !check_vip_name(apply, vip, slot, spec->name)) {
        return false;
    }
    if ((set & VIP_SET_UNIT) != 0 && !units_validate_for_vip(apply, slot, spec->texts.unit)) {
        return false;
    }
    if (!check_vip_vmac(apply, vip, slot, spec, set)) {
        return false;
    }
    if (!check_vip_zone(apply, &vip->address.addr, &vip->settings, &spec->settings, set)) {
        return false;
    }
    if ((set & VIP_SET_PORTS) != 0 && spec->texts.ports[0] != '\0' && addr_zone(&vip->address.addr) != 0) {
        return refuse(apply, OUTCOME_INVALID, "the ports of a link-local VIP cannot be closed");
    }
    assign(apply, vip, spec, set);
    return apply->outcome->code == OUTCOME_DONE;
}

/* ------------------------------------------------------------------ add */

static int free_slot(const struct table *table)
{
    int slot = 0;

    if (table->n_vips == table->vips_end) {
        return table->vips_end < VIPS_MAX ? table->vips_end : SLOT_NONE;
    }
    while (table->vips[slot].used) {
        slot++;
    }
    return slot;
}

static void insert(struct table *table, int slot, const struct vip *vip)
{
    table->vips[slot] = *vip;
    table->n_vips++;
    if (slot >= table->vips_end) {
        table->vips_end = slot + 1;
    }
    lookup_add_addr(table, slot);
    lookup_add_name(table, slot);
}

static void forget(struct table *table, int slot)
{
    if (!table->vips[slot].deleted) {
        lookup_remove_name(table, slot);
    }
    lookup_remove_addr(table, slot);
    memset(&table->vips[slot], 0, sizeof table->vips[slot]);
    table_set_vip_hooks(table, slot, (struct hook[HOOK_POINTS_N]){0});
    (void)table_set_vip_strings(table, slot, &(struct vip_texts){.route = ""}, UINT32_MAX);
    table->n_vips--;
    while (table->vips_end > 0 && !table->vips[table->vips_end - 1].used) {
        table->vips_end--;
    }
}

static void replace(struct table *table, int slot, const struct vip *vip)
{
    lookup_remove_name(table, slot);
    table->vips[slot] = *vip;
    lookup_add_name(table, slot);
}

/* A VIP that nobody owns yet, without attributes. */
static struct vip new_vip(const struct apply *apply, const struct vip_spec *spec)
{
    struct vip vip;

    memset(&vip, 0, sizeof vip);
    vip.used = true;
    vip.address = spec->address;
    vip.settings = vip_settings_default();
    vip.group = vip.owner = vip.prev = SLOT_NONE;
    vip.moved = apply->index;
    vip.moved_ms = apply->command->at_ms;
    vip.reason = REASON_NEW;
    begin_record_of_outages(apply, &vip);
    vip.first_probe = first_probe_guards_new_vips(apply->table, apply->command) ? FIRST_PROBE_PENDING : FIRST_PROBE_UNGUARDED;
    return vip;
}

static bool add(const struct apply *apply, const struct vip_spec *spec)
{
    int slot = free_slot(apply->table);

    if (slot == SLOT_NONE) {
        return refuse(apply, OUTCOME_LIMIT, "a cluster can have at most 16384 VIPs");
    }
    struct vip vip = new_vip(apply, spec);
    if (!check_vip_address(apply, &spec->address)) {
        return false;
    }
    if (!set_attributes(apply, &vip, slot, spec, UINT32_MAX)) {
        return false;
    }
    insert(apply->table, slot, &vip);
    (void)set_apart(apply->table, slot, spec, UINT32_MAX);
    return true;
}

/* All or none: the VIPs of a batch that fails are those whose last move is this entry. */
void apply_vip_take_back(const struct apply *apply)
{
    for (int slot = apply->table->vips_end - 1; slot >= 0; slot--) {
        if (apply->table->vips[slot].used && apply->table->vips[slot].moved == apply->index) {
            forget(apply->table, slot);
        }
    }
    apply_groups_forget(apply);
}

void apply_vip_add(const struct apply *apply)
{
    const struct command *command = apply->command;
    uint32_t n_owners = command->vip_add.planned == apply->table->changed ? command->vip_add.n_owners : 0;
    struct change_scope scope = {0};
    uint32_t n = 0;

    for (; n < command->vip_add.n_vips; n++) {
        if (!add(apply, &command->vip_add.vips[n])) {
            apply_vip_take_back(apply);
            return;
        }
    }
    if (!apply_validate_group_count(apply, &(struct apply_command){0})) {
        apply_vip_take_back(apply);
        return;
    }
    FOR_FIRST(vip, command->vip_add.vips, n) {
        int slot = table_vip_by_addr(apply->table, &vip->address.addr);

        kind_change_record_addition(apply, &apply->table->vips[slot]);
        apply_add_simple_history_event(apply, HISTORY_VIP_ADD, apply->table->vips[slot].name);
        apply_add_to_scope(apply, &scope, OBJECT_VIP, slot);
    }
    for (uint32_t i = 0; i < n && i < n_owners; i++) {
        struct move move = {.to = (int8_t)(command->vip_add.owners[i] - 1), .moved = apply->index, .reason = REASON_NEW};

        move.vip = (uint16_t)table_vip_by_addr(apply->table, &command->vip_add.vips[i].address.addr);
        (void)apply_moves(apply, &move, 1);
    }
    if (n > 0) {
        apply_mark_scope_changed(apply, &scope);
    }
}

/* ------------------------------------------------------------------ set */

/* What lies apart aside. */
static bool same_attributes(const struct vip *a, const struct vip *b)
{
    return streq(a->name, b->name) && a->address.len == b->address.len && a->group == b->group &&
           vip_settings_find_differences(&a->settings, &b->settings) == 0;
}

/* A group has one pin: the last one that was given. All of it tries that node again. */
static void pin_group(const struct apply *apply, int slot, int node)
{
    struct table *table = apply->table;

    if (table->vips[slot].group == SLOT_NONE) {
        return;
    }
    for (int i = 0; i < table->vips_end; i++) {
        struct vip *vip = &table->vips[i];
        uint64_t failed = vip_fails_at(vip);
        int8_t pinned = vip->settings.pinned;
        if (i == slot || !vip->used || vip->group != table->vips[slot].group) {
            continue;
        }
        if (table->format >= GROUP_RETRY_FORMAT && node != SLOT_NONE) {
            apply_forget_refusal(vip, 1ull << node);
        }
        vip->settings.pinned = SLOT_NONE;
        vip->is_pin_forced = false;
        if (pinned != SLOT_NONE || failed != vip_fails_at(vip)) {
            apply_mark_table_changed(apply);
        }
    }
}

/* The attributes of `set` that get another value than the table has. */
static uint32_t differing(const struct table *table, int slot, const struct vip *vip, const struct vip_spec *spec, uint32_t set)
{
    const struct vip *old = &table->vips[slot];
    const struct vip_texts texts = table_get_vip_strings(table, slot);

    return set & (vip_settings_find_differences(&old->settings, &vip->settings) | vip_texts_find_differences(&texts, &spec->texts) |
                  (!streq(old->name, vip->name) ? VIP_SET_NAME : 0) | (old->group != vip->group ? VIP_SET_GROUP : 0) |
                  (hooks_equal(table_vip_hooks(table, slot), spec->hooks) ? 0 : VIP_SET_HOOKS));
}

void apply_vip_set(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct table *table = apply->table;
    int slot = command->vip_set.vip;

    if (slot >= VIPS_MAX || !vip_is_there(&table->vips[slot]) ||
        !streq(table->vips[slot].name, command->vip_set.name)) {
        refuse(apply, OUTCOME_STALE, "VIP %s was deleted or renamed in the meantime", command->vip_set.name);
        return;
    }
    struct change_scope scope = {0};
    apply_add_to_scope(apply, &scope, OBJECT_VIP, slot);
    struct vip vip = table->vips[slot];
    if (!set_attributes(apply, &vip, slot, &command->vip_set.spec, command->vip_set.set & ~(uint32_t)VIP_SET_LEN)) {
        return;
    }
    struct vip_item item = {.slot = (uint16_t)slot, .set = command->vip_set.set};
    TEXT_COPY(item.spec.group, command->vip_set.spec.group);
    if (!apply_validate_group_count(apply, &(struct apply_command){.vips = &item, .n_vips = 1})) {
        return;
    }
    if ((command->vip_set.set & VIP_SET_PINNED) != 0) {
        pin_group(apply, slot, command->vip_set.spec.settings.pinned);
    }
    if (first_probe_release(&table->vips[slot], command)) {
        vip.first_probe = table->vips[slot].first_probe;
        apply_mark_table_changed(apply);
    }
    uint32_t told = table->format >= CHANGED_ATTRIBUTES_FORMAT ? differing(table, slot, &vip, &command->vip_set.spec, command->vip_set.set) : command->vip_set.set;
    bool changed = set_apart(table, slot, &command->vip_set.spec, command->vip_set.set);
    if ((command->vip_set.set & VIP_SET_UNIT) != 0 && table->vips[slot].refused != vip.refused) {
        table->vips[slot].refused = vip.refused; /* Giving the same units again forgets where they have failed. */
        apply_mark_table_changed(apply);
    }
    if ((command->vip_set.set & VIP_SET_STATELESS) != 0) {
        kind_change_record_attribute(apply, &vip, table->vips[slot].settings.stateless);
        table->vips[slot].kind_change = vip.kind_change; /* --force may change only this. */
    }
    if (same_attributes(&table->vips[slot], &vip) && !changed) {
        return;
    }
    char was[NAME_SIZE];
    int8_t pinned = table->vips[slot].settings.pinned;
    memcpy(was, table->vips[slot].name, sizeof was);
    replace(table, slot, &vip);
    if ((command->vip_set.set & VIP_SET_GROUP) != 0) {
        apply_groups_forget(apply);
    }
    apply_record_vip_attribute_change(apply, REASON_MANUAL, &vip, was, told);
    if ((told & VIP_SET_PINNED) != 0 && table->format >= HISTORY_DETAILS_FORMAT) { /* from where to where; earlier formats do not tell it */
        struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
        entry->from = pinned;
        entry->to = vip.settings.pinned;
    }
    if (vip_set_select_configuration(command->vip_set.set) != 0) {
        apply_add_to_scope(apply, &scope, OBJECT_VIP, slot);
        apply_mark_scope_changed(apply, &scope);
    } else {
        apply_mark_table_changed(apply);
    }
}

/* ------------------------------------------------------------------ items of a document */

bool apply_vip_insert(const struct apply *apply, const struct vip_item *item)
{
    const struct vip_spec spec = vip_spec_expand(&item->spec);
    struct vip vip = new_vip(apply, &spec);

    if (!check_vip_address(apply, &item->spec.address)) {
        return false; /* another item has it, too */
    }
    assign(apply, &vip, &spec, item->set & ~(uint32_t)(VIP_SET_APART | VIP_SET_NAME));
    set_text(vip.name, sizeof vip.name, item->spec.name);
    insert(apply->table, item->slot, &vip);
    (void)set_apart(apply->table, item->slot, &spec, item->set);
    return true;
}

bool apply_vip_change(const struct apply *apply, const struct vip_item *item)
{
    const struct vip_spec spec = vip_spec_expand(&item->spec);
    struct table *table = apply->table;
    struct vip vip = table->vips[item->slot];

    assign(apply, &vip, &spec, item->set);
    if ((item->set & VIP_SET_NAME) != 0) {
        set_text(vip.name, sizeof vip.name, item->spec.name);
    }
    bool changed = set_apart(table, item->slot, &spec, item->set);
    if (same_attributes(&table->vips[item->slot], &vip) && !changed) {
        return false;
    }
    replace(table, item->slot, &vip);
    return true;
}

/* ------------------------------------------------------------------ delete and purge */

static bool is_current(const struct table *table, const struct move *at, bool deleted)
{
    if (at->vip >= VIPS_MAX) {
        return false;
    }
    const struct vip *vip = &table->vips[at->vip];
    return vip->used && vip->deleted == deleted &&
           (vip->moved == at->moved || !RULE(L0));
}

/* It is released with the hooks that it has now, its group's too, whatever becomes of that. */
void apply_vip_take_hooks(const struct apply *apply, int slot)
{
    struct hook hooks[HOOK_POINTS_N] = {0};

    for (int point = 0; point < HOOK_POINTS_N; point++) {
        const struct hook *hook = table_hook(apply->table, &apply->table->vips[slot], (enum hook_point)point);

        if (hook != NULL) {
            hooks[point] = *hook;
        }
    }
    table_set_vip_hooks(apply->table, slot, hooks);
}

/* Deleting is a move to nobody. An owner that the VIP has becomes the one to wait for; that the one before it is
 * settled is the leader's duty (L3). A VIP without owner keeps whom it waits for: the address must not be given away
 * before. */
void apply_vip_remove(const struct apply *apply, int slot)
{
    struct vip *vip = &apply->table->vips[slot];
    int8_t prev = vip->prev;
    int8_t from = vip->owner;

    kind_change_record_deletion(apply, vip);
    apply_vip_take_hooks(apply, slot);
    lookup_remove_name(apply->table, slot);
    apply_set_vip_owner(apply, vip, SLOT_NONE, REASON_DELETED);
    if (from == SLOT_NONE) {
        vip->prev = prev;
    }
    vip->prev = RULE(DELETE) ? vip->prev : SLOT_NONE;
    vip->deleted = true;
    apply_add_history_event(apply, HISTORY_VIP_DELETE, REASON_DELETED, from, SLOT_NONE, vip->name);
}

bool apply_vip_current(const struct apply *apply, const struct move *at)
{
    return is_current(apply->table, at, false);
}

void apply_vip_delete(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct change_scope scope = {0};
    uint32_t done = 0;

    FOR_FIRST(vip, command->vip_del.vips, command->vip_del.n_vips) {
        if (!apply_validate_vip_has_no_service(apply, vip->vip)) {
            return;
        }
    }
    for (uint32_t i = 0; i < command->vip_del.n_vips; i++) {
        struct move at = command->vip_del.vips[i];

        if (at.vip < VIPS_MAX && at.moved == 0) {
            at.moved = apply->table->vips[at.vip].moved;
        }
        if (is_current(apply->table, &at, false)) {
            apply_add_to_scope(apply, &scope, OBJECT_VIP, at.vip);
            apply_vip_remove(apply, at.vip);
            done++;
        }
    }
    if (done == 0) {
        refuse(apply, OUTCOME_STALE, "the VIP was moved or deleted in the meantime");
    } else {
        apply_mark_scope_changed(apply, &scope);
    }
}

static void forget_apart(struct vip *vip, const uint64_t *purged)
{
    uint8_t kept = 0;

    for (int i = 0; i < vip->settings.n_apart; i++) {
        uint16_t other = vip->settings.apart[i];

        if ((purged[other / 64] >> other % 64 & 1) == 0) {
            vip->settings.apart[kept++] = other;
        }
    }
    memset(&vip->settings.apart[kept], 0, (APART_MAX - kept) * sizeof vip->settings.apart[0]);
    vip->settings.n_apart = kept;
}

void apply_vip_purge(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct table *table = apply->table;
    uint64_t purged[VIPS_MAX / 64] = {0};
    uint32_t done = 0;

    FOR_FIRST(at, command->vip_del.vips, command->vip_del.n_vips) {
        if (is_current(table, at, true)) {
            purged[at->vip / 64] |= 1ull << at->vip % 64;
            forget(table, at->vip);
            done++;
        }
    }
    if (done == 0) {
        refuse(apply, OUTCOME_STALE, "no such deleted VIP");
        return;
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip->used) {
            forget_apart(vip, purged);
        }
    }
    apply_groups_forget(apply);
    apply_mark_table_changed(apply);
}
