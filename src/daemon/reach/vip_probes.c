/* Sends echo requests to the VIPs of other nodes, and checks them in turn by ARP and, if they ignore echo
 * requests, by a SYN. See vip_probes.h. */

#include "daemon/reach/vip_probes.h"

#include <stdlib.h>

#include "daemon/reach/arp_check.h"
#include "daemon/vip/host.h"
#include "ownership/standing/standing.h"

constexpr uint32_t FIRST_CHECK_TICKS = 8;      /* after a move */
constexpr uint32_t HEALTHY_CHECK_TICKS = 75;   /* between two checks of one healthy VIP */
constexpr uint32_t HEALTHY_SPACING_TICKS = 10; /* between the checks of any two */
constexpr uint32_t FAILURE_VALID_TICKS = 25;
constexpr uint32_t LOSSES_APART_TICKS = 50; /* Two lost requests within this time suggest a limit on ARP. */
constexpr uint32_t LIMIT_REPORT_TICKS = 3600000 / REACH_TICK_MS;

/* The queues for checks take turns, so that none delays another for long. */
enum check_queue
{
    QUEUE_SUSPECT,
    QUEUE_PENDING, /* The VIP has not been checked yet, or answers only SYNs. */
    QUEUE_HEALTHY,
    N_QUEUES,
};

enum syn_outcome
{
    SYN_UNKNOWN,
    SYN_ANSWERED,
    SYN_FAILED, /* The SYN has left this host, and got no answer. */
};

/* What is known about a VIP since its last move. */
struct probe_state
{
    uint32_t check_tick; /* when the next check is due */
    uint32_t doubt_tick; /* when the first of the probes was sent that make the VIP a suspect */
    uint8_t n_misses;    /* consecutive echo requests without a reply */
    enum resolution resolution;
    enum syn_outcome syn;
    bool is_probed;     /* This node is one of the VIP's probers, and the owner has the address. */
    bool has_replied;   /* The VIP has replied to an echo request. */
    bool passes_echoes; /* It has done so on this owner or an earlier one. */
    bool owner_replies; /* The owner's own address has replied to the request that followed the VIP's. */
    bool has_static_entry;
    bool has_other_mac;
};

/* The last check of one owner's VIPs that has failed. */
struct owner_failure
{
    uint32_t tick;
    int link;
    enum resolution resolution;
};

struct route_lookup
{
    struct addr from;
    uint32_t tick;
    bool has_route;
};

struct vip_probes
{
    struct reach_round *round;
    struct interface_check *links;
    struct arp_check check;
    int last_checked[N_QUEUES];
    unsigned last_queue;
    uint32_t healthy_tick;
    uint32_t loss_tick;
    uint32_t limit_tick;
    struct owner_failure failures[NODES_MAX][2]; /* by the owner's slot, and whether the family is IPv6 */
    struct route_lookup lookups[2];              /* by whether the family is IPv6 */
    struct probe_state vips[VIPS_MAX];
};

struct vip_probes *vip_probes_new(struct reach_round *round, struct interface_check *links)
{
    struct vip_probes *probes = daemon_alloc(sizeof *probes);

    probes->round = round;
    probes->links = links;
    return probes;
}

void vip_probes_free(struct vip_probes *probes)
{
    free(probes);
}

/* Describes the VIP in `slot`, which may be SLOT_NONE. Returns false if this node is not one of its probers.
 */
static bool describe_vip(const struct reach_round *round, int slot, struct probed_vip *ret)
{
    const struct table *table = round->context->table;

    if (slot == SLOT_NONE) {
        return false;
    }
    const struct vip *vip = &table->vips[slot];
    if (!vip_is_there(vip) || vip->owner == SLOT_NONE || vip->owner == round->self ||
        !has_bit(reach_select_probers(table, slot), round->self)) {
        return false;
    }
    *ret = (struct probed_vip){.slot = slot,
                               .owner = vip->owner,
                               .link = reach_find_probe_interface(table, round->self, &vip->address.addr),
                               .addr = vip->address.addr};
    const struct link *carrier = table_link_for(table, vip->owner, vip);
    if (carrier != nullptr) {
        (void)link_address_beside(carrier, &ret->addr, &ret->owner_addr); /* The family may stay 0. */
    }
    return true;
}

