#include "daemon/reach/link_check.h"

#include <stdlib.h>

#include "table/arp_limit.h"

#define PROBE_NODES_AFTER_TICKS                                                                              \
    7 /* Other nodes are probed on an interface that has had no reply for this long. */

#define REPLY_KEPT_TICKS 50   /* A reply stays valid for this long after the subnet's last VIP is deleted. */
#define TIGHT_SOLICIT_TICKS 3 /* With arp_limit_is_tight(), solicitations are this far apart. */

struct link_state
{
    int16_t vip; /* a VIP in the interface's subnet, or SLOT_NONE */
    /* At the last check, the interface was up and it was unknown whether hosts reply on it. */
    bool is_undecided;
    uint32_t since_tick;  /* Only replies after this tick count. */
    struct addr last_vip; /* the address of `vip` when the interface last had one */
    uint32_t reply_kept_until_tick;
    uint32_t first_vip_tick;
    uint32_t next_solicit_tick;
};

struct link_check
{
    const struct context *context;
    struct link_check_deps deps;
    bool has_report_changed; /* The health report has changed in this tick. */
    struct link_state links[LINK_NAMES_MAX];
};

struct link_check *link_check_new(const struct context *context, const struct link_check_deps *deps)
{
    struct link_check *check = daemon_alloc(sizeof *check);

    check->context = context;
    check->deps = *deps;
    return check;
}

void link_check_free(struct link_check *check)
{
    free(check);
}

void link_check_select_vip_per_link(struct link_check *check)
{
    const struct table *table = check->context->table;
    int self = reach_round_get_own_node_slot(check->deps.round);

    FOR_FIRST(state, check->links, table->nodes[self].n_links) {
        state->vip = SLOT_NONE;
    }
    for (int vip = 0; vip < table->vips_end; vip++) {
        if (!vip_is_there(&table->vips[vip])) {
            continue;
        }
        int link = reach_find_probe_interface(table, self, &table->vips[vip].address.addr);
        if (link != SLOT_NONE) {
            check->links[link].vip = (int16_t)vip;
        }
    }
}

static bool has_node_replied(const struct link_check *check, int link, uint32_t max_age_ticks)
{
    int self = reach_round_get_own_node_slot(check->deps.round);

    return reach_neighbours_any_node_replied(check->deps.neighbours, link, self, max_age_ticks);
}

static const char *format_hosts_reply_state(bool is_answered, bool is_alone)
{
    if (is_answered) {
        return "yes";
    }
    return is_alone ? "no" : "unknown";
}

static void report_link_state(struct link_check *check, const char *dev, bool is_answered, bool is_alone)
{
    if (own_report_set_link_reply_state(check->deps.own_report, dev, is_answered, is_alone)) {
        check->has_report_changed = true;
        log_write(LOG_PROBE_LINK, "dev=%s hosts_reply=%s", dev,
                  format_hosts_reply_state(is_answered, is_alone));
    }
}

/* Returns whether any node or other host has replied on the interface since it came up. */
static enum host_presence find_host_presence_on_link(const struct link_check *check, int link)
{
    uint32_t age_ticks = reach_round_get_current_tick(check->deps.round) - check->links[link].since_tick;

    if (age_ticks > 1 && has_node_replied(check, link, MIN(age_ticks - 1, OWN_PROOF_TICKS))) {
        return HOST_PRESENT;
    }
    return reach_neighbours_find_any_host(check->deps.neighbours, link, (uint64_t)age_ticks * REACH_TICK_MS);
}

/*
 * Sends an ARP request or neighbour solicitation to the next node in the VIP's subnet. The kernel repeats
 * its own only once a second, so sending one in each tick notices sooner that the interface works again.
 */
static void solicit_next_node(struct link_check *check, const struct link *link, const struct addr *vip)
{
    struct addr target;
    struct addr source = {0};

    if (reach_probes_pick_node_address(check->deps.probes, vip, &target)) {
        (void)link_address_beside(link, vip,
                                  &source); /* Without an own address the source stays unspecified. */
        conflict_solicit(check->deps.conflict, link->name, &target, &source);
    }
}

/* Returns whether an interface without a VIP keeps its reply, so that a VIP that replaces a deleted one need
 * not wait for another. It does not if another interface has taken over the subnet's probes, because its
 * reply would then count for that one. */
static bool keeps_reply(const struct link_check *check, int link)
{
    const struct link_state *state = &check->links[link];
    int self = reach_round_get_own_node_slot(check->deps.round);

    return reach_round_get_current_tick(check->deps.round) < state->reply_kept_until_tick &&
           reach_find_probe_interface(check->context->table, self, &state->last_vip) == link;
}

