/* Asks nodes, gateways and other hosts in turn until one replies. See interface_check.h. */

#include "daemon/reach/interface_check.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"
#include "daemon/vip/probe_source.h"
#include "io/net/neighbours.h"

constexpr uint32_t RETRY_TICKS = 3;
/* A first request follows a reply after RETRY_TICKS for each checked interface, within these bounds. */
constexpr uint32_t REST_MIN_TICKS = 8;
constexpr uint32_t REST_MAX_TICKS = 50;
constexpr uint32_t REPLY_VALID_TICKS = REST_MAX_TICKS + 10;
constexpr unsigned MISSES_FOR_ALONE = 7;
constexpr uint32_t REPLY_KEPT_TICKS = 50; /* A reply outlasts the subnet's last VIP by this time. */
constexpr unsigned KNOWN_HOSTS_MAX = 3;

enum candidate
{
    CANDIDATE_NODE,
    CANDIDATE_GATEWAY,
    CANDIDATE_HOST,
    N_CANDIDATES,
};

/* What the requests have shown since the interface has come up. */
struct link_replies
{
    uint32_t reply_tick;
    uint32_t request_tick;
    unsigned n_requests; /* since the last reply */
    unsigned n_turns;    /* So many candidates have had their turn since then. */
    struct addr asked;
    struct addr live_node; /* the node that has replied last, until it misses an echo request */
};

struct link_state
{
    unsigned ifindex;
    bool has_vip;
    bool is_undecided; /* In the last tick, the interface was up, and the report had no result for it. */
    struct addr vip;   /* the last VIP that the interface has had in its subnet */
    uint32_t vip_tick;
    struct link_replies replies;
    unsigned n_asked[N_CANDIDATES];
    unsigned n_hosts;
    struct addr hosts[KNOWN_HOSTS_MAX]; /* the last ones that it has seen outside the cluster */
};

struct interface_check
{
    const struct reach_round *round;
    uint64_t table_changed;
    uint32_t rest_ticks;
    struct job job; /* It finds the hosts that the kernel knows on the interface `searched`. */
    struct link_state *searched;
    struct neighbour_search search;
    struct link_state links[LINK_NAMES_MAX];
};

struct interface_check *interface_check_new(const struct reach_round *round)
{
    struct interface_check *check = daemon_alloc(sizeof *check);

    check->round = round;
    return check;
}

void interface_check_free(struct interface_check *check)
{
    free(check);
}

/* ---------------------------------------------------------------- Replies */

void interface_check_record_reply(struct interface_check *check, int link)
{
    struct link_replies *replies = &check->links[link].replies;

    replies->reply_tick = check->round->tick;
    replies->n_requests = 0;
    replies->n_turns = 0;
}

bool interface_check_has_reply_since(const struct interface_check *check, int link, uint32_t tick)
{
    uint32_t reply_tick = check->links[link].replies.reply_tick;

    return reply_tick >= tick && reach_is_recent(check->round, reply_tick, REPLY_VALID_TICKS);
}

/* The last request may still be answered. */
bool interface_check_is_alone(const struct interface_check *check, int link)
{
    return check->links[link].replies.n_requests > MISSES_FOR_ALONE;
}

static void on_result(const struct probe_request *request, enum probe_result result)
{
    struct interface_check *check = request->ud;
    struct link_state *state = &check->links[request->tag];

    if (probe_is_answer(result) && addr_equal(&request->to.addr, &state->replies.asked)) {
        interface_check_record_reply(check, (int)request->tag);
        if (request->to.port != 0) {
            state->replies.live_node = request->to.addr;
        }
    }
}

static void remember_host(const struct table *table, struct link_state *state, const struct addr *host,
                          const uint8_t mac[MAC_SIZE])
{
    if (member_mac_is_of_any_node(table, mac) || table_vip_by_addr(table, host) != SLOT_NONE) {
        return;
    }
    FOR_ALL(known, state->hosts) {
        if (addr_equal(known, host)) {
            return;
        }
    }
    state->hosts[state->n_hosts++ % KNOWN_HOSTS_MAX] = *host;
}

void interface_check_handle_message(struct interface_check *check, const struct arp_nd *message,
                                    const char *dev)
{
    const struct context *context = check->round->context;
    const struct node *self = reach_get_own_node(check->round);
    const struct link *link = link_named(self->links, self->n_links, dev);
    struct addr claimed;

    if (link == nullptr || !arp_nd_claim(message, &claimed)) {
        return;
    }
    struct link_state *state = &check->links[link - self->links];
    bool is_asked = addr_equal(&claimed, &state->replies.asked);
    remember_host(context->table, state, &claimed, message->mac);
    if (is_asked && member_mac_is_of_any_node(context->table, message->mac)) {
        state->replies.live_node = claimed;
    }
    /* The reply to a solicitation without a sender looks like an announcement. */
    if (arp_nd_is_reply(message) || (is_asked && message->kind == ARP_ND_ADVERTISEMENT)) {
        interface_check_record_reply(check, (int)(link - self->links));
    }
}

