#ifndef VIPD_TABLE_VIP_ROUTE_WORDS_H
#define VIPD_TABLE_VIP_ROUTE_WORDS_H

/* This tokenizer splits one route or rule into words, and parses the arguments of its keywords. Only the
 * parsers in route.c and route_rule.c use it.
 *
 * A function named route_parse_next_*() advances to the next word and parses it. Unless its comment says
 * otherwise, it returns false after recording a syntax error. */

#include "table/vip/route.h"

#define ROUTE_WORD_SIZE 64

struct route_words
{
    const char *at, *end;       /* the part of the route or rule that has not been read yet */
    char word[ROUTE_WORD_SIZE]; /* the current word, or an empty string at the end */
    struct route_error *error;  /* the destination for a syntax error, or NULL */
};

/* Returns a tokenizer for the first item of a comma-separated list, positioned at the item's first word. */
struct route_words route_words_start_parsing(const char *item);

/* Advances to the next word. At the end of the item, the current word becomes empty. */
void route_words_read_next_word(struct route_words *words);

/* Returns whether the tokenizer has passed the last word of the item. */
bool route_words_at_end(const struct route_words *words);

/* Returns whether the current word equals `keyword`. */
bool route_word_equals(const struct route_words *words, const char *keyword);

/* Returns the index of the current word in an array of `n` keywords, or -1 if it is not in the array. */
int route_word_find_in_keywords(const struct route_words *words, const char *const keywords[], size_t n);

/*
 * Records a syntax error at the current word. Always returns false, so that a parser can fail with `return
 * route_set_error(...)`.
 */
bool route_set_parse_error(struct route_words *words, const char *expected);

/* A keyword that stands for a number, such as "tcp" for the IP protocol 6. */
struct route_named_number
{
    const char *name;
    uint8_t number;
};

/* Consumes the next word if it is one of `n` names, and stores its number in *ret. Otherwise returns false,
 * without advancing or recording an error. */
bool route_try_parse_next_named_number(struct route_words *words, const struct route_named_number names[],
                                       size_t n, uint8_t *ret);

/* Parses the next word as a decimal or hexadecimal ("0x") number from `min` to `max`. */
bool route_parse_next_number(struct route_words *words, uint32_t min, uint32_t max, const char *expected,
                             uint32_t *ret);

/* Parses the next word as a number from `min` to 255. */
bool route_parse_next_byte(struct route_words *words, uint8_t min, const char *expected, uint8_t *ret);

/* Parses the next word as a routing table: a number, "main" or "default". */
bool route_parse_next_table(struct route_words *words, uint32_t *ret);

/* Parses the next word as the name of an interface. */
bool route_parse_next_interface(struct route_words *words, char ret[DEV_SIZE]);

/* Parses the next word as an address of the IP version `family`, or of either version if `family` is 0. */
bool route_parse_next_address(struct route_words *words, uint8_t family, struct addr *ret);

/* Parses the current word as a prefix of the IP version `family`, or of either version if `family` is 0. The
 * words "default", "all" and "any" give a prefix of length 0. Returns false after recording an error. */
bool route_parse_prefix(struct route_words *words, uint8_t family, struct prefix *ret);

/* Parses a whole rule, starting at the current word. Returns false after recording an error. */
bool route_parse_rule(struct route_words *words, struct vip_rule *ret);

#endif
