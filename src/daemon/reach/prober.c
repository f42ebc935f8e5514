#include "daemon/reach/prober.h"

#include <stdlib.h>

#include "daemon/reach/arp_loss.h"
#include "daemon/reach/first_probes.h"
#include "daemon/reach/isolation.h"
#include "daemon/reach/link_check.h"
#include "daemon/reach/neighbour_upkeep.h"
#include "daemon/reach/neighbours.h"
#include "daemon/reach/probes.h"
#include "daemon/reach/round.h"
#include "daemon/reach/self_check.h"
#include "daemon/timer.h"
#include "daemon/vip/host.h"
#include "daemon/vip/member_mac.h"
#include "table/arp_limit.h"

#define URGENT_PROBES_PER_TICK 48
#define ROUTINE_PROBES_PER_TICK 4
#define VIPS_SCANNED_PER_TICK 2048
/*
 * With so many VIPs, one tick sends the routine probes of ROUTINE_BATCH_TICKS. The kernel's ARP requests for
 * them then come together too, and wake their owners less often.
 */
#define ROUTINE_BATCH_VIPS_MIN 512
#define ROUTINE_BATCH_TICKS (1000 / REACH_TICK_MS)
/* The most owners of unresponsive VIPs whose own addresses are probed at a time. */
#define SUSPECT_OWNERS_MAX 8
#define LINK_PROOF_TICKS 50 /* For this long, another node's reply shows that this node is not cut off. */

_Static_assert(ECHO_PROBES_MAX >= (URGENT_PROBES_PER_TICK + ROUTINE_PROBES_PER_TICK + NODES_PROBED_PER_LINK +
                                   SUSPECT_OWNERS_MAX) *
                                          (PROBE_TIMEOUT_TICKS + 1) +
                                      ROUTINE_PROBES_PER_TICK * ROUTINE_BATCH_TICKS,
               "no probe is overwritten before its timeout");
_Static_assert(SUSPECT_OWNERS_MAX + 1 <= RESOLVE_LIST_MAX, "all silent addresses can be resolved again");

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
#define TAKING_MAX_TICKS                                                                                     \
    50 /* A VIP that its owner never takes delays the probes of the others for this long. */

