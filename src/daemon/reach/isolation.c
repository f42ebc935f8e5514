/* Watches this node's gateways and clients. See isolation.h. */

#include "daemon/reach/isolation.h"

#include "daemon/reach/self_check.h"
#include "io/fence/ebpf/watched.h"
#include "table/vip/stateless.h"

#define UNANSWERED_MAX 3
#define INTERVAL_TICKS 5
#define SEARCH_INTERVAL_TICKS                                                                                \
    50 /* Until the first reply, the requests only show whether a gateway replies. */
/* Two further requests give the other nodes the time to notice a gateway that has failed for all of them. */
#define MISSED_MAX (UNANSWERED_MAX + 2)
#define OWED_REPLIES 3 /* These give them the time to notice its return. */
#define PINGED_GATEWAYS_MAX 4
#define IGNORED_TICKS_MIN 3

static void send_echoes(struct isolation *isolation, const struct context *context,
                        const struct reach_round *round)
{
    const struct node *self = reach_round_get_own_node(round);
    unsigned n_gateways = 0;

    if (isolation->token == 0) {
        isolation->token = daemon_random();
    }
    const struct echo_tag tag = {.number = ECHO_TO_ROUTER, .token = isolation->token};
    FOR_FIRST(link, self->links, self->n_links) {
        for (int i = 0; i < link->n_hops && n_gateways < PINGED_GATEWAYS_MAX && !isolation->is_cut_off; i++) {
            const struct echo_source source = {.ifindex = netlink_index(context->netlink, link->name)};

            /* A request that the firewall rejects counts as unanswered. */
            (void)reach_round_send_echo(round, &link->hops[i], &source, &tag);
            n_gateways++;
        }
    }
    isolation->sent_tick = reach_round_get_current_tick(round);
    isolation->n_unanswered = (uint8_t)MIN(isolation->n_unanswered + 1, UNANSWERED_MAX + 1);
    isolation->n_missed = (uint8_t)MIN(isolation->n_missed + 1, MISSED_MAX + 1);
    if (isolation->n_missed > UNANSWERED_MAX) {
        isolation->n_owed_replies = OWED_REPLIES;
    }
    /* The leader learns of such a silence only when the node is back, and then it has usually ended. */
    if (!isolation->was_lost_before && !core_has_quorum(context->core, daemon_now())) {
        isolation->n_missed = (uint8_t)MIN(isolation->n_missed, UNANSWERED_MAX + 1);
    }
    if (n_gateways == 0 && !isolation->is_cut_off) {
        isolation->has_replied = false;
    }
}

/* The last requests may still be answered. */
static bool are_gateways_silent(const struct isolation *isolation)
{
    return isolation->n_unanswered > UNANSWERED_MAX;
}

static uint32_t get_interval_ticks(const struct isolation *isolation)
{
    if (!isolation->has_replied) {
        return SEARCH_INTERVAL_TICKS;
    }
    bool is_in_doubt = isolation->n_unanswered > 0 && !are_gateways_silent(isolation);
    return is_in_doubt ? 1 : INTERVAL_TICKS;
}

/* Both sides of a partition must know whether their gateway is silent, also the one with the quorum. */
static bool is_cluster_parted(const struct context *context)
{
    FOR_EACH_NODE(slot, node, context->table) {
        if (node->status != NODE_ADMITTED) {
            return true;
        }
    }
    return !core_has_quorum(context->core, daemon_now());
}

/* Where no gateway replies, only the clients can show that a node without a quorum gets no IP packets. */
static void watch_clients(struct isolation *isolation, const struct context *context, struct fence *fence)
{
    bool has_gateway =
        isolation->has_replied && !are_gateways_silent(isolation) && !isolation->was_lost_before;
    bool is_in_doubt =
        isolation->families != 0 && !has_gateway && !core_has_quorum(context->core, daemon_now());
    const struct fence_traffic traffic = fence_take_traffic(fence, is_in_doubt);

    if (!is_in_doubt || traffic.has_sent) {
        isolation->n_ignored_ticks = 0;
    } else if (traffic.has_received && isolation->n_ignored_ticks < IGNORED_TICKS_MIN) {
        isolation->n_ignored_ticks++;
    }
}

