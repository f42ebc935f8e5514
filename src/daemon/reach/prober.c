#include "daemon/reach/prober.h"

#include <stdlib.h>

#include "daemon/reach/isolation.h"
#include "daemon/reach/link_check.h"
#include "daemon/reach/neighbours.h"
#include "daemon/reach/probes.h"
#include "daemon/reach/resolver.h"
#include "daemon/reach/round.h"
#include "daemon/reach/self_check.h"
#include "daemon/timer.h"
#include "daemon/vip/host.h"
#include "daemon/vip/member_mac.h"
#include "table/arp_limit.h"

#define URGENT_PROBES_PER_TICK 48
#define ROUTINE_PROBES_PER_TICK 4
#define VIPS_SCANNED_PER_TICK 2048
/* The most owners of unresponsive VIPs whose own addresses are probed at a time. */
#define SUSPECT_OWNERS_MAX 8
#define LINK_PROOF_TICKS 50 /* For this long, another node's reply shows that this node is not cut off. */

_Static_assert(ECHO_PROBES_MAX >= (URGENT_PROBES_PER_TICK + ROUTINE_PROBES_PER_TICK + NODES_PROBED_PER_LINK +
                                   SUSPECT_OWNERS_MAX) *
                                      (PROBE_TIMEOUT_TICKS + 1),
               "no probe is overwritten before its timeout");

/*
 * The tick timer is this much slower than REACH_TICK_MS, so that the heartbeat comes first and
 * prober_tick_if_due() runs the tick. Otherwise the timer would often wake the loop a millisecond earlier.
 */
#define TICK_TIMER_SLACK_MS 4
/*
 * A heartbeat may advance a tick by at most this much. Timeouts are counted in ticks, so they would expire
 * too soon if every heartbeat ran one. Heartbeats can be far more frequent than the timing's interval.
 */
#define TICK_EARLY_MAX_MS (REACH_TICK_MS / 4)
#define ARP_LIMIT_REPORT_MS 3600000
#define ARP_LOSSES_APART_TICKS 50 /* Two lost requests within this time suggest a limit. */
#define TAKING_MAX_TICKS                                                                                     \
    50 /* A VIP that its owner never takes delays the probes of the others for this long. */

/* The prober's state for the VIP of another node. It is reset when the VIP moves. */
struct vip_probe_state
{
    uint8_t n_timeouts;    /* consecutive echo requests that have timed out */
    bool passes_echoes;    /* The VIP has replied to an echo request, also on an earlier owner. */
    bool is_probed;        /* The first probe no longer waits for the owner. */
    bool is_unreachable;   /* The kernel has found no host with the address. */
    bool needs_tcp;        /* The VIP replies only to TCP probes. */
    bool is_syn_next;      /* The silent VIP has been resolved, so its next turn is for a SYN. */
    bool has_syn_failed;   /* The last SYN has left this host, and got no reply. */
    bool claimed_by_other; /* The last ARP or ND claim came from outside the cluster. */
};

struct prober
{
    const struct context *context;
    struct own_report *own_report;
    const struct packet_fence *fence;
    struct reach_round *round;
    struct reach_neighbours *neighbours;
    struct self_check *self_check;
    struct reach_probes *probes;
    struct resolver *resolver;
    struct link_check *link_check;
    struct timer tick_timer;
    bool is_open;
    uint64_t table_changed; /* table->changed as of the last search for moves */
    int last_urgent_vip;
    int last_routine_vip;
    uint32_t lost_request_tick;
    uint64_t arp_loss_ms; /* when a limit on ARP was last suspected, or 0 */
    uint32_t last_move_tick;
    struct isolation isolation;

    /*
     * The following fields serve to find out whether this node or the VIP's owner is at fault when an
     * address does not reply.
     */
    struct addr silent_addr;
    uint32_t diagnose_until_tick;
    uint32_t diagnosed_tick;
    unsigned n_suspects;
    /* One unresponsive VIP for each owner and address family. */
    struct probe_target suspects[SUSPECT_OWNERS_MAX];

    /*
     * The tick at which each node last replied from its own address. The indexes are the position of that
     * node's interface, the node's slot, and whether the family is IPv6.
     */
    uint32_t owner_reply_ticks[LINK_NAMES_MAX][NODES_MAX][2];
    struct vip_probe_state vips[VIPS_MAX];
};