/* Returns whether this node sends ARP for the VIP itself. Otherwise it leaves that to the kernel. */
static bool can_check(const struct reach_round *round, const struct probed_vip *vip)
{
    const struct link *link = &reach_get_own_node(round)->links[vip->link];

    return reach_has_arp(round, link) && link_address_beside(link, &vip->addr, &(struct addr){});
}

static struct probe_request make_request(struct vip_probes *probes, const struct probed_vip *vip,
                                         probe_result_fn *on_result)
{
    return (struct probe_request){.class = PROBE_CLASS_HOSTS,
                                  .to.addr = vip->addr,
                                  .timeout_ms = REACH_TIMEOUT_MS,
                                  .on_result = on_result,
                                  .ud = probes,
                                  .tag = reach_make_tag(probes->round, vip->slot)};
}

/* Returns the VIP's resolution. A recent failure of another VIP of its owner stands for it if the owner was
 * lost altogether, or if the VIP has none of its own and `may_borrow` is set. */
static enum resolution get_resolution(const struct vip_probes *probes, const struct probed_vip *vip,
                                      bool may_borrow)
{
    const struct owner_failure *failure = &probes->failures[vip->owner][vip->addr.family == 6];
    enum resolution own = probes->vips[vip->slot].resolution;

    if (!reach_is_recent(probes->round, failure->tick, FAILURE_VALID_TICKS) || failure->link != vip->link) {
        return own;
    }
    bool stands_for_it = failure->resolution == RESOLUTION_LOST || (may_borrow && own == RESOLUTION_UNKNOWN);
    return stands_for_it ? failure->resolution : own;
}

/* ---------------------------------------------------------------- Results */

bool vip_probes_know_that_pings_pass(const struct vip_probes *probes, int vip)
{
    return probes->vips[vip].passes_echoes && probes->vips[vip].syn != SYN_ANSWERED;
}

/* Most VIPs share a subnet, so the kernel's last answer is used again for a moment. */
static bool has_remote_route(struct vip_probes *probes, const struct addr *own)
{
    struct route_lookup *last = &probes->lookups[own->family == 6];

    if (!addr_equal(&last->from, own) || !reach_is_recent(probes->round, last->tick, REACH_RETRY_TICKS)) {
        *last = (struct route_lookup){.from = *own,
                                      .tick = probes->round->tick,
                                      .has_route = host_has_route(own, host_get_sample_remote_address(own))};
    }
    return last->has_route;
}

static void report_answer(struct vip_probes *probes, const struct probed_vip *vip)
{
    struct addr own;
    bool has_gateway = node_address_beside(reach_get_own_node(probes->round), &vip->addr, &own) &&
                       has_remote_route(probes, &own);

    reach_add_result(probes->round, vip->slot, has_gateway ? REACH_ANSWERED_FAR : REACH_ANSWERED);
}

static void report_silence(struct vip_probes *probes, const struct probed_vip *vip)
{
    const struct probe_state *state = &probes->vips[vip->slot];
    enum resolution resolution = get_resolution(probes, vip, state->passes_echoes);
    const struct silence silence = {
        .others = interface_check_has_reply_since(probes->links, vip->link, state->doubt_tick),
        .own = state->owner_replies,
        .answered = state->has_replied && !can_check(probes->round, vip),
        .unfound = resolution == RESOLUTION_BLOCKED || resolution == RESOLUTION_LOST,
        .other_mac = state->has_other_mac,
    };
    /* If the owner replies to echo requests but to no ARP, it is only ARP that does not pass. */
    bool is_known_to_pass = resolution == RESOLUTION_LOST
                                ? !silence.own
                                : resolution > RESOLUTION_ANSWERED || state->syn == SYN_FAILED;

    log_write(LOG_PROBE_SILENCE,
              "vip=%s other_hosts_reply=%s owner_replies=%s host_unreachable=%s foreign_mac=%s",
              probes->round->context->table->vips[vip->slot].name, silence.others ? "yes" : "no",
              silence.own ? "yes" : "no", silence.unfound ? "yes" : "no", silence.other_mac ? "yes" : "no");
    enum reach result = reach_classify_timeout(&silence);
    if (!is_known_to_pass && result != REACH_UNKNOWN) {
        /* REACH_FILTERED counts only if the owner reports a fault of its own kernel. */
        result = state->passes_echoes ? REACH_FILTERED : REACH_UNKNOWN;
    }
    reach_add_result(probes->round, vip->slot, result);
}

