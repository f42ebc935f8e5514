/* What a document changes.
 *
 * VIPs are told apart by their addresses. Each gets the slot that it has, or a free one, before any refers to another; then
 * what differs becomes an item of the command. */

#include <stdlib.h>
#include <string.h>

#include "document/cluster_read_private.h"

#include "table/compact_spec.h"
#include "table/vip/vip_texts.h"
#include "table/vip/vmac.h"

/* ------------------------------------------------------------------ slots */

static int compare_addresses(const void *a, const void *b, void *vips)
{
    const struct wanted_vip *of = vips;
    uint16_t i = *(const uint16_t *)a, k = *(const uint16_t *)b;
    int order = addr_compare(&of[i].item.spec.address.addr, &of[k].item.spec.address.addr);

    if (order != 0) {
        return order;
    }
    return of[i].at->line - of[k].at->line;
}

static int check_addresses(struct cluster_reader *reader)
{
    struct cluster_document *into = reader->into;
    uint16_t order[VIPS_MAX];

    for (uint32_t i = 0; i < into->n_vips; i++) {
        order[i] = (uint16_t)i;
    }
    qsort_r(order, into->n_vips, sizeof order[0], compare_addresses, into->vips);
    for (uint32_t i = 1, first = 0; i < into->n_vips; i++) {
        struct wanted_vip *a = &into->vips[order[first]], *b = &into->vips[order[i]];

        if (a->item.spec.address.addr.family == 0 || !addr_equal(&a->item.spec.address.addr, &b->item.spec.address.addr)) {
            first = i;
            continue;
        }
        int err = config_refuse(&reader->config, cluster_place(b->at, "address"),
            "%s is also the address of VIP '%s' in line %d: expected a different address",
            ADDR_TEXT(&b->item.spec.address.addr), a->at->key->text, a->at->key->line);
        if (config_defer_error(&reader->config, err) != 0) {
            return err;
        }
        b->item.spec.address = (struct prefix){0};
        b->item.spec.settings.vmac = 0;
    }
    return 0;
}

/* A virtual MAC address is one VIP's. There are few of them: 255 of each family, but for those on different interfaces. */
static int check_vmac(struct cluster_reader *reader, const struct wanted_vip *vip)
{
    const struct compact_vip_spec *a = &vip->item.spec;
    char text[VMAC_TEXT_SIZE];

    if (a->settings.vmac == 0) {
        return 0;
    }
    if (vmac_get_router_id(&a->address.addr, a->settings.vmac) == 0) {
        return config_refuse(&reader->config, cluster_place(vip->at, "vmac"),
            "the address ends in 0, which is not a valid virtual router ID: expected an ID from 1 to %d", VMAC_MAX);
    }
    FOR_FIRST(earlier, reader->into->vips, vip - reader->into->vips) {
        const struct compact_vip_spec *b = &earlier->item.spec;

        if (vmac_addresses_conflict(&a->address.addr, &a->settings, &b->address.addr, &b->settings)) {
            return config_refuse(&reader->config, cluster_place(vip->at, "vmac"),
                "%s is also the virtual MAC address of VIP '%s': expected a different virtual router ID, from 1 to %d",
                vmac_format(&a->address.addr, a->settings.vmac, text), b->name, VMAC_MAX);
        }
    }
    return 0;
}