/* Sends the echo requests and the solicitation that are due on an interface in the subnet of `vip`. */
static void probe_nodes(struct link_check *check, int link, const struct addr *vip, bool is_answered)
{
    struct link_state *state = &check->links[link];
    uint32_t tick = reach_round_get_current_tick(check->deps.round);
    bool is_tight = arp_limit_is_tight(arp_limit_count_vips(check->context->table));
    bool has_come_up = tick == state->since_tick;
    bool is_due = link >= EAGER_LINKS_MAX || tick % PROBE_TIMEOUT_TICKS == 0;
    /* Echo requests make the kernels of all nodes resolve each other, and one solicitation is usually enough.
     */
    bool awaits_solicitation =
        is_tight && tick <= MAX(state->since_tick, state->first_vip_tick) + PROBE_TIMEOUT_TICKS;

    if (!awaits_solicitation &&
        (has_come_up || (is_due && !has_node_replied(check, link, PROBE_NODES_AFTER_TICKS)))) {
        reach_probes_send_to_nodes(check->deps.probes, link, vip);
    }
    /* A reply in the tick in which the interface has come up does not count. */
    if (is_answered || (is_tight && (has_come_up || tick < state->next_solicit_tick))) {
        return;
    }
    state->next_solicit_tick = tick + TIGHT_SOLICIT_TICKS;
    solicit_next_node(check, &reach_round_get_own_node(check->deps.round)->links[link], vip);
}

/*
 * Updates whether hosts reply on one interface, and probes other nodes there if that is due. Returns whether
 * no other node has replied there recently.
 */
static bool check_replies_on_link(struct link_check *check, int link)
{
    const struct link *in_table = &reach_round_get_own_node(check->deps.round)->links[link];
    const struct link *reported = own_report_find_link(check->deps.own_report, in_table->name);
    struct link_state *state = &check->links[link];
    uint32_t tick = reach_round_get_current_tick(check->deps.round);

    unsigned ifindex = netlink_index(check->context->netlink, in_table->name);
    if (reach_neighbours_update_ifindex(check->deps.neighbours, link, ifindex)) {
        *state = (struct link_state){.vip = state->vip};
    }
    /* The node's own report is used because the table learns only later that an interface is down. */
    bool is_up = reported && reported->up;
    bool is_undecided = is_up && !reported->answered && reported->alone_ms == 0;
    bool has_come_up = is_undecided && !state->is_undecided;
    state->is_undecided = is_undecided;
    if (has_come_up) {
        state->since_tick = tick;
    }
    if (!is_up) {
        return false;
    }
    if (state->vip == SLOT_NONE) {
        report_link_state(check, in_table->name, reported->answered && keeps_reply(check, link), false);
        return false;
    }
    const struct addr *vip = context_vip_addr(check->context, state->vip);
    if (tick >= state->reply_kept_until_tick) {
        /* The nodes' kernels are about to resolve each other's addresses. */
        arp_budget_expect_kernel(check->context->arp_budget, uv_now(check->context->loop));
        state->first_vip_tick = tick;
    }
    state->last_vip = *vip;
    state->reply_kept_until_tick = tick + REPLY_KEPT_TICKS;

    enum host_presence presence = find_host_presence_on_link(check, link);
    if (presence != HOST_UNKNOWN) {
        report_link_state(check, in_table->name, presence == HOST_PRESENT, presence == HOST_ABSENT);
    }
    probe_nodes(check, link, vip, reported->answered);
    /* While new VIPs use up the ARP budget, the nodes get the time to reply before other hosts are asked. */
    if (reach_round_must_spare_owners(check->deps.round) &&
        tick <= state->first_vip_tick + PROBE_TIMEOUT_TICKS) {
        return false;
    }
    return !has_node_replied(check, link, OWN_PROOF_TICKS / 2);
}

const struct addr *link_check_test_due_links(struct link_check *check)
{
    const struct node *self = reach_round_get_own_node(check->deps.round);
    uint32_t tick = reach_round_get_current_tick(check->deps.round);
    int16_t vips_on_silent_links[LINK_NAMES_MAX];
    unsigned n_silent = 0;

    if (self->witness) {
        return NULL;
    }
    check->has_report_changed = false;
    for (int link = 0; link < self->n_links; link++) {
        if (link >= EAGER_LINKS_MAX && (tick + (unsigned)link) % PROBE_TIMEOUT_TICKS != 0) {
            continue;
        }
        if (check_replies_on_link(check, link)) {
            vips_on_silent_links[n_silent++] = check->links[link].vip;
        }
    }
    if (check->has_report_changed) {
        own_report_post_to_core(check->deps.own_report);
    }
    if (n_silent == 0) {
        return NULL;
    }
    /* If several subnets have no replies, successive calls return them in turn. */
    return context_vip_addr(check->context, vips_on_silent_links[tick / PROBE_TIMEOUT_TICKS % n_silent]);
}
