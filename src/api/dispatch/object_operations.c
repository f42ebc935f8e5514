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
#include "table/service_text.h"
#include "wire/value.h"

/* Describes how requests change the objects of one type. The structs of these objects begin with the name,
 * which is empty in an unused slot. */
struct object_operations
{
    const char *name_with_article;
    const char *attributes_arg; /* the request's argument that has the object's attributes */
    enum command_type set_command;
    enum command_type delete_command;
    size_t spec_offset; /* offset of the object's specification in struct command */
    size_t spec_size;
    size_t changed_offset; /* offset of the member `changed` in the object's struct */
    cluster_reads *parse;

    /* This optional function completes and validates a parsed command. Returns false after rejecting the
     * request. */
    bool (*complete)(const struct api_call *call, struct command *command);
    struct value *(*make_row)(const struct api_call *call, int slot);
};

/* clang-format off */
static const struct object_operations OPERATIONS[] = {
    [OBJECT_CHECK] = {
        .name_with_article = "a check",
        .attributes_arg = "check",
        .set_command = COMMAND_CHECK_SET,
        .delete_command = COMMAND_CHECK_DELETE,
        .spec_offset = offsetof(struct command, check.spec),
        .spec_size = sizeof(struct check_spec),
        .changed_offset = offsetof(struct check, changed),
        .parse = cluster_read_check,
        .make_row = api_make_check_row,
    },
    [OBJECT_SERVICE] = {
        .name_with_article = "a service",
        .attributes_arg = "set",
        .set_command = COMMAND_SERVICE_SET,
        .delete_command = COMMAND_SERVICE_DELETE,
        .spec_offset = offsetof(struct command, service.spec),
        .spec_size = sizeof(struct service),
        .changed_offset = offsetof(struct service, changed),
        .parse = cluster_read_service,
        .complete = api_complete_service_command,
        .make_row = api_make_service_row,
    },
    [OBJECT_NOTIFICATION] = {
        .name_with_article = "a notification",
        .attributes_arg = "set",
        .set_command = COMMAND_NOTIFY_SET,
        .delete_command = COMMAND_NOTIFY_DELETE,
        .spec_offset = offsetof(struct command, notify.spec),
        .spec_size = sizeof(struct receiver),
        .changed_offset = offsetof(struct receiver, changed),
        .parse = cluster_read_receiver,
        .complete = api_validate_receiver_command,
        .make_row = api_make_receiver_row,
    },
};
/* clang-format on */

static enum api_object_type get_requested_object_type(const struct api_call *call)
{
    enum api_object_type type = OBJECT_CHECK;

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
    enum api_object_type type = get_requested_object_type(call);
    struct value *rows = value_array(call->arena);
    int slots[SERVICES_MAX];
    size_t n_objects = 0;

