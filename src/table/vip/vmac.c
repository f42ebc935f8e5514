/* This file parses, computes and compares the virtual MAC addresses of VIPs. */

#include "table/vip/vmac.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buffer.h"

#define VRRP_IPV4_PREFIX "00:00:5e:00:01:"
#define VRRP_IPV6_PREFIX "00:00:5e:00:02:"
#define VRRP_PREFIX_LEN (sizeof VRRP_IPV4_PREFIX - 1)
#define MAC_BYTE_DIGITS 2
#define ROUTER_ID_DIGITS_MAX 3

/* Returns whether `text` equals one of `n` keywords, ignoring case. */
static bool matches_any_keyword(const char *text, const char *const keywords[], size_t n)
{
    FOR_FIRST(keyword, keywords, n) {
        if (strcasecmp(text, *keyword) == 0) {
            return true;
        }
    }
    return false;
}

/* Parses a virtual router id, given in decimal or as a VRRP MAC address. Returns 0 if the syntax is wrong. */
static unsigned long parse_virtual_router_id(const char *text)
{
    if (strncasecmp(text, VRRP_IPV4_PREFIX, VRRP_PREFIX_LEN) == 0 ||
        strncasecmp(text, VRRP_IPV6_PREFIX, VRRP_PREFIX_LEN) == 0) {
        const char *last_byte = text + VRRP_PREFIX_LEN;

        if (strlen(last_byte) != MAC_BYTE_DIGITS) {
            return 0;
        }
        if (strspn(last_byte, "0123456789abcdefABCDEF") != MAC_BYTE_DIGITS) {
            return 0;
        }
        return strtoul(last_byte, NULL, 16);
    }
    size_t len = strlen(text);
    if (len > ROUTER_ID_DIGITS_MAX) {
        return 0;
    }
    if (strspn(text, "0123456789") != len) {
        return 0;
    }
    return strtoul(text, NULL, 10);
}

bool vmac_parse(const char *text, uint16_t *ret)
{
    static const char *const OFF[] = {"", "no", "false", "off", "none"};
    static const char *const ON[] = {"yes", "true", "on"};

    if (matches_any_keyword(text, OFF, countof(OFF))) {
        *ret = 0;
        return true;
    }
    if (matches_any_keyword(text, ON, countof(ON))) {
        *ret = VMAC_FROM_ADDRESS;
        return true;
    }
    unsigned long router_id = parse_virtual_router_id(text);
    if (router_id == 0 || router_id > VMAC_MAX) {
        return false;
    }
    *ret = (uint16_t)router_id;
    return true;
}

uint8_t vmac_get_router_id(const struct addr *addr, uint16_t vmac)
{
    if (vmac != VMAC_FROM_ADDRESS) {
        return (uint8_t)vmac;
    }
    return addr->family == 4 ? addr->bytes[3] : addr->bytes[15];
}

void vmac_compute_address(const struct addr *addr, uint16_t vmac, uint8_t ret[MAC_SIZE])
{
    const uint8_t mac[MAC_SIZE] = {0, 0, 0x5e, 0, addr->family == 4 ? 1 : 2, vmac_get_router_id(addr, vmac)};

    memcpy(ret, mac, MAC_SIZE);
}

const char *vmac_format(const struct addr *addr, uint16_t vmac, char ret[VMAC_TEXT_SIZE])
{
    const char *prefix = addr->family == 4 ? VRRP_IPV4_PREFIX : VRRP_IPV6_PREFIX;

    return text_format(ret, VMAC_TEXT_SIZE, "%s%02x", prefix, vmac_get_router_id(addr, vmac));
}

bool vmac_addresses_conflict(const struct addr *a, const struct vip_settings *settings_a,
                             const struct addr *b, const struct vip_settings *settings_b)
{
    if (settings_a->vmac == 0 || settings_b->vmac == 0 || a->family != b->family) {
        return false;
    }
    if (settings_a->dev[0] != '\0' && settings_b->dev[0] != '\0' &&
        !streq(settings_a->dev, settings_b->dev)) {
        return false;
    }
    return vmac_get_router_id(a, settings_a->vmac) == vmac_get_router_id(b, settings_b->vmac);
}

int vmac_find_conflicting_vip(const struct table *table, int slot, const struct addr *addr,
                              const struct vip_settings *settings)
{
    if (settings->vmac == 0) {
        return SLOT_NONE;
    }
    for (int i = 0; i < table->vips_end; i++) {
        const struct vip *other = &table->vips[i];

        if (i != slot && other->used &&
            vmac_addresses_conflict(addr, settings, &other->address.addr, &other->settings)) {
            return i;
        }
    }
    return SLOT_NONE;
}

bool vmac_belongs_to_vip(const struct vip *vip, const uint8_t mac[MAC_SIZE])
{
    uint8_t own[MAC_SIZE];

    if (vip->settings.vmac == 0) {
        return false;
    }
    vmac_compute_address(&vip->address.addr, vip->settings.vmac, own);
    return memcmp(own, mac, MAC_SIZE) == 0;
}
