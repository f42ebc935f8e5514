/* The arguments of a request, and the objects that it names: how they are found, listed, made, changed and deleted. */

#include "api/private.h"
#include "table/zone.h"

#include "base/near.h"
#include "table/service_text.h"

const struct value *api_arg(const struct api_call *call, const char *key)
{
    return value_get(call->request->args, key);
}

const char *api_arg_text(const struct api_call *call, const char *key)
{
    return value_as_string(api_arg(call, key), NULL);
}

int api_vip_slot(const struct table *table, const char *name)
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
    [NOUN_VIP] = { "VIP", "vip", offsetof(struct table, vips), sizeof(struct vip), VIPS_MAX },
    [NOUN_NODE] = { "node", "node", offsetof(struct table, nodes) + offsetof(struct node, name), sizeof(struct node), NODES_MAX },
    [NOUN_CHECK] = { "check", "check", offsetof(struct table, checks), sizeof(struct check), CHECKS_MAX, "a check", "check",
                     COMMAND_CHECK_SET, COMMAND_CHECK_DELETE, offsetof(struct command, check.spec), sizeof(struct check_spec),
                     offsetof(struct check, changed), cluster_read_check, NULL, api_check_row },
    [NOUN_SERVICE] = { "service", "service", offsetof(struct table, services), sizeof(struct service), SERVICES_MAX, "a service", "set",
                       COMMAND_SERVICE_SET, COMMAND_SERVICE_DELETE, offsetof(struct command, service.spec), sizeof(struct service),
                       offsetof(struct service, changed), cluster_read_service, api_settle_service, api_service_row },
    [NOUN_NOTIFICATION] = { "notification", "notify", offsetof(struct table, receivers), sizeof(struct receiver), RECEIVERS_MAX,
                            "a notification", "set", COMMAND_NOTIFY_SET, COMMAND_NOTIFY_DELETE, offsetof(struct command, notify.spec),
                            sizeof(struct receiver), offsetof(struct receiver, changed), cluster_read_receiver, api_settle_receiver,
                            api_receiver_row },
    [NOUN_GROUP] = { "group", "group", offsetof(struct table, groups), sizeof(struct group), GROUPS_MAX },
};

static const char *object_at(const struct table *table, enum api_noun noun, int slot)
{
    return (const char *)table + NOUNS[noun].first + (size_t)slot * NOUNS[noun].size;
}

static int object_slot(const struct table *table, enum api_noun noun, const char *name)
{
    for (int i = 0; i < NOUNS[noun].n && name[0] != '\0'; i++) {
        if (streq(object_at(table, noun, i), name)) {
            return i;
        }
    }
    return SLOT_NONE;
}

#define NEAR_NAMES_MAX 512 /* the near name is looked for among the first of a large table only: the comparison is not free */

static int find(const struct table *table, enum api_noun noun, const char *name)
{
    return noun == NOUN_VIP ? api_vip_slot(table, name) : noun == NOUN_NODE ? table_node_find(table, name) : object_slot(table, noun, name);
}

int api_look_up(const struct api_call *call, enum api_noun noun, const char *name)
{
    const struct table *table = call->table;
    const char *names[NEAR_NAMES_MAX];
    char hint[NEAR_HINT_SIZE];
    size_t n = 0;

    if (name == NULL) {
        return api_no(call, CONTROL_USAGE, NULL, "the request names no %s", NOUNS[noun].what);
    }
    int slot = find(table, noun, name);
    if (slot == SLOT_NONE && noun == NOUN_NODE && streq(name, "self")) { /* the node that the client is at */
        slot = table_node_by_name(table, call->view->asked != NULL ? call->view->asked : call->daemon->node);
    }
    if (slot != SLOT_NONE) {
        return slot;
    }
    bool is_ambiguous = false;
    if (noun == NOUN_VIP && zone_find_vip(table, name, &is_ambiguous) == SLOT_NONE && is_ambiguous) {
        return api_no(call, CONTROL_USAGE, api_phrase(call, "use the VIP's name, or add its interface: %.*s%%INTERFACE", (int)strcspn(name, "/"), name),
                      "%.100s is a VIP on several interfaces", name);
    }
    for (enum api_noun other = NOUN_VIP; other <= NOUN_GROUP; other++) {
        if (find(table, other, name) != SLOT_NONE) {
            return api_no(call, CONTROL_NOT_FOUND,
                          api_phrase(call, noun == NOUN_VIP && other == NOUN_NODE ? "vipctl %s show %s shows it; vipctl vip move has it behind --to"
                                                                                : "vipctl %s show %s shows it", NOUNS[other].command, name),
                          "there is no %s \"%.100s\": that is a %s", NOUNS[noun].what, name, NOUNS[other].what);
        }
    }
    for (int i = 0; i < NOUNS[noun].n && n < NEAR_NAMES_MAX; i++) {
        names[n] = object_at(table, noun, i);
        n += noun == NOUN_VIP ? vip_is_there(&table->vips[i]) : noun == NOUN_NODE ? table->nodes[i].used : names[n][0] != '\0';
    }
    const char *near = near_name(name, names, n);
    return api_no(call, CONTROL_NOT_FOUND, api_phrase(call, "vipctl %s list shows what there is", NOUNS[noun].command),
                  "there is no %s \"%.100s\"%s", NOUNS[noun].what, name, near_hint(near, '"', hint));
}