static void search_hosts(void *data)
{
    (void)!neighbours_search(data); /* After an error, only the hosts that ARP or ND has shown are asked. */
}

static void on_hosts_found(void *ud)
{
    struct interface_check *check = ud;

    FOR_FIRST(host, check->search.found, check->search.n_found) {
        if (host->is_reachable || check->searched->n_hosts < KNOWN_HOSTS_MAX) {
            remember_host(check->round->context->table, check->searched, &host->addr, host->mac);
        }
    }
}

/* A client that keeps its connections busy sends no ARP, so only the kernel knows it. */
static void start_search(struct interface_check *check, struct link_state *state)
{
    if (job_is_pending(&check->job)) {
        return;
    }
    check->searched = state;
    check->search = (struct neighbour_search){.ifindex = state->ifindex};
    check->job =
        (struct job){.work = search_hosts, .data = &check->search, .done = on_hosts_found, .ud = check};
    worker_queue(check->round->context->workers[WORKER_KERNEL], &check->job);
}

void interface_check_close(struct interface_check *check)
{
    worker_cancel(check->round->context->workers[WORKER_KERNEL], &check->job);
}

/* ---------------------------------------------------------------- Requests */

/* Finds the next node with an address in the subnet. Each node begins with its successor. */
static struct addr pick_node(const struct reach_round *round, struct link_state *state)
{
    struct addr addr = {};

    for (int i = 0; i < NODES_MAX && addr.family == 0; i++) {
        int slot = (int)(((unsigned)round->self + state->n_asked[CANDIDATE_NODE]++) % NODES_MAX);
        const struct node *node = &round->context->table->nodes[slot];

        if (slot != round->self && node->used) {
            (void)node_address_beside(node, &state->vip, &addr); /* Without one, the family stays 0. */
        }
    }
    return addr;
}

/* Returns the next address of that kind, which has the family 0 if there is none. */
static struct addr pick_candidate(const struct reach_round *round, struct link_state *state,
                                  const struct link *link, enum candidate kind)
{
    if (kind == CANDIDATE_NODE) {
        return pick_node(round, state);
    }
    const struct addr *list = kind == CANDIDATE_GATEWAY ? link->hops : state->hosts;
    unsigned n = kind == CANDIDATE_GATEWAY ? link->n_hops : MIN(state->n_hosts, KNOWN_HOSTS_MAX);
    return n > 0 ? list[state->n_asked[kind]++ % n] : (struct addr){};
}

/* Only the request for a node has a port, also if it is an echo request. */
static void send_probe(struct interface_check *check, int position, enum probe_kind kind, bool is_node)
{
    const struct link_state *state = &check->links[position];
    const struct probe_request request = {
        .kind = kind,
        .class = PROBE_CLASS_HOSTS,
        .to = {.addr = state->replies.asked, .port = is_node ? reach_get_own_node(check->round)->at.port : 0},
        .ifindex = state->ifindex,
        .timeout_ms = REACH_TIMEOUT_MS,
        .on_result = on_result,
        .ud = check,
        .tag = (uint64_t)position,
    };

    (void)probe_engine_send(check->round->engine, &request); /* A probe without room counts as lost. */
}

static void send_request(struct interface_check *check, int position, const struct link *link)
{
    const struct reach_round *round = check->round;
    struct link_state *state = &check->links[position];
    struct link_replies *replies = &state->replies;
    enum candidate kind = CANDIDATE_NODE;

    replies->request_tick = round->tick;
    replies->n_requests++;
    replies->asked = replies->live_node;
    replies->live_node = (struct addr){};
    if (replies->asked.family != 0) {
        send_probe(check, position, PROBE_ECHO, true); /* At rest, the check causes no ARP. */
        return;
    }
    if (replies->n_turns > 0) {
        start_search(check, state);
    }
    for (int i = 0; i < N_CANDIDATES && replies->asked.family == 0; i++) {
        kind = replies->n_turns++ % N_CANDIDATES;
        replies->asked = pick_candidate(round, state, link, kind);
    }
    if (replies->asked.family == 0) {
        return;
    }
    if (!reach_has_arp(round, link)) {
        send_probe(check, position, PROBE_ECHO, kind == CANDIDATE_NODE);
        if (kind == CANDIDATE_NODE) {
            send_probe(check, position, PROBE_SYN, true);
        }
        return;
    }
    const struct addr source = probe_source_choose(round->context, link, &replies->asked);
    conflict_solicit(round->conflict, link->name, &replies->asked, &source);
}

