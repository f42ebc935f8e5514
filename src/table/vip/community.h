#ifndef VIPD_TABLE_VIP_COMMUNITY_H
#define VIPD_TABLE_VIP_COMMUNITY_H

/* Parses BGP communities. The table stores them as a comma-separated list, such as "65000:100,no-export". */

#include <stdint.h>

#define COMMUNITY_PARTS_STANDARD 2 /* RFC 1997: two numbers of 16 bits */
#define COMMUNITY_PARTS_LARGE 3    /* RFC 8092: three numbers of 32 bits */

struct community
{
    unsigned n_parts;
    uint32_t parts[COMMUNITY_PARTS_LARGE];
};

/* Parses the next community of a list, and advances *cursor past it and its comma. Returns false at the end
 * of the list or on a syntax error. */
bool community_parse_next(const char **cursor, struct community *ret);

/* Returns whether a string is a valid list of communities. The empty string is valid. */
bool community_list_is_valid(const char *list);

#endif