static void on_syn_result(const struct probe_request *request, enum probe_result result)
{
    struct vip_probes *probes = request->ud;
    struct probed_vip vip;

    if (!describe_vip(probes->round, reach_find_tagged_vip(probes->round, request->tag), &vip)) {
        return;
    }
    struct probe_state *state = &probes->vips[vip.slot];
    if (state->n_misses == 0) {
        return; /* The VIP has replied to an echo request since. */
    }
    if (!can_check(probes->round, &vip)) {
        state->resolution = result == PROBE_NOT_SENT ? RESOLUTION_LOST : RESOLUTION_ANSWERED;
    }
    if (!probe_is_answer(result)) {
        state->syn = result == PROBE_NOT_SENT ? SYN_UNKNOWN : SYN_FAILED;
        return; /* The result follows with the timeout of the next echo request. */
    }
    state->syn = SYN_ANSWERED;
    state->check_tick = probes->round->tick + REACH_INTERVAL_TICKS;
    interface_check_record_reply(probes->links, vip.link);
    report_answer(probes, &vip);
}

static void send_syn(struct vip_probes *probes, const struct probed_vip *vip)
{
    struct probe_request request = make_request(probes, vip, on_syn_result);

    request.kind = PROBE_SYN;
    request.to.port = probes->round->context->table->nodes[vip->owner].at.port;
    (void)probe_engine_send(probes->round->engine, &request); /* Without room, the next turn sends it. */
}

static void handle_missed_echo(struct vip_probes *probes, const struct probed_vip *vip)
{
    struct probe_state *state = &probes->vips[vip->slot];
    uint32_t tick = probes->round->tick;

    if (state->n_misses == 0) {
        state->resolution = RESOLUTION_UNKNOWN;
        state->check_tick = tick;
    }
    if (state->n_misses == 0 || state->syn == SYN_ANSWERED) {
        state->doubt_tick = tick - MIN(tick, REACH_RETRY_TICKS - 1);
    }
    state->n_misses = (uint8_t)MIN(state->n_misses + 1u, REACH_MISSES_MIN);
    if (!can_check(probes->round, vip)) {
        send_syn(probes, vip);
    }
    if (state->syn == SYN_ANSWERED && get_resolution(probes, vip, false) == RESOLUTION_ANSWERED) {
        return; /* The VIP merely ignores echo requests. */
    }
    if (state->syn == SYN_ANSWERED) {
        state->syn = SYN_UNKNOWN;
    } else if (state->n_misses == REACH_MISSES_MIN) {
        report_silence(probes, vip);
    }
    reach_schedule_turn(probes->round, vip->slot, PROBE_CLASS_SUSPECT, 0);
}

static void handle_echo_reply(struct vip_probes *probes, const struct probed_vip *vip, bool is_from_owner)
{
    struct probe_state *state = &probes->vips[vip->slot];

    if (state->n_misses > 0 && state->resolution != RESOLUTION_ANSWERED &&
        (is_from_owner || state->resolution != RESOLUTION_FOREIGN)) {
        state->resolution = RESOLUTION_UNKNOWN;
    }
    state->n_misses = 0;
    state->syn = SYN_UNKNOWN;
    state->has_replied = true;
    state->passes_echoes = true;
    interface_check_record_reply(probes->links, vip->link);

    /* Clients reach the VIP only if they can resolve it too. */
    enum resolution resolution = get_resolution(probes, vip, false);
    if (resolution == RESOLUTION_BLOCKED) {
        reach_add_result(probes->round, vip->slot, REACH_NOT_PASSED);
    } else if (resolution == RESOLUTION_LOST) {
        reach_add_result(probes->round, vip->slot, REACH_FILTERED);
    } else if (resolution == RESOLUTION_FOREIGN && !is_from_owner) {
        reach_add_result(probes->round, vip->slot, REACH_OTHER_MAC);
    } else {
        report_answer(probes, vip);
    }
}

static void on_echo_result(const struct probe_request *request, enum probe_result result)
{
    struct vip_probes *probes = request->ud;
    struct probed_vip vip;

    if (!describe_vip(probes->round, reach_find_tagged_vip(probes->round, request->tag), &vip)) {
        return;
    }
    if (result == PROBE_ANSWERED) {
        handle_echo_reply(probes, &vip, request->via.family != 0);
    } else if (result == PROBE_NOT_SENT) {
        reach_add_result(probes->round, vip.slot, REACH_UNKNOWN);
    } else {
        handle_missed_echo(probes, &vip);
    }
}

