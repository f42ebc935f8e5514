/* Paces the probes that cost ARP, and checks whether VIPs can be resolved. See resolver.h. */

#include "daemon/reach/resolver.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/vip/member_mac.h"
#include "io/net/neighbours.h"
#include "io/net/route.h"
#include "ownership/standing/standing.h"

constexpr unsigned N_QUEUES = RESOLVER_HEALTHY + 1;
constexpr unsigned REQUESTS_PER_CHECK = 3;
/* One reply for the owner's address proves nothing, because the kernel may have asked for it too. */
constexpr unsigned OWNER_REPLIES_MIN = 2;
constexpr uint32_t REPLY_TIMEOUT_TICKS = 3;
constexpr uint32_t HEALTHY_SPACING_TICKS = 10;
/* Announcements can use up a low `announce.rate` for ever, so a turn waits for the budget only this long. */
constexpr uint32_t BUDGET_WAIT_MAX_TICKS = 25;
constexpr uint32_t OWNER_FAILURE_VALID_TICKS = 25;

/* A VIP gets its turn no sooner than this after its previous turn or its move. */
static const uint32_t TURN_INTERVAL_TICKS[N_QUEUES] = {
    [RESOLVER_SUSPECTS] = PROBE_TIMEOUT_TICKS, [RESOLVER_PENDING] = 8, [RESOLVER_HEALTHY] = 75};

struct vip_entry
{
    struct resolver_findings findings;
    enum resolver_queue queue;
    uint32_t turn_tick;
};

struct running_check
{
    struct probe_target target;
    struct addr owner;
    unsigned n_requests; /* 0 if no check runs */
    unsigned n_owner_replies;
    bool awaits_owner;
    bool is_answered;
};

/* The last check of one owner's VIPs that has failed. */
struct owner_failure
{
    uint32_t tick;
    int16_t link;
    enum resolution resolution;
};

struct resolver
{
    const struct context *context;
    const struct reach_round *round;
    struct conflict_detector *conflict;
    const struct resolver_ops *ops;
    void *ud;
    struct running_check check;
    uint32_t next_turn_tick;
    uint32_t next_healthy_tick;
    uint32_t n_refusals; /* consecutive ticks in which the budget had no room */
    unsigned last_queue;
    int last_vips[N_QUEUES];
    struct owner_failure failures[NODES_MAX][2]; /* by the owner's slot, and whether the family is IPv6 */
    struct vip_entry vips[VIPS_MAX];
};

struct resolver *resolver_new(const struct context *context, const struct reach_round *round,
                              struct conflict_detector *conflict, const struct resolver_ops *ops, void *ud)
{
    struct resolver *resolver = daemon_alloc(sizeof *resolver);

    resolver->context = context;
    resolver->round = round;
    resolver->conflict = conflict;
    resolver->ops = ops;
    resolver->ud = ud;
    return resolver;
}

void resolver_free(struct resolver *resolver)
{
    free(resolver);
}

static uint32_t get_tick(const struct resolver *resolver)
{
    return reach_round_get_current_tick(resolver->round);
}

static const struct link *get_link(const struct resolver *resolver, const struct probe_target *target)
{
    return &reach_round_get_own_node(resolver->round)->links[target->link];
}

bool resolver_can_check(const struct resolver *resolver, const struct probe_target *target)
{
    static const uint8_t NO_MAC[MAC_SIZE];
    const struct link *link = get_link(resolver, target);
    const struct mirror_link *device = netlink_link(resolver->context->netlink, link->name);
    struct addr own;

    return device != nullptr && !device->no_arp && memcmp(link->mac, NO_MAC, MAC_SIZE) != 0 &&
           link_address_beside(link, &target->addr, &own);
}

/* ---------------------------------------------------------------- The kernel's neighbour entry */

/* Completes a struct neighbour that has an address and an interface. Runs on the requester's thread. */
static int look_up_neighbour(void *arg)
{
    const struct neighbour key = *(struct neighbour *)arg;

    return neighbour_find(key.ifindex, &key.addr, arg);
}

static struct neighbour find_kernel_entry(const struct resolver *resolver, const struct probe_target *target)
{
    const struct context *context = resolver->context;
    struct route_packet packet = {.from.family = target->addr.family, .to = target->addr};
    struct neighbour entry = {.addr = target->addr};

    /* With two interfaces in the subnet, the kernel may use another one than the checks do. */
    if (requester_run_request(context->requester, route_look_up_next_hop, &packet, sizeof packet) < 0) {
        return entry;
    }
    entry.ifindex = (unsigned)packet.hop.ifindex;
    /* After an error the entry counts as missing. */
    (void)!requester_run_request(context->requester, look_up_neighbour, &entry, sizeof entry);
    return entry;
}

