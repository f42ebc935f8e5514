/* Fuzzes the validation of the messages that vipd-units receives from the daemon (base/unit_message.h), and
 * the parser for a VIP's list of systemd units (table/vip/units.h). It also fuzzes the parser for the command
 * lines of a unit's processes (units/container_client.h). */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "table/vip/units.h"
#include "units/container_client.h"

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

static void fuzz_command_line(const uint8_t *data, size_t size)
{
    char *command_line = strndup((const char *)data, size);

    FUZZ_CHECK(command_line != nullptr);
    if (container_client_matches(command_line)) {
        FUZZ_CHECK(strlen(command_line) >= strlen("docker"));
    }
    free(command_line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        fuzz_unit_message(data, size);
        fuzz_unit_list(data, size);
        fuzz_command_line(data, size);
    }
    return 0;
}
