/* Keeps the strings of a VIP apart from its other attributes. See compact_spec.h. */

#include "table/compact_spec.h"

#include <assert.h>
#include <string.h>

#include "table/attribute/attribute.h"

static_assert(offsetof(struct vip_spec, texts) <= offsetof(struct compact_vip_spec, texts),
              "the compact form has every member before the strings");

bool vip_texts_are_empty(const struct vip_texts *texts)
{
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if (attribute_is_vip_string(attribute) && attribute_get_string(attribute, texts)[0] != '\0') {
            return false;
        }
    }
    return true;
}

struct compact_vip_spec vip_spec_compact(const struct vip_spec *spec, struct vip_texts *storage)
{
    struct compact_vip_spec compact = {.address = spec->address, .settings = spec->settings};

    memcpy(compact.name, spec->name, sizeof compact.name);
    memcpy(compact.group, spec->group, sizeof compact.group);
    memcpy(compact.hooks, spec->hooks, sizeof compact.hooks);
    if (!vip_texts_are_empty(&spec->texts)) {
        assert(storage != NULL);
        *storage = spec->texts;
        compact.texts = storage;
    }
    return compact;
}

struct vip_spec vip_spec_expand(const struct compact_vip_spec *compact)
{
    struct vip_spec spec = {.address = compact->address, .settings = compact->settings};

    memcpy(spec.name, compact->name, sizeof spec.name);
    memcpy(spec.group, compact->group, sizeof spec.group);
    memcpy(spec.hooks, compact->hooks, sizeof spec.hooks);
    if (compact->texts != NULL) {
        spec.texts = *compact->texts;
    }
    return spec;
}