bool resolver_has_kernel_resolved(const struct resolver *resolver, const struct probe_target *target)
{
    const struct neighbour entry = find_kernel_entry(resolver, target);

    return entry.is == NEIGHBOUR_KNOWN || entry.is == NEIGHBOUR_FIXED;
}

/* ---------------------------------------------------------------- Turns */

static bool ask_budget(struct resolver *resolver)
{
    const struct context *context = resolver->context;

    if (!arp_budget_ask_turn(context->arp_budget, ARP_REPEAT, uv_now(context->loop)) &&
        resolver->n_refusals < BUDGET_WAIT_MAX_TICKS) {
        resolver->n_refusals++;
        return false;
    }
    resolver->n_refusals = 0;
    return true;
}

/* Books one frame. The owner replies to all probers of the VIP, so more probers wait longer afterwards. */
static void book_frame(struct resolver *resolver, int vip)
{
    const struct context *context = resolver->context;
    uint32_t n_probers = (uint32_t)__builtin_popcountll(reach_select_probers(context->table, vip));

    arp_budget_book(context->arp_budget, ARP_REPEAT, uv_now(context->loop), 0);
    resolver->next_turn_tick = get_tick(resolver) + MAX(n_probers + 1, REPLY_TIMEOUT_TICKS);
}

void resolver_book_kernel_request(struct resolver *resolver, int vip)
{
    book_frame(resolver, vip);
    /* The result only says whether a switch may drop the frame. */
    (void)arp_budget_charge(resolver->context->arp_budget, uv_now(resolver->context->loop));
}

void resolver_enqueue(struct resolver *resolver, int vip, enum resolver_queue queue)
{
    resolver->vips[vip].queue = queue;
}

/* Returns the next VIP of the queue that may have a turn, or SLOT_NONE. */
static int find_next_vip(const struct resolver *resolver, unsigned queue)
{
    int end = resolver->context->table->vips_end;
    uint32_t tick = get_tick(resolver);

    if (queue == RESOLVER_NO_QUEUE || (queue == RESOLVER_HEALTHY && tick < resolver->next_healthy_tick)) {
        return SLOT_NONE;
    }
    for (int i = 1; i <= end; i++) {
        int vip = (resolver->last_vips[queue] + i) % end;
        const struct vip_entry *entry = &resolver->vips[vip];
        if (entry->queue == queue && tick - entry->turn_tick >= TURN_INTERVAL_TICKS[queue]) {
            return vip;
        }
    }
    return SLOT_NONE;
}

static void give_next_turn(struct resolver *resolver)
{
    for (unsigned i = 1; i <= N_QUEUES; i++) {
        unsigned queue = (resolver->last_queue + i) % N_QUEUES;
        int vip = find_next_vip(resolver, queue);
        if (vip == SLOT_NONE) {
            continue;
        }
        if (!ask_budget(resolver)) {
            return;
        }
        if (queue == RESOLVER_HEALTHY) {
            resolver->next_healthy_tick = get_tick(resolver) + HEALTHY_SPACING_TICKS;
        }
        resolver->last_queue = queue;
        resolver->last_vips[queue] = vip;
        resolver->vips[vip].queue = RESOLVER_NO_QUEUE;
        resolver->vips[vip].turn_tick = get_tick(resolver);
        resolver->ops->take_turn(resolver->ud, vip);
        return;
    }
}

/* ---------------------------------------------------------------- One check */

static void send_request(struct resolver *resolver, const struct addr *addr)
{
    const struct probe_target *target = &resolver->check.target;
    const struct link *link = get_link(resolver, target);
    struct addr own = {};

    (void)link_address_beside(link, addr, &own); /* Without an own address the source stays unspecified. */
    book_frame(resolver, target->vip);
    conflict_solicit(resolver->conflict, link->name, addr, &own);
    reach_round_log_probe(resolver->round, target->vip, addr, addr->family == 6 ? "nd" : "arp", "sent");
}

/* Asks for the VIP. A repeated request is followed at once by one for the owner's own address. A limit on ARP
 * that passes the second frame has had room for the first too. */
static void send_requests(struct resolver *resolver)
{
    struct running_check *check = &resolver->check;

    if (standing_knows_that_owner_lacks_vip(resolver->context->core, check->target.vip, daemon_now())) {
        check->n_requests = 0;
        return;
    }
    check->awaits_owner = check->n_requests > 0 && check->owner.family != 0;
    check->n_requests++;
    send_request(resolver, &check->target.addr);
    if (check->awaits_owner) {
        send_request(resolver, &check->owner);
    }
}

