/* What was looked at, good or bad, as rows in the order in which people are told: causes before what they cause. */

#include "api/problems/finding.h"

#include "api/events/notices.h"
#include "api/request/call.h"
#include "base/buffer.h"
#include "wire/value.h"

/* What is not here comes last. `well`: what `doctor` says where nothing was found of that kind. */
static const struct
{
    const char *check, *well;
} ORDER[FINDING_CATEGORIES_N - 1] = {
    { "founding", NULL },
    { "address", NULL },
    { "interfaces", NULL },
    { "quorum", "a majority of the voters supports this node" },
    { "leader", "there is a leader" },
    { "node", NULL },
    { "links", NULL },
    { "bgp", NULL },
    { "disk", "each node's disk answers" },
    { "room", NULL },
    { "clock", "no node's clock is slewed" },
    { "foreign", "no other host has or announces a VIP" },
    { "checks", "no health check fails" },
    { "drain", NULL },
    { "maintenance", NULL },
    { "routes", NULL },
    { "reached", "no VIP is known to be held and not reached" },
    { "held", "no VIP is unheld" },
    { "up-to-date", "this node's table is up to date" },
    { "versions", "all nodes run the same version" },
    { "services", NULL },
};

static size_t place_of(const char *check)
{
    size_t i = 0;

    while (i < LENGTH(ORDER) && !streq(ORDER[i].check, check)) {
        i++;
    }
    return i;
}

void api_add_finding(const struct api_call *call, const char *text, const struct finding *finding)
{
    struct findings *found = call->findings;
    struct value **list = &found->lists[finding->ok][place_of(finding->check)];
    int vip = found->receiver != NULL && finding->vip != NULL ? table_vip_by_name(call->table, finding->vip) : SLOT_NONE;

    if (vip == SLOT_NONE || notice_filter_matches_vip(call->table, found->receiver, vip)) {
        *list = *list != NULL ? *list : value_array(call->arena);
        value_push(call->arena, *list,
                   value_row(call->arena, "check %s, ok %d, text %s, since_ms %jd?, node %s?, vip %s?, effect %s?, command %s?, advice %s?", finding->check,
                             finding->ok, text, finding->since_ms, finding->node, finding->vip, finding->effect, finding->command,
                             finding->advice != NULL ? finding->advice : finding->command));
    }
}

void api_add_problem(const struct api_call *call, const char *check, const char *advice, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *message = api_vformat(call, format, args);
    va_end(args);
    api_add_finding(call, message, &(struct finding){.check = check, .advice = advice});
}

void api_add_ok_finding(const struct api_call *call, const char *check, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *message = api_vformat(call, format, args);
    va_end(args);
    api_add_finding(call, message, &(struct finding){.check = check, .ok = true});
}

struct value *api_get_first_problem(const struct api_call *call, const char *check)
{
    return (struct value *)value_first(call->findings->lists[false][place_of(check)]);
}

void api_add_default_ok_findings(const struct api_call *call)
{
    for (size_t i = 0; i < LENGTH(ORDER); i++) {
        if (ORDER[i].well != NULL && call->findings->lists[false][i] == NULL && call->findings->lists[true][i] == NULL) {
            api_add_ok_finding(call, ORDER[i].check, "%s", ORDER[i].well);
        }
    }
}

void api_move_findings_to_rows(const struct api_call *call, bool ok, struct value *rows)
{
    FOR_FIRST(list, call->findings->lists[ok], FINDING_CATEGORIES_N) {
        for (struct value *row = (struct value *)value_first(*list), *next; row != NULL; row = next) {
            next = row->next;
            row->next = NULL;
            value_push(call->arena, rows, row);
        }
    }
}

const char *api_join_node_names(const struct api_call *call, uint64_t nodes, unsigned max)
{
    unsigned n = (unsigned)__builtin_popcountll(nodes), shown = n > max + 1 ? max : n, done = 0;
    const char *text = "";

    FOR_BITS(node, nodes) {
        if (done++ < shown) {
            text = api_format(call, "%s%s%s", text, done == 1 ? "" : done == n ? " and " : ", ", call->table->nodes[node].name);
        }
    }
    return n > shown ? api_format(call, "%s and %u more", text, n - shown) : text;
}

const char *api_format_since_time(const struct api_call *call, int64_t since_ms)
{
    bool today = streq(CLOCK_TEXT(since_ms, "%F"), CLOCK_TEXT(call->view->wall_ms, "%F"));

    return since_ms <= 0 ? "" : api_format(call, " since %s", CLOCK_TEXT(since_ms, today ? "%T" : "%F %T"));
}
