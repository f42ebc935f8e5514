/* What a VIP may be: its address, its name and its attributes, beside the others of the table. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/attribute/type.h"
#include "table/compact_spec.h"
#include "table/detail.h"
#include "table/vip/route.h"
#include "table/vip/vmac.h"
#include "table/zone.h"

static bool mapped(const struct addr *addr)
{
    static const uint8_t start[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

    return addr->family == 6 && memcmp(addr->bytes, start, sizeof start) == 0;
}

static bool refuse_own(const struct apply *apply, const struct addr *addr, int node)
{
    return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE, "%s is already an address of node %s", ADDR_TEXT(addr), apply->table->nodes[node].name);
}

/* Whether a host can have it. */
static bool is_hosts(const struct apply *apply, const struct prefix *address)
{
    const struct addr *addr = &address->addr;
    bool known = addr->family == 4 || addr->family == 6;
    bool is_link_local_vip = addr_zone(addr) != 0 && apply->table->format >= ZONE_FORMAT;

    if (!is_link_local_vip && (!known || !addr_is_unicast(addr) || mapped(addr))) {
        return refuse(apply, OUTCOME_INVALID, "%s is not a valid host address", known ? ADDR_TEXT(addr) : "nothing");
    }
    if (address->len < 1 || address->len > addr_bits(addr)) {
        return refuse(apply, OUTCOME_INVALID, "the prefix length of %s is out of range", ADDR_TEXT(addr));
    }
    return true;
}

bool check_vip_host(const struct apply *apply, const struct prefix *address)
{
    const struct table *table = apply->table;
    const struct addr *addr = &address->addr;

    if (!is_hosts(apply, address)) {
        return false;
    }
    FOR_EACH_NODE(slot, node, table) {
        if (addr_equal(&node->at.addr, addr)) {
            return refuse_own(apply, addr, slot);
        }
    }
    return true;
}

bool check_vip_address(const struct apply *apply, const struct prefix *address)
{
    char text[ADDR_TEXT_MAX];
    const struct table *table = apply->table;
    const struct addr *addr = &address->addr;

    if (!is_hosts(apply, address)) {
        return false;
    }
    int node = table_node_by_addr(table, addr), other = table_vip_by_addr(table, addr);
    if (node != SLOT_NONE) {
        return refuse_own(apply, addr, node);
    }
    if (other == SLOT_NONE) {
        return true;
    }
    if (table->vips[other].deleted) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE, "%s is still being released", addr_format(addr, text));
    }
    return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE, "%s is the address of VIP %s", addr_format(addr, text), table->vips[other].name);
}

/* Settles the name that `vip` shall have into its `name`. A name that reads as an address must be its own, or
 * people who mean the address would reach another VIP. */
bool check_vip_name(const struct apply *apply, struct vip *vip, int slot, const char *name)
{
    char text[ADDR_TEXT_MAX];
    struct addr addr;

    addr_format(&vip->address.addr, text);
    if (name[0] == '\0') {
        name = text;
    }
    if (!streq(name, text) && !check_name(apply, "VIP", name)) {
        return false;
    }
    if (addr_parse(name, &addr) == 0) {
        if (!streq(ADDR_TEXT(&addr), text)) {
            return refuse(apply, OUTCOME_INVALID, "the name %s is an IP address, but not the address of this VIP", name);
        }
        name = text;
    }
    int other = table_vip_by_name(apply->table, name);
    if (other != SLOT_NONE && other != slot) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE, "the name %s is in use by VIP %s", name, ADDR_TEXT(&apply->table->vips[other].address.addr));
    }
    text_copy_padded(vip->name, sizeof vip->name, name, strlen(name));
    return true;
}

bool check_vip_apart(const struct apply *apply, const struct vip_spec *spec, int slot)
{
    if (spec->settings.n_apart > APART_MAX) {
        return refuse(apply, OUTCOME_LIMIT, "a VIP can be kept apart from at most 8 other VIPs");
    }
    for (unsigned i = 0; i < spec->settings.n_apart; i++) {
        uint16_t other = spec->settings.apart[i];

        if (other >= VIPS_MAX || !vip_is_there(&apply->table->vips[other])) {
            return refuse(apply, OUTCOME_NOT_FOUND, "a VIP in apart-from does not exist");
        }
        if (other == slot) {
            return refuse(apply, OUTCOME_INVALID, "VIP %s cannot be kept apart from itself", apply->table->vips[other].name);
        }
    }
    return true;
}

bool check_routes(const struct apply *apply, const char *routes)
{
    if (!vip_route_list_is_valid(routes, 0)) {
        return refuse(apply, OUTCOME_INVALID, "%s is not a valid list of routes like \"default via 10.0.0.1\"", routes);
    }
    return true;
}

