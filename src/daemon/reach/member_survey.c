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
    struct inquiry members[NODES_MAX][N_MEMBER_QUESTIONS];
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

static void end_inquiry(const struct member_survey *survey, struct inquiry *inquiry)
{
    if (inquiry->addr.family != 0) {
        probe_engine_cancel(survey->engine, inquiry, 0);
    }
    *inquiry = (struct inquiry){};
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

static enum member_question get_question_for_vip(const struct vip *vip)
{
    return vip->settings.stateless ? MEMBER_STATELESS_VIPS_ANSWER : MEMBER_EXCLUSIVE_VIPS_ANSWER;
}

/* Returns this node's interface in the subnet of `addr`, or NULL. */
static const struct link *find_own_link(const struct member_survey *survey, const struct table *table,
                                        const struct addr *addr)
{
    int self = table_node_by_id(table, survey->context->self);
    int link = self != SLOT_NONE ? reach_find_probe_interface(table, self, addr) : SLOT_NONE;

    return link != SLOT_NONE ? &table->nodes[self].links[link] : NULL;
}

/* ---------------------------------------------------------------- What to ask for */

static void choose_hosts(struct member_survey *survey, const struct table *table, bool is_wanted)
{
    for (int node = 0; node < NODES_MAX; node++) {
        struct inquiry *inquiry = &survey->members[node][MEMBER_HOST_RUNS];

        if (is_wanted && has_bit(table->voters, node) && table->nodes[node].id != survey->context->self) {
            inquiry->addr = table->nodes[node].at.addr;
        } else if (inquiry->addr.family != 0) {
            end_inquiry(survey, inquiry);
        }
    }
}

/* The VIPs of one owner and kind fail together, so the first one stands for the others. The rule for
 * stateless VIPs may know their holders, which needs no request. That evidence outlasts a failover. */
static void choose_vips(struct member_survey *survey, const struct table *table,
                        enum member_question question)
{
    const struct context *context = survey->context;
    const struct addr *samples[NODES_MAX] = {0};
    bool is_held_elsewhere[NODES_MAX] = {0};

    FOR_VIPS(slot, vip, table) {
        if (!vip->settings.enabled || vip->owner == SLOT_NONE || !vip_is_announced(vip) ||
            get_question_for_vip(vip) != question || samples[vip->owner] != NULL) {
            continue;
        }
        const struct addr *addr = &vip->address.addr;
        int holder = vip->settings.stateless ? core_get_link_holder(context->core, addr) : SLOT_NONE;
        if (holder != SLOT_NONE) {
            is_held_elsewhere[vip->owner] |= table->nodes[holder].id != context->self;
        } else if (find_own_link(survey, table, addr) != NULL) {
            samples[vip->owner] = addr;
        }
    }
    for (int node = 0; node < NODES_MAX; node++) {
        struct inquiry *inquiry = &survey->members[node][question];

        if (samples[node] != NULL) {
            inquiry->addr = *samples[node];
        } else {
            end_inquiry(survey, inquiry);
            inquiry->n_requests_left = is_held_elsewhere[node] ? VIP_EVIDENCE_REQUESTS : 0;
        }
    }
}

/* ---------------------------------------------------------------- The requests */

/* Returns the inquiry that has waited longest among those about hosts, or about VIPs. Returns NULL if none is
 * due. */
static struct inquiry *find_due_inquiry(struct member_survey *survey, bool is_about_host, uint64_t now_ms)
{
    struct inquiry *oldest = NULL;

    for (int node = 0; node < NODES_MAX; node++) {
        for (int question = 0; question < N_MEMBER_QUESTIONS; question++) {
            struct inquiry *inquiry = &survey->members[node][question];

            if ((question == MEMBER_HOST_RUNS) != is_about_host || inquiry->addr.family == 0) {
                continue;
            }
            if (now_ms >= inquiry->due_ms && (oldest == NULL || inquiry->due_ms < oldest->due_ms)) {
                oldest = inquiry;
            }
        }
    }
    return oldest;
}

/* Returns whether this node asks for its peer already, as often as a switch allows. */
static bool awaits_gateway_arbiter(const struct member_survey *survey, const struct table *table)
{
    return pair_get_arbiter_kind(&table->pair) == ARBITER_GATEWAY &&
           core_is_leased(survey->context->core, daemon_now());
}

static void send_next_request(struct member_survey *survey, const struct table *table, bool is_about_host,
                              uint64_t now_ms)
{
    struct inquiry *inquiry = find_due_inquiry(survey, is_about_host, now_ms);
    struct addr source;

    if (inquiry == NULL) {
        return;
    }
    inquiry->due_ms = now_ms + (is_about_host ? HOST_REPEAT_MS : VIP_REPEAT_MS);
    if (inquiry->n_requests_left > 0) {
        inquiry->n_requests_left--;
    }
    if (is_about_host && awaits_gateway_arbiter(survey, table)) {
        return;
    }
    /* A request without a source address would be a probe, by which a node announces that it takes a VIP. */
    const struct link *link = find_own_link(survey, table, &inquiry->addr);
    if (link != NULL && link_address_beside(link, &inquiry->addr, &source)) {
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
    choose_hosts(survey, table, is_wanted);
    if (is_wanted) {
        send_next_request(survey, table, true, now_ms);
    }
}

static void poll_vips(struct member_survey *survey, const struct table *table, uint64_t now_ms)
{
    if (now_ms >= survey->samples_due_ms) {
        survey->samples_due_ms = now_ms + VIP_REPEAT_MS;
        choose_vips(survey, table, MEMBER_EXCLUSIVE_VIPS_ANSWER);
        choose_vips(survey, table, MEMBER_STATELESS_VIPS_ANSWER);
    }
    for (int i = 0; i < VIP_REQUESTS_PER_TICK; i++) {
        send_next_request(survey, table, false, now_ms);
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
    if (probe_is_answer(result)) {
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
    if (node != SLOT_NONE && survey->members[node][MEMBER_HOST_RUNS].addr.family != 0 &&
        member_mac_is_of_interface(&table->nodes[node], message->mac)) {
        survey->members[node][MEMBER_HOST_RUNS].n_requests_left = HOST_EVIDENCE_REQUESTS;
    }
    int slot = survey->wants_vips ? table_vip_by_addr(table, &claimed) : SLOT_NONE;
    if (slot == SLOT_NONE || table->vips[slot].owner == SLOT_NONE) {
        return;
    }
    const struct vip *vip = &table->vips[slot];
    struct inquiry *inquiry = &survey->members[vip->owner][get_question_for_vip(vip)];
    if (addr_equal(&inquiry->addr, &claimed) && member_mac_is_of_cluster(table, slot, message->mac)) {
        start_ping(survey, table, inquiry);
    }
}

uint64_t member_survey_find_members(const struct member_survey *survey, enum member_question question)
{
    uint64_t members = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        if (survey->members[node][question].n_requests_left > 0) {
            members |= UINT64_C(1) << node;
        }
    }
    return members;
}
