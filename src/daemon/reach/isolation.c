/* Watches this node's gateways and clients. See isolation.h. */

#include "daemon/reach/isolation.h"

#include "io/fence/ebpf/watched.h"
#include "table/vip/stateless.h"

constexpr unsigned PINGED_GATEWAYS_MAX = 4;
constexpr unsigned REPLY_TIMEOUT_MS = 3000;
constexpr unsigned IGNORED_TICKS_MIN = 3;

static void on_result(const struct probe_request *request, enum probe_result result)
{
    if (result == PROBE_ANSWERED) {
        gateway_watch_record_reply(request->ud);
    }
}

static void send_echoes(struct isolation *isolation, const struct reach_round *round,
                        const struct report *report)
{
    struct probe_request request = {.class = PROBE_CLASS_HOSTS,
                                    .timeout_ms = REPLY_TIMEOUT_MS,
                                    .on_result = on_result,
                                    .ud = &isolation->gateways};
    unsigned n_gateways = 0;

    FOR_FIRST(link, report->links, report->n_links) {
        for (int i = 0; i < link->n_hops && n_gateways < PINGED_GATEWAYS_MAX; i++) {
            request.to.addr = link->hops[i];
            request.ifindex = netlink_index(round->context->netlink, link->name);
            (void)probe_engine_send(round->engine, &request); /* A probe without room counts as lost. */
            n_gateways++;
        }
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

static struct gateway_facts gather_facts(struct isolation *isolation, const struct context *context, int self,
                                         const struct report *report)
{
    uint8_t losses = uplinks_find_losses(&isolation->uplinks, report->links, report->n_links);
    struct gateway_facts facts = {
        .is_holder = has_bit(isolation->owners, self) || core_holds_any_by_link(context->core),
        .has_lost_uplink = (losses & isolation->families) != 0,
        .has_quorum = core_has_quorum(context->core, daemon_now()),
    };

    FOR_FIRST(link, report->links, report->n_links) {
        facts.n_gateways = MIN(facts.n_gateways + link->n_hops, PINGED_GATEWAYS_MAX);
    }
    facts.is_parted = !facts.has_quorum;
    FOR_EACH_NODE(slot, node, context->table) {
        bool is_in_doubt = node->faults.gateway != GATEWAY_CONTACT_GOOD;

        facts.is_parted |= node->status != NODE_ADMITTED;
        if (slot == self) {
            facts.is_doubt_recorded = is_in_doubt;
        } else if (is_in_doubt) {
            facts.is_other_in_doubt = true;
            facts.owners_in_doubt |= isolation->owners & UINT64_C(1) << slot;
        }
    }
    return facts;
}

/* The clients can show that a node without a quorum gets no IP packets, also where no gateway replies. */
static void watch_clients(struct isolation *isolation, struct fence *fence, bool is_in_doubt)
{
    const struct fence_traffic traffic = fence_take_traffic(fence, is_in_doubt);

    if (!is_in_doubt || traffic.has_sent) {
        isolation->n_ignored_ticks = 0;
    } else if (traffic.has_received && isolation->n_ignored_ticks < IGNORED_TICKS_MIN) {
        isolation->n_ignored_ticks++;
    }
}

void isolation_poll(struct isolation *isolation, const struct reach_round *round, struct fence *fence)
{
    const struct context *context = round->context;
    const struct report *report = own_report_get(round->own_report);
    struct gateway_facts facts = {0};

    if (context->table->changed != isolation->table_changed) {
        survey_vips(isolation, context->table);
    }
    if (isolation->families != 0) {
        facts = gather_facts(isolation, context, round->self, report);
    }
    bool is_in_doubt = isolation->families != 0 && !facts.has_quorum;
    if (fence != nullptr) {
        watch_clients(isolation, fence, is_in_doubt);
    }
    facts.suspects_firewall =
        is_in_doubt && facts.is_holder && (fence == nullptr || isolation->n_ignored_ticks > 0);
    if (gateway_watch_step(&isolation->gateways, &facts)) {
        send_echoes(isolation, round, report);
    }
    own_report_set_gateway_contact(round->own_report, gateway_watch_get_contact(&isolation->gateways));
    bool ignores_clients =
        isolation->n_ignored_ticks == IGNORED_TICKS_MIN && !gateway_watch_is_answered(&isolation->gateways);
    bool is_isolated = ignores_clients || gateway_watch_is_isolated(&isolation->gateways);
    if (is_isolated == isolation->is_isolated) {
        return;
    }
    isolation->is_isolated = is_isolated;
    if (is_isolated) {
        log_write(LOG_ISOLATED, "node=%s", context->name);
    }
    POST_EVENT(context, EV_ISOLATION, .is_isolated = is_isolated);
}
