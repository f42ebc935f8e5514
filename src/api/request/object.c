/* Looks up, lists and changes the objects of the table (see object.h). */

#include "api/request/object.h"

#include "api/events/receiver.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/refusal.h"
#include "api/service/service_change.h"
#include "api/service/service_rows.h"
#include "api/vip/check.h"
#include "base/near.h"
#include "document/cluster_document.h"
#include "table/service_text.h"
#include "table/zone.h"
#include "wire/value.h"

int api_find_vip_slot(const struct table *table, const char *name)
{
    struct prefix prefix;
    int slot = table_vip_find(table, name);

    if (slot == SLOT_NONE) {
        slot = zone_find_vip(table, name, NULL);
    }
    if (slot == SLOT_NONE && prefix_parse(name, &prefix, NULL) == 0) {
        slot = table_vip_by_addr(table, &prefix.addr);
    }
    return slot != SLOT_NONE && table->vips[slot].deleted ? SLOT_NONE : slot;
}

/* ------------------------------------------------------------------------------------------------- objects of the table */

/* With the commands of vipctl that they have. Checks, services, notifications and groups begin with their names, which are empty where there is none. */
static const struct noun
{
    const char *what, *command;
    size_t first, size;
    int n;
    /* Of checks, services and notifications, which are made, changed and deleted in one way: */
    const char *article, *set; /* the argument that has their attributes */
    enum command_type changes, deletes;
    size_t spec, spec_size, changed; /* in struct command; in the object */
    cluster_reads *read;
    bool (*settle)(const struct api_call *call, struct command *command); /* what else is to be looked at; false after the refusal */
    struct value *(*row)(const struct api_call *call, int slot);
} NOUNS[] = {
    [OBJECT_VIP] = { "VIP", "vip", offsetof(struct table, vips), sizeof(struct vip), VIPS_MAX },
    [OBJECT_NODE] = { "node", "node", offsetof(struct table, nodes) + offsetof(struct node, name), sizeof(struct node), NODES_MAX },
    [OBJECT_CHECK] = { "check", "check", offsetof(struct table, checks), sizeof(struct check), CHECKS_MAX, "a check", "check",
                     COMMAND_CHECK_SET, COMMAND_CHECK_DELETE, offsetof(struct command, check.spec), sizeof(struct check_spec),
                     offsetof(struct check, changed), cluster_read_check, NULL, api_make_check_row },
    [OBJECT_SERVICE] = { "service", "service", offsetof(struct table, services), sizeof(struct service), SERVICES_MAX, "a service", "set",
                       COMMAND_SERVICE_SET, COMMAND_SERVICE_DELETE, offsetof(struct command, service.spec), sizeof(struct service),
                       offsetof(struct service, changed), cluster_read_service, api_complete_service_command, api_make_service_row },
    [OBJECT_NOTIFICATION] = { "notification", "notify", offsetof(struct table, receivers), sizeof(struct receiver), RECEIVERS_MAX,
                            "a notification", "set", COMMAND_NOTIFY_SET, COMMAND_NOTIFY_DELETE, offsetof(struct command, notify.spec),
                            sizeof(struct receiver), offsetof(struct receiver, changed), cluster_read_receiver, api_validate_receiver_command,
                            api_make_receiver_row },
    [OBJECT_GROUP] = { "group", "group", offsetof(struct table, groups), sizeof(struct group), GROUPS_MAX },
};

static const char *object_at(const struct table *table, enum api_object_type noun, int slot)
{
    return (const char *)table + NOUNS[noun].first + (size_t)slot * NOUNS[noun].size;
}

static int object_slot(const struct table *table, enum api_object_type noun, const char *name)
{
    for (int i = 0; i < NOUNS[noun].n && name[0] != '\0'; i++) {
        if (streq(object_at(table, noun, i), name)) {
            return i;
        }
    }
    return SLOT_NONE;
}

#define NEAR_NAMES_MAX 512 /* the near name is looked for among the first of a large table only: the comparison is not free */

static int find(const struct table *table, enum api_object_type noun, const char *name)
{
    return noun == OBJECT_VIP ? api_find_vip_slot(table, name) : noun == OBJECT_NODE ? table_node_find(table, name) : object_slot(table, noun, name);
}