/* A document replaces all VIPs except the managed ones, so it must not use what identifies one of those. */
static int check_managed_vips(struct cluster_reader *reader, const struct wanted_vip *vip)
{
    const struct table *table = reader->table;
    const struct compact_vip_spec *spec = &vip->item.spec;
    int slot = table_vip_by_addr(table, &spec->address.addr);

    if (object_is_managed(table, OBJECT_VIP, slot)) {
        int err = config_refuse(&reader->config, cluster_place(vip->at, "address"), "%s is the address of a managed VIP: expected a different address",
                                ADDR_TEXT(&spec->address.addr));
        return cluster_hint_at_manager(reader, ERROR_ADDRESS_IN_USE, err, OBJECT_VIP, slot);
    }
    int err = cluster_refuse_managed_name(reader, OBJECT_VIP, vip->at, spec->name);
    if (err != 0 || spec->settings.vmac == 0) {
        return err;
    }
    FOR_USED_VIPS(other_slot, other, table) {
        if (vmac_addresses_conflict(&spec->address.addr, &spec->settings, &other->address.addr, &other->settings) &&
            object_is_managed(table, OBJECT_VIP, other_slot)) {
            err = config_refuse(&reader->config, cluster_place(vip->at, "vmac"),
                                "a managed VIP has the same virtual MAC address: expected a different virtual router ID");
            return cluster_hint_at_manager(reader, ERROR_ADDRESS_IN_USE, err, OBJECT_VIP, other_slot);
        }
    }
    return 0;
}

static int settle_slots(struct cluster_reader *reader)
{
    const struct table *table = reader->table;
    int next = 0;

    for (uint32_t i = 0; i < reader->into->n_vips; i++) {
        struct wanted_vip *vip = &reader->into->vips[i];
        int slot = table_vip_by_addr(table, &vip->item.spec.address.addr);

        int err = table->managed_index != 0 ? check_managed_vips(reader, vip) : 0;
        if (err != 0) {
            return err;
        }
        if (slot != SLOT_NONE && table->vips[slot].deleted) {
            reader->retry = true;
            return cluster_hint(reader, ERROR_ADDRESS_IN_USE,
                config_refuse(&reader->config, cluster_place(vip->at, "address"), "%s is still being released by a VIP that was deleted",
                    ADDR_TEXT(&vip->item.spec.address.addr)), "try again in a moment");
        }
        if (slot == SLOT_NONE) {
            while (next < VIPS_MAX && table->vips[next].used) {
                next++;
            }
            if (next == VIPS_MAX) {
                return cluster_hint(reader, ERROR_LIMIT_REACHED,
                    config_refuse(&reader->config, vip->at->key, "a cluster can have at most %d VIPs, including those that are to be deleted or are still being released", VIPS_MAX),
                    "to replace VIPs, first apply the document without the new ones, with --prune --wait");
            }
            slot = next;
            next++;
        }
        vip->item.slot = (uint16_t)slot;
        reader->into->by_slot[vip->item.slot] = (uint16_t)i;
    }
    return 0;
}

/* ------------------------------------------------------------------ references */

/* Where groups are listed, a group that is not is a mistyped one. */
static int check_group(struct cluster_reader *reader, const struct wanted_vip *vip)
{
    const struct cluster_document *into = reader->into;
    const char *names[GROUPS_MAX];

    if (!into->has_groups || vip->item.spec.group[0] == '\0') {
        return 0;
    }
    for (int i = 0; i < into->n_groups; i++) {
        names[i] = into->groups[i].group.name;
        if (streq(names[i], vip->item.spec.group)) {
            return 0;
        }
    }
    return config_refuse_word(&reader->config, cluster_place(vip->at, "group"), "listed under 'groups'", names, into->n_groups);
}

/* ------------------------------------------------------------------ what changes */

static bool same_group(const struct group *a, const struct group *b)
{
    struct vip_spec x = {.settings.n_prefers = a->n_prefers}, y = {.settings.n_prefers = b->n_prefers};

    memcpy(x.settings.prefers, a->prefers, sizeof x.settings.prefers);
    memcpy(y.settings.prefers, b->prefers, sizeof y.settings.prefers);
    return (cluster_differ(&x, &y) & VIP_SET_PREFERS) == 0 && a->checks == b->checks && a->failback == b->failback &&
           hooks_equal(a->hooks, b->hooks);
}

static void changed_nodes(struct cluster_reader *reader)
{
    struct cluster_document *into = reader->into;

    if (!into->has_nodes) {
        return;
    }
    for (int node = 0; node < NODES_MAX; node++) {
        const struct node *at = &reader->table->nodes[node];

        if (at->used && at->capacity != into->capacities[node]) {
            into->changed_nodes[into->changes.n_nodes++] =
                (struct node_item){.node = (int8_t)node, .id = at->id, .capacity = into->capacities[node]};
        }
    }
}

