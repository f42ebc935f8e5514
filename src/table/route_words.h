#ifndef VIPD_TABLE_ROUTE_WORDS_H
#define VIPD_TABLE_ROUTE_WORDS_H

/* The words of one route or rule, one after the other. */

#include "table/route.h"

struct route_words
{
    const char *at, *end;
    char word[64]; /* the one that is read; "" at the end */
    struct route_error *error; /* or NULL */
};

/* One item of a list with commas, whose first word it reads. */
struct route_words route_words_begin(const char *item);
/* The next word; false: it was the last one. */
bool route_words_next(struct route_words *words);
/* Whether it is the current word. */
bool route_word_is(const struct route_words *words, const char *word);
/* Its place in a list of words with blanks between, or -1. */
int route_word_among(const struct route_words *words, const char *list);

/* false, after the current word and what was expected are noted. */
bool route_refuse(struct route_words *words, const char *expected);

/* The value behind a word: moves to it, and reads it. */
bool route_take_number(struct route_words *words, uint32_t min, uint32_t max, const char *expected, uint32_t *ret);
bool route_take_table(struct route_words *words, uint32_t *ret);
bool route_take_byte(struct route_words *words, uint8_t min, const char *expected, uint8_t *ret);
bool route_take_named(struct route_words *words, const char *names, const uint8_t numbers[], uint8_t *ret); /* false: nothing is taken or refused */
bool route_take_dev(struct route_words *words, char ret[DEV_SIZE]);
bool route_take_addr(struct route_words *words, uint8_t family, struct addr *ret);
/* The current word as a prefix, "default" and "all" included: then its family is the one given, or 0. */
bool route_read_prefix(struct route_words *words, uint8_t family, struct prefix *ret);

/* One rule, whose first word is the current one (route_rule.c). */
bool route_read_rule(struct route_words *words, struct vip_rule *ret);

#endif
