/*
 * Decides whether VIPs are reachable.
 *
 * A few nodes in the subnet of each VIP, its probers, probe it as a client would. They send the results in
 * their heartbeats, so every voter has them, including any future leader. The owner of the VIP reports what
 * it knows about its own kernel. No lease or promise depends on any of this. See
 * docs/design/reachability.md.
 */

#include "ownership/leader/leader_private.h"
#include "table/lookup.h"

static_assert(REACH_LAST <= SILENCE_LAST, "the table can store every probe result");

/* The leader evaluates the probe results at this interval. */
#define EVALUATION_INTERVAL_NS (500 * MS)
/* A VIP that has been unreachable for this long is recorded in the table and the history. */
#define RECORD_AFTER_NS (2000 * MS)
/* A VIP that has been unreachable for this long may be moved to another node. */
#define MOVE_AFTER_NS (5000 * MS)
/* The probers typically report a fault this late: after a part of their interval, and three timeouts. */
#define PROBERS_LAG_MS 5000

#define UNREACHABLE_HOLD_DOWN_MS 600000

/*
 * After a VIP was unreachable on a node, it is kept off that node for ten minutes. That hold-down doubles
 * whenever the VIP is unreachable there again, up to 21 hours. It is reset when the VIP has been reachable
 * for as long as the hold-down lasted.
 */
static const struct backoff UNREACHABLE_HOLD_DOWN = {.first_ms = UNREACHABLE_HOLD_DOWN_MS,
                                                     .max_delay_ms = UNREACHABLE_HOLD_DOWN_MS << 7};

/* Returns the index of the first interface of `node` that is up and in the address's subnet, or SLOT_NONE. */
int reach_find_probe_interface(const struct table *table, int node, const struct addr *addr)
{
    const struct node *n = &table->nodes[node];

    for (int i = 0; i < n->n_links; i++) {
        if (n->links[i].up && link_carries(&n->links[i], addr)) {
            return i;
        }
    }
    return SLOT_NONE;
}

/* Returns whether `node` is able to probe the VIP. */
static bool can_probe_vip(const struct table *table, int node, const struct vip *vip)
{
    const struct node *n = &table->nodes[node];

    return n->used && n->status == NODE_ADMITTED && node != vip->owner &&
           reach_find_probe_interface(table, node, &vip->address.addr) != SLOT_NONE;
}

/*
 * Returns the set of nodes that probe the VIP. The search for them starts at a different node for each VIP,
 * which spreads the load evenly. A VIP that is announced by BGP is probed by its owner, which sends ICMP
 * echoes to the routers.
 */
uint64_t reach_select_probers(const struct table *table, int vip)
{
    uint64_t askers = 0;
    int n = 0;
    int end = NODES_MAX;

    if (table->vips[vip].settings.bgp) {
        return table->vips[vip].owner == SLOT_NONE ? 0 : 1ull << table->vips[vip].owner;
    }
    while (end > 1 && !table->nodes[end - 1].used) {
        end--;
    }
    for (int i = 0; i < end && n < REACH_ASKERS; i++) {
        int node = (vip + i) % end;
        if (table->nodes[node].used && can_probe_vip(table, node, &table->vips[vip])) {
            askers |= 1ull << node;
            n++;
        }
    }
    return askers;
}

/*
 * Classifies a probe that got no reply. If no host replies on the interface, the prober itself may be cut
 * off. If the owner replies at its own address, something blocks only the VIP's packets. If the owner has
 * never replied, its firewall may drop the probes.
 */
enum reach reach_classify_timeout(const struct silence *silence)
{
    if (!silence->others && !silence->own) {
        return REACH_UNKNOWN;
    }
    if (silence->other_mac) {
        return REACH_OTHER_MAC;
    }
    if (silence->own) {
        return silence->unfound || silence->answered ? REACH_NOT_PASSED : REACH_CLOSED;
    }
    if (silence->unfound) {
        return REACH_NO_NEIGHBOUR;
    }
    return silence->answered ? REACH_SILENT : REACH_FILTERED;
}

/* Queues this node's probe results for its next heartbeats. Results that do not fit are dropped, as their
 * VIPs will be probed again. */