/* Writes the error message that the VIP or group `name` still requires a check. Returns a negative errno. */
static int reject_deletion_of_check(struct cluster_reader *reader, int check, const char *what, const char *name)
{
    return config_refuse(&reader->config, cluster_place(document_root(reader->config.document), "checks"),
                         "check '%s' is not listed under 'checks', so it would be deleted, but %s '%s' requires it: expected it to be listed here",
                         reader->table->checks[check].spec.name, what, name);
}

/* Refuses to delete a check that something requires which the document does not settle; 0: nothing does. */
int cluster_refuse_required_check(struct cluster_reader *reader, int check)
{
    const struct table *table = reader->table;

    FOR_VIPS(slot, vip, table) {
        if (!has_bit(vip->settings.checks, check)) {
            continue;
        }
        if (object_is_managed(table, OBJECT_VIP, slot)) {
            return cluster_hint_at_manager(reader, ERROR_STILL_IN_USE, reject_deletion_of_check(reader, check, "VIP", vip->name), OBJECT_VIP, slot);
        }
        if (!reader->into->has_vips) {
            return cluster_hint(reader, ERROR_STILL_IN_USE, reject_deletion_of_check(reader, check, "VIP", vip->name),
                                "to stop requiring the check, use vipctl vip set %s --require, or the document's 'vips' section", vip->name);
        }
    }
    if (!reader->into->has_groups) {
        FOR_FIRST(group, table->groups, GROUPS_MAX) {
            if (group->name[0] != '\0' && has_bit(group->checks, check)) {
                int err = reject_deletion_of_check(reader, check, "group", group->name);

                return cluster_hint(reader, ERROR_STILL_IN_USE, err, "to change the checks that group %s requires, use the document's 'groups' section", group->name);
            }
        }
    }
    return 0;
}

static void changed_groups(struct cluster_reader *reader)
{
    struct cluster_document *into = reader->into;
    const struct table *table = reader->table;

    FOR_FIRST(group, into->groups, into->n_groups) {
        static const struct group none;
        int slot = table_group_by_name(table, group->group.name);

        if (!same_group(slot == SLOT_NONE ? &none : &table->groups[slot], &group->group)) {
            into->changed_groups[into->changes.n_groups++] = group->group;
        }
    }
    if (!into->has_groups) {
        return;
    }
    for (int slot = 0; slot < GROUPS_MAX; slot++) {
        bool listed = !group_says(&table->groups[slot]);

        for (int i = 0; i < into->n_groups && !listed; i++) {
            listed = streq(into->groups[i].group.name, table->groups[slot].name);
        }
        if (!listed && into->changes.n_groups < group_count_slots(table)) {
            struct group *gone = &into->changed_groups[into->changes.n_groups++];

            *gone = (struct group){.n_prefers = 0};
            memcpy(gone->name, table->groups[slot].name, sizeof gone->name);
        }
    }
}

/* Returns the attributes in which the VIP in `slot` differs from `wanted`. */
static uint32_t find_changed_attributes(const struct table *table, int slot, const struct vip_spec *wanted)
{
    struct vip_spec now;

    cluster_spec(table, slot, &now);
    return cluster_differ(&now, wanted);
}

static void changed_vip(struct cluster_reader *reader, struct wanted_vip *vip)
{
    const struct table *table = reader->table;
    struct cluster_document *into = reader->into;
    struct vip_item *item = &vip->item;

    if (item->spec.address.addr.family == 0) {
        return;
    }
    item->set = attribute_get_bits_in_format(table->format);
    if (table->vips[item->slot].used) {
        const struct vip_spec wanted = vip_spec_expand(&item->spec);

        item->set = find_changed_attributes(table, item->slot, &wanted);
    }
    if (item->set != 0) {
        struct vip_item *to = &into->items[into->changes.n_vips++];

        *to = *item;
        if ((to->set & VIP_SET_NAME) == 0) {
            memset(to->spec.name, 0, sizeof to->spec.name); /* it has one only where it is given */
        }
    }
}