/* Returns the state of the probe's VIP, or NULL if the probe is about no VIP or the VIP has moved since. */
static struct vip_probe_state *find_vip_state(struct prober *prober, const struct probe_target *target)
{
    if (target->vip == SLOT_NONE ||
        reach_round_get_vip_move_index(prober->round, target->vip) != target->move_index) {
        return NULL;
    }
    return &prober->vips[target->vip];
}

/* Returns the position of the owner's interface that carries the probe's VIP, or SLOT_NONE. */
static int find_owner_link(const struct table *table, const struct probe_target *target)
{
    const struct link *link = table_link_for(table, target->node, &table->vips[target->vip]);

    return link ? (int)(link - table->nodes[target->node].links) : SLOT_NONE;
}

/* Returns the owner's own address on the interface that carries the VIP, or an address of the family 0. */
static struct addr find_owner_address(const struct table *table, const struct probe_target *target)
{
    const struct link *link = table_link_for(table, target->node, &table->vips[target->vip]);
    struct addr own = {};

    if (link != nullptr) {
        (void)link_address_beside(link, &target->addr, &own); /* Without one, the family stays 0. */
    }
    return own;
}

/* Describes a probe of another node's VIP. Returns false if this node is not one of its probers. */
static bool make_target(const struct prober *prober, int slot, struct probe_target *ret)
{
    const struct table *table = prober->context->table;
    const struct vip *vip = &table->vips[slot];
    int self = reach_round_get_own_node_slot(prober->round);

    if (!vip_is_there(vip) || vip->owner == SLOT_NONE || vip->owner == self ||
        !has_bit(reach_select_probers(table, slot), self)) {
        return false;
    }
    *ret =
        (struct probe_target){.addr = vip->address.addr,
                              .vip = (int16_t)slot,
                              .move_index = vip->moved,
                              .node = vip->owner,
                              .link = (int16_t)reach_find_probe_interface(table, self, &vip->address.addr)};
    return ret->link != SLOT_NONE;
}

/* ---------------------------------------------------------------- Probes that cost ARP */

static void on_turn(void *ud, int vip)
{
    struct prober *prober = ud;
    struct vip_probe_state *state = &prober->vips[vip];
    struct probe_target target;

    if (!make_target(prober, vip, &target) || !resolver_can_check(prober->resolver, &target)) {
        return;
    }
    bool wants_syn = state->needs_tcp || state->is_syn_next;
    state->is_syn_next = false;
    if (wants_syn && reach_probes_start_tcp(prober->probes, &target)) {
        resolver_book_kernel_request(prober->resolver, vip);
        return;
    }
    const struct addr owner = find_owner_address(prober->context->table, &target);
    resolver_start_check(prober->resolver, &target, &owner);
}

static void record_lost_request(struct prober *prober, int owner)
{
    const struct context *context = prober->context;

    if (reach_round_is_tick_recent(prober->round, prober->lost_request_tick, ARP_LOSSES_APART_TICKS)) {
        if (!prober_has_suspected_arp_limit(prober)) {
            log_write(LOG_PROBE_LOSS, "owner=%s", context->table->nodes[owner].name);
        }
        prober->arp_loss_ms = uv_now(context->loop);
    }
    prober->lost_request_tick = reach_round_get_current_tick(prober->round);
}

static void on_resolved(void *ud, const struct probe_target *target, bool was_request_lost)
{
    struct prober *prober = ud;
    struct vip_probe_state *state = &prober->vips[target->vip];

    state->is_syn_next = state->n_timeouts > 0;
    if (state->n_timeouts == 0 && was_request_lost) {
        record_lost_request(prober, target->node);
    }
    if (!state->is_probed) {
        resolver_book_kernel_request(prober->resolver, target->vip);
        reach_round_schedule_probe(prober->round, target->vip, 0, true);
    }
}

bool prober_has_suspected_arp_limit(const struct prober *prober)
{
    return prober->arp_loss_ms != 0 &&
           uv_now(prober->context->loop) < prober->arp_loss_ms + ARP_LIMIT_REPORT_MS;
}

