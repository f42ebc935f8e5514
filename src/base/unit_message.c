/* Validates the names of systemd units, and the messages between the daemon and vipd-units. */

#include "base/unit_message.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.-@\\"

size_t unit_message_get_size(const struct unit_message *message)
{
    return offsetof(struct unit_message, items) + message->n_items * sizeof message->items[0];
}

static bool is_unit_item_valid(const struct unit_item *item)
{
    if (memchr(item->name, '\0', sizeof item->name) == NULL) {
        return false;
    }
    if (item->order > UNIT_ORDER_LAST) {
        return false;
    }
    if (item->state > UNIT_STATE_LAST) {
        return false;
    }
    return unit_name_is_valid(item->name);
}

bool unit_message_is_valid(const struct unit_message *message, size_t size)
{
    if (size < offsetof(struct unit_message, items)) {
        return false;
    }
    if (message->version != UNIT_MESSAGE_VERSION) {
        return false;
    }
    if (message->n_items > UNITS_MAX) {
        return false;
    }
    if (size != unit_message_get_size(message)) {
        return false;
    }
    for (uint32_t i = 0; i < message->n_items; i++) {
        if (!is_unit_item_valid(&message->items[i])) {
            return false;
        }
    }
    return true;
}

bool unit_name_has_type(const char *name)
{
    static const char *const SUFFIXES[] = {".service", ".socket",    ".target", ".timer",
                                           ".mount",   ".automount", ".path"};
    const char *suffix = strrchr(name, '.');

    if (suffix == NULL) {
        return false;
    }
    for (size_t i = 0; i < countof(SUFFIXES); i++) {
        if (streq(suffix, SUFFIXES[i])) {
            return true;
        }
    }
    return false;
}

bool unit_name_is_valid(const char *name)
{
    size_t len = strlen(name);

    if (len >= UNIT_NAME_SIZE || strspn(name, NAME_CHARACTERS) != len) {
        return false;
    }
    if (name[0] == '.' || name[0] == '-' || name[0] == '@' || !unit_name_has_type(name)) {
        return false;
    }
    /* A template, such as "getty@.service", cannot be started. */
    return strrchr(name, '.')[-1] != '@';
}
