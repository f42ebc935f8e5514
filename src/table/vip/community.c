/* Parses BGP communities; see community.h. */

#include "table/vip/community.h"

#include <string.h>

#include "base/base.h"

#define WELL_KNOWN_FIRST_PART 0xffff

static const struct
{
    const char *name;
    uint32_t second_part;
} WELL_KNOWN[] = {{"no-export", 0xff01}, {"no-advertise", 0xff02}};

static bool parse_well_known_community(const char *text, size_t len, struct community *ret)
{
    for (size_t i = 0; i < countof(WELL_KNOWN); i++) {
        if (strlen(WELL_KNOWN[i].name) == len && strncmp(text, WELL_KNOWN[i].name, len) == 0) {
            *ret = (struct community){.n_parts = COMMUNITY_PARTS_STANDARD,
                                      .parts = {WELL_KNOWN_FIRST_PART, WELL_KNOWN[i].second_part}};
            return true;
        }
    }
    return false;
}

/* Parses a decimal number of 32 bits, and advances *cursor past it. */
static bool parse_community_number(const char **cursor, uint32_t *ret)
{
    const char *digit = *cursor;
    uint64_t number = 0;

    for (; *digit >= '0' && *digit <= '9'; digit++) {
        number = number * 10 + (uint64_t)(*digit - '0');
        if (number > UINT32_MAX) {
            return false;
        }
    }
    if (digit == *cursor) {
        return false;
    }
    *cursor = digit;
    *ret = (uint32_t)number;
    return true;
}

static bool parse_numeric_community(const char *text, size_t len, struct community *ret)
{
    struct community community = {.n_parts = 0};
    const char *cursor = text;

    for (;;) {
        if (!parse_community_number(&cursor, &community.parts[community.n_parts])) {
            return false;
        }
        community.n_parts++;
        if (*cursor != ':' || community.n_parts == COMMUNITY_PARTS_LARGE) {
            break;
        }
        cursor++;
    }
    if (cursor != text + len) {
        return false;
    }
    if (community.n_parts < COMMUNITY_PARTS_STANDARD) {
        return false;
    }
    if (community.n_parts == COMMUNITY_PARTS_STANDARD &&
        MAX(community.parts[0], community.parts[1]) > UINT16_MAX) {
        return false;
    }
    *ret = community;
    return true;
}

bool community_parse_next(const char **cursor, struct community *ret)
{
    const char *text = *cursor;
    size_t len = strcspn(text, ",");

    if (text[len] == ',' && text[len + 1] == '\0') {
        return false;
    }
    if (!parse_well_known_community(text, len, ret) && !parse_numeric_community(text, len, ret)) {
        return false;
    }
    *cursor = text[len] == ',' ? text + len + 1 : text + len;
    return true;
}

bool community_list_is_valid(const char *list)
{
    struct community community;

    while (*list != '\0') {
        if (!community_parse_next(&list, &community)) {
            return false;
        }
    }
    return true;
}