void prober_handle_message(struct prober *prober, const struct arp_nd *message)
{
    resolver_handle_message(prober->resolver, message);
}

static bool is_vip_moving(const struct prober *prober, int slot)
{
    return core_vip_state(prober->context->core, slot, daemon_now(), (char[192]){0}) == VIP_MOVING;
}

/* Returns whether the node is still taking some of its new VIPs, and needs its frames to probe for them. Many
 * VIPs take too long for their probes to wait for all. */
static bool is_taking_vips(const struct prober *prober, int owner)
{
    if (arp_limit_count_vips(prober->context->table) > ARP_LIMIT_VIPS_MAX ||
        !reach_round_is_tick_recent(prober->round, prober->last_move_tick, TAKING_MAX_TICKS)) {
        return false;
    }
    FOR_USED_VIPS(slot, vip, prober->context->table) {
        if (vip->owner == owner && is_vip_moving(prober, slot)) {
            return true;
        }
    }
    return false;
}

static bool must_first_probe_wait(const struct prober *prober, int slot)
{
    const struct table *table = prober->context->table;
    const struct vip *vip = &table->vips[slot];

    if (prober->vips[slot].is_probed || !vip_is_there(vip) || vip->owner == SLOT_NONE ||
        vip->owner == reach_round_get_own_node_slot(prober->round)) {
        return false;
    }
    return reach_round_must_spare_owners(prober->round) &&
           (is_vip_moving(prober, slot) || is_taking_vips(prober, vip->owner));
}

/* ---------------------------------------------------------------- Why an address does not reply */

/* Starts or prolongs the probing of other hosts in the subnet of an address that does not reply. */
static void start_subnet_diagnosis(struct prober *prober, const struct addr *silent)
{
    prober->diagnose_until_tick =
        reach_round_get_current_tick(prober->round) + PROBE_INTERVAL_TICKS + PROBE_TIMEOUT_TICKS;
    prober->silent_addr = *silent;
}

/* Queues a probe of the node that owns an unresponsive VIP, at that node's own address. */
static void queue_owner_probe(struct prober *prober, const struct probe_target *target)
{
    FOR_FIRST(suspect, prober->suspects, prober->n_suspects) {
        if (suspect->node == target->node && suspect->addr.family == target->addr.family) {
            return;
        }
    }
    if (prober->n_suspects < SUSPECT_OWNERS_MAX) {
        prober->suspects[prober->n_suspects++] = *target;
    }
}

/* Probes the owner of an unresponsive VIP at its own address, preferably the one on the VIP's interface. */
static void probe_owner_address(struct prober *prober, const struct probe_target *silent)
{
    const struct node *owner = &prober->context->table->nodes[silent->node];
    int owner_link = find_owner_link(prober->context->table, silent);
    struct probe_target target = {
        .vip = SLOT_NONE, .node = silent->node, .link = silent->link, .owner_link = SLOT_NONE};

    if (owner_link != SLOT_NONE &&
        link_address_beside(&owner->links[owner_link], &silent->addr, &target.addr)) {
        target.owner_link = (int16_t)owner_link;
    } else if (!node_address_beside(owner, &silent->addr, &target.addr)) {
        return;
    }
    (void)reach_probes_send_echo(prober->probes, &target,
                                 false); /* An echo that cannot be sent counts as lost. */
}

/* Collects evidence on why VIPs do not reply, by probing their owners and other hosts in the subnet. */
static void diagnose_unresponsive_vips(struct prober *prober)
{
    uint32_t tick = reach_round_get_current_tick(prober->round);
    int link = reach_find_probe_interface(prober->context->table,
                                          reach_round_get_own_node_slot(prober->round), &prober->silent_addr);
    bool is_subnet_suspect = prober->diagnose_until_tick != 0 &&
                             (int32_t)(prober->diagnose_until_tick - tick) >= 0 && link != SLOT_NONE;

    if ((!is_subnet_suspect && prober->n_suspects == 0) ||
        tick - prober->diagnosed_tick < PROBE_TIMEOUT_TICKS) {
        return;
    }
    prober->diagnosed_tick = tick;
    FOR_FIRST(suspect, prober->suspects, prober->n_suspects) {
        probe_owner_address(prober, suspect);
    }
    prober->n_suspects = 0;
    if (is_subnet_suspect) {
        reach_probes_send_to_nodes(prober->probes, link, &prober->silent_addr);
        reach_neighbours_take_snapshot(prober->neighbours);
    }
}