int api_resolve_name(const struct api_call *call, enum api_object_type noun, const char *name)
{
    const struct table *table = call->table;
    const char *names[NEAR_NAMES_MAX];
    char hint[NEAR_HINT_SIZE];
    size_t n = 0;

    if (name == NULL) {
        api_reject(call, CONTROL_USAGE, NULL, "the request names no %s", NOUNS[noun].what);
        return SLOT_NONE;
    }
    int slot = find(table, noun, name);
    if (slot == SLOT_NONE && noun == OBJECT_NODE && streq(name, "self")) { /* the node that the client is at */
        slot = table_node_by_name(table, call->view->asked != NULL ? call->view->asked : call->daemon->node);
    }
    if (slot != SLOT_NONE) {
        return slot;
    }
    bool is_ambiguous = false;
    if (noun == OBJECT_VIP && zone_find_vip(table, name, &is_ambiguous) == SLOT_NONE && is_ambiguous) {
        api_reject(call, CONTROL_USAGE, api_format(call, "use the VIP's name, or add its interface: %.*s%%INTERFACE", (int)strcspn(name, "/"), name),
                   "%.100s is a VIP on several interfaces", name);
        return SLOT_NONE;
    }
    for (enum api_object_type other = OBJECT_VIP; other <= OBJECT_GROUP; other++) {
        if (find(table, other, name) != SLOT_NONE) {
            api_reject(call, CONTROL_NOT_FOUND,
                       api_format(call, noun == OBJECT_VIP && other == OBJECT_NODE ? "vipctl %s show %s shows it; vipctl vip move has it behind --to"
                                                                             : "vipctl %s show %s shows it", NOUNS[other].command, name),
                       "there is no %s \"%.100s\": that is a %s", NOUNS[noun].what, name, NOUNS[other].what);
            return SLOT_NONE;
        }
    }
    for (int i = 0; i < NOUNS[noun].n && n < NEAR_NAMES_MAX; i++) {
        names[n] = object_at(table, noun, i);
        n += noun == OBJECT_VIP ? vip_is_there(&table->vips[i]) : noun == OBJECT_NODE ? table->nodes[i].used : names[n][0] != '\0';
    }
    const char *near = near_name(name, names, n);
    api_reject(call, CONTROL_NOT_FOUND, api_format(call, "vipctl %s list shows what there is", NOUNS[noun].command),
               "there is no %s \"%.100s\"%s", NOUNS[noun].what, name, near_hint(near, '"', hint));
    return SLOT_NONE;
}

const void *api_find_object(const struct table *table, enum api_object_type noun, const char *name)
{
    int slot = object_slot(table, noun, name);

    return slot != SLOT_NONE ? object_at(table, noun, slot) : NULL;
}

bool api_get_object_type_of_op(const char *op, enum api_object_type *ret)
{
    size_t len = strcspn(op, ".");

    for (int i = OBJECT_CHECK; i <= OBJECT_NOTIFICATION; i++) {
        if (strlen(NOUNS[i].command) == len && memcmp(NOUNS[i].command, op, len) == 0) {
            *ret = (enum api_object_type)i;
            return true;
        }
    }
    return false;
}

static enum api_object_type noun_of(const struct api_call *call)
{
    enum api_object_type noun = OBJECT_CHECK;

    (void)api_get_object_type_of_op(call->request->op, &noun);
    return noun;
}

static int compare_names(const void *a, const void *b, void *table)
{
    const struct service *services = ((const struct table *)table)->services;

    return strcmp(services[*(const int *)a].name, services[*(const int *)b].name);
}

/* {rows}; services in the order of their names */
struct value *api_list_objects(const struct api_call *call)
{
    enum api_object_type noun = noun_of(call);
    struct value *rows = value_array(call->arena);
    int order[SERVICES_MAX], n = 0;

    for (int slot = 0; slot < NOUNS[noun].n; slot++) {
        if (object_at(call->table, noun, slot)[0] != '\0') {
            order[n++] = slot;
        }
    }
    if (noun == OBJECT_SERVICE) {
        qsort_r(order, (size_t)n, sizeof order[0], compare_names, (void *)call->table);
    }
    for (int i = 0; i < n; i++) {
        value_push(call->arena, rows, NOUNS[noun].row(call, order[i]));
    }
    return value_row(call->arena, "rows %p", rows);
}

struct value *api_show_object(const struct api_call *call)
{
    enum api_object_type noun = noun_of(call);
    int slot = api_resolve_name(call, noun, api_get_string_arg(call, "name"));

    return slot != SLOT_NONE ? NOUNS[noun].row(call, slot) : NULL;
}

