/* Asks by ARP or ND for the other voters and for a sample of the VIPs, and pings the VIPs for which a member
 * replies. See member_survey.h. */

#include "daemon/reach/member_survey.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"

/* Switches limit ARP. So a tick has at most two requests for VIPs, and every other tick one for a host. */
#define TICK_MS 250u
#define VIP_REQUESTS_PER_TICK 2
#define TICKS_PER_HOST_REQUEST 2

#define HOST_DELAY_MS 3000u  /* An election is over by then. */
#define HOST_REPEAT_MS 2000u /* the shortest time between two requests for one host */
#define VIP_REPEAT_MS 1000u
#define HOST_EVIDENCE_REQUESTS 3 /* Evidence expires when this many requests have followed it. */
#define VIP_EVIDENCE_REQUESTS 4
#define PING_TIMEOUT_MS 800

/* The state of one question about a member. */
struct inquiry
{
    struct addr addr; /* Its family is 0 if there is nothing to ask for. */
    uint64_t due_ms;
    unsigned n_requests_left; /* until the last evidence expires; 0 if there is none */
    bool is_pinging;
    bool has_ping_passed; /* The last ping has had a reply. */
};

struct member_survey
{
    const struct context *context;
    struct probe_engine *engine;
    struct conflict_detector *conflict;
    bool wants_vips;
    uint64_t hosts_due_ms;   /* when the requests for hosts begin, or 0 while this node has a quorum */
    uint64_t samples_due_ms; /* when the VIPs to ask for are chosen again */
    uint64_t tick_due_ms;
    unsigned n_ticks;
    struct inquiry hosts[NODES_MAX];
    struct inquiry vips[2 * NODES_MAX]; /* by get_sample_index() */
};

struct member_survey *member_survey_new(const struct context *context, struct probe_engine *engine,
                                        struct conflict_detector *conflict)
{
    struct member_survey *survey = daemon_alloc(sizeof *survey);

    survey->context = context;
    survey->conflict = conflict;
    survey->engine = engine;
    return survey;
}

void member_survey_close(struct member_survey *survey)
{
    survey->wants_vips = false;
}

void member_survey_free(struct member_survey *survey)
{
    free(survey);
}

void member_survey_want_vips(struct member_survey *survey, bool is_wanted)
{
    survey->wants_vips = is_wanted;
}

static int get_sample_index(int owner, bool is_stateless)
{
    return 2 * owner + is_stateless;
}

/* Returns this node's interface in the subnet of `addr`, or NULL. */
static const struct link *find_own_link(const struct member_survey *survey, const struct table *table,
                                        const struct addr *addr)
{
    int self = table_node_by_id(table, survey->context->self);
    int link = self != SLOT_NONE ? reach_find_probe_interface(table, self, addr) : SLOT_NONE;

    return link != SLOT_NONE ? &table->nodes[self].links[link] : NULL;
}

/* ---------------------------------------------------------------- The requests */

/* The VIPs of one owner and kind fail together, so the first one stands for the others. The rule for
 * stateless VIPs may know their holders, which needs no request. That evidence outlasts a failover. */
static void choose_samples(struct member_survey *survey, const struct table *table)
{
    const struct context *context = survey->context;
    bool has_sample[countof(survey->vips)] = {};
    bool is_held_elsewhere[countof(survey->vips)] = {};

    FOR_VIPS(slot, vip, table) {
        int index = get_sample_index(vip->owner, vip->settings.stateless);

        if (!vip->settings.enabled || vip->owner == SLOT_NONE || !vip_is_announced(vip) ||
            has_sample[index]) {
            continue;
        }
        const struct addr *addr = &vip->address.addr;
        int holder = vip->settings.stateless ? core_get_link_holder(context->core, addr) : SLOT_NONE;
        if (holder != SLOT_NONE) {
            is_held_elsewhere[index] |= table->nodes[holder].id != context->self;
        } else if (find_own_link(survey, table, addr) != nullptr) {
            has_sample[index] = true;
            survey->vips[index].addr = *addr;
        }
    }
    for (size_t i = 0; i < countof(survey->vips); i++) {
        if (!has_sample[i]) {
            survey->vips[i] =
                (struct inquiry){.n_requests_left = is_held_elsewhere[i] ? VIP_EVIDENCE_REQUESTS : 0};
        }
    }
}

/* Gives the turn to the inquiry that has waited longest, and returns it. Returns nullptr if none is due. */
static const struct inquiry *take_turn(struct inquiry *inquiries, size_t n, uint64_t repeat_ms)
{
    uint64_t now_ms = daemon_now_ms();
    struct inquiry *oldest = nullptr;

    FOR_FIRST(inquiry, inquiries, n) {
        if (inquiry->addr.family != 0 && inquiry->due_ms <= (oldest != nullptr ? oldest->due_ms : now_ms)) {
            oldest = inquiry;
        }
    }
    if (oldest != nullptr) {
        oldest->due_ms = now_ms + repeat_ms;
        oldest->n_requests_left -= oldest->n_requests_left > 0;
    }
    return oldest;
}

/* Returns whether this node asks for its peer already, as often as a switch allows. */
static bool awaits_gateway_arbiter(const struct member_survey *survey, const struct table *table)
{
    return pair_get_arbiter_kind(&table->pair) == ARBITER_GATEWAY &&
           core_is_leased(survey->context->core, daemon_now());
}