static void on_owner_result(const struct probe_request *request, enum probe_result result)
{
    struct vip_probes *probes = request->ud;
    int slot = reach_find_tagged_vip(probes->round, request->tag);

    if (slot != SLOT_NONE && result == PROBE_ANSWERED) {
        probes->vips[slot].owner_replies = true;
    }
}

/* ---------------------------------------------------------------- Echo requests */

/* Returns this node's address in the VIP's subnet, or one of the family 0 if the kernel has to choose. */
static struct addr find_own_address(const struct reach_round *round, const struct probed_vip *vip)
{
    struct addr own;

    if (!link_address_beside(&reach_get_own_node(round)->links[vip->link], &vip->addr, &own) ||
        addr_is_link_local(&own)) {
        return (struct addr){};
    }
    return own;
}

/* Sends the request by the owner's MAC address, unless the VIP has one of its own that can be resolved. */
static void send_echo(struct vip_probes *probes, const struct probed_vip *vip, enum probe_class class)
{
    struct reach_round *round = probes->round;
    struct probe_state *state = &probes->vips[vip->slot];
    struct probe_request request = make_request(probes, vip, on_echo_result);
    bool has_own_mac =
        round->context->table->vips[vip->slot].settings.vmac != 0 || vip->owner_addr.family == 0;
    enum resolution resolution = get_resolution(probes, vip, false);

    if (can_check(round, vip) && !state->has_static_entry) {
        if (has_own_mac && resolution == RESOLUTION_UNKNOWN && !state->has_replied && state->n_misses == 0) {
            return; /* The kernel's request for the VIP waits for the VIP's turn. */
        }
        if (!has_own_mac || resolution > RESOLUTION_ANSWERED) {
            request.via = vip->owner_addr;
            request.from = find_own_address(round, vip);
        }
    }
    request.class = class;
    request.is_retry = state->n_misses > 0 && state->syn != SYN_ANSWERED;
    state->owner_replies = false;
    if (probe_engine_send(round->engine, &request) && request.is_retry && vip->owner_addr.family != 0) {
        request = make_request(probes, vip, on_owner_result);
        request.to.addr = vip->owner_addr;
        (void)probe_engine_send(round->engine, &request); /* A probe without room counts as lost. */
    }
}

static void reset_state(const struct vip_probes *probes, struct probe_state *state, bool passes_echoes)
{
    *state = (struct probe_state){.check_tick = probes->round->tick + FIRST_CHECK_TICKS,
                                  .passes_echoes = passes_echoes};
}

void vip_probes_forget_vip(struct vip_probes *probes, int slot)
{
    const struct vip *vip = &probes->round->context->table->vips[slot];
    struct probe_state *state = &probes->vips[slot];

    reset_state(probes, state, state->passes_echoes && vip_is_there(vip) && !vip->fresh);
}

void vip_probes_take_turn(struct vip_probes *probes, int slot, enum probe_class class)
{
    struct reach_round *round = probes->round;
    struct probe_state *state = &probes->vips[slot];
    struct probed_vip vip;

    reach_schedule_turn(round, slot, PROBE_CLASS_ROUTINE, REACH_INTERVAL_TICKS);
    if (!describe_vip(round, slot, &vip)) {
        state->is_probed = false;
    } else if (standing_knows_that_owner_lacks_vip(round->context->core, slot, daemon_now())) {
        if (state->is_probed) {
            reach_add_result(round, slot, REACH_UNKNOWN);
        }
        reset_state(probes, state, state->passes_echoes);
        reach_schedule_turn(round, slot, PROBE_CLASS_SUSPECT, REACH_SETTLE_TICKS);
    } else {
        state->is_probed = true;
        send_echo(probes, &vip, class);
    }
}

/* ---------------------------------------------------------------- Checks */

static void record_lost_request(struct vip_probes *probes, int owner)
{
    const struct reach_round *round = probes->round;

    if (reach_is_recent(round, probes->loss_tick, LOSSES_APART_TICKS)) {
        if (!vip_probes_suspect_arp_limit(probes)) {
            log_write(LOG_PROBE_LOSS, "owner=%s", round->context->table->nodes[owner].name);
        }
        probes->limit_tick = round->tick;
    }
    probes->loss_tick = round->tick;
}

bool vip_probes_suspect_arp_limit(const struct vip_probes *probes)
{
    return reach_is_recent(probes->round, probes->limit_tick, LIMIT_REPORT_TICKS);
}

