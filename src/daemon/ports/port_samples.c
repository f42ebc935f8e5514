/* Turns a survey into one sample for each port. See port_watch_private.h. */

#include "daemon/ports/port_watch_private.h"
#include "daemon/vip/probe_source.h"
#include "table/vip/units.h"

/* What the ports of one VIP share in a judgement. */
struct vip_sample
{
    struct port_sample sample;
    struct addr node_address;
    bool had_outage;
};

static bool are_standbys_judged(struct judgement *judgement, int slot)
{
    const struct table *table = judgement->watch->context->table;
    int group = table->vips[slot].group;

    if (group == SLOT_NONE) {
        return readiness_judges_standbys(table, slot);
    }
    if (!bitset_test(judgement->known_groups, group)) {
        bitset_assign(judgement->known_groups, group, true);
        bitset_assign(judgement->judged_groups, group, readiness_judges_standbys(table, slot));
    }
    return bitset_test(judgement->judged_groups, group);
}

static enum port_role find_role(struct judgement *judgement, int slot)
{
    const struct port_watch *watch = judgement->watch;
    const struct table *table = watch->context->table;
    const struct vip *vip = &table->vips[slot];

    if (vip->owner != judgement->self) {
        bool may_hold = !table->nodes[judgement->self].witness &&
                        (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, judgement->self));
        return may_hold && are_standbys_judged(judgement, slot) ? PORT_ROLE_STANDBY : PORT_ROLE_UNJUDGED;
    }
    if (!context_host_has_vip(watch->context, vip) || hooks_are_pending(watch->deps.hooks, slot) ||
        core_units_are_starting(watch->context->core, slot)) {
        return PORT_ROLE_ARRIVING;
    }
    return PORT_ROLE_HOLDER;
}

/* Another node could reach a link-local address only by naming an interface. */
static struct addr find_node_address(const struct context *context, int slot)
{
    const struct link *link = core_link_for(context->core, slot);

    if (link == nullptr) {
        return (struct addr){0};
    }
    const struct addr own = probe_source_choose(context, link, context_vip_addr(context, slot));
    if (!addr_is_link_local(&own)) {
        return own;
    }
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        if (prefix->addr.family == own.family && !addr_is_link_local(&prefix->addr)) {
            return prefix->addr;
        }
    }
    return (struct addr){0};
}

static struct vip_sample sample_vip(struct judgement *judgement, int slot)
{
    const struct context *context = judgement->watch->context;
    const struct vip *vip = &context->table->vips[slot];
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(context->table, slot, &ports);
    struct vip_sample shared = {.sample = {.now_ms = judgement->now_ms,
                                           .moved = vip->moved,
                                           .role = find_role(judgement, slot),
                                           .has_units = units_follow_vip(context->table, vip),
                                           .is_paused = vip_is_paused(vip)},
                                .node_address = find_node_address(context, slot)};

    FOR_FIRST(port, ports, n_ports) {
        shared.had_outage |= port->impact == PORT_IMPACT_OUTAGE;
    }
    return shared;
}

static struct port_sockets find_sockets(const struct listener_list *listeners, const struct port_entry *entry)
{
    const struct endpoint own = {.addr = entry->node_address, .port = entry->at.port};
    uint32_t wildcard = listeners_find_wildcard(listeners, &entry->at, entry->is_udp);

    return (struct port_sockets){
        .for_vip = wildcard != 0 ? wildcard : listeners_find(listeners, &entry->at, entry->is_udp),
        .at_node = listeners_find(listeners, &own, entry->is_udp),
        .is_wildcard = wildcard != 0};
}

/* This process does not know when the port last answered a client. It assumes that one which works just has,
 * unless that would end an outage. */
static void adopt_port(const struct judgement *judgement, struct port_entry *entry,
                       const struct vip_sample *shared, const struct port_sample *sample)
{
    tracked_port_adopt(&entry->tracked, entry->learnt, judgement->self, sample);
    if (entry->tracked.sign == PORT_SIGN_CLIENT_ANSWERED && !shared->had_outage) {
        entry->tracked.answered_ms = judgement->now_ms;
    }
}

static void update_port(const struct judgement *judgement, struct port_entry *entry,
                        const struct vip_sample *shared)
{
    static const struct fence_port_counts NO_CLIENTS = {0};
    const struct port_watch *watch = judgement->watch;
    const struct vip *vip = &watch->context->table->vips[entry->slot];
    struct tracked_port *tracked = &entry->tracked;
    struct port_sample sample = shared->sample;

    entry->node_address = shared->node_address;
    entry->is_judged = entry->is_learnt || readiness_applies_to_port(watch->context->table, entry->slot,
                                                                     entry->is_udp, entry->at.port);
    sample.facts = entry->learnt != nullptr ? entry->learnt->facts : 0;
    sample.sockets = find_sockets(&watch->survey.listeners, entry);
    if (watch->survey.fence != nullptr) {
        sample.counts = entry->counts != nullptr ? entry->counts : &NO_CLIENTS;
    }
    remote_probes_fill_sample(watch->probes, entry, &sample);
    if (tracked->sampled_ms == 0 && entry->learnt != nullptr) {
        adopt_port(judgement, entry, shared, &sample);
    }
    int informant = vip->owner == judgement->self ? vip->prev : vip->owner;
    if (informant != SLOT_NONE && informant != judgement->self) {
        uint64_t answered_ms =
            client_reports_get_answer_time_ms(watch->deps.reports, informant, &entry->at, entry->is_udp);
        tracked->answered_ms = MAX(tracked->answered_ms, answered_ms);
    }
    tracked_port_update(tracked, &sample);

    entry->used_ms = MAX(entry->used_ms, MAX(tracked->answered_ms, tracked->tenure.attempted_ms));
    if (sample.counts == nullptr || sample.role != PORT_ROLE_HOLDER) {
        entry->used_ms = judgement->now_ms; /* Only a holder that counts clients can tell that none come. */
    }
}

void port_samples_update_vip(struct judgement *judgement, struct port_entry **entries, size_t n)
{
    const struct vip_sample shared = sample_vip(judgement, entries[0]->slot);

    FOR_FIRST(entry, entries, n) {
        update_port(judgement, *entry, &shared);
    }
}