static void log_unresponsive_vip(const struct prober *prober, int vip, const struct silence *silence)
{
    log_write(LOG_PROBE_SILENCE,
              "vip=%s other_hosts_reply=%s owner_replies=%s owner_replied_before=%s host_unreachable=%s "
              "foreign_mac=%s",
              prober->context->table->vips[vip].name, silence->others ? "yes" : "no",
              silence->own ? "yes" : "no", silence->answered ? "yes" : "no", silence->unfound ? "yes" : "no",
              silence->other_mac ? "yes" : "no");
}

/* Records a failed probe. It says nothing about the VIP if the owner did not hold the VIP when it was sent.
 */
static void add_failed_probe_result(struct prober *prober, const struct probe_target *target,
                                    enum reach cause)
{
    reach_round_add_result(prober->round, target->vip, target->is_premature ? REACH_UNKNOWN : cause);
}

/* Adds what the ARP checks show about a silent VIP. Returns false if its silence proves nothing yet. */
static bool add_resolution(const struct prober *prober, const struct probe_target *target,
                           struct silence *silence)
{
    const struct vip_probe_state *state = &prober->vips[target->vip];
    const struct resolver_findings findings =
        resolver_get_findings(prober->resolver, target, state->passes_echoes);

    silence->other_mac = findings.has_other_mac;
    switch (findings.resolution) {
    case RESOLUTION_UNKNOWN:
        return false;
    case RESOLUTION_ANSWERED:
        return state->has_syn_failed;
    case RESOLUTION_BLOCKED:
        silence->unfound = true;
        return true;
    case RESOLUTION_LOST:
        silence->unfound = true;
        return !silence->own; /* If the owner replies to echo requests, it is only ARP that does not pass. */
    }
    abort();
}

/* Records the result for a VIP that has replied to no probe, if enough is known about the cause. */
static void report_unresponsive_vip(struct prober *prober, const struct probe_target *target)
{
    const struct vip_probe_state *state = &prober->vips[target->vip];
    const struct reach_neighbours *neighbours = prober->neighbours;
    int owner_link = find_owner_link(prober->context->table, target);
    bool is_conclusive = true;
    struct silence silence = {
        .others =
            reach_neighbours_any_node_replied(neighbours, target->link, target->node, LINK_PROOF_TICKS) ||
            reach_neighbours_has_other_host_replied(neighbours, target->link, target->node),
        .own =
            owner_link != SLOT_NONE &&
            prober->owner_reply_ticks[owner_link][target->node][target->addr.family == 6] > target->sent_tick,
    };

    if (resolver_can_check(prober->resolver, target)) {
        is_conclusive = add_resolution(prober, target, &silence);
    } else {
        silence.answered = reach_neighbours_has_replied_to_echo(neighbours, target->link, target->node);
        silence.unfound = state->is_unreachable;
    }
    log_unresponsive_vip(prober, target->vip, &silence);
    if (is_conclusive) {
        add_failed_probe_result(prober, target, reach_classify_timeout(&silence));
        return;
    }
    /* REACH_FILTERED counts only if the owner reports a fault of its own kernel. */
    bool is_suspect = state->passes_echoes && (silence.others || silence.own);
    add_failed_probe_result(prober, target, is_suspect ? REACH_FILTERED : REACH_UNKNOWN);
}

/* ---------------------------------------------------------------- The outcomes of probes */

/* Returns whether this node could reply to clients outside the subnet, if it held that VIP itself. */
static bool has_route_beyond_subnet(const struct prober *prober, const struct addr *vip)
{
    struct addr own;

    return node_address_beside(reach_round_get_own_node(prober->round), vip, &own) &&
           host_has_route(&own, host_get_sample_remote_address(&own));
}

/* Reports a VIP that has replied. If a host outside the cluster claims its address, the reply counts only
 * while the owner also replies from its own address. */
