/* Describes the attributes of objects (table/attribute/attribute.h) to users of the client library. */

#include "table/attribute/type.h"
#include "table/service/service_text.h"

#include "vipd/client.h"

static const enum vipd_attribute_kind PUBLIC_KINDS[] = {
    [FORM_WORD] = VIPD_ATTRIBUTE_WORD,         [FORM_BOOL] = VIPD_ATTRIBUTE_BOOL,
    [FORM_TEXT] = VIPD_ATTRIBUTE_TEXT,         [FORM_NAMES] = VIPD_ATTRIBUTE_NAMES,
    [FORM_WEIGHTS] = VIPD_ATTRIBUTE_WEIGHTS,   [FORM_HOOKS] = VIPD_ATTRIBUTE_HOOKS,
    [FORM_FAILBACK] = VIPD_ATTRIBUTE_FAILBACK, [FORM_NUMBER] = VIPD_ATTRIBUTE_NUMBER,
    [FORM_TIME] = VIPD_ATTRIBUTE_TIME,         [FORM_STRINGS] = VIPD_ATTRIBUTE_STRINGS,
};
static_assert(countof(PUBLIC_KINDS) == ATTRIBUTE_FORMS_N, "each form has a public kind");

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
        .kind = PUBLIC_KINDS[attribute->type->form],
        .name = attribute->name,
        .option = attribute->option != NULL ? attribute->option : attribute->name,
        .letter = attribute->letter,
        .value = attribute->value,
        .help = attribute->help,
    };
    if (attribute->is_lenient) {
        ret->kind = VIPD_ATTRIBUTE_STRINGS;
        TEXT_COPY(ret->key, attribute->name);
    } else {
        (void)attribute_format_json_key(attribute, ret->key);
    }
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

bool vipd_service_attribute(unsigned i, struct vipd_attribute *ret)
{
    /* A request has the attributes of the health check directly in the service's map, without their section.
     */
    if (i < SERVICE_CHECK) {
        return describe_attribute_row(SERVICE_ATTRIBUTES, SERVICE_CHECK, i, ret);
    }
    return describe_attribute_row(SERVICE_ATTRIBUTES + 1, SERVICE_ATTRIBUTES_N - 1, i, ret);
}

bool vipd_notify_attribute(unsigned i, struct vipd_attribute *ret)
{
    return describe_attribute_row(RECEIVER_ATTRIBUTES, RECEIVER_KEYS_N, i, ret);
}
