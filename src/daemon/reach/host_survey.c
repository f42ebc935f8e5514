/* Asks by ARP or ND for the addresses of the other voters. See host_survey.h. */

#include "daemon/reach/host_survey.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"

#define START_DELAY_MS 3000u    /* An election is over by then. */
#define REQUEST_PAUSE_MS 500u   /* Switches limit ARP. */
#define REQUEST_REPEAT_MS 2000u /* the shortest time between two requests to one host */
#define REPLY_VALID_MS 5000u

struct host_survey
{
    const struct context *context;
    struct conflict_detector *conflict;
    uint64_t start_ms; /* when the requests begin, or 0 while this node has a quorum */
    uint64_t next_request_ms;
    uint64_t asked_ms[NODES_MAX];
    uint64_t replied_ms[NODES_MAX];
};

struct host_survey *host_survey_new(const struct context *context, struct conflict_detector *conflict)
{
    struct host_survey *survey = daemon_alloc(sizeof *survey);

    survey->context = context;
    survey->conflict = conflict;
    return survey;
}

void host_survey_free(struct host_survey *survey)
{
    free(survey);
}

/* Returns the other voter that has waited longest for a request, or SLOT_NONE if none is due. */
static int choose_host(const struct host_survey *survey, const struct table *table, int self, uint64_t now_ms)
{
    int chosen = SLOT_NONE;

    FOR_BITS(node, table->voters & ~(1ull << self)) {
        bool is_due = now_ms >= survey->asked_ms[node] + REQUEST_REPEAT_MS;

        if (is_due && (chosen == SLOT_NONE || survey->asked_ms[node] < survey->asked_ms[chosen])) {
            chosen = node;
        }
    }
    return chosen;
}

static void ask_next_host(struct host_survey *survey, const struct table *table, uint64_t now_ms)
{
    int self = table_node_by_id(table, survey->context->self);
    int node = self != SLOT_NONE ? choose_host(survey, table, self, now_ms) : SLOT_NONE;
    struct addr source;

    if (node == SLOT_NONE) {
        return;
    }
    survey->asked_ms[node] = now_ms;

    const struct addr *address = &table->nodes[node].at.addr;
    int index = reach_find_probe_interface(table, self, address);
    const struct link *link = index != SLOT_NONE ? &table->nodes[self].links[index] : NULL;
    if (link != NULL && link_address_beside(link, address, &source)) {
        conflict_solicit(survey->conflict, link->name, address, &source);
    }
}

void host_survey_poll(struct host_survey *survey, const struct table *table)
{
    const struct core *core = survey->context->core;
    uint64_t now_ms = daemon_now_ms();

    if (core == NULL || now_ms < survey->next_request_ms) {
        return;
    }
    survey->next_request_ms = now_ms + REQUEST_PAUSE_MS;
    if (core_has_quorum(core, daemon_now())) {
        survey->start_ms = 0;
        return;
    }
    if (survey->start_ms == 0) {
        survey->start_ms = now_ms + START_DELAY_MS;
    }
    /* Such a node asks for its peer already, as often as a switch allows. */
    bool awaits_arbiter =
        pair_get_arbiter_kind(&table->pair) == ARBITER_GATEWAY && core_is_leased(core, daemon_now());
    if (now_ms >= survey->start_ms && !awaits_arbiter) {
        ask_next_host(survey, table, now_ms);
    }
}

void host_survey_handle_message(struct host_survey *survey, const struct table *table,
                                const struct arp_nd *message)
{
    struct addr claimed;

    if (survey->start_ms == 0 || daemon_now_ms() < survey->start_ms || !arp_nd_claim(message, &claimed)) {
        return;
    }
    int node = table_node_by_addr(table, &claimed);
    if (node != SLOT_NONE && member_mac_is_of_interface(&table->nodes[node], message->mac)) {
        survey->replied_ms[node] = daemon_now_ms();
    }
}

uint64_t host_survey_get_running_hosts(const struct host_survey *survey)
{
    uint64_t now_ms = daemon_now_ms();
    uint64_t nodes = 0;

    for (int node = 0; node < NODES_MAX && survey->start_ms != 0; node++) {
        if (survey->replied_ms[node] >= survey->start_ms &&
            now_ms < survey->replied_ms[node] + REPLY_VALID_MS) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}
