/* Lists, shows, adds, changes and deletes health checks, services and notifications. */

#include "api/dispatch/object_operations.h"

#include <string.h>

#include "api/cluster/receiver.h"
#include "api/request/argument.h"
#include "api/request/refusal.h"
#include "api/service/service_change.h"
#include "api/service/service_rows.h"
#include "api/vip/check.h"
#include "document/cluster_document.h"
#include "table/object_command.h"
#include "wire/value.h"

/* Describes how requests show and change the objects of one plain kind. */
struct object_operations
{
    const char *attributes_arg; /* the request's argument that has the object's attributes */

    /* This optional function completes and validates a parsed definition. Returns false after rejecting the
     * request. */
    bool (*complete)(const struct api_call *call, union object_spec *spec);
    struct value *(*make_row)(const struct api_call *call, int slot);
};

static const struct object_operations OPERATIONS[] = {
    [OBJECT_CHECK] = {"check", NULL, api_make_check_row},
    [OBJECT_SERVICE] = {"set", api_complete_service, api_make_service_row},
    [OBJECT_NOTIFICATION] = {"set", api_validate_receiver, api_make_receiver_row},
};
_Static_assert(LENGTH(OPERATIONS) == OBJECT_PLAIN_KINDS_N, "each plain kind has a row");

static enum object_kind get_requested_object_type(const struct api_call *call)
{
    enum object_kind type = OBJECT_CHECK;

    /* This cannot fail: operation.c sends only operations on checks, services and notifications here. */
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
        value_push(call->arena, rows, OPERATIONS[type].make_row(call, slots[i]));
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
    return OPERATIONS[type].make_row(call, slot);
}

void api_put_changed_object(const struct api_call *call, struct value *result, enum object_kind type)
{
    const struct object_operations *info = &OPERATIONS[type];
    const struct value *args = call->request->args;
    const char *name = value_get_string(args, "rename", value_get_string(args, "name", ""));
    int slot = object_find_slot(call->table, type, name);

    if (slot != SLOT_NONE) {
        value_put(call->arena, result, object_get_type(type)->name, info->make_row(call, slot));
    } else if (type != OBJECT_CHECK) {
        value_put(call->arena, result, object_get_type(type)->name, value_nil(call->arena));
    }
}

/* Parses the request's attributes into `spec`. Attributes that the request omits keep their values. Returns
 * false after rejecting the request. */
static bool parse_object_attributes(const struct api_call *call, enum object_kind kind,
                                    union object_spec *spec)
{
    const struct object_operations *info = &OPERATIONS[kind];

    if (!api_parse_attributes(call, spec->name, api_get_arg(call, info->attributes_arg),
                              cluster_get_object_reader(kind), spec)) {
        return false;
    }
    return info->complete == NULL || info->complete(call, spec);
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
    const char *new_name = change.kind == OBJECT_CHECK ? NULL : api_get_string_arg(call, "rename");
    if (value_first(api_get_arg(call, OPERATIONS[change.kind].attributes_arg)) == NULL && new_name == NULL &&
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