/* A request without a source address would be a probe, by which a node announces that it takes a VIP. */
static void send_request(const struct member_survey *survey, const struct table *table,
                         const struct inquiry *inquiry)
{
    const struct link *link = inquiry != nullptr ? find_own_link(survey, table, &inquiry->addr) : nullptr;
    struct addr source;

    if (link != nullptr && link_address_beside(link, &inquiry->addr, &source)) {
        conflict_solicit(survey->conflict, link->name, &inquiry->addr, &source);
    }
}

static void poll_hosts(struct member_survey *survey, const struct table *table, uint64_t now_ms)
{
    if (core_has_quorum(survey->context->core, daemon_now())) {
        survey->hosts_due_ms = 0;
    } else if (survey->hosts_due_ms == 0) {
        survey->hosts_due_ms = now_ms + HOST_DELAY_MS;
    }
    bool is_wanted = survey->hosts_due_ms != 0 && now_ms >= survey->hosts_due_ms;
    for (int node = 0; node < NODES_MAX; node++) {
        if (is_wanted && has_bit(table->voters, node) && table->nodes[node].id != survey->context->self) {
            survey->hosts[node].addr = table->nodes[node].at.addr;
        } else {
            survey->hosts[node] = (struct inquiry){};
        }
    }
    const struct inquiry *inquiry = take_turn(survey->hosts, NODES_MAX, HOST_REPEAT_MS);
    if (!awaits_gateway_arbiter(survey, table)) {
        send_request(survey, table, inquiry);
    }
}

static void poll_vips(struct member_survey *survey, const struct table *table, uint64_t now_ms)
{
    if (now_ms >= survey->samples_due_ms) {
        survey->samples_due_ms = now_ms + VIP_REPEAT_MS;
        choose_samples(survey, table);
    }
    for (int i = 0; i < VIP_REQUESTS_PER_TICK; i++) {
        send_request(survey, table, take_turn(survey->vips, countof(survey->vips), VIP_REPEAT_MS));
    }
}

void member_survey_poll(struct member_survey *survey, const struct table *table)
{
    uint64_t now_ms = daemon_now_ms();

    if (survey->context->core == NULL || now_ms < survey->tick_due_ms) {
        return;
    }
    survey->tick_due_ms = now_ms + TICK_MS;
    survey->n_ticks++;
    if (survey->n_ticks % TICKS_PER_HOST_REQUEST == 0) {
        poll_hosts(survey, table, now_ms);
    }
    if (survey->wants_vips) {
        poll_vips(survey, table, now_ms);
    }
}

/* ---------------------------------------------------------------- The replies */

static void on_probe_result(const struct probe_request *request, enum probe_result result)
{
    struct inquiry *inquiry = request->ud;

    if (request->kind == PROBE_ECHO) {
        inquiry->is_pinging = false;
        inquiry->has_ping_passed = result == PROBE_ANSWERED;
    }
    if (probe_is_answer(result) && inquiry->addr.family != 0) {
        inquiry->n_requests_left = VIP_EVIDENCE_REQUESTS;
    }
}

/* A kernel replies to ARP behind a firewall, and a virtual switch replies for a host that is off. So the VIP
 * must also answer a ping or, where pings are blocked, a SYN to the cluster's port. */
static void start_ping(const struct member_survey *survey, const struct table *table, struct inquiry *inquiry)
{
    const struct context *context = survey->context;
    const struct link *link = find_own_link(survey, table, &inquiry->addr);

    if (link == NULL || inquiry->is_pinging || inquiry->n_requests_left == VIP_EVIDENCE_REQUESTS) {
        return;
    }
    struct probe_request request = {
        .class = PROBE_CLASS_HOSTS,
        .to = {.addr = inquiry->addr, .port = table->nodes[table_node_by_id(table, context->self)].at.port},
        .ifindex = netlink_index(context->netlink, link->name),
        .timeout_ms = PING_TIMEOUT_MS,
        .on_result = on_probe_result,
        .ud = inquiry,
    };
    inquiry->is_pinging = probe_engine_send(survey->engine, &request);
    if (!inquiry->has_ping_passed) {
        request.kind = PROBE_SYN;
        (void)probe_engine_send(survey->engine, &request); /* The next reply tries again. */
    }
}

void member_survey_handle_message(struct member_survey *survey, const struct table *table,
                                  const struct arp_nd *message)
{
    struct addr claimed;

    if ((survey->hosts_due_ms == 0 && !survey->wants_vips) || !arp_nd_claim(message, &claimed)) {
        return;
    }
    int node = table_node_by_addr(table, &claimed);
    if (node != SLOT_NONE && survey->hosts[node].addr.family != 0 &&
        member_mac_is_of_interface(&table->nodes[node], message->mac)) {
        survey->hosts[node].n_requests_left = HOST_EVIDENCE_REQUESTS;
    }
    int slot = survey->wants_vips ? table_vip_by_addr(table, &claimed) : SLOT_NONE;
    if (slot == SLOT_NONE || table->vips[slot].owner == SLOT_NONE) {
        return;
    }
    const struct vip *vip = &table->vips[slot];
    struct inquiry *inquiry = &survey->vips[get_sample_index(vip->owner, vip->settings.stateless)];
    if (addr_equal(&inquiry->addr, &claimed) && member_mac_is_of_cluster(table, slot, message->mac)) {
        start_ping(survey, table, inquiry);
    }
}

uint64_t member_survey_find_members(const struct member_survey *survey, enum member_question question)
{
    uint64_t members = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        int index = get_sample_index(node, question == MEMBER_STATELESS_VIPS_ANSWER);
        const struct inquiry *inquiry =
            question == MEMBER_HOST_RUNS ? &survey->hosts[node] : &survey->vips[index];

        if (inquiry->n_requests_left > 0) {
            members |= UINT64_C(1) << node;
        }
    }
    return members;
}