static int compare_items(const void *a, const void *b)
{
    return strcmp(((const struct vip_item *)a)->spec.name, ((const struct vip_item *)b)->spec.name);
}

static int deleted_vips(struct cluster_reader *reader)
{
    struct cluster_document *into = reader->into;
    const struct table *table = reader->table;
    uint64_t stays[VIPS_MAX / 64] = {0};
    uint32_t all = 0;

    FOR_FIRST(vip, into->vips, into->n_vips) {
        bitset_assign(stays, vip->item.slot, true);
    }
    for (int slot = 0; slot < table->vips_end; slot++) {
        if (!object_is_configuration(table, OBJECT_VIP, slot)) {
            continue;
        }
        all++;
        if (!bitset_test(stays, slot)) {
            into->deletes[into->changes.n_deletes++] = (struct move){.vip = (uint16_t)slot, .to = SLOT_NONE,
                .reason = REASON_DELETED, .moved = table->vips[slot].moved};
        }
    }
    /* Without --prune, the caller refuses every deletion. */
    if (all > 1 && into->changes.n_deletes == all && !reader->force && reader->omission != OMISSION_KEEPS) {
        return cluster_hint(reader, ERROR_UNSAFE,
            config_refuse(&reader->config, cluster_place(document_root(reader->config.document), "vips"),
                "none of the cluster's %u VIPs is in this document, so all would be deleted", all),
            "--dry-run --force shows what would change; --force alone deletes them");
    }
    return 0;
}

/* ------------------------------------------------------------------ notifications */

/* An export has no secrets unless it is asked for them: where that is applied, the cluster's own URL stays. */
int cluster_settle_url(struct cluster_reader *reader, struct wanted_object *wanted)
{
    struct receiver *receiver = &wanted->spec.receiver;
    int slot = table_receiver_by_name(reader->table, receiver->name);
    char shown[RECEIVER_TARGET_SIZE];

    if (!receiver_has_redacted_url(receiver)) {
        return 0;
    }
    if (reader->offline_table != NULL) {
        *strrchr(receiver->target, '/') = '\0'; /* The cluster may have the secret part, so only the rest is validated. */
        return 0;
    }
    if (slot != SLOT_NONE && streq(receiver_redact_target(&reader->table->receivers[slot], shown), receiver->target)) {
        memcpy(receiver->target, reader->table->receivers[slot].target, sizeof receiver->target);
        return 0;
    }
    return config_refuse(&reader->config, cluster_place(wanted->at, "webhook"),
                         "'%.60s' is a URL whose secret part is hidden: expected the full URL, which vipctl export --secrets shows",
                         receiver->target);
}

static int resolve_apart(struct cluster_reader *reader, struct wanted_vip *vip)
{
    struct vip_spec spec = vip_spec_expand(&vip->item.spec);

    if (vip->is_invalid) {
        return 0;
    }
    int err = cluster_settle_apart(reader, vip->at, &spec, vip->item.slot);
    vip->item.spec.settings = spec.settings;
    return err;
}