/* The prober's state for the VIP of another node. It is reset when the VIP moves. */
struct vip_probe_state
{
    uint8_t n_timeouts;    /* consecutive probes that have timed out */
    bool has_replied;      /* The VIP has replied to an echo. */
    bool is_unreachable;   /* The kernel has found no host with the address. */
    bool needs_tcp;        /* The VIP replies only to TCP probes. */
    bool claimed_by_other; /* The last ARP or ND claim came from outside the cluster. */
    uint32_t expiry_tick;  /* From this tick on, the VIP's neighbour entry is due to be deleted. */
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
    struct link_check *link_check;
    struct timer tick_timer;
    bool is_open;
    uint64_t table_changed; /* table->changed as of the last search for moves */
    int last_urgent_vip;
    int last_routine_vip;
    struct arp_loss arp_losses[NODES_MAX]; /* by the slot of the VIPs' owner */
    uint64_t arp_loss_ms;                  /* when the last suspicion of such a loss began, or 0 */
    unsigned n_paced_retries;              /* in this tick, of VIPs whose ARP seems to be lost */
    struct first_probes first_probes;
    uint32_t last_move_tick;
    struct neighbour_upkeep upkeep;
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
    /* By owner and address family, the last of the `suspects` that the kernel was made to resolve again. */
    struct probe_target last_resolved[NODES_MAX][2];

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

/* ---------------------------------------------------------------- A switch that limits ARP */

static bool is_arp_loss_suspected(const struct prober *prober, int owner)
{
    return arp_loss_is_suspected(&prober->arp_losses[owner], reach_round_get_current_tick(prober->round));
}

static void record_late_reply(struct prober *prober, int owner)
{
    const struct context *context = prober->context;
    bool was_overdrawn = arp_budget_was_overdrawn(context->arp_budget, uv_now(context->loop),
                                                  (uint64_t)ARP_LOSS_TICKS * REACH_TICK_MS);

    if (arp_loss_record_late_reply(&prober->arp_losses[owner], reach_round_get_current_tick(prober->round),
                                   was_overdrawn)) {
        log_write(LOG_PROBE_LOSS, "owner=%s", context->table->nodes[owner].name);
        prober->arp_loss_ms = uv_now(context->loop);
    }
}

bool prober_has_suspected_arp_limit(const struct prober *prober)
{
    return prober->arp_loss_ms != 0 &&
           uv_now(prober->context->loop) < prober->arp_loss_ms + ARP_LIMIT_REPORT_MS;
}

/* Withdraws the result that the VIP's timeouts may have caused. The next result needs another timeout. */
static void discount_timeouts(struct prober *prober, int vip)
{
    struct vip_probe_state *state = &prober->vips[vip];

    if (state->n_timeouts == PROBE_TIMEOUTS_MAX) {
        reach_round_add_result(prober->round, vip, REACH_UNKNOWN);
    }
    state->n_timeouts = 1;
    state->is_unreachable = false;
}

/*
 * Returns whether the retry of a probe has to wait for a later tick, because it would add to a loss of ARP.
 * The owner's replies to all probers have to fit into one budget.
 */
static bool must_retry_wait(struct prober *prober, int slot)
{
    const struct table *table = prober->context->table;
    const struct vip *vip = &table->vips[slot];
    const struct vip_probe_state *state = &prober->vips[slot];

    if (state->n_timeouts == 0 || state->needs_tcp || !vip_is_there(vip) || vip->owner == SLOT_NONE ||
        !is_arp_loss_suspected(prober, vip->owner)) {
        return false;
    }
    discount_timeouts(prober, slot);
    unsigned max_retries = arp_budget_get_rate((uint32_t)table->n_vips) * REACH_TICK_MS / 1000 / REACH_ASKERS;
    if (prober->n_paced_retries >= MAX(max_retries, 1)) {
        return true;
    }
    prober->n_paced_retries++;
    return false;
}

static bool is_first_probe(const struct vip_probe_state *state)
{
    return !state->has_replied && state->n_timeouts == 0;
}

static bool is_arp_limit_tight(const struct prober *prober)
{
    return arp_limit_is_tight(arp_limit_count_vips(prober->context->table));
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

    if (!is_first_probe(&prober->vips[slot]) || !vip_is_there(vip) || vip->owner == SLOT_NONE ||
        vip->owner == reach_round_get_own_node_slot(prober->round)) {
        return false;
    }
    if (first_probes_must_wait(&prober->first_probes, first_probes_get_rate(table), vip->owner,
                               reach_round_get_current_tick(prober->round))) {
        return true;
    }
    return first_probes_await_holder(table) &&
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

/*
 * Returns the slot from which the next VIP of the target's owner is chosen to be resolved again. The VIPs
 * take turns, but each one that has had its turn costs an ARP request a second. If there is no room for
 * these, one VIP stands for all while their owner does not reply either.
 */
static unsigned get_next_in_turn(const struct prober *prober, const struct probe_target *target)
{
    unsigned last = (unsigned)prober->last_resolved[target->node][target->addr.family == 6].vip;
    uint32_t reply_tick =
        reach_neighbours_get_last_reply_tick(prober->neighbours, target->link, target->node);
    bool is_owner_silent = reply_tick <= target->sent_tick;

    return is_arp_limit_tight(prober) && is_owner_silent ? last : last + 1;
}

/* Queues a probe of the node that owns an unresponsive VIP, at that node's own address. */
static void queue_owner_probe(struct prober *prober, const struct probe_target *target)
{
    unsigned next_in_turn = get_next_in_turn(prober, target);

    FOR_FIRST(suspect, prober->suspects, prober->n_suspects) {
        if (suspect->node != target->node || suspect->addr.family != target->addr.family) {
            continue;
        }
        unsigned distance = ((unsigned)target->vip - next_in_turn) % VIPS_MAX;
        if (distance < ((unsigned)suspect->vip - next_in_turn) % VIPS_MAX) {
            *suspect = *target;
        }
        return;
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

/*
 * Collects evidence on why VIPs do not reply: probes their owners and other nodes in the subnet, and makes
 * the kernel resolve the VIPs again by ARP or ND.
 */
static void diagnose_unresponsive_vips(struct prober *prober)
{
    uint32_t tick = reach_round_get_current_tick(prober->round);
    int link = reach_find_probe_interface(prober->context->table,
                                          reach_round_get_own_node_slot(prober->round), &prober->silent_addr);
    bool is_subnet_suspect = prober->diagnose_until_tick != 0 &&
                             (int32_t)(prober->diagnose_until_tick - tick) >= 0 && link != SLOT_NONE;
    struct resolve_list silent = {0};

    if ((!is_subnet_suspect && prober->n_suspects == 0) ||
        tick - prober->diagnosed_tick < PROBE_TIMEOUT_TICKS) {
        return;
    }
    prober->diagnosed_tick = tick;
    if (!is_arp_limit_tight(prober)) {
        silent.addrs[silent.n++] = prober->silent_addr;
    }
    FOR_FIRST(suspect, prober->suspects, prober->n_suspects) {
        probe_owner_address(prober, suspect);
        prober->last_resolved[suspect->node][suspect->addr.family == 6] = *suspect;
        bool is_listed = silent.n > 0 && addr_equal(&suspect->addr, &silent.addrs[0]);
        if (!is_listed && find_vip_state(prober, suspect)) {
            silent.addrs[silent.n++] = suspect->addr;
        }
    }
    prober->n_suspects = 0;
    if (is_subnet_suspect) {
        reach_probes_send_to_nodes(prober->probes, link, &prober->silent_addr);
        reach_neighbours_take_snapshot(prober->neighbours, &silent);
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

/*
 * Records the result for a VIP that has replied to no probe, if enough is known about the cause.
 * `has_owner_replied` says that the owner has replied to this kind of probe before.
 *
 * If a host still replies to ARP or ND for the VIP, a firewall may be dropping the probes.
 */
static void report_unresponsive_vip(struct prober *prober, const struct probe_target *target,
                                    bool has_owner_replied)
{
    struct vip_probe_state *state = &prober->vips[target->vip];
    bool is_ipv6 = target->addr.family == 6;
    enum host_presence presence = reach_neighbours_find_address(prober->neighbours, &target->addr);

    state->needs_tcp = false;
    if (is_arp_loss_suspected(prober, target->node)) {
        return;
    }
    if (presence == HOST_PRESENT) {
        state->is_unreachable = false;
    }
    /*
     * Only one VIP of each owner is resolved by ARP or ND at a time. Its result is used for the others too.
     */
    const struct probe_target *resolved = &prober->last_resolved[target->node][is_ipv6];
    if (presence == HOST_UNKNOWN && find_vip_state(prober, resolved)) {
        presence = reach_neighbours_find_address(prober->neighbours, &resolved->addr);
    }

    int owner_link = find_owner_link(prober->context->table, target);
    struct silence silence = {
        .others = reach_neighbours_any_node_replied(prober->neighbours, target->link, target->node,
                                                    LINK_PROOF_TICKS),
        .own = owner_link != SLOT_NONE &&
               prober->owner_reply_ticks[owner_link][target->node][is_ipv6] > target->sent_tick,
        .answered = has_owner_replied && presence == HOST_ABSENT,
        .unfound = state->is_unreachable,
    };
    reach_neighbours_explain_silence(prober->neighbours, target->link, target->node, &target->addr, &silence);
    log_unresponsive_vip(prober, target->vip, &silence);
    if (silence.others && !state->is_unreachable && presence == HOST_UNKNOWN) {
        return; /* By the next timeout the kernel will have resolved the address again. */
    }
    add_failed_probe_result(prober, target, reach_classify_timeout(&silence));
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
    neighbour_upkeep_confirm(prober->context, &target->addr);
    if (state) {
        if (state->has_replied) {
            neighbour_upkeep_expire_if_due(&prober->upkeep, prober->context, &target->addr, tick,
                                           &state->expiry_tick);
        }
        if (!state->has_replied && state->n_timeouts > 0) {
            record_late_reply(prober, target->node);
        }
        state->has_replied = true;
        state->n_timeouts = 0;
        state->is_unreachable = false;
        report_replying_vip(prober, target);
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

    if (!state) {
        return;
    }
    state->n_timeouts = (uint8_t)MIN(state->n_timeouts + 1, PROBE_TIMEOUTS_MAX);
    reach_round_schedule_probe(prober->round, target->vip, 0, true);
    if (is_arp_loss_suspected(prober, target->node)) {
        return; /* A diagnosis would cause more ARP requests. */
    }
    start_subnet_diagnosis(prober, &target->addr);
    queue_owner_probe(prober, target);
    if (state->n_timeouts < PROBE_TIMEOUTS_MAX) {
        return;
    }
    if (!state->is_unreachable && reach_probes_start_tcp(prober->probes, target)) {
        return;
    }
    report_unresponsive_vip(
        prober, target, reach_neighbours_has_replied_to_echo(prober->neighbours, target->link, target->node));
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
        report_replying_vip(prober, target);
    } else {
        uint32_t reply_tick =
            reach_neighbours_get_last_reply_tick(prober->neighbours, target->link, target->node);
        report_unresponsive_vip(prober, target, reply_tick != 0);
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

/* Probes the VIP of another node, if this node is one of those selected to probe it. Returns false if this
 * node is not selected, or has no interface for the probe. */
static bool probe_remote_vip(struct prober *prober, int slot)
{
    const struct table *table = prober->context->table;
    const struct vip *vip = &table->vips[slot];
    int self = reach_round_get_own_node_slot(prober->round);
    uint64_t probers = reach_select_probers(table, slot);

    if (!has_bit(probers, self)) {
        return false;
    }
    int link = reach_find_probe_interface(table, self, &vip->address.addr);
    if (link == SLOT_NONE) {
        return false;
    }
    const struct probe_target target = {.addr = vip->address.addr,
                                        .vip = (int16_t)slot,
                                        .move_index = vip->moved,
                                        .node = vip->owner,
                                        .link = (int16_t)link};
    const struct vip_probe_state *state = &prober->vips[slot];
    if (state->needs_tcp && reach_probes_start_tcp(prober->probes, &target)) {
        return true;
    }
    if (is_first_probe(state)) {
        first_probes_record_probe(&prober->first_probes, first_probes_get_rate(table),
                                  (unsigned)__builtin_popcountll(probers),
                                  reach_round_get_current_tick(prober->round));
    }
    if (state->is_unreachable || is_first_probe(state)) {
        /* The kernel probably has to resolve the address. */
        (void)arp_budget_charge(prober->context->arp_budget, uv_now(prober->context->loop));
    }
    if (!reach_probes_send_echo(prober->probes, &target, state->n_timeouts > 0)) {
        reach_round_add_result(prober->round, slot, REACH_UNKNOWN); /* This host has no route to the VIP. */
    }
    return true;
}

/* Without a quorum, nobody acts on a result, and the VIP is probably down. The kernel would then send an ARP
 * request for it each second, which a switch with a limit would pass instead of more urgent frames. */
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
        must_first_probe_wait(prober, slot) || must_retry_wait(prober, slot)) {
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
    const struct table *table = prober->context->table;
    bool is_batched = table->n_vips >= ROUTINE_BATCH_VIPS_MIN && table->settings.announce_rate == 0;
    int n_ticks = is_batched ? ROUTINE_BATCH_TICKS : 1;
    int end = table->vips_end;
    int max_scanned = MIN(end, n_ticks * VIPS_SCANNED_PER_TICK);
    int max_probed = n_ticks * ROUTINE_PROBES_PER_TICK;
    int n_probed = 0;

    if (reach_round_get_current_tick(prober->round) % (uint32_t)n_ticks != 0) {
        return;
    }
    for (int n_scanned = 0; n_scanned < max_scanned && n_probed < max_probed; n_scanned++) {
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

    prober->vips[slot] = (struct vip_probe_state){0};
    self_check_forget_vip(prober->self_check, slot);
    if (vip_is_there(vip) && vip->owner != SLOT_NONE && !vip->settings.bgp) {
        prober->last_move_tick = reach_round_get_current_tick(prober->round);
        first_probes_record_move(&prober->first_probes, first_probes_get_rate(table), vip->owner,
                                 reach_round_get_current_tick(prober->round));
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
    prober->n_paced_retries = 0;
    self_check_begin_tick(prober->self_check);
    reach_probes_poll(prober->probes);
    reset_state_of_moved_vips_and_links(prober);
    const struct addr *in_silent_subnet = link_check_test_due_links(prober->link_check);
    if (in_silent_subnet) {
        start_subnet_diagnosis(prober, in_silent_subnet);
    }
    diagnose_unresponsive_vips(prober);
    probe_urgent_vips(prober);
    probe_routine_vips(prober);
    reach_round_end_tick(prober->round);
    isolation_poll(&prober->isolation, prober->context, packet_fence_get_ebpf(prober->fence), prober->round);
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
    neighbour_upkeep_close(&prober->upkeep, prober->context);
    reach_neighbours_close(prober->neighbours);
    reach_probes_close(prober->probes);
    reach_round_close(prober->round);
}