void reach_queue_probe_results(struct core *core, const struct event *event)
{
    for (unsigned i = 0; i < event->asked.n && core->reach.n < REACH_QUEUE; i++) {
        core->reach.queue[(core->reach.head + core->reach.n) % REACH_QUEUE] = event->asked.list[i];
        core->reach.n++;
    }
}

/* Moves queued probe results into an outgoing heartbeat, and records them locally. Results from before the
 * last move of their VIP are dropped. */
void reach_fill_heartbeat(struct core *core, struct heartbeat *beat, time_ns now)
{
    while (core->reach.n > 0 && beat->n_reaches < REACHES_MAX) {
        const struct asked_vip *asked = &core->reach.queue[core->reach.head];
        core->reach.head = (core->reach.head + 1) % REACH_QUEUE;
        core->reach.n--;
        if (core->table->vips[asked->item.vip].moved == asked->moved) {
            beat->reaches[beat->n_reaches] = asked->item;
            beat->n_reaches++;
        }
    }
    reach_record_heartbeat(core, core->slot, beat, now);
}

/* Replaces the previous result of the prober `node` for one VIP with its new result. */
static void record_probe_result(struct reach_known *known, int node, int owner, enum reach reach)
{
    uint64_t bit = 1ull << node;

    known->closed = reach == REACH_CLOSED ? known->closed | bit : known->closed & ~bit;
    if (reach == REACH_CLOSED && (known->reached_on & ~(1ull << owner)) == 0) {
        /*
         * The VIP is not known to have been reachable on any other node, so a firewall may just drop the
         * probes.
         */
        reach = REACH_FILTERED;
    }
    known->far = reach == REACH_ANSWERED_FAR ? known->far | bit : known->far & ~bit;
    known->again = (known->again & ~bit) | (known->failed & bit);
    known->answered &= ~bit;
    known->failed &= ~bit;
    known->filtered &= ~bit;
    known->compared &= ~bit;
    switch (reach) {
    case REACH_ANSWERED:
    case REACH_ANSWERED_FAR:
        known->answered |= bit;
        known->reached_on = 1ull << owner;
        break;
    case REACH_NOT_PASSED:
    case REACH_CLOSED:
        known->failed |= bit;
        known->compared |= bit;
        known->why = (uint8_t)reach;
        break;
    case REACH_SILENT:
    case REACH_NO_NEIGHBOUR:
    case REACH_OTHER_MAC:
        known->failed |= bit;
        known->why = (uint8_t)reach;
        break;
    case REACH_FILTERED:
        known->filtered |= bit;
        break;
    case REACH_UNKNOWN:
    case REACH_NO_ROUTE:
    case REACH_ALONE:
    case REACH_NO_ARP:
    case REACH_DROPPED:
    case REACH_NO_GATEWAY:
    case REACH_GATEWAY_SILENT:
    case REACH_MUTE:
        break;
    }
}

/* Returns whether the owner reports that its kernel's configuration prevents any reply to clients in the
 * subnet. */
static bool owner_kernel_prevents_replies(enum reach own)
{
    switch (own) {
    case REACH_NO_ROUTE:
    case REACH_DROPPED:
    case REACH_NO_ARP:
    case REACH_MUTE:
        return true;
    case REACH_UNKNOWN:
    case REACH_ANSWERED:
    case REACH_SILENT:
    case REACH_NO_NEIGHBOUR:
    case REACH_FILTERED:
    case REACH_ALONE:
    case REACH_OTHER_MAC:
    case REACH_NO_GATEWAY:
    case REACH_ANSWERED_FAR:
    case REACH_GATEWAY_SILENT:
    case REACH_NOT_PASSED:
    case REACH_CLOSED:
        break;
    }
    return false;
}

/* Returns the probers whose missing replies count against the VIP. Probes that a firewall may have dropped
 * count only if the owner also reports a fault of its kernel. */
static uint64_t get_probers_without_reply(uint64_t failed, uint64_t filtered, enum reach own)
{
    return failed | (owner_kernel_prevents_replies(own) ? filtered : 0);
}

/*
 * Returns whether a prober or the owner reports a problem with the VIP. That the owner has no gateway is a
 * problem only if a prober has a gateway.
 */
static bool may_be_unreachable(const struct reach_known *known)
{
    return owner_kernel_prevents_replies((enum reach)known->own) || known->failed ||
           (known->own == REACH_NO_GATEWAY && known->far) || known->own == REACH_GATEWAY_SILENT;
}

