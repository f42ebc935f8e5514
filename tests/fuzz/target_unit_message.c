/* Fuzzes the validation of the messages that vipd-units receives from the daemon (base/unit_message.h), and
 * the parser for a VIP's list of systemd units (table/vip/units.h). */

#include <string.h>

#include "fuzz.h"
#include "table/vip/units.h"

/* Checks that a unit's name is safe as a file name. vipd-units runs as root and builds paths from these
 * names, so no name may lead out of its directory. */
static void check_unit_name_is_safe_file_name(const char *name)
{
    FUZZ_CHECK(strlen(name) < UNIT_NAME_SIZE);
    FUZZ_CHECK(name[0] != '\0' && name[0] != '.' && name[0] != '-');
    FUZZ_CHECK(strpbrk(name, "/ \n*,") == NULL);
}

static void fuzz_unit_message(const uint8_t *data, size_t size)
{
    static struct unit_message message;

    memcpy(&message, data, MIN(size, sizeof message));
    if (!unit_message_is_valid(&message, size)) {
        return;
    }
    FUZZ_CHECK(size <= sizeof message);
    for (uint32_t i = 0; i < message.n_items; i++) {
        check_unit_name_is_safe_file_name(message.items[i].name);
    }
}

static void fuzz_unit_list(const uint8_t *data, size_t size)
{
    char list[UNITS_SIZE] = "";
    char name[UNIT_NAME_SIZE];

    memcpy(list, data, MIN(size, sizeof list - 1));
    if (!units_list_is_valid(list)) {
        return;
    }
    for (const char *cursor = list; units_parse_next_name(&cursor, name);) {
        check_unit_name_is_safe_file_name(name);
        FUZZ_CHECK(units_list_contains(list, name));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        fuzz_unit_message(data, size);
        fuzz_unit_list(data, size);
    }
    return 0;
}
