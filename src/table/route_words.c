#include "table/route_words.h"

#define BLANKS " \t"

struct route_words route_words_begin(const char *item)
{
    struct route_words words = {.at = item, .end = item + strcspn(item, ",")};

    (void)route_words_next(&words);
    return words;
}

bool route_words_next(struct route_words *words)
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
    return n > 0;
}

bool route_word_is(const struct route_words *words, const char *word)
{
    return streq(words->word, word);
}

int route_word_among(const struct route_words *words, const char *list)
{
    size_t len = strlen(words->word);

    for (int i = 0; *list != '\0'; i++) {
        size_t n = strcspn(list, " ");

        if (len > 0 && n == len && memcmp(list, words->word, n) == 0) {
            return i;
        }
        list += n + (list[n] == ' ');
    }
    return -1;
}

bool route_refuse(struct route_words *words, const char *expected)
{
    if (words->error != NULL) {
        size_t n = strnlen(words->word, sizeof words->error->word - 1);

        text_fill(words->error->word, sizeof words->error->word, words->word, n);
        words->error->expected = expected;
    }
    return false;
}

bool route_take_number(struct route_words *words, uint32_t min, uint32_t max, const char *expected, uint32_t *ret)
{
    (void)route_words_next(words);
    bool is_hex = strncmp(words->word, "0x", 2) == 0;
    const char *digits = words->word + (is_hex ? 2 : 0);
    char *end;
    unsigned long long value = strtoull(digits, &end, is_hex ? 16 : 10);

    if (strspn(digits, "0123456789abcdefABCDEF") == 0 || *end != '\0' || strlen(digits) > 10 || value < min || value > max) {
        return route_refuse(words, expected);
    }
    *ret = (uint32_t)value;
    return true;
}

bool route_take_named(struct route_words *words, const char *names, const uint8_t numbers[], uint8_t *ret)
{
    struct route_words next = *words;

    (void)route_words_next(&next);
    int named = route_word_among(&next, names);

    if (named >= 0) {
        *words = next;
        *ret = numbers[named];
    }
    return named >= 0;
}

bool route_take_byte(struct route_words *words, uint8_t min, const char *expected, uint8_t *ret)
{
    uint32_t number = 0;
    bool good = route_take_number(words, min, UINT8_MAX, expected, &number);

    *ret = (uint8_t)number;
    return good;
}

bool route_take_table(struct route_words *words, uint32_t *ret)
{
    uint8_t named = 0;
    bool is_named = route_take_named(words, "default main", (const uint8_t[]){253, 254}, &named);

    *ret = named;
    return is_named || route_take_number(words, 1, UINT32_MAX, "the number of a table (names are in /etc/iproute2/rt_tables), or main", ret);
}

bool route_take_dev(struct route_words *words, char ret[DEV_SIZE])
{
    (void)route_words_next(words);
    size_t n = strlen(words->word);
    if (n == 0 || n >= DEV_SIZE || strchr(words->word, '/') != NULL) {
        return route_refuse(words, "the name of an interface");
    }
    text_fill(ret, DEV_SIZE, words->word, n);
    return true;
}

bool route_take_addr(struct route_words *words, uint8_t family, struct addr *ret)
{
    struct addr addr;

    (void)route_words_next(words);
    if (addr_parse(words->word, &addr) != 0) {
        return route_refuse(words, "an address");
    }
    if (family != 0 && addr.family != family) {
        return route_refuse(words, family == 4 ? "an IPv4 address, as the others" : "an IPv6 address, as the others");
    }
    *ret = addr;
    return true;
}

bool route_read_prefix(struct route_words *words, uint8_t family, struct prefix *ret)
{
    struct prefix prefix;

    if (route_word_among(words, "default all any") >= 0) {
        *ret = (struct prefix){.addr.family = family};
        return true;
    }
    if (prefix_parse(words->word, &prefix, NULL) != 0) {
        return route_refuse(words, "a network, like 192.0.2.0/24, or default");
    }
    if (family != 0 && prefix.addr.family != family) {
        return route_refuse(words, family == 4 ? "an IPv4 network, as the others" : "an IPv6 network, as the others");
    }
    *ret = prefix_network(prefix);
    return true;
}
