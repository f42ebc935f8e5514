/* Builds and compares lists of the rules for ports; see port_rules.h. */

#include "io/fence/port_rules.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/heap.h"

static_assert(sizeof(struct port_rule) == 2 * sizeof(struct addr) + 4, "a rule has no padding");

static const struct port_rules NO_RULES;

static int compare_rules(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct port_rule));
}

bool port_rules_append(struct port_rules *rules, const struct port_rule *rule)
{
    if (!HEAP_GROW(rules->items, rules->n)) {
        return false;
    }
    rules->items[rules->n] = *rule;
    rules->n++;
    return true;
}

bool port_rules_append_range(struct port_rules *rules, struct port_rule rule, const struct port_range *range)
{
    for (unsigned port = range->first; port <= range->last;) {
        unsigned free_bits = port_block_count_free_bits(port, range->last);

        rule.port = (uint16_t)port;
        rule.prefix_len = (uint8_t)(PORT_RANGE_BITS - free_bits);
        if (!port_rules_append(rules, &rule)) {
            return false;
        }
        port += 1u << free_bits;
    }
    return true;
}

static bool has_rule(const struct port_rules *sorted, const struct port_rule *rule)
{
    return sorted->n > 0 && bsearch(rule, sorted->items, sorted->n, sizeof *rule, compare_rules) != NULL;
}

bool port_rules_append_difference(struct port_rules *to, const struct port_rules *rules,
                                  const struct port_rules *except)
{
    for (size_t i = 0; i < rules->n; i++) {
        if (!has_rule(except, &rules->items[i]) && !port_rules_append(to, &rules->items[i])) {
            return false;
        }
    }
    return true;
}

void port_rules_sort(struct port_rules *rules)
{
    size_t n_unique = 1;

    if (rules->n == 0) {
        return;
    }
    qsort(rules->items, rules->n, sizeof *rules->items, compare_rules);
    for (size_t i = 1; i < rules->n; i++) {
        if (compare_rules(&rules->items[n_unique - 1], &rules->items[i]) != 0) {
            rules->items[n_unique] = rules->items[i];
            n_unique++;
        }
    }
    rules->n = n_unique;
}

void port_rules_clear(struct port_rules *rules)
{
    free(rules->items);
    *rules = NO_RULES;
}

static int write_changes(const struct port_rules *added, const struct port_rules *deleted,
                         port_rules_writer *writer, void *ud)
{
    int err = writer(ud, added, true, false);
    if (err < 0) {
        return err;
    }
    err = writer(ud, added, true, true);
    if (err < 0) {
        return err;
    }
    err = writer(ud, deleted, false, true);
    if (err < 0) {
        return err;
    }
    return writer(ud, deleted, false, false);
}

int port_rules_write(struct port_rules *written, const struct port_rules *wanted, bool repeats,
                     port_rules_writer *writer, void *ud)
{
    AUTO_PORT_RULES struct port_rules added = {0};
    AUTO_PORT_RULES struct port_rules deleted = {0};

    if (!port_rules_append_difference(&added, wanted, repeats ? &NO_RULES : written) ||
        !port_rules_append_difference(&deleted, written, wanted)) {
        return -ENOMEM;
    }
    port_rules_clear(written);
    if (!port_rules_append_difference(written, wanted, &NO_RULES)) {
        return -ENOMEM;
    }
    int err = write_changes(&added, &deleted, writer, ud);
    if (err == 0) {
        return 0;
    }
    if (!port_rules_append_difference(written, &deleted, &NO_RULES)) {
        return -ENOMEM;
    }
    port_rules_sort(written);
    return err;
}
