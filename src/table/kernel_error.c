/* This file maintains the list of a node's newest kernel errors. */

#include "table/kernel_error.h"

#include <string.h>

#define NOT_FOUND (-1)

static int find_error_index(const struct kernel_errors *errors, const struct addr *vip, bool is_about_address)
{
    for (int i = 0; i < errors->n; i++) {
        if (errors->items[i].is_about_address == is_about_address && addr_equal(&errors->items[i].vip, vip)) {
            return i;
        }
    }
    return NOT_FOUND;
}

static void remove_error_at(struct kernel_errors *errors, int index)
{
    errors->n--;
    memmove(&errors->items[index], &errors->items[index + 1],
            (size_t)(errors->n - index) * sizeof errors->items[0]);
    memset(&errors->items[errors->n], 0, sizeof errors->items[0]);
}

const char *kernel_errors_find(const struct kernel_errors *errors, const struct addr *vip,
                               bool is_about_address)
{
    int index = find_error_index(errors, vip, is_about_address);

    return index == NOT_FOUND ? NULL : errors->items[index].text;
}

void kernel_error_replace_unprintable(char *text)
{
    for (unsigned char *byte = (unsigned char *)text; *byte != '\0'; byte++) {
        if (*byte < ' ' || *byte > '~') {
            *byte = '?';
        }
    }
}

bool kernel_errors_put(struct kernel_errors *errors, const struct addr *vip, bool is_about_address,
                       const char *text)
{
    struct kernel_error error = {.vip = *vip, .is_about_address = is_about_address};
    int index = find_error_index(errors, vip, is_about_address);

    TEXT_COPY(error.text, text);
    kernel_error_replace_unprintable(error.text);
    if (index != NOT_FOUND && streq(errors->items[index].text, error.text)) {
        return false;
    }
    if (index == NOT_FOUND && errors->n == KERNEL_ERRORS_MAX && is_about_address) {
        return false;
    }
    if (index != NOT_FOUND) {
        remove_error_at(errors, index);
    } else if (errors->n == KERNEL_ERRORS_MAX) {
        remove_error_at(errors, 0);
    }
    errors->items[errors->n++] = error;
    return true;
}

bool kernel_errors_remove(struct kernel_errors *errors, const struct addr *vip, bool is_about_address)
{
    int index = find_error_index(errors, vip, is_about_address);

    if (index == NOT_FOUND) {
        return false;
    }
    remove_error_at(errors, index);
    return true;
}

bool kernel_errors_equal(const struct kernel_errors *a, const struct kernel_errors *b)
{
    if (a->n != b->n) {
        return false;
    }
    for (int i = 0; i < a->n; i++) {
        const struct kernel_error *one = &a->items[i];
        const struct kernel_error *other = &b->items[i];

        if (!addr_equal(&one->vip, &other->vip) || one->is_about_address != other->is_about_address ||
            !streq(one->text, other->text)) {
            return false;
        }
    }
    return true;
}