const void *api_object(const struct table *table, enum api_noun noun, const char *name)
{
    int slot = object_slot(table, noun, name);

    return slot != SLOT_NONE ? object_at(table, noun, slot) : NULL;
}

bool api_is_of_object(const char *op, enum api_noun *ret)
{
    size_t len = strcspn(op, ".");

    for (int i = NOUN_CHECK; i <= NOUN_NOTIFICATION; i++) {
        if (strlen(NOUNS[i].command) == len && memcmp(NOUNS[i].command, op, len) == 0) {
            *ret = (enum api_noun)i;
            return true;
        }
    }
    return false;
}

static enum api_noun noun_of(const struct api_call *call)
{
    enum api_noun noun = NOUN_CHECK;

    (void)api_is_of_object(call->request->op, &noun);
    return noun;
}

static int compare_names(const void *a, const void *b, void *table)
{
    const struct service *services = ((const struct table *)table)->services;

    return strcmp(services[*(const int *)a].name, services[*(const int *)b].name);
}

/* {rows}; services in the order of their names */
struct value *api_object_list(const struct api_call *call)
{
    enum api_noun noun = noun_of(call);
    struct value *rows = api_list(call);
    int order[SERVICES_MAX], n = 0;

    for (int slot = 0; slot < NOUNS[noun].n; slot++) {
        if (object_at(call->table, noun, slot)[0] != '\0') {
            order[n++] = slot;
        }
    }
    if (noun == NOUN_SERVICE) {
        qsort_r(order, (size_t)n, sizeof order[0], compare_names, (void *)call->table);
    }
    for (int i = 0; i < n; i++) {
        api_push(call, rows, NOUNS[noun].row(call, order[i]));
    }
    return api_row(call, "rows %p", rows);
}

struct value *api_object_show(const struct api_call *call)
{
    enum api_noun noun = noun_of(call);
    int slot = api_look_up(call, noun, api_arg_text(call, "name"));

    return slot != SLOT_NONE ? NOUNS[noun].row(call, slot) : NULL;
}

void api_put_object(const struct api_call *call, struct value *result, enum api_noun noun)
{
    const struct value *args = call->request->args;
    int slot = object_slot(call->table, noun, value_get_string(args, "rename", value_get_string(args, "name", "")));

    if (slot != SLOT_NONE || noun != NOUN_CHECK) {
        value_put(call->arena, result, NOUNS[noun].what, slot != SLOT_NONE ? NOUNS[noun].row(call, slot) : value_nil(call->arena));
    }
}

/* What the request gives of it. */
static bool read_object(const struct api_call *call, const struct noun *noun, struct command *command)
{
    char *spec = (char *)command + noun->spec;

    command->type = noun->changes;
    return api_given(call, spec, api_arg(call, noun->set), noun->read, spec) && (noun->settle == NULL || noun->settle(call, command));
}

bool api_object_add(const struct api_call *call, struct command *command)
{
    enum api_noun noun = noun_of(call);
    const char *article = NOUNS[noun].article;
    char *name = (char *)command + NOUNS[noun].spec;

    if (noun == NOUN_CHECK) {
        command->check.spec = check_spec_default();
    } else if (noun == NOUN_SERVICE) {
        service_default(&command->service.spec);
    } else {
        receiver_default(&command->notify.spec);
    }
    if (!api_new_name(call, api_arg_text(call, "name"), article, name)) {
        return false;
    }
    if (object_slot(call->table, noun, name) != SLOT_NONE) {
        return api_deny(call, CONTROL_CONFLICT, api_phrase(call, "vipctl %s set %s changes it", NOUNS[noun].command, name), "there is %s %s already",
                        article, name);
    }
    return read_object(call, &NOUNS[noun], command);
}