static void report_replying_vip(struct prober *prober, const struct probe_target *target)
{
    if (prober->vips[target->vip].claimed_by_other) {
        queue_owner_probe(prober, target);
    } else {
        reach_neighbours_record_reply(prober->neighbours, target->link, target->node);
    }
    reach_round_schedule_probe(prober->round, target->vip, PROBE_INTERVAL_TICKS, false);

    uint32_t reply_tick =
        reach_neighbours_get_last_reply_tick(prober->neighbours, target->link, target->node);
    if (!reach_round_is_tick_recent(prober->round, reply_tick, OWN_PROOF_TICKS)) {
        add_failed_probe_result(prober, target, REACH_OTHER_MAC);
        return;
    }
    bool has_gateway = has_route_beyond_subnet(prober, &target->addr);
    reach_round_add_result(prober->round, target->vip, has_gateway ? REACH_ANSWERED_FAR : REACH_ANSWERED);
}

/* Reports a VIP that has replied to an echo request. Clients reach it only if they can resolve it too. */
static void report_echo_reply(struct prober *prober, const struct probe_target *target)
{
    enum resolution resolution = resolver_get_findings(prober->resolver, target, false).resolution;

    if (resolution == RESOLUTION_BLOCKED || resolution == RESOLUTION_LOST) {
        resolver_enqueue(prober->resolver, target->vip, RESOLVER_SUSPECTS);
        reach_neighbours_record_reply(prober->neighbours, target->link, target->node);
        add_failed_probe_result(prober, target,
                                resolution == RESOLUTION_BLOCKED ? REACH_NOT_PASSED : REACH_FILTERED);
        return;
    }
    resolver_enqueue(prober->resolver, target->vip,
                     resolution == RESOLUTION_ANSWERED ? RESOLVER_HEALTHY : RESOLVER_PENDING);
    report_replying_vip(prober, target);
}

static void on_echo_answered(void *ud, const struct probe_target *target, bool is_local)
{
    struct prober *prober = ud;
    struct vip_probe_state *state = find_vip_state(prober, target);
    uint32_t tick = reach_round_get_current_tick(prober->round);

    if (is_local) {
        if (state) {
            reach_round_add_result(prober->round, target->vip, REACH_UNKNOWN);
        }
        return;
    }
    if (state) {
        if (state->n_timeouts > 0 &&
            resolver_get_findings(prober->resolver, target, false).resolution != RESOLUTION_ANSWERED) {
            resolver_discard_resolution(prober->resolver, target->vip);
        }
        *state = (struct vip_probe_state){
            .passes_echoes = true, .is_probed = true, .claimed_by_other = state->claimed_by_other};
        report_echo_reply(prober, target);
    } else if (target->vip == SLOT_NONE) {
        reach_neighbours_record_reply(prober->neighbours, target->link, target->node);
        if (target->owner_link != SLOT_NONE) {
            prober->owner_reply_ticks[target->owner_link][target->node][target->addr.family == 6] = tick;
        }
    }
    if (reach_neighbours_get_last_reply_tick(prober->neighbours, target->link, target->node) == tick) {
        reach_neighbours_record_echo_reply(prober->neighbours, target->link, target->node);
    }
}

static void on_echo_unreachable(void *ud, const struct probe_target *target)
{
    struct vip_probe_state *state = find_vip_state(ud, target);

    if (state) {
        state->is_unreachable = true;
    }
}

static void on_echo_timed_out(void *ud, const struct probe_target *target)
{
    struct prober *prober = ud;
    struct vip_probe_state *state = find_vip_state(prober, target);

    if (!state || state->needs_tcp) {
        return;
    }
    if (state->n_timeouts == 0) {
        resolver_discard_resolution(prober->resolver, target->vip);
    }
    state->n_timeouts = (uint8_t)MIN(state->n_timeouts + 1, PROBE_TIMEOUTS_MAX);
    reach_round_schedule_probe(prober->round, target->vip, 0, true);
    start_subnet_diagnosis(prober, &target->addr);
    queue_owner_probe(prober, target);
    bool is_paced = resolver_can_check(prober->resolver, target);
    if (is_paced) {
        resolver_enqueue(prober->resolver, target->vip, RESOLVER_SUSPECTS);
    }
    if (state->n_timeouts < PROBE_TIMEOUTS_MAX) {
        return;
    }
    if (is_paced || state->is_unreachable || !reach_probes_start_tcp(prober->probes, target)) {
        report_unresponsive_vip(prober, target);
    }
}

