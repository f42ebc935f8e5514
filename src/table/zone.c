/*
 * This file derives the IPv6 zone ids of link-local VIPs, validates the settings of such VIPs, and finds
 * them by address.
 */

#include "table/zone.h"

#include <stdio.h>
#include <string.h>

#include "base/fnv.h"
#include "table/lookup.h"

uint32_t zone_of_interface(const char *name)
{
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, name, strnlen(name, DEV_SIZE));
    uint32_t zone = (uint32_t)(hash >> 32) ^ (uint32_t)hash;

    return zone != 0 ? zone : 1;
}

bool zone_is_valid_link_local_vip(const struct prefix *prefix)
{
    /* The subnet-router anycast address belongs to all routers (RFC 4291, 2.6.1). */
    static const struct addr ANYCAST = {.family = 6, .bytes = {0xfe, 0x80}};

    return addr_needs_zone(&prefix->addr) && prefix->len > 0 && !addr_equal(&prefix->addr, &ANYCAST);
}

const char *zone_validate_vip_settings(const struct addr *addr, const struct vip_settings *settings)
{
    if (addr_zone(addr) == 0) {
        return NULL;
    }
    if (settings->dev[0] == '\0' || addr_zone(addr) != zone_of_interface(settings->dev)) {
        return "the interface of a link-local VIP cannot be changed: add a VIP on the other interface, and "
               "delete this one";
    }
    if (settings->bgp) {
        return "a link-local VIP cannot be announced by BGP, because routers do not forward to it";
    }
    if (settings->attach[0] != '\0') {
        return "a link-local VIP cannot be attached by a provider, because routers do not forward to it";
    }
    if (settings->source) {
        return "a link-local VIP cannot be the source of routes, because routers do not forward from it";
    }
    return NULL;
}

void zone_make_default_vip_name(const struct addr *addr, const char *dev, char ret[NAME_SIZE])
{
    static const char NAME_CHARACTERS[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-";

    memset(ret, 0, NAME_SIZE);
    snprintf(ret, NAME_SIZE, "%s-%s", ADDR_TEXT(addr), dev);
    for (char *character = ret; *character != '\0'; character++) {
        if (strchr(NAME_CHARACTERS, *character) == NULL) {
            *character = '_';
        }
    }
}

/* Parses "ADDRESS[%INTERFACE][/LENGTH]" for an address in fe80::/64. ret_dev is empty if the string names no
 * interface. */
static bool parse_zoned_address(const char *text, struct addr *ret_addr, char ret_dev[DEV_SIZE])
{
    char without_zone[PREFIX_TEXT_MAX];
    struct prefix prefix;
    size_t address_len = strcspn(text, "%/");
    const char *rest = text + address_len;

    ret_dev[0] = '\0';
    if (*rest == '%') {
        size_t dev_len = strcspn(rest + 1, "/");
        if (dev_len == 0) {
            return false;
        }
        if (!text_copy_padded(ret_dev, DEV_SIZE, rest + 1, dev_len)) {
            return false;
        }
        rest += 1 + dev_len;
    }
    if (address_len + strlen(rest) >= sizeof without_zone) {
        return false;
    }
    memcpy(without_zone, text, address_len);
    memcpy(without_zone + address_len, rest, strlen(rest) + 1);
    if (prefix_parse(without_zone, &prefix, NULL) < 0) {
        return false;
    }
    if (!addr_needs_zone(&prefix.addr)) {
        return false;
    }
    *ret_addr = prefix.addr;
    return true;
}

/*
 * Returns the index in the VIP table of the VIP that has the address in any zone, or SLOT_NONE. A VIP that
 * is not deleted takes precedence over a deleted one. If several VIPs that are not deleted match, sets
 * *ret_ambiguous and returns SLOT_NONE.
 */
static int find_vip_in_any_zone(const struct table *table, const struct addr *addr, bool *ret_ambiguous)
{
    int found = SLOT_NONE;

    for (int slot = 0; slot < table->vips_end; slot++) {
        const struct vip *vip = &table->vips[slot];
        const struct addr candidate = addr_without_zone(&vip->address.addr);

        if (!vip->used || !addr_equal(&candidate, addr)) {
            continue;
        }
        if (found == SLOT_NONE || table->vips[found].deleted) {
            found = slot;
        } else if (!vip->deleted) {
            *ret_ambiguous = true;
            return SLOT_NONE;
        }
    }
    return found;
}

int zone_find_vip(const struct table *table, const char *text, bool *ret_ambiguous)
{
    struct addr addr;
    char dev[DEV_SIZE];
    bool ambiguous = false;
    int slot = SLOT_NONE;

    bool is_link_local = parse_zoned_address(text, &addr, dev);
    if (is_link_local && dev[0] == '\0') {
        slot = find_vip_in_any_zone(table, &addr, &ambiguous);
    } else if (is_link_local) {
        const struct addr zoned = addr_with_zone(&addr, zone_of_interface(dev));
        slot = table_vip_by_addr(table, &zoned);
    }
    if (ret_ambiguous != NULL) {
        *ret_ambiguous = ambiguous;
    }
    return slot;
}