static void survey_vips(struct isolation *isolation, const struct table *table)
{
    isolation->table_changed = table->changed;
    isolation->families = 0;
    isolation->owners = 0;
    FOR_VIPS(slot, vip, table) {
        if (!stateless_applies_to_vip(table, vip)) {
            continue;
        }
        isolation->families |= link_family_bit(vip->address.addr.family);
        if (vip->owner != SLOT_NONE) {
            isolation->owners |= UINT64_C(1) << vip->owner;
        }
    }
}

/* A gateway would still answer requests from the VIP's address, so a node that is cut off sends none. */
static void watch_uplinks(struct isolation *isolation, const struct report *report, bool is_holder)
{
    uint8_t losses = uplinks_find_losses(&isolation->uplinks, report->links, report->n_links);
    bool is_cut_off = (losses & isolation->families) != 0 && (is_holder || isolation->is_cut_off);

    if (is_cut_off == isolation->is_cut_off) {
        return;
    }
    isolation->is_cut_off = is_cut_off;
    isolation->has_replied = is_cut_off;
    isolation->sent_tick = 0;
}

void isolation_poll(struct isolation *isolation, const struct context *context, struct fence *fence,
                    const struct reach_round *round, const struct report *report)
{
    bool is_parted = is_cluster_parted(context);

    if (is_parted != isolation->is_parted) {
        isolation->is_parted = is_parted;
        isolation->sent_tick = 0;
        isolation->n_unanswered = 0;
        isolation->was_lost_before = isolation->n_missed > MISSED_MAX;
    }
    if (context->table->changed != isolation->table_changed) {
        survey_vips(isolation, context->table);
        if (!isolation->has_replied) {
            isolation->sent_tick = 0; /* The change may have added a gateway. */
        }
    }
    bool is_holder = has_bit(isolation->owners, reach_round_get_own_node_slot(round)) ||
                     core_holds_any_by_link(context->core);
    watch_uplinks(isolation, report, is_holder);
    if (isolation->families != 0 &&
        !reach_round_is_tick_recent(round, isolation->sent_tick, get_interval_ticks(isolation) - 1)) {
        send_echoes(isolation, context, round);
    }
    if (fence != NULL) {
        watch_clients(isolation, context, fence);
    }
    bool has_lost_gateways =
        isolation->has_replied && are_gateways_silent(isolation) && !isolation->was_lost_before;
    bool is_isolated = is_parted && (has_lost_gateways || isolation->n_ignored_ticks == IGNORED_TICKS_MIN);
    if (is_isolated == isolation->is_isolated) {
        return;
    }
    isolation->is_isolated = is_isolated;
    if (is_isolated) {
        log_write(LOG_ISOLATED, "node=%s", context->name);
    }
    POST_EVENT(context, EV_ISOLATION, .is_isolated = is_isolated);
}

enum gateway_contact isolation_get_contact(const struct isolation *isolation)
{
    if (isolation->families == 0 || !isolation->has_replied || isolation->n_owed_replies == 0) {
        return GATEWAY_CONTACT_GOOD;
    }
    return isolation->n_missed > MISSED_MAX ? GATEWAY_CONTACT_LOST : GATEWAY_CONTACT_DOUBTFUL;
}

void isolation_handle_reply(struct isolation *isolation, const struct echo_tag *tag)
{
    if (isolation->token == 0 || tag->token != isolation->token || isolation->n_missed == 0) {
        return;
    }
    if (!isolation->has_replied) {
        isolation->n_owed_replies = 0;
    } else if (isolation->n_owed_replies > 0) {
        isolation->n_owed_replies--;
    }
    isolation->has_replied = true;
    isolation->was_lost_before = false;
    isolation->n_unanswered = 0;
    isolation->n_missed = 0;
}