    _Static_assert(CHECKS_MAX <= SERVICES_MAX && RECEIVERS_MAX <= SERVICES_MAX, "slots[] fits each type");
    for (int slot = 0; slot < api_get_object_type(type)->n_slots; slot++) {
        if (api_object_exists_at_index(call->table, type, slot)) {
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
    enum api_object_type type = get_requested_object_type(call);
    int slot = api_resolve_name(call, type, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return NULL;
    }
    return OPERATIONS[type].make_row(call, slot);
}

void api_put_changed_object(const struct api_call *call, struct value *result, enum api_object_type type)
{
    const struct object_operations *info = &OPERATIONS[type];
    const struct value *args = call->request->args;
    const char *name = value_get_string(args, "rename", value_get_string(args, "name", ""));
    int slot = api_find_object_index_by_name(call->table, type, name);

    if (slot != SLOT_NONE) {
        value_put(call->arena, result, api_get_object_type(type)->name, info->make_row(call, slot));
    } else if (type != OBJECT_CHECK) {
        value_put(call->arena, result, api_get_object_type(type)->name, value_nil(call->arena));
    }
}

/*
 * Returns a pointer to the definition of the check, service or notification within `command`. The definition
 * begins with the name.
 */
static char *get_object_spec_in_command(struct command *command, enum api_object_type type)
{
    return (char *)command + OPERATIONS[type].spec_offset;
}

/*
 * Parses the request's attributes into the definition in `command`. Attributes that the request omits keep
 * their values. Returns false after rejecting the request.
 */
static bool parse_object_attributes(const struct api_call *call, enum api_object_type type,
                                    struct command *command)
{
    const struct object_operations *info = &OPERATIONS[type];
    char *spec = get_object_spec_in_command(command, type);

    command->type = info->set_command;
    if (!api_parse_attributes(call, spec, api_get_arg(call, info->attributes_arg), info->parse, spec)) {
        return false;
    }
    if (info->complete == NULL) {
        return true;
    }
    return info->complete(call, command);
}

static void set_default_object_spec(struct command *command, enum api_object_type type)
{
    switch (type) {
    case OBJECT_CHECK:
        command->check.spec = check_spec_default();
        break;
    case OBJECT_SERVICE:
        service_init_defaults(&command->service.spec);
        break;
    case OBJECT_NOTIFICATION:
        receiver_init_defaults(&command->notify.spec);
        break;
    case OBJECT_VIP:
    case OBJECT_NODE:
    case OBJECT_GROUP:
        break; /* Other files create the objects of these types. */
    }
}

bool api_add_object(const struct api_call *call, struct command *command)
{
    enum api_object_type type = get_requested_object_type(call);
    const struct object_operations *info = &OPERATIONS[type];
    char *name = get_object_spec_in_command(command, type);

    set_default_object_spec(command, type);
    if (!api_parse_new_name(call, api_get_string_arg(call, "name"), info->name_with_article, name)) {
        return false;
    }
    if (api_find_object_index_by_name(call->table, type, name) != SLOT_NONE) {
        api_reject(
            call, ERROR_NAME_IN_USE,
            api_format(call, "to change it, use vipctl %s set %s", api_get_object_type(type)->command, name),
            "there is already %s %s", info->name_with_article, name);
        return false;
    }
    return parse_object_attributes(call, type, command);
}

/* Copies the current state of the object that the request names into `command`. Returns false after rejecting
 * the request. */
static bool copy_object_to_command(const struct api_call *call, enum api_object_type type,
                                   struct command *command)
{
    const struct object_operations *info = &OPERATIONS[type];
    int slot = api_resolve_name(call, type, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }

    _Static_assert(offsetof(struct command, check.changed) == offsetof(struct command, service.changed) &&
                       offsetof(struct command, notify.name) == offsetof(struct command, service.name),
                   "the commands of checks and notifications can be filled through `service`");
    const char *object = api_get_object_name(call->table, type, slot);
    memcpy(&command->service.changed, object + info->changed_offset, sizeof command->service.changed);
    if (type != OBJECT_CHECK) {
        memcpy(command->service.name, object, sizeof command->service.name);
    }
    memcpy(get_object_spec_in_command(command, type), object, info->spec_size);
    return true;
}

bool api_change_object(const struct api_call *call, struct command *command)
{
    enum api_object_type type = get_requested_object_type(call);
    const struct object_operations *info = &OPERATIONS[type];
    const char *new_name = type == OBJECT_CHECK ? NULL : api_get_string_arg(call, "rename");

    if (!copy_object_to_command(call, type, command)) {
        return false;
    }
    if (value_first(api_get_arg(call, info->attributes_arg)) == NULL && new_name == NULL &&
        api_get_arg(call, "add") == NULL && api_get_arg(call, "remove") == NULL) {
        api_reject(call, ERROR_NOTHING_TO_CHANGE,
                   api_format(call, "vipctl %s set --help lists the attributes that you can change",
                              api_get_object_type(type)->command),
                   "no attribute to change was given");
        return false;
    }
    if (new_name != NULL && !api_parse_new_name(call, new_name, info->name_with_article,
                                                get_object_spec_in_command(command, type))) {
        return false;
    }
    return parse_object_attributes(call, type, command);
}

bool api_delete_object(const struct api_call *call, struct command *command)
{
    enum api_object_type type = get_requested_object_type(call);

    command->type = OPERATIONS[type].delete_command;
    if (!copy_object_to_command(call, type, command)) {
        return false;
    }
    if (type == OBJECT_CHECK) {
        return api_require_unused_check(call, command->check.spec.name);
    }
    return true;
}