/* As it is, for a change of it; false after the refusal. */
static bool begin_change(const struct api_call *call, const struct noun *noun, struct command *command)
{
    int slot = api_look_up(call, (enum api_noun)(noun - NOUNS), api_arg_text(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }
    const char *object = object_at(call->table, (enum api_noun)(noun - NOUNS), slot);
    _Static_assert(offsetof(struct command, check.changed) == offsetof(struct command, service.changed) &&
                       offsetof(struct command, notify.name) == offsetof(struct command, service.name),
                   "they begin alike");
    memcpy(&command->service.changed, object + noun->changed, sizeof command->service.changed);
    if (noun != &NOUNS[NOUN_CHECK]) {
        memcpy(command->service.name, object, sizeof command->service.name);
    }
    memcpy((char *)command + noun->spec, object, noun->spec_size);
    return true;
}

bool api_object_set(const struct api_call *call, struct command *command)
{
    const struct noun *noun = &NOUNS[noun_of(call)];
    const char *renamed = noun == &NOUNS[NOUN_CHECK] ? NULL : api_arg_text(call, "rename");

    if (!begin_change(call, noun, command)) {
        return false;
    }
    if (value_first(api_arg(call, noun->set)) == NULL && renamed == NULL && api_arg(call, "add") == NULL &&
        api_arg(call, "remove") == NULL) {
        return api_deny(call, CONTROL_USAGE, api_phrase(call, "vipctl %s set --help lists them", noun->command), "nothing is to be changed");
    }
    return (renamed == NULL || api_new_name(call, renamed, noun->article, (char *)command + noun->spec)) &&
           read_object(call, noun, command);
}

bool api_object_del(const struct api_call *call, struct command *command)
{
    const struct noun *noun = &NOUNS[noun_of(call)];

    command->type = noun->deletes;
    return begin_change(call, noun, command) && (noun != &NOUNS[NOUN_CHECK] || api_check_is_free(call, command->check.spec.name));
}

int api_find_owner(const struct api_call *call, const char *name)
{
    int node = api_find_node(call, name);

    if (node != SLOT_NONE && call->table->nodes[node].witness) {
        return api_no(call, CONTROL_USAGE, NULL, "node %s is a witness: it votes and never holds a VIP", name);
    }
    return node;
}

const char *api_node_name(const struct table *table, int node)
{
    return node >= 0 && node < NODES_MAX && table->nodes[node].used ? table->nodes[node].name : NULL;
}

void api_loads(const struct table *table, uint32_t ret[NODES_MAX])
{
    memset(ret, 0, NODES_MAX * sizeof ret[0]);
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip->used && vip->owner >= 0) {
            ret[vip->owner]++;
        }
    }
}

const char *api_named(const struct control_request *request, const struct value *item, char buffer[NAME_SIZE])
{
    const char *renamed = value_get_string(value_get(request->args, "set"), "name", "");

    if (streq(request->op, "vip.set") && renamed[0] != '\0') {
        return renamed;
    }
    const char *address = value_get_string(item, "address", "");
    struct prefix prefix;
    if (prefix_parse(address, &prefix, NULL) == 0 && addr_needs_zone(&prefix.addr)) {
        snprintf(buffer, NAME_SIZE, "%s%%%.15s", ADDR_TEXT(&prefix.addr), value_get_string(item, "dev", ""));
        return buffer;
    }
    return value_as_string(item, address);
}

uint32_t api_rows_max(const struct api_call *call)
{
    uint64_t max = value_as_uint(api_arg(call, "max"), API_ROWS_MAX);

    return (uint32_t)(max < 1 ? 1 : MIN(max, API_ROWS_MAX));
}

/* ---------------------------------------------------------------------------------------------------- what is given */

/* What a request gives of an object is read as the cluster's document reads it, and refused in the same words. */

bool api_given(const struct api_call *call, const char *name, const struct value *map, cluster_reads *read, void *into)
{
    char error[CONFIG_ERROR_SIZE];
    struct cluster_reader reader = { .config.error = error, .table = call->table, .code = CONTROL_USAGE };
    const struct document_node *given;
    int rv = config_given(&reader.config, call->arena, name, map, &given);

    rv = rv != 0 ? rv : read(&reader, given, into);
    if (rv != 0) {
        const char *op = call->request->op; /* "vip.set" is `vipctl vip set` */
        int noun = (int)strcspn(op, ".");
        const char *help = api_phrase(call, "vipctl %.*s %s --help lists the options, with examples", noun, op, op + noun + (op[noun] == '.'));

        api_no(call, reader.code, reader.hint[0] != '\0' ? api_phrase(call, "%s", reader.hint) : reader.code == CONTROL_USAGE ? help : NULL, "%s", error);
    }
    return rv == 0;
}

struct new_name
{
    const char *what;
    char *ret;
};

static int read_name(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    const struct new_name *name = into;

    return cluster_read_name(&reader->config, map->first, name->what, name->ret);
}

bool api_new_name(const struct api_call *call, const char *name, const char *what, char ret[NAME_SIZE])
{
    struct value *map = api_map(call);
    struct new_name into = { what, ret };

    api_fill(call, map, "name %s", name != NULL ? name : "");
    return value_first(map) != NULL && api_given(call, "", map, read_name, &into);
}