static bool is_request_due(const struct interface_check *check, int position)
{
    const struct link_replies *replies = &check->links[position].replies;
    bool is_in_doubt = replies->n_requests > 0 && !interface_check_is_alone(check, position);

    return !reach_is_recent(check->round, MAX(replies->request_tick, replies->reply_tick),
                            (is_in_doubt ? RETRY_TICKS : check->rest_ticks) - 1);
}

/* ---------------------------------------------------------------- The report */

static void find_subnets_with_vips(struct interface_check *check)
{
    const struct table *table = check->round->context->table;
    uint32_t n_checked = 0;

    check->table_changed = table->changed;
    FOR_FIRST(state, check->links, reach_get_own_node(check->round)->n_links) {
        state->has_vip = false;
    }
    FOR_USED_VIPS(slot, vip, table) {
        int position = reach_find_probe_interface(table, check->round->self, &vip->address.addr);

        if (vip_is_there(vip) && position != SLOT_NONE) {
            n_checked += !check->links[position].has_vip;
            check->links[position].has_vip = true;
            check->links[position].vip = vip->address.addr;
        }
    }
    check->rest_ticks = MIN(MAX(n_checked * RETRY_TICKS, REST_MIN_TICKS), REST_MAX_TICKS);
}

/* Returns whether the report has changed. */
static bool report_link(const struct interface_check *check, const char *dev, bool is_answered, bool is_alone)
{
    if (!own_report_set_link_reply_state(check->round->own_report, dev, is_answered, is_alone)) {
        return false;
    }
    const char *otherwise = is_alone ? "no" : "unknown";
    log_write(LOG_PROBE_LINK, "dev=%s hosts_reply=%s", dev, is_answered ? "yes" : otherwise);
    return true;
}

/* Returns whether the report has changed. */
static bool check_link(struct interface_check *check, int position, bool has_quorum)
{
    const struct reach_round *round = check->round;
    const char *dev = reach_get_own_node(round)->links[position].name;
    /* The node's own report is used because the table learns only later that an interface is down. */
    const struct link *link = own_report_find_link(round->own_report, dev);
    unsigned ifindex = netlink_index(round->context->netlink, dev);
    struct link_state *state = &check->links[position];
    bool is_up = link != nullptr && link->up;
    bool is_undecided = is_up && !link->answered && link->alone_ms == 0;

    if (state->ifindex != ifindex) {
        *state = (struct link_state){.ifindex = ifindex, .has_vip = state->has_vip, .vip = state->vip};
    }
    if (!is_up || (is_undecided && (!state->is_undecided || !state->has_vip))) {
        state->replies = (struct link_replies){};
    }
    state->is_undecided = is_undecided;
    if (!is_up) {
        return false;
    }
    if (!state->has_vip) {
        /* A reply must not count for another interface that has taken over the subnet's probes. */
        bool keeps_reply =
            reach_is_recent(round, state->vip_tick, REPLY_KEPT_TICKS) &&
            reach_find_probe_interface(round->context->table, round->self, &state->vip) == position;
        return report_link(check, dev, link->answered && keeps_reply, false);
    }
    state->vip_tick = round->tick;
    if (has_quorum && is_request_due(check, position)) {
        send_request(check, position, link);
    }
    bool is_alone = interface_check_is_alone(check, position);
    return (is_alone || state->replies.reply_tick != 0) && report_link(check, dev, !is_alone, is_alone);
}

void interface_check_poll(struct interface_check *check, bool has_quorum)
{
    /* Each further interface is visited in every fifth tick, so that hundreds do not stall the event loop. */
    constexpr unsigned EAGER_LINKS_MAX = 16;
    const struct reach_round *round = check->round;
    const struct node *self = reach_get_own_node(round);
    bool has_changed = false;

    if (self->witness) {
        return;
    }
    if (check->table_changed != round->context->table->changed) {
        find_subnets_with_vips(check);
    }
    for (unsigned position = 0; position < self->n_links; position++) {
        if (position < EAGER_LINKS_MAX || (round->tick + position) % REACH_RETRY_TICKS == 0) {
            has_changed |= check_link(check, (int)position, has_quorum);
        }
    }
    if (has_changed) {
        own_report_post_to_core(round->own_report);
    }
}
