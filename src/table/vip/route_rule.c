/* This file parses one policy routing rule, in the syntax of ip-rule(8) and keepalived.conf(5). */

#include <string.h>

#include "table/vip/route_words.h"

#define PREFIX_LEN_MAX 128

static const struct route_named_number IP_PROTOCOLS[] = {
    {"tcp", 6}, {"udp", 17}, {"icmp", 1}, {"icmpv6", 58}, {"sctp", 132},
    {"TCP", 6}, {"UDP", 17}, {"ICMP", 1}, {"ICMPV6", 58}, {"SCTP", 132},
};

/* Parses the prefix after "from" or "to", and sets the rule's IP version from it. */
static bool parse_prefix_selector(struct route_words *words, struct vip_rule *rule, struct prefix *ret)
{
    route_words_read_next_word(words);
    if (!route_parse_prefix(words, rule->family, ret)) {
        return false;
    }
    if (ret->len == 0) {
        memset(ret, 0, sizeof *ret); /* A prefix that matches every address is the same as no selector. */
    } else {
        rule->family = ret->addr.family;
    }
    return true;
}

/*
 * Parses the characters from `begin` to before `end` as a number from `min` to `max`. If they are invalid,
 * it returns false but records no syntax error.
 */
static bool parse_substring_as_number(const char *begin, const char *end, uint32_t min, uint32_t max,
                                      uint32_t *ret)
{
    struct route_words part = {.at = begin, .end = end};

    return route_parse_next_number(&part, min, max, "", ret);
}

/* Parses the next word as a firewall mark with an optional mask, such as "0x10" or "0x10/0xff". */
static bool parse_fwmark(struct route_words *words, struct vip_rule *rule)
{
    static const char EXPECTED[] = "a mark like 0x10 or 0x10/0xff";

    route_words_read_next_word(words);
    const char *end = words->word + strlen(words->word);
    const char *mark_end = words->word + strcspn(words->word, "/");

    rule->mask = UINT32_MAX;
    if (!parse_substring_as_number(words->word, mark_end, 0, UINT32_MAX, &rule->mark)) {
        return route_set_parse_error(words, EXPECTED);
    }
    if (mark_end == end) {
        return true;
    }
    if (!parse_substring_as_number(mark_end + 1, end, 1, UINT32_MAX, &rule->mask)) {
        return route_set_parse_error(words, EXPECTED);
    }
    return true;
}

/*
 * Parses the next word as a number or a range, such as "80" or "8000-8999". If the word is invalid, it
 * returns false but records no syntax error.
 */
static bool parse_number_range(struct route_words *words, uint32_t min, uint32_t max, uint32_t *ret_first,
                               uint32_t *ret_last)
{
    route_words_read_next_word(words);
    const char *end = words->word + strlen(words->word);
    const char *first_end = words->word + strcspn(words->word, "-");

    if (!parse_substring_as_number(words->word, first_end, min, max, ret_first)) {
        return false;
    }
    *ret_last = *ret_first;
    if (first_end == end) {
        return true;
    }
    return parse_substring_as_number(first_end + 1, end, *ret_first, max, ret_last);
}

static bool parse_port_range(struct route_words *words, struct vip_ports *ret)
{
    uint32_t first = 0;
    uint32_t last = 0;

    if (!parse_number_range(words, 1, UINT16_MAX, &first, &last)) {
        return route_set_parse_error(words, "a port like 80, or a range like 8000-8999");
    }
    *ret = (struct vip_ports){(uint16_t)first, (uint16_t)last};
    return true;
}

static bool parse_uid_range(struct route_words *words, struct vip_rule *rule)
{
    if (!parse_number_range(words, 0, UINT32_MAX - 1, &rule->uid_first, &rule->uid_last)) {
        return route_set_parse_error(words, "a range of user IDs, like 1000-1999");
    }
    rule->has_uids = 1;
    return true;
}

static bool parse_ip_protocol(struct route_words *words, struct vip_rule *rule)
{
    if (route_try_parse_next_named_number(words, IP_PROTOCOLS, countof(IP_PROTOCOLS), &rule->protocol)) {
        return true;
    }
    return route_parse_next_byte(words, 1, "tcp, udp or a protocol number", &rule->protocol);
}

static bool parse_suppressed_prefix_length(struct route_words *words, struct vip_rule *rule)
{
    uint32_t len = 0;

    if (!route_parse_next_number(words, 0, PREFIX_LEN_MAX, "a prefix length", &len)) {
        return false;
    }
    rule->suppress = (int32_t)len;
    return true;
}

/*
 * If the current word is a keyword that takes no argument, this applies the keyword to the rule and returns
 * true. Otherwise it returns false.
 */
static bool try_parse_rule_flag(const struct route_words *words, struct vip_rule *rule)
{
    if (route_word_equals(words, "blackhole")) {
        rule->act = VIP_RULE_BLACKHOLE;
    } else if (route_word_equals(words, "unreachable")) {
        rule->act = VIP_RULE_UNREACHABLE;
    } else if (route_word_equals(words, "prohibit")) {
        rule->act = VIP_RULE_PROHIBIT;
    } else if (route_word_equals(words, "l3mdev")) {
        rule->l3mdev = 1;
    } else if (route_word_equals(words, "not")) {
        rule->inverted = 1;
    } else {
        return false;
    }
    return true;
}

