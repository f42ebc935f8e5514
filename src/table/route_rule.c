/* One rule of policy routing, as ip-rule(8) and keepalived.conf(5) have it. */

#include "table/route_words.h"

static bool read_side(struct route_words *words, struct vip_rule *rule, struct prefix *ret)
{
    (void)route_words_next(words);
    if (!route_read_prefix(words, rule->family, ret)) {
        return false;
    }
    if (ret->len == 0) {
        memset(ret, 0, sizeof *ret); /* all of them: as if it was not said */
    } else {
        rule->family = ret->addr.family;
    }
    return true;
}

/* A number that is a part of a word. */
static bool read_part(const char *begin, const char *end, uint32_t min, uint32_t max, uint32_t *ret)
{
    struct route_words part = { .at = begin, .end = end };

    return route_take_number(&part, min, max, "", ret);
}

/* "0x10" or "0x10/0xff" */
static bool read_mark(struct route_words *words, struct vip_rule *rule)
{
    (void)route_words_next(words);
    const char *end = words->word + strlen(words->word), *slash = strchr(words->word, '/');

    rule->mask = UINT32_MAX;
    return (read_part(words->word, slash != NULL ? slash : end, 0, UINT32_MAX, &rule->mark) &&
            (slash == NULL || read_part(slash + 1, end, 1, UINT32_MAX, &rule->mask))) ||
           route_refuse(words, "a mark like 0x10 or 0x10/0xff");
}

/* "80" or "8000-8999" */
static bool read_range(struct route_words *words, uint32_t min, uint32_t max, uint32_t *ret_first, uint32_t *ret_last)
{
    (void)route_words_next(words);
    const char *end = words->word + strlen(words->word), *dash = strchr(words->word, '-');
    bool good = read_part(words->word, dash != NULL ? dash : end, min, max, ret_first);

    *ret_last = *ret_first;
    return good && (dash == NULL || read_part(dash + 1, end, *ret_first, max, ret_last));
}

static bool read_ports(struct route_words *words, struct vip_ports *ret)
{
    uint32_t first = 0, last = 0;
    bool good = read_range(words, 1, 65535, &first, &last);

    *ret = (struct vip_ports){ (uint16_t)first, (uint16_t)last };
    return good || route_refuse(words, "a port like 80, or several like 8000-8999");
}

static bool read_uids(struct route_words *words, struct vip_rule *rule)
{
    rule->has_uids = read_range(words, 0, UINT32_MAX - 1, &rule->uid_first, &rule->uid_last);
    return rule->has_uids || route_refuse(words, "numbers of users, like 1000-1999");
}

static bool read_word(struct route_words *words, struct vip_rule *rule)
{
    int act = route_word_among(words, "blackhole unreachable prohibit");
    uint32_t number = 0;

    if (act >= 0) {
        rule->act = VIP_RULE_BLACKHOLE + (uint32_t)act;
        return true;
    }
    if (route_word_is(words, "goto")) {
        rule->act = VIP_RULE_GOTO;
        return route_take_number(words, 1, UINT32_MAX, "the priority of the rule to go on with", &rule->target);
    }
    if (route_word_is(words, "uidrange")) {
        return read_uids(words, rule);
    }
    if (route_word_is(words, "l3mdev")) {
        rule->l3mdev = 1;
        return true;
    }
    if (route_word_is(words, "not")) {
        rule->inverted = 1;
        return true;
    }
    if (route_word_is(words, "from") || route_word_is(words, "to")) {
        return read_side(words, rule, route_word_is(words, "from") ? &rule->from : &rule->to);
    }
    if (route_word_among(words, "table lookup") >= 0) {
        return route_take_table(words, &rule->table);
    }
    if (route_word_among(words, "priority preference pref order") >= 0) {
        return route_take_number(words, 1, UINT32_MAX, "a number from 1 on", &rule->priority);
    }
    if (route_word_among(words, "iif dev") >= 0) {
        return route_take_dev(words, rule->iif);
    }
    if (route_word_is(words, "oif")) {
        return route_take_dev(words, rule->oif);
    }
    if (route_word_is(words, "fwmark")) {
        return read_mark(words, rule);
    }
    if (route_word_among(words, "tos dsfield") >= 0) {
        return route_take_byte(words, 0, "a number up to 255", &rule->tos);
    }
    if (route_word_among(words, "ipproto ip_proto") >= 0) {
        return route_take_named(words, "tcp udp icmp icmpv6 sctp TCP UDP ICMP ICMPV6 SCTP", (const uint8_t[]){6, 17, 1, 58, 132, 6, 17, 1, 58, 132}, &rule->protocol) ||
               route_take_byte(words, 1, "tcp, udp or the number of a protocol", &rule->protocol);
    }
    if (route_word_is(words, "sport") || route_word_is(words, "dport")) {
        return read_ports(words, route_word_is(words, "sport") ? &rule->sport : &rule->dport);
    }
    if (route_word_among(words, "suppress_prefixlength suppress_prefixlen sup_pl") >= 0) {
        bool good = route_take_number(words, 0, 128, "the length of a prefix", &number);
        rule->suppress = good ? (int32_t)number : -1;
        return good;
    }
    return route_refuse(words, "one of from, to, table, priority, fwmark, iif, oif, ipproto, sport, dport, uidrange, l3mdev, not, goto, blackhole, unreachable or prohibit");
}

bool route_read_rule(struct route_words *words, struct vip_rule *ret)
{
    memset(ret, 0, sizeof *ret);
    ret->suppress = -1;
    for (; words->word[0] != '\0'; (void)route_words_next(words)) {
        if (!read_word(words, ret)) {
            return false;
        }
    }
    if (ret->l3mdev != 0 && (ret->act != VIP_RULE_LOOKUP || ret->table != 0)) {
        return route_refuse(words, "l3mdev without a table: the VRF has its own");
    }
    if (ret->act == VIP_RULE_GOTO && ret->target <= (ret->priority != 0 ? ret->priority : VIP_RULE_PRIORITY)) {
        return route_refuse(words, "goto a rule behind this one, whose priority is 32000 where it names none");
    }
    if (ret->act == VIP_RULE_LOOKUP && ret->table == 0 && ret->l3mdev == 0) {
        return route_refuse(words, "table NUMBER");
    }
    if (ret->act != VIP_RULE_LOOKUP && ret->table != 0) {
        return route_refuse(words, "a table, or blackhole, unreachable or prohibit");
    }
    if (ret->act != VIP_RULE_LOOKUP && ret->act != VIP_RULE_GOTO && ret->has_uids == 0 && ret->from.len == 0 && ret->to.len == 0 && ret->iif[0] == '\0' && ret->oif[0] == '\0' && ret->mask == 0 && ret->protocol == 0 &&
        ret->sport.first == 0 && ret->dport.first == 0 && ret->tos == 0) {
        return route_refuse(words, "which packets it is for, like from 10.0.0.50: without any the host would reach nobody");
    }
    return true;
}
