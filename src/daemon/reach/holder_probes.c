/* Sends echo requests to a stateless VIP, and SYNs where pings may be blocked. See holder_probes.h. */

#include "daemon/reach/holder_probes.h"

#include <stdlib.h>

#include "ownership/holder/stateless/stateless_decision.h"

constexpr unsigned TIMEOUT_MS = 500;

struct holder_probes
{
    const struct context *context;
    struct probe_engine *engine;
    uint64_t is_unanswered[VIPS_MAX / 64]; /* the VIPs whose last echo request has had no reply */
};

struct holder_probes *holder_probes_new(const struct context *context, struct probe_engine *engine)
{
    struct holder_probes *probes = daemon_alloc(sizeof *probes);

    probes->context = context;
    probes->engine = engine;
    return probes;
}

void holder_probes_free(struct holder_probes *probes)
{
    free(probes);
}

static void on_result(const struct probe_request *request, enum probe_result result)
{
    struct holder_probes *probes = request->ud;
    int vip = (int)request->tag;
    const struct addr *addr = context_vip_addr(probes->context, vip);
    const struct addr without_zone = addr_without_zone(addr);

    if (!probe_is_answer(result) || !addr_equal(&request->to.addr, &without_zone)) {
        return; /* The slot may have another VIP by now. */
    }
    if (request->kind == PROBE_ECHO) {
        bitset_assign(probes->is_unanswered, vip, false);
    }
    POST_EVENT(probes->context, EV_ECHO, .echo = *addr);
}

void holder_probes_send(struct holder_probes *probes, int vip, bool do_pings_pass)
{
    const struct context *context = probes->context;
    const struct link *link = core_link_for(context->core, vip);
    const struct node *self = context_find_node(context, context->self);

    if (link == nullptr || self == nullptr) {
        return;
    }
    struct probe_request request = {.kind = PROBE_ECHO,
                                    .class = PROBE_CLASS_HOSTS,
                                    .to = {.addr = *context_vip_addr(context, vip), .port = self->at.port},
                                    .ifindex = netlink_index(context->netlink, link->name),
                                    .timeout_ms = TIMEOUT_MS,
                                    .on_result = on_result,
                                    .ud = probes,
                                    .tag = (uint64_t)vip};
    /* A probe without room counts as unanswered. */
    (void)probe_engine_send(probes->engine, &request);
    time_ns now = daemon_now();
    bool trusts_syn =
        link_decision_trusts_syn(context->core, (unsigned)vip, now) ||
        (!do_pings_pass && link_decision_may_find_last_holder(context->core, (unsigned)vip, now));
    if (trusts_syn && bitset_test(probes->is_unanswered, vip)) {
        request.kind = PROBE_SYN;
        (void)probe_engine_send(probes->engine, &request);
    }
    bitset_assign(probes->is_unanswered, vip, true);
}
