/* What was looked at, good or bad, as rows in the order in which people are told: causes before what they cause. */

#include "api/private.h"

/* What is not here comes last. `well`: what `doctor` says where nothing was found of that kind. */
static const struct
{
    const char *check, *well;
} ORDER[FINDING_KINDS_N - 1] = {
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
    struct findings *found = call->found;
    struct value **list = &found->lists[finding->ok][place_of(finding->check)];
    int vip = found->receiver != NULL && finding->vip != NULL ? table_vip_by_name(call->table, finding->vip) : SLOT_NONE;

    if (vip == SLOT_NONE || notice_wants_vip(call->table, found->receiver, vip)) {
        *list = *list != NULL ? *list : api_list(call);
        api_push(call, *list,
                 api_row(call, "check %s, ok %d, text %s, since_ms %jd?, node %s?, vip %s?, effect %s?, command %s?, advice %s?", finding->check,
                         finding->ok, text, finding->since_ms, finding->node, finding->vip, finding->effect, finding->command,
                         finding->advice != NULL ? finding->advice : finding->command));
    }
}

struct value *api_found(const struct api_call *call, const char *check)
{
    return (struct value *)value_first(call->found->lists[false][place_of(check)]);
}

void api_find_the_rest_well(const struct api_call *call)
{
    for (size_t i = 0; i < LENGTH(ORDER); i++) {
        if (ORDER[i].well != NULL && call->found->lists[false][i] == NULL && call->found->lists[true][i] == NULL) {
            api_well(call, ORDER[i].check, "%s", ORDER[i].well);
        }
    }
}

void api_take_findings(const struct api_call *call, bool ok, struct value *rows)
{
    FOR_FIRST(list, call->found->lists[ok], FINDING_KINDS_N) {
        for (struct value *row = (struct value *)value_first(*list), *next; row != NULL; row = next) {
            next = row->next;
            row->next = NULL;
            api_push(call, rows, row);
        }
    }
}

const char *api_names(const struct api_call *call, uint64_t nodes, unsigned max)
{
    unsigned n = (unsigned)__builtin_popcountll(nodes), shown = n > max + 1 ? max : n, done = 0;
    const char *text = "";

    FOR_BITS(node, nodes) {
        if (done++ < shown) {
            text = api_phrase(call, "%s%s%s", text, done == 1 ? "" : done == n ? " and " : ", ", call->table->nodes[node].name);
        }
    }
    return n > shown ? api_phrase(call, "%s and %u more", text, n - shown) : text;
}

const char *api_since(const struct api_call *call, int64_t since_ms)
{
    bool today = streq(CLOCK_TEXT(since_ms, "%F"), CLOCK_TEXT(call->view->wall_ms, "%F"));

    return since_ms <= 0 ? "" : api_phrase(call, " since %s", CLOCK_TEXT(since_ms, today ? "%T" : "%F %T"));
}