static void on_tcp_probe_finished(void *ud, const struct probe_target *target, bool is_answered)
{
    struct prober *prober = ud;
    struct vip_probe_state *state = find_vip_state(prober, target);

    if (!state || (state->n_timeouts == 0 && !state->needs_tcp)) {
        return; /* The VIP has moved, or has replied to an echo since. */
    }
    state->needs_tcp = is_answered;
    if (is_answered) {
        state->has_syn_failed = false;
        resolver_discard_resolution(prober->resolver, target->vip);
        resolver_enqueue(prober->resolver, target->vip, RESOLVER_NO_QUEUE);
        report_replying_vip(prober, target);
    } else if (resolver_can_check(prober->resolver, target)) {
        /* The result follows with the timeout of the next echo request. */
        state->has_syn_failed =
            !target->is_premature && resolver_has_kernel_resolved(prober->resolver, target);
        reach_round_schedule_probe(prober->round, target->vip, 0, true);
    } else {
        report_unresponsive_vip(prober, target);
    }
}

static void on_router_replied(void *ud, const struct addr *router, const struct echo_tag *tag)
{
    struct prober *prober = ud;

    self_check_handle_router_reply(prober->self_check, router, tag);
    isolation_handle_reply(&prober->isolation, tag);
}

static void on_own_reply_dropped(void *ud, const struct addr *own)
{
    struct prober *prober = ud;
    int vip = table_vip_by_addr(prober->context->table, own);

    if (vip != SLOT_NONE) {
        self_check_record_dropped_reply(prober->self_check, vip);
    }
}

void prober_record_vip_claim(struct prober *prober, int vip, const uint8_t mac[MAC_SIZE])
{
    prober->vips[vip].claimed_by_other = !member_mac_is_of_cluster(prober->context->table, vip, mac);
}

void prober_record_neighbour_mac(struct prober *prober, const struct addr *addr, const uint8_t mac[MAC_SIZE])
{
    const struct context *context = prober->context;
    int self = context_own_slot(context);
    struct addr own;

    self_check_record_gateway_mac(prober->self_check, addr, mac);
    if (self == SLOT_NONE) {
        return;
    }
    int link = reach_find_probe_interface(context->table, self, addr);
    if (link == SLOT_NONE) {
        return;
    }
    FOR_OTHERS(slot, node, context) {
        if (node_address_beside(node, addr, &own) && addr_equal(&own, addr)) {
            reach_neighbours_record_reply(prober->neighbours, link, slot);
        }
    }
}

/* ---------------------------------------------------------------- Choosing the VIPs to probe in each tick */

/* Probes a VIP that replies only to SYNs. Returns false if an echo request has to be sent instead. */
static bool probe_by_syn(struct prober *prober, const struct probe_target *target)
{
    if (!resolver_can_check(prober->resolver, target)) {
        return reach_probes_start_tcp(prober->probes, target);
    }
    if (resolver_get_findings(prober->resolver, target, false).resolution == RESOLUTION_LOST) {
        return false;
    }
    resolver_enqueue(prober->resolver, target->vip, RESOLVER_PENDING);
    return true;
}

/* Sets the next hop of an echo request. Returns false if the request has to wait for an ARP check. */
static bool choose_next_hop(struct prober *prober, struct probe_target *target)
{
    const struct table *table = prober->context->table;

    if (!resolver_can_check(prober->resolver, target)) {
        return true;
    }
    const struct resolver_findings findings = resolver_get_findings(prober->resolver, target, false);
    if (findings.has_static_entry || findings.has_other_mac) {
        return true; /* The probe must go where this host's clients go. */
    }
    const struct addr owner = find_owner_address(table, target);
    bool has_own_mac = table->vips[target->vip].settings.vmac != 0 || owner.family == 0;
    if (has_own_mac && findings.resolution == RESOLUTION_UNKNOWN && !prober->vips[target->vip].is_probed) {
        resolver_enqueue(prober->resolver, target->vip, RESOLVER_PENDING);
        return false;
    }
    if (!has_own_mac || findings.resolution == RESOLUTION_BLOCKED || findings.resolution == RESOLUTION_LOST) {
        target->via = owner;
    }
    return true;
}

