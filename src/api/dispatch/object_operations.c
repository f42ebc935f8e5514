/* Lists, shows, adds, changes and deletes the objects of every plain kind (table/object.h). */

#include "api/dispatch/object_operations.h"

#include <string.h>

#include "api/cluster/receiver.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/refusal.h"
#include "api/service/service_change.h"
#include "api/service/service_rows.h"
#include "api/vip/check.h"
#include "document/cluster_document.h"
#include "table/attribute/attribute.h"
#include "table/object_command.h"
#include "wire/value.h"

/* Returns the name and the attributes of an object that has no state to show. */
static struct value *make_row_of_attributes(const struct api_call *call, enum object_kind kind, int slot)
{
    const struct object_type *type = object_get_type(kind);
    const char *spec = object_get_name(call->table, kind, slot);
    struct value *row = value_row(call->arena, "name %s", spec);

    FOR_FIRST(attribute, type->rows, *type->n_rows) {
        api_put_attribute(call, row, attribute, spec);
    }
    return row;
}

static struct value *make_row(const struct api_call *call, enum object_kind kind, int slot)
{
    if (kind == OBJECT_CHECK) {
        return api_make_check_row(call, slot);
    }
    if (kind == OBJECT_SERVICE) {
        return api_make_service_row(call, slot);
    }
    if (kind == OBJECT_NOTIFICATION) {
        return api_make_receiver_row(call, slot);
    }
    return make_row_of_attributes(call, kind, slot);
}

/* Returns the request's argument that has the object's attributes. */
static const struct value *get_attributes_arg(const struct api_call *call, enum object_kind kind)
{
    return api_get_arg(call, kind == OBJECT_CHECK ? "check" : "set");
}

static enum object_kind get_requested_object_type(const struct api_call *call)
{
    enum object_kind type = OBJECT_CHECK;

    /* This cannot fail: operation.c sends only operations on plain objects here. */
    (void)api_get_object_type_of_op(call->request->op, &type);
    return type;
}

static int compare_service_names(const void *a, const void *b, void *table)
{
    const struct service *services = ((const struct table *)table)->services;

    return strcmp(services[*(const int *)a].name, services[*(const int *)b].name);
}

struct value *api_list_objects(const struct api_call *call)
{
    enum object_kind type = get_requested_object_type(call);
    struct value *rows = value_array(call->arena);
    int slots[OBJECT_PLAIN_SLOTS_MAX];
    size_t n_objects = 0;

    for (int slot = 0; slot < object_get_type(type)->n_slots; slot++) {
        if (object_exists(call->table, type, slot)) {
            slots[n_objects++] = slot;
        }
    }
    if (type == OBJECT_SERVICE) {
        qsort_r(slots, n_objects, sizeof slots[0], compare_service_names, (void *)call->table);
    }
    for (size_t i = 0; i < n_objects; i++) {
        value_push(call->arena, rows, make_row(call, type, slots[i]));
    }
    return value_row(call->arena, "rows %p", rows);
}

struct value *api_show_object(const struct api_call *call)
{
    enum object_kind type = get_requested_object_type(call);
    int slot = api_resolve_name(call, type, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return NULL;
    }
    return make_row(call, type, slot);
}

void api_put_changed_object(const struct api_call *call, struct value *result, enum object_kind type)
{
    const struct value *args = call->request->args;
    const char *name = value_get_string(args, "rename", value_get_string(args, "name", ""));
    int slot = object_find_slot(call->table, type, name);

    if (slot != SLOT_NONE) {
        value_put(call->arena, result, object_get_type(type)->name, make_row(call, type, slot));
    } else if (type != OBJECT_CHECK) {
        value_put(call->arena, result, object_get_type(type)->name, value_nil(call->arena));
    }
}

/* Parses the request's attributes into `spec`. Attributes that the request omits keep their values. Returns
 * false after rejecting the request. */
static bool parse_object_attributes(const struct api_call *call, enum object_kind kind,
                                    union object_spec *spec)
{
    if (!api_parse_attributes(call, spec->name, get_attributes_arg(call, kind),
                              cluster_get_object_reader(kind), spec)) {
        return false;
    }
    if (kind == OBJECT_SERVICE) {
        return api_complete_service(call, spec);
    }
    if (kind == OBJECT_NOTIFICATION) {
        return api_validate_receiver(call, spec);
    }
    return true;
}

static bool parse_object_name(const struct api_call *call, enum object_kind kind, const char *name,
                              union object_spec *spec)
{
    return api_parse_new_name(call, name, FORMAT_TEMP("a %s", object_get_type(kind)->name), spec->name);
}

static void write_command(const struct api_call *call, struct command *command,
                          const struct object_change *change)
{
    object_command_write(command, call->table, change,
                         call->scratch->document.sections[change->kind].changes);
}

bool api_add_object(const struct api_call *call, struct command *command)
{
    enum object_kind kind = get_requested_object_type(call);
    const struct object_type *type = object_get_type(kind);
    union object_spec spec;

    memset(&spec, 0, sizeof spec);
    type->init(&spec);
    if (!parse_object_name(call, kind, api_get_string_arg(call, "name"), &spec)) {
        return false;
    }
    if (object_find(call->table, kind, spec.name) != NULL) {
        api_reject(call, ERROR_NAME_IN_USE,
                   api_format(call, "to change it, use vipctl %s set %s", type->command, spec.name),
                   "there is already a %s %s", type->name, spec.name);
        return false;
    }
    if (!parse_object_attributes(call, kind, &spec)) {
        return false;
    }
    write_command(call, command, &(struct object_change){.kind = kind, .name = "", .spec = &spec});
    return true;
}

/* Stores a change in *ret that leaves the request's object as it is. Returns false after rejecting the
 * request. */
static bool begin_change(const struct api_call *call, struct object_change *ret)
{
    enum object_kind kind = get_requested_object_type(call);
    int slot = api_resolve_name(call, kind, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }
    const char *name = object_get_name(call->table, kind, slot);
    *ret = (struct object_change){.kind = kind,
                                  .name = name,
                                  .changed = object_get_changed_index(call->table, kind, slot),
                                  .spec = name};
    return true;
}

bool api_change_object(const struct api_call *call, struct command *command)
{
    struct object_change change;
    union object_spec spec;

    if (!begin_change(call, &change)) {
        return false;
    }
    const struct object_type *type = object_get_type(change.kind);
    const char *new_name = type->can_be_renamed ? api_get_string_arg(call, "rename") : NULL;
    if (value_first(get_attributes_arg(call, change.kind)) == NULL && new_name == NULL &&
        api_get_arg(call, "add") == NULL && api_get_arg(call, "remove") == NULL) {
        api_reject(
            call, ERROR_NOTHING_TO_CHANGE,
            api_format(call, "vipctl %s set --help lists the attributes that you can change", type->command),
            "no attribute to change was given");
        return false;
    }
    memcpy(&spec, change.spec, type->spec_size);
    if (new_name != NULL && !parse_object_name(call, change.kind, new_name, &spec)) {
        return false;
    }
    if (!parse_object_attributes(call, change.kind, &spec)) {
        return false;
    }
    change.spec = &spec;
    write_command(call, command, &change);
    return true;
}

bool api_delete_object(const struct api_call *call, struct command *command)
{
    struct object_change change;

    if (!begin_change(call, &change)) {
        return false;
    }
    if (change.kind == OBJECT_CHECK && !api_require_unused_check(call, change.name)) {
        return false;
    }
    change.is_deletion = true;
    write_command(call, command, &change);
    return true;
}
