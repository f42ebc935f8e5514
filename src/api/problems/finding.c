/*
 * Collects findings, the results of the diagnostics of `vipctl doctor`. They are grouped by category, so
 * that users see causes before their effects.
 */

#include "api/problems/finding.h"

#include <stdarg.h>

#include "api/request/call.h"
#include "base/buffer.h"
#include "wire/value.h"

/* clang-format off */
static const struct
{
    const char *check;
    const char *ok_message; /* what `vipctl doctor` prints if the category has no finding, or NULL */
} CATEGORIES[] = {
    [CATEGORY_SERVING] = { "serving", NULL },
    [CATEGORY_FOUNDING] = { "founding", NULL },
    [CATEGORY_ADDRESS] = { "address", NULL },
    [CATEGORY_INTERFACES] = { "interfaces", NULL },
    [CATEGORY_QUORUM] = { "quorum", "this node has a quorum" },
    [CATEGORY_LEADER] = { "leader", "the cluster has a leader" },
    [CATEGORY_NODE] = { "node", NULL },
    [CATEGORY_LINKS] = { "links", NULL },
    [CATEGORY_BGP] = { "bgp", NULL },
    [CATEGORY_DISK] = { "disk", "the disks of all nodes are responding" },
    [CATEGORY_ROOM] = { "room", NULL },
    [CATEGORY_CLOCK] = { "clock", "no node's clock is being slewed" },
    [CATEGORY_FOREIGN] = { "foreign", "no VIP has an address conflict" },
    [CATEGORY_CHECKS] = { "checks", "no health check is failing" },
    [CATEGORY_READINESS] = { "readiness", NULL },
    [CATEGORY_DRAIN] = { "drain", NULL },
    [CATEGORY_MAINTENANCE] = { "maintenance", NULL },
    [CATEGORY_ROUTES] = { "routes", NULL },
    [CATEGORY_REACHED] = { "reached", "no VIP is known to be unreachable" },
    [CATEGORY_HELD] = { "held", "no VIP is unheld" },
    [CATEGORY_UP_TO_DATE] = { "up-to-date", "this node has the latest cluster state" },
    [CATEGORY_VERSIONS] = { "versions", "all nodes run the same version" },
    [CATEGORY_SERVICES] = { "services", NULL },
    [CATEGORY_NOTIFICATIONS] = { "notifications", NULL },
    [CATEGORY_TIMING] = { "timing", NULL },
    [CATEGORY_HOOKS] = { "hooks", NULL },
    [CATEGORY_CONNECTIONS] = { "connections", NULL },
    [CATEGORY_KEY] = { "key", NULL },
    [CATEGORY_FENCE] = { "fence", NULL },
    [CATEGORY_ARBITER] = { "arbiter", NULL },
};
/* clang-format on */
static_assert(countof(CATEGORIES) == CATEGORY_ARBITER + 1, "each category has a row");

/* Returns the index of the list for the category with this word, which may come from another node. */
static size_t find_category_index(const char *check)
{
    size_t i = 0;

    while (i < CATEGORY_FIRST_UNORDERED && !streq(CATEGORIES[i].check, check)) {
        i++;
    }
    return i;
}

/* Returns a copy of `text` in the call's arena, or NULL if `text` is NULL or empty. */
static const char *copy_text(const struct api_call *call, const char *text)
{
    if (text == NULL || text[0] == '\0') {
        return NULL;
    }
    return value_as_string(value_string(call->arena, text), "");
}

static void append_list(struct finding_list *list, struct finding_list more)
{
    if (more.first == NULL) {
        return;
    }
    if (list->first == NULL) {
        list->first = more.first;
    } else {
        list->last->next = more.first;
    }
    list->last = more.last;
}

void api_add_finding(const struct api_call *call, const char *message, const struct finding *finding)
{
    struct findings *findings = call->findings;
    const char *check =
        finding->check != NULL ? finding->check : problem_cause_get_row(finding->cause)->category;
    struct listed_finding *listed = value_arena_take(call->arena, sizeof *listed);
    if (listed == NULL) {
        return; /* The arena remembers its failure. */
    }
    *listed = (struct listed_finding){.details = *finding};
    listed->message = value_as_string(value_string(call->arena, message), "");
    listed->details.check = value_as_string(value_string(call->arena, check != NULL ? check : ""), "");
    listed->details.node = copy_text(call, finding->node);
    listed->details.vip = copy_text(call, finding->vip);
    listed->details.effect = copy_text(call, finding->effect);
    listed->details.command = copy_text(call, finding->command);
    listed->details.advice =
        finding->advice != NULL ? copy_text(call, finding->advice) : listed->details.command;
    append_list(&findings->lists[finding->ok][find_category_index(listed->details.check)],
                (struct finding_list){.first = listed, .last = listed});
}

