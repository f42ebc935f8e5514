#ifndef VIPD_IO_FENCE_PORT_RULES_H
#define VIPD_IO_FENCE_PORT_RULES_H

/* The rules by which both packet fences close the ports of VIPs (docs/design/ports.md). */

#include "base/addr.h"
#include "table/vip/port_range.h"

#define PORT_RULE_CLOSES_VIP 0 /* This value of `protocol` closes all ports that no other rule opens. */

/* Rules are compared as bytes, so unused members must be 0. */
struct port_rule
{
    struct addr vip;
    struct addr peer; /* If it has a family, the rule passes packets from this host and these ports of it. */
    uint8_t protocol;
    uint8_t prefix_len; /* The rule is for the ports that share this many leading bits with `port`. */
    uint16_t port;
};

/* A list of rules. It starts as zeros. */
struct port_rules
{
    struct port_rule *items;
    size_t n;
};

/* These functions append to a list, and return false if memory runs out. The second one appends the fewest
 * copies of `rule` whose ports cover `range`. */
[[nodiscard]] bool port_rules_append(struct port_rules *rules, const struct port_rule *rule);
[[nodiscard]] bool port_rules_append_range(struct port_rules *rules, struct port_rule rule,
                                           const struct port_range *range);

/* Appends the rules that are in `rules`, but not in the sorted list `except`. Returns false if memory runs
 * out. */
[[nodiscard]] bool port_rules_append_difference(struct port_rules *to, const struct port_rules *rules,
                                                const struct port_rules *except);

/* Sorts a list, and removes repeated rules. */
void port_rules_sort(struct port_rules *rules);

/* Frees a list's memory, and leaves it empty. */
void port_rules_clear(struct port_rules *rules);
#define AUTO_PORT_RULES CLEANUP(port_rules_clear)

/* Writes one of the steps of port_rules_write(): it adds or deletes those of `rules` that close VIPs, or the
 * others. Returns 0 or a negative errno. */
typedef int port_rules_writer(void *ud, const struct port_rules *rules, bool adds, bool closing_rules);

/*
 * Changes a packet fence from the rules `written` to the rules `wanted`, in an order that never closes a port
 * that both leave open. Both lists must be sorted. With `repeats`, all wanted rules are added again.
 *
 * Returns 0 or a negative errno. Afterwards, `written` has every rule that the fence may have. After an
 * error, the next call therefore needs `repeats`.
 */
[[nodiscard]] int port_rules_write(struct port_rules *written, const struct port_rules *wanted, bool repeats,
                                   port_rules_writer *writer, void *ud);

#endif