/*
 * Returns the result of the prober `node`, or REACH_UNKNOWN if its probe may have got no reply only because
 * the owner did not hold the VIP yet. A prober that receives the owner's heartbeats discards such results
 * itself, but a standby cannot. A result arrives some time after its probe was sent. So a missing reply
 * counts only if the VIP was already held when the prober's previous result arrived.
 */
static enum reach filter_premature_failure(struct reach_known *known, int node, enum reach reach,
                                           bool is_held)
{
    uint64_t bit = 1ull << node;
    bool was_held = has_bit(known->probed_while_held, node);

    known->probed_while_held = is_held ? known->probed_while_held | bit : known->probed_while_held & ~bit;
    if (reach == REACH_ANSWERED || reach == REACH_ANSWERED_FAR || (was_held && is_held)) {
        return reach;
    }
    return REACH_UNKNOWN;
}

/* Records the probe results in a heartbeat of `node`, which may be this node. */
void reach_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now)
{
    FOR_FIRST(item, heartbeat->reaches, heartbeat->n_reaches) {
        const struct vip *vip = &core->table->vips[item->vip];
        struct reach_known *known = &core->reach.known[item->vip];
        if (!vip->used || vip->owner == SLOT_NONE || heartbeat->applied < vip->moved) {
            continue; /* The result is about a previous owner of the VIP. */
        }
        if (known->moved != vip->moved) {
            *known =
                (struct reach_known){.moved = vip->moved, .reached_on = vip->fresh ? 0 : known->reached_on};
        }
        enum reach reach = (enum reach)item->reach;
        if (node != vip->owner) {
            reach = filter_premature_failure(known, node, reach, state_held(core, item->vip, now));
        }
        if (node == vip->owner && !vip->settings.bgp) {
            known->own = item->reach;
        } else {
            record_probe_result(known, node, vip->owner, reach);
        }
        if (may_be_unreachable(known)) {
            core->reach.silence = true;
        }
    }
}

/* Returns whether the owner's own report means that no client in the subnet gets a reply from the VIP. */
static bool is_owner_cut_off(enum reach own)
{
    return owner_kernel_prevents_replies(own) || own == REACH_ALONE;
}

/*
 * Collects the results of the VIP's current probers, and what the owner reports about its own kernel.
 * Returns false if there is no result since the VIP's last move.
 */
static bool collect_probe_results(const struct core *core, int vip, struct reach_words *ret)
{
    const struct reach_known *known = &core->reach.known[vip];
    const struct vip *v = &core->table->vips[vip];

    if (!v->used || v->owner == SLOT_NONE || known->moved != v->moved) {
        return false;
    }
    bool has_result = (known->answered | known->failed | known->filtered) != 0;
    if (!has_result && !owner_kernel_prevents_replies((enum reach)known->own)) {
        return false;
    }
    uint64_t askers = reach_select_probers(core->table, vip);
    *ret = (struct reach_words){
        .askers = askers,
        .answered = known->answered & askers,
        .failed = known->failed & askers,
        .filtered = known->filtered & askers,
        .far = known->far & askers,
        .compared = known->compared & askers,
        .own = (enum reach)known->own,
    };
    return true;
}

/* Returns whether the VIP is reachable on its current owner. With REACHED_NO, *ret_why is the reason. */
enum reached core_get_vip_reachability(const struct core *core, int vip, enum reach *ret_why)
{
    struct reach_words words;

    *ret_why = REACH_UNKNOWN;
    if (!collect_probe_results(core, vip, &words)) {
        return REACHED_UNKNOWN;
    }
    if (words.own == REACH_NO_GATEWAY && words.far) {
        *ret_why = REACH_NO_GATEWAY;
        return REACHED_NO;
    }
    if (words.own == REACH_GATEWAY_SILENT && words.answered) {
        *ret_why = REACH_GATEWAY_SILENT;
        return REACHED_NO;
    }
    if (words.answered) {
        return REACHED_YES;
    }
    if (owner_kernel_prevents_replies(words.own) || words.failed) {
        *ret_why = is_owner_cut_off(words.own) ? words.own : (enum reach)core->reach.known[vip].why;
        return REACHED_NO;
    }
    return REACHED_UNKNOWN;
}