void api_add_problem(const struct api_call *call, enum problem_cause cause, const char *advice,
                     const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *message = api_vformat(call, format, args);
    va_end(args);
    api_add_finding(call, message, &(struct finding){.cause = cause, .advice = advice});
}

void api_add_ok_finding(const struct api_call *call, enum finding_category category, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *message = api_vformat(call, format, args);
    va_end(args);
    api_add_finding(call, message, &(struct finding){.check = CATEGORIES[category].check, .ok = true});
}

struct listed_finding *api_get_first_problem(const struct api_call *call, enum finding_category category)
{
    return call->findings->lists[false][MIN(category, CATEGORY_FIRST_UNORDERED)].first;
}

void api_add_default_ok_findings(const struct api_call *call)
{
    for (enum finding_category i = 0; i < CATEGORY_FIRST_UNORDERED; i++) {
        if (CATEGORIES[i].ok_message != NULL && call->findings->lists[false][i].first == NULL &&
            call->findings->lists[true][i].first == NULL) {
            api_add_ok_finding(call, i, "%s", CATEGORIES[i].ok_message);
        }
    }
}

struct listed_finding *api_take_findings(const struct api_call *call, bool ok)
{
    struct finding_list all = {0};

    FOR_ALL(list, call->findings->lists[ok]) {
        append_list(&all, *list);
        *list = (struct finding_list){0};
    }
    return all.first;
}

void api_append_finding_rows(const struct api_call *call, const struct listed_finding *list,
                             struct value *rows)
{
    for (const struct listed_finding *listed = list; listed != NULL; listed = listed->next) {
        const struct finding *finding = &listed->details;
        struct value *row = value_row(
            call->arena, "check %s, ok %d, text %s, since_ms %jd?, node %s?, vip %s?", finding->check,
            finding->ok, listed->message, finding->since_ms, finding->node, finding->vip);

        if (finding->port.number != 0) {
            value_fill(call->arena, row, "protocol %s, port %u", finding->port.is_udp ? "udp" : "tcp",
                       finding->port.number);
        }
        value_fill(call->arena, row, "effect %s?, command %s?, advice %s?", finding->effect, finding->command,
                   finding->advice);
        value_put_string(call->arena, row, "cause", problem_cause_to_string(finding->cause));
        if (listed->is_duplicate) {
            value_put_bool(call->arena, row, "duplicate", true);
        }
        value_push(call->arena, rows, row);
    }
}

static const char *join_node_names(const struct api_call *call, uint64_t nodes, unsigned max,
                                   const char *conjunction)
{
    unsigned n_nodes = (unsigned)__builtin_popcountll(nodes);
    unsigned n_shown = n_nodes > max + 1 ? max : n_nodes;
    const char *names = "";

    for (unsigned i = 0; i < n_shown; i++) {
        int node = bits_pop_lowest(&nodes);
        const char *separator = ", ";

        if (i == 0) {
            separator = "";
        } else if (i == n_nodes - 1) {
            separator = conjunction;
        }
        names = api_format(call, "%s%s%s", names, separator, call->table->nodes[node].name);
    }
    if (n_nodes > n_shown) {
        return api_format(call, "%s%s%u more", names, conjunction, n_nodes - n_shown);
    }
    return names;
}

const char *api_join_node_names(const struct api_call *call, uint64_t nodes, unsigned max)
{
    return join_node_names(call, nodes, max, " and ");
}

const char *api_join_alternative_nodes(const struct api_call *call, uint64_t nodes, unsigned max)
{
    return join_node_names(call, nodes, max, " or ");
}

const char *api_format_since_time(const struct api_call *call, int64_t since_ms)
{
    if (since_ms <= 0) {
        return "";
    }

    bool is_today = streq(CLOCK_TEXT(since_ms, "%F"), CLOCK_TEXT(call->view->wall_ms, "%F"));
    return api_format(call, " since %s", CLOCK_TEXT(since_ms, is_today ? "%T" : "%F %T"));
}
