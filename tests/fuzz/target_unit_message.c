/* Fuzzes what vipd-units accepts from the daemon (base/unit_message.h), and the lists of units in the table.
 */

#include <string.h>

#include "fuzz.h"
#include "table/units.h"

/* vipd-units makes a path of each name as root, so no name may leave the directory. */
static void check_name_is_harmless(const char *name)
{
    FUZZ_CHECK(strlen(name) < UNIT_NAME_SIZE);
    FUZZ_CHECK(name[0] != '\0' && name[0] != '.' && name[0] != '-');
    FUZZ_CHECK(strpbrk(name, "/ \n*,") == NULL);
}

static void fuzz_message(const uint8_t *data, size_t size)
{
    static struct unit_message message;

    memcpy(&message, data, MIN(size, sizeof message));
    if (!unit_message_is_valid(&message, size)) {
        return;
    }
    FUZZ_CHECK(size <= sizeof message);
    for (uint32_t i = 0; i < message.n_items; i++) {
        check_name_is_harmless(message.items[i].name);
    }
}

static void fuzz_list(const uint8_t *data, size_t size)
{
    char list[UNITS_SIZE] = "";
    char name[UNIT_NAME_SIZE];

    memcpy(list, data, MIN(size, sizeof list - 1));
    if (!units_list_is_valid(list)) {
        return;
    }
    for (const char *cursor = list; units_parse_next_name(&cursor, name);) {
        check_name_is_harmless(name);
        FUZZ_CHECK(units_list_contains(list, name));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        fuzz_message(data, size);
        fuzz_list(data, size);
    }
    return 0;
}