int64_t core_estimate_unreachable_ms(const struct core *core, int vip, time_ns now)
{
    const struct reach_known *known = &core->reach.known[vip];

    if (known->silent_since == 0 || known->moved != core->table->vips[vip].moved) {
        return 0;
    }
    return (int64_t)((now - known->silent_since) / MS) + (known->answered == 0 ? PROBERS_LAG_MS : 0);
}

bool core_has_vip_never_answered(const struct core *core, int vip)
{
    const struct reach_known *known = &core->reach.known[vip];
    struct reach_words words;

    return collect_probe_results(core, vip, &words) && known->reached_on == 0 &&
           (words.filtered & known->closed) != 0;
}

/* Returns the probers that have twice got no reply from the VIP, although another prober gets replies. */
uint64_t core_get_failing_probers(const struct core *core, int vip)
{
    struct reach_words words;

    if (!collect_probe_results(core, vip, &words)) {
        return 0;
    }
    return words.answered ? words.failed & core->reach.known[vip].again : 0;
}

/*
 * Returns whether the set `nodes` contains at least two probers, or all probers of the VIP (`askers`). Two
 * are normally required, because a single prober may be faulty itself.
 */
static bool enough_probers_agree(uint64_t nodes, uint64_t askers)
{
    return __builtin_popcountll(nodes) >= 2 || (nodes && nodes == askers);
}

/*
 * Returns whether the VIP must leave its owner (rule R1 in docs/reference/safety.md). `able` is the set of
 * nodes that could take it.
 *
 * Missing replies alone do not prove a fault. An owner that receives packets from other hosts in the subnet
 * still serves clients, even if the probers are cut off from it. A firewall may also drop only the probes.
 * So missing replies count only if the owner reports that it is cut off, or if the owner replies to the same
 * probers at its own address.
 */
bool reach_vip_must_move(const struct reach_words *words, uint64_t able)
{
    uint64_t silent = words->compared;

    if (words->answered) {
        /*
         * A VIP that replies within its subnet moves only if the owner has no gateway and another possible
         * owner has one, so that clients beyond the subnet could reach the VIP there.
         */
        return words->own == REACH_NO_GATEWAY && (words->far & able) != 0 &&
               enough_probers_agree(words->far, words->askers);
    }
    if (!RULE(R1) || is_owner_cut_off(words->own)) {
        silent = get_probers_without_reply(words->failed, words->filtered, words->own);
    }
    /*
     * One of the probers that got no reply must be able to take the VIP, because only these nodes are known
     * to receive packets from the subnet.
     */
    return enough_probers_agree(silent, words->askers) && (silent & able) != 0;
}

/*
 * Returns the nodes other than the owner that could take the VIP. For a VIP that is announced by BGP, a set
 * that is not empty also includes the owner. The owner is the only prober of such a VIP, and
 * reach_vip_must_move() requires a prober in this set.
 */
static uint64_t find_alternative_owners(const struct core *core, const struct vip *vip, time_ns now)
{
    uint64_t nodes = 0;

    FOR_BITS(node, core_usable(core, now) & ~(1ull << vip->owner)) {
        if (table_may_own(core->table, node, vip)) {
            nodes |= 1ull << node;
        }
    }
    return nodes && vip->settings.bgp ? nodes | 1ull << vip->owner : nodes;
}

/* Updates the VIP's count of repeated failures, and with it the hold-down, if the VIP is unreachable again
 * on a node to which it was allowed to return. */
static void count_repeated_unreachability(struct core *core, int vip, time_ns now)
{
    uint16_t *n_repeats = &core->reach.relapses[vip];
    time_ns allowed_back_at = core->reach.offered[vip];

    if (!in_set(core->reach.offered_to[vip], core->table->vips[vip].owner) || allowed_back_at == 0) {
        return;
    }
    *n_repeats =
        backoff_count_failure(UNREACHABLE_HOLD_DOWN, *n_repeats + 1u, (now - allowed_back_at) / MS) - 1;
    core->reach.offered[vip] = 0;
}

/*
 * Returns whether one prober has got no reply twice in a row, or the owner itself reports a cause. A single
 * missing reply proves nothing, because a busy host may just reply after the timeout.
 */
