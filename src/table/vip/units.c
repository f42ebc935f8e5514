/* Parses the VIPs' lists of systemd units, and validates that each unit belongs to only one VIP. */

#include "table/vip/units.h"

#include "table/vip/vip_texts.h"

/* The lists of systemd units that have been validated so far, and the names of their VIPs. */
struct unit_census
{
    unsigned n_units;
    unsigned n_vips;
    const char *lists[UNITS_MAX];
    const char *vip_names[UNITS_MAX];
};

bool units_parse_next_name(const char **cursor, char ret[UNIT_NAME_SIZE])
{
    size_t len = strcspn(*cursor, ",");

    if (len == 0 || !text_copy_padded(ret, UNIT_NAME_SIZE, *cursor, len)) {
        return false;
    }
    *cursor += len;
    if (**cursor == ',') {
        (*cursor)++;
    }
    return true;
}

bool units_list_contains(const char *list, const char *name)
{
    char listed[UNIT_NAME_SIZE];

    while (units_parse_next_name(&list, listed)) {
        if (streq(listed, name)) {
            return true;
        }
    }
    return false;
}

bool units_list_is_valid(const char *list)
{
    const char *cursor = list;
    char name[UNIT_NAME_SIZE];

    while (units_parse_next_name(&cursor, name)) {
        if (!unit_name_is_valid(name) || units_list_contains(cursor, name)) {
            return false;
        }
    }
    return *cursor == '\0' && (cursor == list || cursor[-1] != ',');
}

const char *units_get_list(const struct table *table, const struct vip *vip)
{
    return table_get_vip_string(table, vip, VIP_SET_UNIT);
}

bool units_follow_vip(const struct table *table, const struct vip *vip)
{
    return units_get_list(table, vip)[0] != '\0';
}

/* Adds one VIP's systemd units to `census`. Returns false, with the command's outcome set, if another VIP has
 * one of these units or the cluster would have more than UNITS_MAX. */
static bool validate_and_count_vip_units(const struct apply *apply, struct unit_census *census,
                                         const char *vip_name, const char *list)
{
    char name[UNIT_NAME_SIZE];
    unsigned n_units_before = census->n_units;

    for (const char *cursor = list; units_parse_next_name(&cursor, name);) {
        if (census->n_units == UNITS_MAX) {
            return refuse(apply, OUTCOME_LIMIT,
                          "the VIPs of a cluster can have at most 128 systemd units in total");
        }
        census->n_units++;
        for (unsigned i = 0; i < census->n_vips; i++) {
            if (units_list_contains(census->lists[i], name)) {
                return refuse(
                    apply, OUTCOME_CONFLICT,
                    "%s already follows VIP %s; to tie a unit to several VIPs, put the VIPs in a group", name,
                    census->vip_names[i]);
            }
        }
    }
    if (census->n_units > n_units_before) {
        census->lists[census->n_vips] = list;
        census->vip_names[census->n_vips] = vip_name;
        census->n_vips++;
    }
    return true;
}

/* Adds the systemd units of the table's VIPs to `census`, except for the VIP slots in the bit set `skipped`.
 * Returns false, with the command's outcome set, if a unit occurs twice or there are too many. */
static bool validate_and_count_table_units(const struct apply *apply, struct unit_census *census,
                                           const uint64_t skipped[VIPS_MAX / 64])
{
    for (int slot = 0; slot < apply->table->vips_end; slot++) {
        const struct vip *vip = &apply->table->vips[slot];
        if (!vip_is_there(vip) || bitset_test(skipped, slot)) {
            continue;
        }
        if (!validate_and_count_vip_units(apply, census, vip->name, units_get_list(apply->table, vip))) {
            return false;
        }
    }
    return true;
}

bool units_validate_for_vip(const struct apply *apply, int slot, const char *list)
{
    if (list[0] == '\0') {
        return true;
    }
    struct unit_census census = {.n_units = 0};
    uint64_t skipped[VIPS_MAX / 64] = {0};

    bitset_assign(skipped, slot, true);
    return validate_and_count_table_units(apply, &census, skipped) &&
           validate_and_count_vip_units(apply, &census, "", list);
}

bool units_validate_for_document(const struct apply *apply)
{
    const struct apply_command *document = &apply->command->apply;
    struct unit_census census = {.n_units = 0};
    uint64_t replaced[VIPS_MAX / 64] = {0};

    for (uint32_t i = 0; i < document->n_deletes; i++) {
        bitset_assign(replaced, document->deletes[i].vip, true);
    }
    bool has_units = false;
    FOR_FIRST(item, document->vips, document->n_vips) {
        if ((item->set & VIP_SET_UNIT) != 0) {
            bitset_assign(replaced, item->slot, true);
            has_units |= item->spec.texts != NULL && item->spec.texts->unit[0] != '\0';
        }
    }
    if (has_units && !validate_and_count_table_units(apply, &census, replaced)) {
        return false;
    }
    FOR_FIRST(item, document->vips, document->n_vips) {
        if ((item->set & VIP_SET_UNIT) == 0) {
            continue;
        }
        const char *name = item->spec.name;
        if (name[0] == '\0') {
            name = apply->table->vips[item->slot].name;
        }
        if (!validate_and_count_vip_units(apply, &census, name,
                                          item->spec.texts != NULL ? item->spec.texts->unit : "")) {
            return false;
        }
    }
    return true;
}