void api_put_changed_object(const struct api_call *call, struct value *result, enum api_object_type noun)
{
    const struct value *args = call->request->args;
    int slot = object_slot(call->table, noun, value_get_string(args, "rename", value_get_string(args, "name", "")));

    if (slot != SLOT_NONE || noun != OBJECT_CHECK) {
        value_put(call->arena, result, NOUNS[noun].what, slot != SLOT_NONE ? NOUNS[noun].row(call, slot) : value_nil(call->arena));
    }
}

/* What the request gives of it. */
static bool read_object(const struct api_call *call, const struct noun *noun, struct command *command)
{
    char *spec = (char *)command + noun->spec;

    command->type = noun->changes;
    return api_parse_attributes(call, spec, api_get_arg(call, noun->set), noun->read, spec) && (noun->settle == NULL || noun->settle(call, command));
}

bool api_add_object(const struct api_call *call, struct command *command)
{
    enum api_object_type noun = noun_of(call);
    const char *article = NOUNS[noun].article;
    char *name = (char *)command + NOUNS[noun].spec;

    if (noun == OBJECT_CHECK) {
        command->check.spec = check_spec_default();
    } else if (noun == OBJECT_SERVICE) {
        service_default(&command->service.spec);
    } else {
        receiver_default(&command->notify.spec);
    }
    if (!api_parse_new_name(call, api_get_string_arg(call, "name"), article, name)) {
        return false;
    }
    if (object_slot(call->table, noun, name) != SLOT_NONE) {
        api_reject(call, CONTROL_CONFLICT, api_format(call, "vipctl %s set %s changes it", NOUNS[noun].command, name), "there is %s %s already",
                   article, name);
        return false;
    }
    return read_object(call, &NOUNS[noun], command);
}

/* As it is, for a change of it; false after the refusal. */
static bool begin_change(const struct api_call *call, const struct noun *noun, struct command *command)
{
    int slot = api_resolve_name(call, (enum api_object_type)(noun - NOUNS), api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }
    const char *object = object_at(call->table, (enum api_object_type)(noun - NOUNS), slot);
    _Static_assert(offsetof(struct command, check.changed) == offsetof(struct command, service.changed) &&
                       offsetof(struct command, notify.name) == offsetof(struct command, service.name),
                   "they begin alike");
    memcpy(&command->service.changed, object + noun->changed, sizeof command->service.changed);
    if (noun != &NOUNS[OBJECT_CHECK]) {
        memcpy(command->service.name, object, sizeof command->service.name);
    }
    memcpy((char *)command + noun->spec, object, noun->spec_size);
    return true;
}

bool api_change_object(const struct api_call *call, struct command *command)
{
    const struct noun *noun = &NOUNS[noun_of(call)];
    const char *renamed = noun == &NOUNS[OBJECT_CHECK] ? NULL : api_get_string_arg(call, "rename");

    if (!begin_change(call, noun, command)) {
        return false;
    }
    if (value_first(api_get_arg(call, noun->set)) == NULL && renamed == NULL && api_get_arg(call, "add") == NULL &&
        api_get_arg(call, "remove") == NULL) {
        api_reject(call, CONTROL_USAGE, api_format(call, "vipctl %s set --help lists them", noun->command), "nothing is to be changed");
        return false;
    }
    return (renamed == NULL || api_parse_new_name(call, renamed, noun->article, (char *)command + noun->spec)) &&
           read_object(call, noun, command);
}

bool api_delete_object(const struct api_call *call, struct command *command)
{
    const struct noun *noun = &NOUNS[noun_of(call)];

    command->type = noun->deletes;
    return begin_change(call, noun, command) && (noun != &NOUNS[OBJECT_CHECK] || api_require_unused_check(call, command->check.spec.name));
}

int api_resolve_owner_node(const struct api_call *call, const char *name)
{
    int node = api_resolve_node(call, name);

    if (node != SLOT_NONE && call->table->nodes[node].witness) {
        api_reject(call, CONTROL_USAGE, NULL, "node %s is a witness: it votes and never holds a VIP", name);
        return SLOT_NONE;
    }
    return node;
}

const char *api_get_node_name(const struct table *table, int node)
{
    return node >= 0 && node < NODES_MAX && table->nodes[node].used ? table->nodes[node].name : NULL;
}

int api_resolve_vip(const struct api_call *call, const char *name)
{
    return api_resolve_name(call, OBJECT_VIP, name);
}

int api_resolve_node(const struct api_call *call, const char *name)
{
    return api_resolve_name(call, OBJECT_NODE, name);
}

int api_resolve_service(const struct api_call *call, const char *name)
{
    return api_resolve_name(call, OBJECT_SERVICE, name);
}
