/* Reads and writes the table commands for single plain objects. See object_command.h. */

#include "table/object_command.h"

#include <assert.h>
#include <string.h>

/* The members are offsets in struct command, except for the two types. */
static const struct encoding
{
    enum command_type set_type;
    enum command_type delete_type;
    size_t changed;
    size_t name;
    size_t spec;
} ENCODINGS[] = {
    /* A check cannot be renamed, so its command has only the name in its definition. */
    [OBJECT_CHECK] = {COMMAND_CHECK_SET, COMMAND_CHECK_DELETE, offsetof(struct command, check.changed),
                      offsetof(struct command, check.spec.name), offsetof(struct command, check.spec)},
    [OBJECT_SERVICE] = {COMMAND_SERVICE_SET, COMMAND_SERVICE_DELETE,
                        offsetof(struct command, service.changed), offsetof(struct command, service.name),
                        offsetof(struct command, service.spec)},
    [OBJECT_NOTIFICATION] = {COMMAND_NOTIFY_SET, COMMAND_NOTIFY_DELETE,
                             offsetof(struct command, notify.changed), offsetof(struct command, notify.name),
                             offsetof(struct command, notify.spec)},
};

bool object_command_read(const struct command *command, struct object_change *ret)
{
    const char *bytes = (const char *)command;

    for (enum object_kind kind = 0; kind < countof(ENCODINGS); kind++) {
        const struct encoding *encoding = &ENCODINGS[kind];

        if (command->type == encoding->set_type || command->type == encoding->delete_type) {
            *ret = (struct object_change){.kind = kind,
                                          .name = bytes + encoding->name,
                                          .is_deletion = command->type == encoding->delete_type,
                                          .spec = bytes + encoding->spec};
            memcpy(&ret->changed, bytes + encoding->changed, sizeof ret->changed);
            return true;
        }
    }
    return false;
}

void object_command_write_as_list(struct command *command, const struct table *table,
                                  const struct object_change *change, struct object_item *item)
{
    assert(change->kind != OBJECT_CHECK && (change->name[0] == '\0' || streq(change->name, change->spec)));
    *item = (struct object_item){.gone = change->is_deletion};
    memcpy(&item->spec, change->spec, object_get_type(change->kind)->spec_size);
    command->type = COMMAND_APPLY;
    command->apply = (struct apply_command){.revision = table_get_definitions_index(table)};
    command->apply.objects[change->kind] =
        (struct object_list){.n = object_change_is_noop(table, change) ? 0 : 1, .items = item};
}

void object_command_write(struct command *command, const struct table *table,
                          const struct object_change *change, struct object_item *item)
{
    if (change->kind >= countof(ENCODINGS)) {
        object_command_write_as_list(command, table, change, item);
        return;
    }
    const struct encoding *encoding = &ENCODINGS[change->kind];
    char *bytes = (char *)command;

    command->type = change->is_deletion ? encoding->delete_type : encoding->set_type;
    memcpy(bytes + encoding->changed, &change->changed, sizeof change->changed);
    text_copy_padded(bytes + encoding->name, NAME_SIZE, change->name, strlen(change->name));
    memcpy(bytes + encoding->spec, change->spec, object_get_type(change->kind)->spec_size);
}

bool object_change_is_noop(const struct table *table, const struct object_change *change)
{
    const void *current = object_find(table, change->kind, change->name);

    if (change->is_deletion || current == NULL) {
        return false;
    }
    return streq(change->spec, change->name) &&
           object_get_type(change->kind)->is_equal(change->spec, current);
}