static void finish_check(struct vip_probes *probes, enum resolution resolution)
{
    const struct arp_findings *found = &probes->check.found;
    const struct probed_vip *vip = &found->vip;
    struct owner_failure *failure = &probes->failures[vip->owner][vip->addr.family == 6];
    struct probe_state *state = &probes->vips[vip->slot];
    uint32_t tick = probes->round->tick;

    state->resolution = resolution;
    state->has_static_entry = found->has_static_entry;
    state->has_other_mac = found->has_static_entry || (found->is_answered && !found->has_owner_mac);
    if (!state->has_replied && state->n_misses == 0) {
        reach_schedule_turn(probes->round, vip->slot, PROBE_CLASS_SUSPECT, 0);
    }
    if (!found->is_answered && vip->owner_addr.family != 0) {
        *failure = (struct owner_failure){.tick = tick, .link = vip->link, .resolution = resolution};
    }
    if (resolution != RESOLUTION_ANSWERED) {
        return;
    }
    if (failure->resolution == RESOLUTION_LOST && failure->link == vip->link) {
        failure->tick = 0;
    }
    if (!state->has_replied || state->n_misses > 0) {
        arp_check_book_kernel_request(&probes->check, probes->round);
    }
    if (state->n_misses > 0) {
        send_syn(probes, vip);
        return;
    }
    state->check_tick = tick + HEALTHY_CHECK_TICKS;
    if (found->n_requests > 1 && found->has_owner_mac) {
        record_lost_request(probes, vip->owner);
    }
}

static enum check_queue get_queue(const struct probe_state *state)
{
    if (state->resolution > RESOLUTION_ANSWERED || (state->n_misses > 0 && state->syn != SYN_ANSWERED)) {
        return QUEUE_SUSPECT;
    }
    return state->resolution == RESOLUTION_UNKNOWN || state->n_misses > 0 ? QUEUE_PENDING : QUEUE_HEALTHY;
}

/* Finds the next VIP of the queue whose check is due. Returns false if there is none. */
static bool find_due_check(struct vip_probes *probes, enum check_queue queue, struct probed_vip *ret)
{
    const struct reach_round *round = probes->round;
    int end = round->context->table->vips_end;

    if (queue == QUEUE_HEALTHY && reach_is_recent(round, probes->healthy_tick, HEALTHY_SPACING_TICKS - 1)) {
        return false;
    }
    for (int i = 1; i <= end; i++) {
        int slot = (probes->last_checked[queue] + i) % end;
        struct probe_state *state = &probes->vips[slot];

        if (!state->is_probed || round->tick < state->check_tick || get_queue(state) != queue) {
            continue;
        }
        if (describe_vip(round, slot, ret) && can_check(round, ret)) {
            return true;
        }
        state->check_tick = round->tick + HEALTHY_CHECK_TICKS;
    }
    return false;
}

static void start_next_check(struct vip_probes *probes)
{
    const struct reach_round *round = probes->round;
    struct probed_vip vip;

    for (unsigned i = 1; i <= N_QUEUES; i++) {
        enum check_queue queue = (probes->last_queue + i) % N_QUEUES;

        if (!find_due_check(probes, queue, &vip)) {
            continue;
        }
        if (!arp_check_has_turn(&probes->check, round, &vip)) {
            return;
        }
        if (queue == QUEUE_HEALTHY) {
            probes->healthy_tick = round->tick;
        }
        probes->last_queue = queue;
        probes->last_checked[queue] = vip.slot;
        probes->vips[vip.slot].check_tick = round->tick + REACH_RETRY_TICKS;
        arp_check_start(&probes->check, round, &vip);
        return;
    }
}

void vip_probes_handle_message(struct vip_probes *probes, const struct arp_nd *message)
{
    arp_check_handle_message(&probes->check, probes->round->context->table, message);
}

void vip_probes_poll(struct vip_probes *probes, bool has_quorum)
{
    const struct reach_round *round = probes->round;
    struct arp_check *check = &probes->check;
    enum resolution resolution;

    if (!has_quorum) {
        check->found.n_requests = 0;
        return;
    }
    if (check->found.n_requests > 0 && arp_check_continue(check, round, &resolution)) {
        if (resolution != RESOLUTION_UNKNOWN) {
            finish_check(probes, resolution);
        }
        check->found.n_requests = 0;
    }
    if (check->found.n_requests == 0 && round->tick >= check->next_tick) {
        start_next_check(probes);
    }
}