/* Probes the VIP of another node. Returns false if this node is not one of its probers. */
static bool probe_remote_vip(struct prober *prober, int slot)
{
    struct vip_probe_state *state = &prober->vips[slot];
    struct probe_target target;

    if (!make_target(prober, slot, &target)) {
        return false;
    }
    state->needs_tcp = state->needs_tcp && probe_by_syn(prober, &target);
    if (state->needs_tcp || !choose_next_hop(prober, &target)) {
        return true;
    }
    state->is_probed = true;
    if (!reach_probes_send_echo(prober->probes, &target, state->n_timeouts > 0)) {
        reach_round_add_result(prober->round, slot, REACH_UNKNOWN); /* This host has no route to the VIP. */
    }
    return true;
}

/* Without a quorum, nobody acts on a result, and the VIP is probably down. */
static bool must_wait_for_quorum(const struct prober *prober, const struct vip *vip)
{
    return vip->owner != reach_round_get_own_node_slot(prober->round) &&
           !core_has_quorum(prober->context->core, daemon_now());
}

/* Probes or checks the VIP if it is due. Returns whether that counts against the tick's limit on probes. */
static bool probe_vip_if_due(struct prober *prober, int slot)
{
    const struct vip *vip = &prober->context->table->vips[slot];

    if (!reach_round_is_probe_due(prober->round, slot) || must_wait_for_quorum(prober, vip) ||
        must_first_probe_wait(prober, slot)) {
        return false;
    }
    reach_round_schedule_probe(prober->round, slot, PROBE_INTERVAL_TICKS, false);
    if (!vip_is_there(vip) || vip->owner == SLOT_NONE) {
        return false;
    }
    if (vip->owner == reach_round_get_own_node_slot(prober->round)) {
        return self_check_test_vip_can_reply(prober->self_check, slot);
    }
    return probe_remote_vip(prober, slot);
}

static void probe_urgent_vips(struct prober *prober)
{
    const uint64_t *urgent = reach_round_get_urgent_vips(prober->round);
    int end = prober->context->table->vips_end;
    int n_probed = 0;

    for (int n_scanned = 0; n_scanned < end && n_probed < URGENT_PROBES_PER_TICK; n_scanned++) {
        int vip = prober->last_urgent_vip + 1 < end ? prober->last_urgent_vip + 1 : 0;
        prober->last_urgent_vip = vip;
        if (urgent[vip / 64] == 0) {
            /* The rest of this word of the bit set is skipped. */
            n_scanned += 63 - vip % 64;
            prober->last_urgent_vip = vip | 63;
        } else if (bitset_test(urgent, vip) && probe_vip_if_due(prober, vip)) {
            n_probed++;
        }
    }
}

static void probe_routine_vips(struct prober *prober)
{
    int end = prober->context->table->vips_end;
    int max_scanned = MIN(end, VIPS_SCANNED_PER_TICK);
    int n_probed = 0;

    for (int n_scanned = 0; n_scanned < max_scanned && n_probed < ROUTINE_PROBES_PER_TICK; n_scanned++) {
        prober->last_routine_vip = prober->last_routine_vip + 1 < end ? prober->last_routine_vip + 1 : 0;
        if (probe_vip_if_due(prober, prober->last_routine_vip)) {
            n_probed++;
        }
    }
}

static void handle_vip_move(struct prober *prober, int slot)
{
    const struct table *table = prober->context->table;
    const struct vip *vip = &table->vips[slot];

    bool passes_echoes = prober->vips[slot].passes_echoes && vip_is_there(vip) && !vip->fresh;
    prober->vips[slot] = (struct vip_probe_state){.passes_echoes = passes_echoes};
    resolver_forget_vip(prober->resolver, slot);
    self_check_forget_vip(prober->self_check, slot);
    if (vip_is_there(vip) && vip->owner != SLOT_NONE && !vip->settings.bgp) {
        prober->last_move_tick = reach_round_get_current_tick(prober->round);
    }
}