/* Parses the keyword at the current word, and its argument. Returns false after recording an error. */
static bool parse_rule_option(struct route_words *words, struct vip_rule *rule)
{
    static const char *const PRIORITY[] = {"priority", "preference", "pref", "order"};
    static const char *const SUPPRESS[] = {"suppress_prefixlength", "suppress_prefixlen", "sup_pl"};

    if (try_parse_rule_flag(words, rule)) {
        return true;
    }
    if (route_word_equals(words, "goto")) {
        rule->act = VIP_RULE_GOTO;
        return route_parse_next_number(words, 1, UINT32_MAX, "the priority of the rule to jump to",
                                       &rule->target);
    }
    if (route_word_equals(words, "uidrange")) {
        return parse_uid_range(words, rule);
    }
    if (route_word_equals(words, "from")) {
        return parse_prefix_selector(words, rule, &rule->from);
    }
    if (route_word_equals(words, "to")) {
        return parse_prefix_selector(words, rule, &rule->to);
    }
    if (route_word_equals(words, "table") || route_word_equals(words, "lookup")) {
        return route_parse_next_table(words, &rule->table);
    }
    if (route_word_find_in_keywords(words, PRIORITY, countof(PRIORITY)) >= 0) {
        return route_parse_next_number(words, 1, UINT32_MAX, "a number of at least 1", &rule->priority);
    }
    if (route_word_equals(words, "iif") || route_word_equals(words, "dev")) {
        return route_parse_next_interface(words, rule->iif);
    }
    if (route_word_equals(words, "oif")) {
        return route_parse_next_interface(words, rule->oif);
    }
    if (route_word_equals(words, "fwmark")) {
        return parse_fwmark(words, rule);
    }
    if (route_word_equals(words, "tos") || route_word_equals(words, "dsfield")) {
        return route_parse_next_byte(words, 0, "a number up to 255", &rule->tos);
    }
    if (route_word_equals(words, "ipproto") || route_word_equals(words, "ip_proto")) {
        return parse_ip_protocol(words, rule);
    }
    if (route_word_equals(words, "sport")) {
        return parse_port_range(words, &rule->sport);
    }
    if (route_word_equals(words, "dport")) {
        return parse_port_range(words, &rule->dport);
    }
    if (route_word_find_in_keywords(words, SUPPRESS, countof(SUPPRESS)) >= 0) {
        return parse_suppressed_prefix_length(words, rule);
    }
    return route_set_parse_error(words,
                                 "one of from, to, table, priority, fwmark, iif, oif, ipproto, sport, "
                                 "dport, uidrange, l3mdev, not, goto, blackhole, unreachable or prohibit");
}

/* Returns whether a rule has a selector that limits it to some packets. */
static bool has_packet_selector(const struct vip_rule *rule)
{
    return rule->has_uids != 0 || rule->from.len != 0 || rule->to.len != 0 || rule->iif[0] != '\0' ||
           rule->oif[0] != '\0' || rule->mask != 0 || rule->protocol != 0 || rule->sport.first != 0 ||
           rule->dport.first != 0 || rule->tos != 0;
}

/* Validates the combination of a rule's action and options. Returns NULL if it is valid, or else a
 * description of what was expected. */
static const char *validate_rule_action(const struct vip_rule *rule)
{
    static const char TABLE_OR_ACTION[] = "a table, or blackhole, unreachable or prohibit";
    uint32_t priority = rule->priority != 0 ? rule->priority : VIP_RULE_PRIORITY_DEFAULT;

    if (rule->l3mdev != 0 && (rule->act != VIP_RULE_LOOKUP || rule->table != 0)) {
        return "no table together with l3mdev, which uses the table of the VRF";
    }
    switch ((enum vip_rule_action)rule->act) {
    case VIP_RULE_LOOKUP:
        if (rule->table == 0 && rule->l3mdev == 0) {
            return "table NUMBER";
        }
        break;
    case VIP_RULE_GOTO:
        if (rule->target <= priority) {
            return "a goto target higher than this rule's priority (32000 by default)";
        }
        if (rule->table != 0) {
            return TABLE_OR_ACTION;
        }
        break;
    case VIP_RULE_BLACKHOLE:
    case VIP_RULE_UNREACHABLE:
    case VIP_RULE_PROHIBIT:
        if (rule->table != 0) {
            return TABLE_OR_ACTION;
        }
        if (!has_packet_selector(rule)) {
            return "a selector such as from 10.0.0.50 (without one, the rule would cut the host off)";
        }
        break;
    }
    return NULL;
}

bool route_parse_rule(struct route_words *words, struct vip_rule *ret)
{
    memset(ret, 0, sizeof *ret);
    ret->suppress = -1;
    for (; !route_words_at_end(words); route_words_read_next_word(words)) {
        if (!parse_rule_option(words, ret)) {
            return false;
        }
    }
    const char *expected = validate_rule_action(ret);
    if (expected != NULL) {
        return route_set_parse_error(words, expected);
    }
    return true;
}