bool check_rules(const struct apply *apply, const char *rules)
{
    if (!vip_rule_list_is_valid(rules, 0)) {
        return refuse(apply, OUTCOME_INVALID, "%s is not a valid list of rules like \"from 10.0.0.50 table 100\"", rules);
    }
    return true;
}

bool check_vip_attributes(const struct apply *apply, const struct vip_spec *spec, uint32_t set)
{
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if ((set & attribute->bit) == 0 || attribute->type->validate == NULL) {
            continue;
        }
        if (!attribute->type->validate(apply, attribute, (const char *)spec + attribute_get_struct_offset(attribute))) {
            return false;
        }
    }
    return true;
}

/* Its virtual MAC address is no other VIP's, with what is set now. */
bool check_vip_vmac(const struct apply *apply, const struct vip *vip, int slot, const struct vip_spec *spec, uint32_t set)
{
    struct vip_settings after = {.vmac = vip->settings.vmac};
    char text[VMAC_TEXT_SIZE];

    if ((set & (VIP_SET_VMAC | VIP_SET_DEV)) == 0) {
        return true;
    }
    memcpy(after.dev, vip->settings.dev, sizeof after.dev);
    vip_settings_assign(&after, &spec->settings, set & (VIP_SET_VMAC | VIP_SET_DEV));
    if (after.vmac != 0 && vmac_get_router_id(&vip->address.addr, after.vmac) == 0) {
        return refuse(apply, OUTCOME_INVALID, "the address ends in 0, which is not a valid virtual router ID: give --vmac a number from 1 to 255");
    }
    int other = vmac_find_conflicting_vip(apply->table, slot, &vip->address.addr, &after);
    if (other != SLOT_NONE) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE, "%s is the virtual MAC address of VIP %s",
                      vmac_format(&vip->address.addr, after.vmac, text), apply->table->vips[other].name);
    }
    return true;
}

bool check_vip_zone(const struct apply *apply, const struct addr *addr, const struct vip_settings *before, const struct vip_settings *changes, uint32_t set)
{
    struct vip_settings after = *before;

    if (addr_zone(addr) == 0) {
        return true;
    }
    vip_settings_assign(&after, changes, set);
    const char *error = zone_validate_vip_settings(addr, &after);
    if (error != NULL) {
        return refuse(apply, OUTCOME_INVALID, "%s", error);
    }
    return true;
}

/* The name that an item gives, its uniqueness aside; it comes as it will stand in the table. */
static bool name_may(const struct apply *apply, const struct vip_item *item)
{
    const char *name = item->spec.name;
    struct addr addr;

    if (addr_parse(name, &addr) != 0) {
        return check_name(apply, "VIP", name);
    }
    if (!streq(ADDR_TEXT(&item->spec.address.addr), name)) {
        return refuse(apply, OUTCOME_INVALID, "the name %s is an IP address, but not the address of this VIP", name);
    }
    return true;
}

bool check_vip_item(const struct apply *apply, const struct vip_item *item)
{
    uint32_t set = item->set & ~(uint32_t)VIP_SET_APART;

    if (item->slot >= VIPS_MAX) {
        return refuse(apply, OUTCOME_STALE, "VIP %s was deleted or replaced in the meantime", item->spec.name);
    }
    const struct vip *vip = &apply->table->vips[item->slot];
    if (vip->deleted || (vip->used && !addr_equal(&vip->address.addr, &item->spec.address.addr))) {
        return refuse(apply, OUTCOME_STALE, "VIP %s was deleted or replaced in the meantime", item->spec.name);
    }
    if (!vip->used && item->set != attribute_get_bits_in_format(apply->command->format)) {
        return refuse(apply, OUTCOME_STALE, "VIP %s was deleted in the meantime", item->spec.name);
    }
    if (!vip->used && !check_vip_address(apply, &item->spec.address)) {
        return false;
    }
    const struct vip_spec spec = vip_spec_expand(&item->spec);
    if (!check_vip_attributes(apply, &spec, set)) {
        return false;
    }
    if (!check_vip_zone(apply, &item->spec.address.addr, &vip->settings, &item->spec.settings, set)) {
        return false;
    }
    if ((set & VIP_SET_NAME) == 0) {
        return true;
    }
    return name_may(apply, item);
}

bool check_vip_item_apart(const struct apply *apply, const struct vip_item *item)
{
    if ((item->set & VIP_SET_APART) == 0) {
        return true;
    }
    const struct vip_spec spec = vip_spec_expand(&item->spec);
    return check_vip_apart(apply, &spec, item->slot);
}
