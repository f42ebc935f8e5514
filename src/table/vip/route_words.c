/* This file splits a route or rule into words, and parses the arguments that routes and rules have in
 * common. */

#include "table/vip/route_words.h"

#include <stdlib.h>
#include <string.h>

#define BLANKS " \t"
#define NUMBER_DIGITS_MAX 10 /* the length of UINT32_MAX in decimal */

/* These numbers are the kernel's RT_TABLE_DEFAULT and RT_TABLE_MAIN. */
static const struct route_named_number TABLES[] = {{"default", 253}, {"main", 254}};

struct route_words route_words_start_parsing(const char *item)
{
    struct route_words words = {.at = item, .end = item + strcspn(item, ",")};

    route_words_read_next_word(&words);
    return words;
}

void route_words_read_next_word(struct route_words *words)
{
    size_t n = 0;

    while (words->at < words->end && strchr(BLANKS, *words->at) != NULL) {
        words->at++;
    }
    memset(words->word, 0, sizeof words->word);
    for (; words->at < words->end && strchr(BLANKS, *words->at) == NULL; words->at++) {
        if (n < sizeof words->word - 1) {
            words->word[n++] = *words->at;
        }
    }
}

bool route_words_at_end(const struct route_words *words)
{
    return words->word[0] == '\0';
}

bool route_word_equals(const struct route_words *words, const char *keyword)
{
    return streq(words->word, keyword);
}

int route_word_find_in_keywords(const struct route_words *words, const char *const keywords[], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (route_word_equals(words, keywords[i])) {
            return (int)i;
        }
    }
    return -1;
}

bool route_set_parse_error(struct route_words *words, const char *expected)
{
    if (words->error != NULL) {
        size_t n = strnlen(words->word, sizeof words->error->word - 1);

        text_copy_padded(words->error->word, sizeof words->error->word, words->word, n);
        words->error->expected = expected;
    }
    return false;
}

bool route_parse_next_number(struct route_words *words, uint32_t min, uint32_t max, const char *expected,
                             uint32_t *ret)
{
    route_words_read_next_word(words);
    bool is_hex = strncmp(words->word, "0x", 2) == 0;
    const char *digits = is_hex ? words->word + 2 : words->word;
    char *end = NULL;

    /* This test rejects an empty word, and a sign that strtoull() would accept. */
    if (strspn(digits, "0123456789abcdefABCDEF") == 0) {
        return route_set_parse_error(words, expected);
    }
    if (strlen(digits) > NUMBER_DIGITS_MAX) {
        return route_set_parse_error(words, expected);
    }
    unsigned long long value = strtoull(digits, &end, is_hex ? 16 : 10);
    if (*end != '\0') {
        return route_set_parse_error(words, expected);
    }
    if (value < min || value > max) {
        return route_set_parse_error(words, expected);
    }
    *ret = (uint32_t)value;
    return true;
}

bool route_try_parse_next_named_number(struct route_words *words, const struct route_named_number names[],
                                       size_t n, uint8_t *ret)
{
    struct route_words lookahead = *words;

    route_words_read_next_word(&lookahead);
    FOR_FIRST(named, names, n) {
        if (route_word_equals(&lookahead, named->name)) {
            *words = lookahead;
            *ret = named->number;
            return true;
        }
    }
    return false;
}

bool route_parse_next_byte(struct route_words *words, uint8_t min, const char *expected, uint8_t *ret)
{
    uint32_t number = 0;

    if (!route_parse_next_number(words, min, UINT8_MAX, expected, &number)) {
        return false;
    }
    *ret = (uint8_t)number;
    return true;
}

bool route_parse_next_table(struct route_words *words, uint32_t *ret)
{
    uint8_t named = 0;

    if (route_try_parse_next_named_number(words, TABLES, countof(TABLES), &named)) {
        *ret = named;
        return true;
    }
    return route_parse_next_number(words, 1, UINT32_MAX,
                                   "a table number (for names, see /etc/iproute2/rt_tables), or main", ret);
}

bool route_parse_next_interface(struct route_words *words, char ret[DEV_SIZE])
{
    static const char EXPECTED[] = "an interface name";

    route_words_read_next_word(words);
    if (route_words_at_end(words) || strchr(words->word, '/') != NULL) {
        return route_set_parse_error(words, EXPECTED);
    }
    if (!text_copy_padded(ret, DEV_SIZE, words->word, strlen(words->word))) {
        return route_set_parse_error(words, EXPECTED);
    }
    return true;
}

bool route_parse_next_address(struct route_words *words, uint8_t family, struct addr *ret)
{
    struct addr addr;

    route_words_read_next_word(words);
    if (addr_parse(words->word, &addr) != 0) {
        return route_set_parse_error(words, "an address");
    }
    if (family != 0 && addr.family != family) {
        return route_set_parse_error(words, family == 4 ? "an IPv4 address, to match the other addresses"
                                                        : "an IPv6 address, to match the other addresses");
    }
    *ret = addr;
    return true;
}

bool route_parse_prefix(struct route_words *words, uint8_t family, struct prefix *ret)
{
    static const char *const MATCH_ALL[] = {"default", "all", "any"};
    struct prefix prefix;

    if (route_word_find_in_keywords(words, MATCH_ALL, countof(MATCH_ALL)) >= 0) {
        *ret = (struct prefix){.addr.family = family};
        return true;
    }
    if (prefix_parse(words->word, &prefix, NULL) != 0) {
        return route_set_parse_error(words, "a network, like 192.0.2.0/24, or default");
    }
    if (family != 0 && prefix.addr.family != family) {
        return route_set_parse_error(words, family == 4 ? "an IPv4 network, to match the other addresses"
                                                        : "an IPv6 network, to match the other addresses");
    }
    *ret = prefix_network(prefix);
    return true;
}