static void record_mac(struct resolver *resolver, const uint8_t mac[MAC_SIZE])
{
    const struct probe_target *target = &resolver->check.target;

    resolver->vips[target->vip].findings.has_other_mac =
        !member_mac_is_of_node(resolver->context->table, target->node, &target->addr, mac);
}

void resolver_start_check(struct resolver *resolver, const struct probe_target *target,
                          const struct addr *owner)
{
    struct resolver_findings *findings = &resolver->vips[target->vip].findings;
    const struct neighbour entry = find_kernel_entry(resolver, target);

    resolver->check = (struct running_check){.target = *target, .owner = *owner};
    findings->has_static_entry = entry.is == NEIGHBOUR_FIXED;
    if (findings->has_static_entry) {
        record_mac(resolver, entry.mac);
    }
    send_requests(resolver);
}

void resolver_handle_message(struct resolver *resolver, const struct arp_nd *message)
{
    struct running_check *check = &resolver->check;
    struct addr claimed;

    if (check->n_requests == 0 || !arp_nd_is_reply(message) || !arp_nd_claim(message, &claimed)) {
        return;
    }
    if (check->awaits_owner && addr_equal(&claimed, &check->owner)) {
        check->awaits_owner = false;
        check->n_owner_replies++;
    }
    if (check->is_answered || !addr_equal(&claimed, &check->target.addr)) {
        return;
    }
    check->is_answered = true;
    if (!resolver->vips[check->target.vip].findings.has_static_entry) {
        record_mac(resolver, message->mac);
    }
}

static void finish_answered_check(struct resolver *resolver)
{
    const struct running_check *check = &resolver->check;
    const struct probe_target *target = &check->target;
    struct owner_failure *failure = &resolver->failures[target->node][target->addr.family == 6];

    resolver->vips[target->vip].findings.resolution = RESOLUTION_ANSWERED;
    if (failure->resolution == RESOLUTION_LOST && failure->link == target->link) {
        failure->tick = 0;
    }
    resolver->ops->resolved(resolver->ud, target, check->n_requests > 1);
}

static void finish_unanswered_check(struct resolver *resolver)
{
    const struct running_check *check = &resolver->check;
    const struct probe_target *target = &check->target;
    struct resolver_findings *findings = &resolver->vips[target->vip].findings;

    if (check->n_owner_replies > 0 && check->n_owner_replies < OWNER_REPLIES_MIN) {
        return;
    }
    findings->resolution = check->n_owner_replies > 0 ? RESOLUTION_BLOCKED : RESOLUTION_LOST;
    if (!findings->has_static_entry) {
        findings->has_other_mac = false;
    }
    if (check->owner.family != 0) {
        resolver->failures[target->node][target->addr.family == 6] = (struct owner_failure){
            .tick = get_tick(resolver), .link = target->link, .resolution = findings->resolution};
    }
}

void resolver_poll(struct resolver *resolver)
{
    struct running_check *check = &resolver->check;

    if (check->n_requests > 0 && check->is_answered) {
        finish_answered_check(resolver);
        check->n_requests = 0;
    }
    if (get_tick(resolver) < resolver->next_turn_tick) {
        return;
    }
    if (check->n_requests == REQUESTS_PER_CHECK) {
        finish_unanswered_check(resolver);
        check->n_requests = 0;
    }
    if (check->n_requests == 0) {
        give_next_turn(resolver);
    } else if (ask_budget(resolver)) {
        send_requests(resolver);
    }
}

/* ---------------------------------------------------------------- Results */

struct resolver_findings resolver_get_findings(const struct resolver *resolver,
                                               const struct probe_target *target, bool may_borrow)
{
    const struct owner_failure *failure = &resolver->failures[target->node][target->addr.family == 6];
    struct resolver_findings findings = resolver->vips[target->vip].findings;

    if (!reach_round_is_tick_recent(resolver->round, failure->tick, OWNER_FAILURE_VALID_TICKS)) {
        return findings;
    }
    bool is_link_lost = failure->resolution == RESOLUTION_LOST && failure->link == target->link;
    if (is_link_lost || (may_borrow && findings.resolution == RESOLUTION_UNKNOWN)) {
        findings.resolution = failure->resolution;
    }
    return findings;
}

void resolver_discard_resolution(struct resolver *resolver, int vip)
{
    resolver->vips[vip].findings.resolution = RESOLUTION_UNKNOWN;
    if (resolver->check.target.vip == vip) {
        resolver->check.n_requests = 0;
    }
}

void resolver_forget_vip(struct resolver *resolver, int vip)
{
    resolver_discard_resolution(resolver, vip);
    resolver->vips[vip] = (struct vip_entry){.turn_tick = get_tick(resolver)};
}
