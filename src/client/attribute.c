/* Describes the attributes of VIPs and health checks (table/attribute/attribute.h) to users of the client library. */

#include <stdlib.h>

#include "table/attribute/attribute.h"

#include "vipd/client.h"

static enum vipd_attribute_kind get_public_attribute_kind(enum attribute_type type)
{
    switch (type) {
    case ATTRIBUTE_BOOL:
    case ATTRIBUTE_NEGATED_BOOL:
    case ATTRIBUTE_PINNED:
        return VIPD_ATTRIBUTE_BOOL;
    case ATTRIBUTE_WORD:
    case ATTRIBUTE_NAME:
    case ATTRIBUTE_TARGET:
        return VIPD_ATTRIBUTE_WORD;
    case ATTRIBUTE_DEV:
    case ATTRIBUTE_VMAC:
    case ATTRIBUTE_PROGRAM:
    case ATTRIBUTE_GROUP:
        return VIPD_ATTRIBUTE_TEXT;
    case ATTRIBUTE_LINKS:
    case ATTRIBUTE_ROUTES:
    case ATTRIBUTE_RULES:
    case ATTRIBUTE_UNITS:
    case ATTRIBUTE_COMMUNITIES:
    case ATTRIBUTE_NODES:
    case ATTRIBUTE_CHECKS:
    case ATTRIBUTE_APART:
        return VIPD_ATTRIBUTE_NAMES;
    case ATTRIBUTE_PREFERS:
        return VIPD_ATTRIBUTE_WEIGHTS;
    case ATTRIBUTE_HOOKS:
        return VIPD_ATTRIBUTE_HOOKS;
    case ATTRIBUTE_FAILBACK:
        return VIPD_ATTRIBUTE_FAILBACK;
    case ATTRIBUTE_NUMBER:
        return VIPD_ATTRIBUTE_NUMBER;
    case ATTRIBUTE_TIME:
        return VIPD_ATTRIBUTE_TIME;
    case ATTRIBUTE_ADDRESS:
    case ATTRIBUTE_CLUSTER_FAILBACK:
    case ATTRIBUTE_TIMING:
    case ATTRIBUTE_SECTION:
    case ATTRIBUTE_SERVICE_VIPS:
    case ATTRIBUTE_SERVICE_WORD:
    case ATTRIBUTE_SERVICE_TIME:
    case ATTRIBUTE_SERVICE_NUMBER:
    case ATTRIBUTE_SERVICE_PROBE:
    case ATTRIBUTE_SERVICE_LIST:
    case ATTRIBUTE_SERVICE_BACKENDS:
    case ATTRIBUTE_RECEIVER:
    case ATTRIBUTE_RECEIVER_LIST:
        break; /* No attribute that the client library describes has one of these types. */
    }
    abort();
}

/*
 * Converts the row at `index` of an internal attribute table to the description that the client library's
 * API returns. Returns false if there is no such row.
 */
static bool describe_attribute_row(const struct attribute rows[], int n_rows, unsigned index,
                                   struct vipd_attribute *ret)
{
    if (index >= (unsigned)n_rows) {
        return false;
    }
    const struct attribute *attribute = &rows[index];

    *ret = (struct vipd_attribute){
        .kind = get_public_attribute_kind(attribute->type),
        .name = attribute->name,
        .option = attribute->option != NULL ? attribute->option : attribute->name,
        .letter = attribute->letter,
        .value = attribute->value,
        .help = attribute->help,
    };
    (void)attribute_format_json_key(attribute, ret->key);
    return true;
}

bool vipd_attribute(unsigned i, struct vipd_attribute *ret)
{
    /* The first row is the VIP's address, which is skipped because no option sets it. */
    return describe_attribute_row(VIP_ATTRIBUTES + 1, VIP_ATTRIBUTES_N - 1, i, ret);
}

bool vipd_check_attribute(unsigned i, struct vipd_attribute *ret)
{
    return describe_attribute_row(CHECK_ATTRIBUTES, CHECK_ATTRIBUTES_N, i, ret);
}