static void reset_state_of_moved_vips_and_links(struct prober *prober)
{
    const struct table *table = prober->context->table;

    if (prober->table_changed == table->changed) {
        return;
    }
    prober->table_changed = table->changed;
    link_check_select_vip_per_link(prober->link_check);
    for (int vip = 0; vip < table->vips_end; vip++) {
        if (reach_round_detect_vip_move(prober->round, vip)) {
            handle_vip_move(prober, vip);
        }
    }
}

static void run_prober_tick(void *ud)
{
    struct prober *prober = ud;

    if (!reach_round_begin_tick(prober->round)) {
        return;
    }
    self_check_begin_tick(prober->self_check);
    reach_probes_poll(prober->probes);
    reset_state_of_moved_vips_and_links(prober);
    const struct addr *in_silent_subnet = link_check_test_due_links(prober->link_check);
    if (in_silent_subnet) {
        start_subnet_diagnosis(prober, in_silent_subnet);
    }
    diagnose_unresponsive_vips(prober);
    if (core_has_quorum(prober->context->core, daemon_now())) {
        resolver_poll(prober->resolver);
    }
    probe_urgent_vips(prober);
    probe_routine_vips(prober);
    reach_round_end_tick(prober->round);
    isolation_poll(&prober->isolation, prober->context, packet_fence_get_ebpf(prober->fence), prober->round,
                   own_report_get(prober->own_report));
    own_report_set_gateway_contact(prober->own_report, isolation_get_contact(&prober->isolation));
}

static void start_tick_timer(struct prober *prober)
{
    const uint64_t period_ms = REACH_TICK_MS + TICK_TIMER_SLACK_MS;

    timer_repeat(&prober->tick_timer, run_prober_tick, period_ms, period_ms);
}

void prober_tick_if_due(struct prober *prober)
{
    uint64_t early_ms = MIN(prober->context->table->timing.interval_ms / 2, TICK_EARLY_MAX_MS);

    if (prober->is_open && timer_get_remaining_ms(&prober->tick_timer) <= early_ms + TICK_TIMER_SLACK_MS) {
        start_tick_timer(prober);
        run_prober_tick(prober);
    }
}

/* ---------------------------------------------------------------- Start and stop */

static const struct reach_probes_ops PROBES_OPS = {
    .echo_answered = on_echo_answered,
    .echo_unreachable = on_echo_unreachable,
    .echo_timed_out = on_echo_timed_out,
    .tcp_finished = on_tcp_probe_finished,
    .router_replied = on_router_replied,
    .own_reply_dropped = on_own_reply_dropped,
};

static const struct resolver_ops RESOLVER_OPS = {.take_turn = on_turn, .resolved = on_resolved};

struct prober *prober_new(const struct context *context, struct own_report *own_report,
                          const struct packet_fence *fence, struct conflict_detector *conflict)
{
    struct prober *prober = daemon_alloc(sizeof *prober);

    prober->context = context;
    prober->own_report = own_report;
    prober->fence = fence;
    prober->round = reach_round_new(context);
    prober->neighbours = reach_neighbours_new(context, prober->round);
    prober->self_check = self_check_new(context, prober->round, prober->neighbours, conflict);
    prober->probes = reach_probes_new(context, prober->round, &PROBES_OPS, prober);
    prober->resolver = resolver_new(context, prober->round, conflict, &RESOLVER_OPS, prober);
    const struct link_check_deps deps = {.own_report = own_report,
                                         .conflict = conflict,
                                         .round = prober->round,
                                         .neighbours = prober->neighbours,
                                         .probes = prober->probes};
    prober->link_check = link_check_new(context, &deps);
    timer_init(&prober->tick_timer, context, prober);
    return prober;
}

void prober_free(struct prober *prober)
{
    link_check_free(prober->link_check);
    resolver_free(prober->resolver);
    reach_probes_free(prober->probes);
    self_check_free(prober->self_check);
    reach_neighbours_free(prober->neighbours);
    reach_round_free(prober->round);
    free(prober);
}

bool prober_open(struct prober *prober)
{
    if (log_error(LOG_NETLINK, "echo", reach_round_open(prober->round)) < 0) {
        return false;
    }
    prober->is_open = true;
    start_tick_timer(prober);
    return true;
}

void prober_close(struct prober *prober)
{
    prober->is_open = false;
    reach_neighbours_close(prober->neighbours);
    reach_probes_close(prober->probes);
    reach_round_close(prober->round);
}