/* Validates the document's VIPs against each other, gives each its slot, and resolves the names that they refer to. */
static int resolve_vips(struct cluster_reader *reader)
{
    int err = check_addresses(reader);
    if (err != 0) {
        return err;
    }
    err = settle_slots(reader);
    if (err != 0) {
        return err;
    }
    FOR_FIRST(vip, reader->into->vips, reader->into->n_vips) {
        err = config_defer_error(&reader->config, check_vmac(reader, vip));
        if (err != 0) {
            return err;
        }
        err = config_defer_error(&reader->config, check_group(reader, vip));
        if (err != 0) {
            return err;
        }
        err = config_defer_error(&reader->config, resolve_apart(reader, vip));
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int cluster_judge(struct cluster_reader *reader)
{
    struct cluster_document *into = reader->into;

    into->changes = (struct apply_command){.revision = table_get_definitions_index(reader->table),
                                           .has_settings = into->has_settings && !settings_equal(&into->settings, &reader->table->settings),
                                           .settings = into->settings,
                                           .has_voting = into->has_voters && !voting_equal(&into->voting, &reader->table->voting),
                                           .voting = into->voting,
                                           .vips = into->items,
                                           .deletes = into->deletes,
                                           .groups = into->changed_groups,
                                           .nodes = into->changed_nodes};
    int err = resolve_vips(reader);
    if (err != 0) {
        return err;
    }
    changed_nodes(reader);
    err = cluster_compare_section(reader, OBJECT_CHECK);
    if (err != 0) {
        return err;
    }
    changed_groups(reader);
    FOR_FIRST(vip, into->vips, into->n_vips) {
        changed_vip(reader, vip);
    }
    qsort(into->items, into->changes.n_vips, sizeof into->items[0], compare_items);
    if (into->has_vips) {
        err = deleted_vips(reader);
        if (err != 0) {
            return err;
        }
    }
    err = cluster_refuse_deletion_of_service_vips(reader);
    FOR_PLAIN_KINDS(kind) {
        if (err == 0 && kind != OBJECT_CHECK) {
            err = cluster_compare_section(reader, kind);
        }
    }
    return err;
}

bool cluster_changes(const struct apply_command *apply)
{
    FOR_ALL(list, apply->objects) {
        if (list->n > 0) {
            return true;
        }
    }
    return apply->has_settings || apply->has_voting || apply->n_nodes + apply->n_groups + apply->n_vips + apply->n_deletes > 0;
}

/* ------------------------------------------------------------------ a VIP of the table as a document has it */

void cluster_spec(const struct table *table, int slot, struct vip_spec *ret)
{
    const struct vip *vip = &table->vips[slot];
    const struct vip_settings *settings = &vip->settings;
    struct vip_settings *to = &ret->settings;

    memset(ret, 0, sizeof *ret);
    memcpy(ret->name, vip->name, sizeof ret->name);
    ret->address = vip->address;
    if (vip->group != SLOT_NONE) {
        memcpy(ret->group, table->groups[vip->group].name, sizeof ret->group);
    }
    hooks_set(ret->hooks, table_vip_hooks(table, slot));
    ret->texts = table_get_vip_strings(table, slot);
    vip_settings_assign(to, settings, ~(uint32_t)VIP_SET_APART);
    for (int i = 0; i < settings->n_apart; i++) { /* of one that is deleted nobody has to be apart */
        if (!table->vips[settings->apart[i]].deleted) {
            to->apart[to->n_apart++] = settings->apart[i];
        }
    }
}

/* Lists whose order says nothing, in one order. */
static struct vip_settings sorted(const struct vip_settings *settings)
{
    struct vip_settings ret = *settings;

    qsort(ret.prefers, ret.n_prefers, sizeof ret.prefers[0], cluster_compare_prefers);
    qsort(ret.apart, ret.n_apart, sizeof ret.apart[0], cluster_compare_slots);
    return ret;
}

uint32_t cluster_differ(const struct vip_spec *a, const struct vip_spec *b)
{
    struct vip_settings x = sorted(&a->settings), y = sorted(&b->settings);

    return vip_set_select_configuration(vip_settings_find_differences(&x, &y)) |
           vip_texts_find_differences(&a->texts, &b->texts) |
           (!streq(a->name, b->name) ? (uint32_t)VIP_SET_NAME : 0) |
           (!streq(a->group, b->group) ? (uint32_t)VIP_SET_GROUP : 0) |
           (!hooks_equal(a->hooks, b->hooks) ? (uint32_t)VIP_SET_HOOKS : 0) |
           (a->address.len != b->address.len ? (uint32_t)VIP_SET_LEN : 0);
}
