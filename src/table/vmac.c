#include "base/buffer.h"
#include "table/vmac.h"

#include <strings.h>

static const char *const PREFIXES[] = {"00:00:5e:00:01:", "00:00:5e:00:02:"};
#define PREFIX_LEN 15

static bool is_one_of(const char *text, const char *const words[])
{
    while (*words != NULL && strcasecmp(text, *words) != 0) {
        words++;
    }
    return *words != NULL;
}

bool vmac_parse(const char *text, uint16_t *ret)
{
    bool mac = strncasecmp(text, PREFIXES[0], PREFIX_LEN) == 0 || strncasecmp(text, PREFIXES[1], PREFIX_LEN) == 0;
    const char *digits = mac ? text + PREFIX_LEN : text;
    char *end = NULL;

    if (text[0] == '\0' || is_one_of(text, (const char *const[]){"no", "false", "off", "none", NULL})) {
        *ret = 0;
        return true;
    }
    if (is_one_of(text, (const char *const[]){"yes", "true", "on", NULL})) {
        *ret = VMAC_OF_ADDRESS;
        return true;
    }
    if (strspn(digits, mac ? "0123456789abcdefABCDEF" : "0123456789") != strlen(digits) || strlen(digits) > 3 || (mac && strlen(digits) != 2)) {
        return false;
    }
    unsigned long number = strtoul(digits, &end, mac ? 16 : 10);
    if (number == 0 || number > VMAC_MAX) {
        return false;
    }
    *ret = (uint16_t)number;
    return true;
}

uint8_t vmac_number(const struct addr *addr, uint16_t vmac)
{
    return vmac == VMAC_OF_ADDRESS ? addr->bytes[addr->family == 4 ? 3 : 15] : (uint8_t)vmac;
}

void vmac_make(const struct addr *addr, uint16_t vmac, uint8_t ret[MAC_SIZE])
{
    const uint8_t mac[MAC_SIZE] = {0, 0, 0x5e, 0, addr->family == 4 ? 1 : 2, vmac_number(addr, vmac)};

    memcpy(ret, mac, MAC_SIZE);
}

const char *vmac_format(const struct addr *addr, uint16_t vmac, char ret[VMAC_TEXT_SIZE])
{
    return text_format(ret, VMAC_TEXT_SIZE, "%s%02x", PREFIXES[addr->family != 4], vmac_number(addr, vmac));
}

bool vmac_clash(const struct addr *a, const struct vip_settings *of_a, const struct addr *b, const struct vip_settings *of_b)
{
    bool apart = of_a->dev[0] != '\0' && of_b->dev[0] != '\0' && !streq(of_a->dev, of_b->dev);

    return of_a->vmac != 0 && of_b->vmac != 0 && a->family == b->family && !apart && vmac_number(a, of_a->vmac) == vmac_number(b, of_b->vmac);
}

int vmac_taken(const struct table *table, int slot, const struct addr *addr, const struct vip_settings *settings)
{
    for (int i = 0; settings->vmac != 0 && i < table->vips_end; i++) {
        const struct vip *other = &table->vips[i];

        if (i != slot && other->used && vmac_clash(addr, settings, &other->address.addr, &other->settings)) {
            return i;
        }
    }
    return SLOT_NONE;
}

bool vmac_is(const struct vip *vip, const uint8_t mac[MAC_SIZE])
{
    uint8_t own[MAC_SIZE];

    if (vip->settings.vmac == 0) {
        return false;
    }
    vmac_make(&vip->address.addr, vip->settings.vmac, own);
    return memcmp(own, mac, MAC_SIZE) == 0;
}