static bool is_unreachability_confirmed(const struct reach_known *known)
{
    return (known->failed & known->again) != 0 || is_owner_cut_off((enum reach)known->own) ||
           known->own == REACH_NO_GATEWAY || known->own == REACH_GATEWAY_SILENT;
}

/*
 * Tracks the hold-down that keeps the VIP off the nodes where it was unreachable. When the hold-down has
 * expired, clears the set of these nodes in `item`.
 */
static void update_unreachable_hold_down(struct core *core, int vip, time_ns now, struct reached_item *item)
{
    uint64_t avoided_nodes = core->table->vips[vip].unreached;
    time_ns *since = &core->reach.shunned[vip];

    if (avoided_nodes == 0) {
        *since = 0;
    } else if (*since == 0) {
        *since = now;
    }
    if (*since != 0 &&
        now - *since >= backoff_delay_ms(UNREACHABLE_HOLD_DOWN, core->reach.relapses[vip] + 1u) * MS) {
        item->unreached = 0;
        core->reach.offered[vip] = now;
        core->reach.offered_to[vip] = avoided_nodes;
    }
}

/* Computes what the table should record about the VIP: why it is unreachable, and which nodes it
 * must avoid. */
static void evaluate_vip_reachability(struct core *core, int vip, time_ns now, struct reached_item *ret)
{
    const struct vip *v = &core->table->vips[vip];
    struct reach_known *known = &core->reach.known[vip];
    enum reach why = REACH_UNKNOWN;
    enum reached reached = REACHED_UNKNOWN;

    if (state_held(core, vip, now)) {
        reached = core_get_vip_reachability(core, vip, &why);
    }
    *ret = (struct reached_item){
        .vip = (uint16_t)vip, .moved = v->moved, .silence = v->silence, .unreached = v->unreached};
    switch (reached) {
    case REACHED_UNKNOWN:
        known->silent_since = 0;
        break;
    case REACHED_YES:
        known->silent_since = 0;
        ret->silence = 0;
        ret->unreached &= ~(1ull << v->owner);
        break;
    case REACHED_NO:
        if (known->silent_since == 0) {
            known->silent_since = now;
        }
        /* The first recorded reason stays, because the probers may report different reasons in turn. */
        if (v->silence == 0 && now - known->silent_since >= RECORD_AFTER_NS &&
            is_unreachability_confirmed(known)) {
            ret->silence = (uint8_t)why;
        }
        break;
    }
    update_unreachable_hold_down(core, vip, now, ret);

    if (reached != REACHED_NO || now - known->silent_since < MOVE_AFTER_NS) {
        return;
    }
    struct reach_words words;
    if (!collect_probe_results(core, vip, &words)) {
        return;
    }
    if (reach_vip_must_move(&words, find_alternative_owners(core, v, now))) {
        count_repeated_unreachability(core, vip, now);
        ret->unreached |= 1ull << v->owner;
    }
}

/* Proposes a command for the VIPs whose reachability differs from what the table records. Runs on the
 * leader. Returns whether it proposed a command. */
bool reach_propose_changes(struct core *core, time_ns now, struct actions *actions)
{
    uint32_t n = 0;

    if (now < core->reach.look_at || (!core->reach.silence && core->reach.seen == core->table->changed)) {
        return false;
    }
    core->reach.look_at = now + EVALUATION_INTERVAL_NS;
    core->reach.seen = core->table->changed;
    core->reach.silence = false;
    for (int i = 0; i < core->table->vips_end && n < REACHED_MAX; i++) {
        const struct vip *v = &core->table->vips[i];
        const struct reach_known *known = &core->reach.known[i];
        bool silent = known->moved == v->moved && may_be_unreachable(known);
        if (!vip_is_there(v) || v->owner == SLOT_NONE ||
            !(silent || known->silent_since || v->silence || v->unreached)) {
            continue;
        }
        core->reach.silence = true;
        struct reached_item *item = &core->reach.items[n];
        evaluate_vip_reachability(core, i, now, item);
        if (item->silence != v->silence || item->unreached != v->unreached) {
            n++;
        }
    }
    if (!n) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_REACHED);
    command->reached.n_items = n;
    command->reached.items = core->reach.items;
    leader_propose(core, actions);
    return true;
}
