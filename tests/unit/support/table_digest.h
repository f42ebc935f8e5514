#ifndef VIPD_TESTS_TABLE_DIGEST_H
#define VIPD_TESTS_TABLE_DIGEST_H

/* table_digest(): a hash of everything that is replicated, for tests that compare tables. It does not use the rows of wire/, so it notices a member
 * that these leave out. */

#include <endian.h>

#include "base/fnv.h"
#include "table/table.h"
#include "table/format.h"
#include "table/lookup.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "table/timing.h"
#include "table/vip/vip_texts.h"
#include "wire/obstacle_fields.h"

/* Field by field, so that neither padding nor the machine's byte order takes part. */
static uint64_t digest_number(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * 0x9e3779b97f4a7c15ull;
    return hash ^ hash >> 32;
}

/* Takes eight bytes in each step, because the simulator computes a digest for every fourth entry on every node. */
static uint64_t digest_bytes(uint64_t hash, const void *bytes, size_t len)
{
    const uint8_t *input = bytes;
    uint64_t word;

    for (; len >= sizeof word; input += sizeof word, len -= sizeof word) {
        memcpy(&word, input, sizeof word);
        hash = digest_number(hash, le64toh(word));
    }
    return fnv64_update(hash, input, len);
}

static uint64_t digest_text(uint64_t hash, const char *value)
{
    return digest_bytes(hash, value, strlen(value) + 1);
}

static uint64_t digest_addr(uint64_t hash, const struct addr *addr)
{
    return digest_bytes(digest_number(hash, addr->family), addr->bytes, sizeof addr->bytes);
}

static uint64_t digest_kind_change(uint64_t hash, const struct kind_change *change)
{
    if (change->index == 0 && !change->is_known_to_removed_node) { /* as before format 9 */
        return hash;
    }
    return digest_number(digest_number(digest_number(hash, change->index), change->is_forced), change->is_known_to_removed_node);
}

static uint64_t digest_kind_changes(uint64_t hash, const struct kind_changes *kinds)
{
    if (kinds->last_grant == 0 && kinds->last_revocation == 0 && kinds->removed_node[0] == '\0') { /* as before format 9 */
        return hash;
    }
    hash = digest_number(digest_number(hash, kinds->last_grant), kinds->last_revocation);
    hash = digest_number(digest_number(hash, kinds->committed), kinds->observed);
    hash = digest_text(digest_number(hash, (uint64_t)kinds->open_since_ms), kinds->removed_node);
    FOR_FIRST(deleted, kinds->deleted, kinds->n_deleted) {
        hash = digest_kind_change(digest_addr(hash, &deleted->address.addr), &deleted->change);
    }
    return hash;
}

static uint64_t digest_prefers(uint64_t hash, const struct prefer *prefers, unsigned n)
{
    hash = digest_number(hash, n);
    for (unsigned i = 0; i < n; i++) {
        hash = digest_number(hash, (uint64_t)prefers[i].node);
        hash = digest_number(hash, prefers[i].weight);
    }
    return hash;
}

static uint64_t digest_links(uint64_t hash, const struct link *links, unsigned n)
{
    hash = digest_number(hash, n);
    FOR_FIRST(link, links, n) {
        hash = digest_number(digest_text(hash, link->name), (uint64_t)link->up | (uint64_t)link->no_ipv6 << 1 | (uint64_t)link->bgp << 2 | (uint64_t)link->out << 4 |
                                                            (uint64_t)link->is_flapping << 6);
        hash = digest_bytes(hash, link->mac, sizeof link->mac);
        hash = link->alone_ms == 0 && !link->answered ? hash : digest_number(hash, (uint64_t)link->alone_ms); /* of the third format: never in earlier ones */
        hash = digest_number(hash, link->n_prefixes);
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            hash = digest_number(digest_addr(hash, &prefix->addr), prefix->len);
        }
        FOR_FIRST(hop, link->hops, link->n_hops) {
            hash = digest_addr(hash, hop);
        }
    }
    return hash;
}

static uint64_t digest_node(uint64_t hash, const struct node *node)
{
    hash = digest_text(digest_number(hash, node->id), node->name);
    hash = digest_number(digest_addr(hash, &node->at.addr), node->at.port);
    hash = digest_number(hash, node->role);
    hash = digest_number(hash, (uint64_t)node->witness | (uint64_t)node->draining << 1 | (uint64_t)node->leaving << 2 |
                            (uint64_t)node->listed << 3 | (uint64_t)node->removing << 4 | (uint64_t)node->wish << 5);
    hash = digest_number(hash, node->leaving_run);
    hash = digest_number(hash, node->status);
    hash = digest_number(hash, node->gen);
    hash = digest_number(digest_number(hash, node->fence), node->added);
    hash = digest_number(hash, node->since);
    hash = digest_number(hash, (uint64_t)node->since_ms);
    hash = digest_number(digest_number(hash, node->identity), node->capacity);
    hash = digest_number(digest_number(hash, node->reads_first), node->reads_last);
    hash = digest_text(digest_links(hash, node->links, node->n_links), node->version);
    hash = node->removal_index != 0 ? digest_number(hash, node->removal_index) : hash; /* since format 9 */
    if (node->yielded_ms != 0) { /* since format 8 */
        hash = digest_number(hash, node->yielded_ms);
    }
    if (node->links_full) { /* It came with format 6, and leaves the digests of older tables as they were. */
        hash = digest_number(hash, 1);
    }
    for (unsigned i = 0; i < node->n_tracked; i++) { /* of the second format: there are none in the first */
        hash = digest_number(digest_text(hash, node->tracked[i].name), node->tracked[i].up);
    }
    for (unsigned i = 0; i < node->n_neighbors; i++) { /* likewise of the third */
        const struct neighbor *neighbor = &node->neighbors[i];

        hash = digest_number(digest_addr(hash, &neighbor->at.addr), (uint64_t)neighbor->at.port << 32 | neighbor->as);
        hash = digest_text(digest_number(digest_text(hash, neighbor->dev), neighbor->up), neighbor->why);
        if (neighbor->details.families != 0) { /* since format 6 */
            hash = digest_number(digest_addr(hash, &neighbor->details.source), (uint64_t)neighbor->details.since_ms);
            hash = digest_number(digest_number(hash, neighbor->details.router_as), neighbor->details.n_routes);
        }
    }
    for (unsigned i = 0; i < node->kernel_errors.n; i++) { /* since format 6 */
        const struct kernel_error *error = &node->kernel_errors.items[i];

        hash = digest_text(digest_number(digest_addr(hash, &error->vip), error->is_about_address), error->text);
    }
    if (node_faults_include_packet_fence(&node->faults) || node_faults_include_services(&node->faults)) { /* since format 6 */
        hash = digest_text(digest_text(hash, node->faults.fence), node->faults.services);
    }
    if (node_has_credential(node)) { /* of the second */
        hash = digest_bytes(hash, node->credential, sizeof node->credential);
    }
    if (node->drained_ms != 0) { /* of the third */
        hash = digest_text(digest_number(hash, (uint64_t)node->drained_ms), node->drained_by);
    }
    if (node->drained_by_sudo_user[0] != '\0') { /* since format 8 */
        hash = digest_text(hash, node->drained_by_sudo_user);
    }
    return hash;
}

static uint64_t digest_hooks(uint64_t hash, const struct hook hooks[HOOK_POINTS_N])
{
    FOR_FIRST(hook, hooks, HOOK_POINTS_N) {
        hash = digest_number(digest_text(hash, hook->program), hook->timeout_ms);
    }
    return hash;
}

static uint64_t digest_vip(uint64_t hash, const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];

    hash = digest_number(hash, (uint64_t)vip->deleted | (uint64_t)vip->settings.enabled << 1);
    hash = digest_text(hash, vip->name);
    hash = digest_number(digest_addr(hash, &vip->address.addr), vip->address.len);
    hash = digest_text(hash, vip->settings.dev);
    hash = digest_number(hash, vip->settings.nodes);
    hash = digest_number(hash, (uint64_t)vip->group);
    hash = digest_number(hash, vip->settings.checks);
    hash = digest_prefers(hash, vip->settings.prefers, vip->settings.n_prefers);
    hash = digest_number(hash, vip->settings.n_apart);
    for (int i = 0; i < vip->settings.n_apart; i++) {
        hash = digest_number(hash, vip->settings.apart[i]);
    }
    hash = digest_number(hash, (uint64_t)vip->settings.pinned);
    hash = digest_number(hash, (uint64_t)vip->owner);
    hash = digest_number(hash, (uint64_t)vip->prev);
    hash = digest_number(hash, vip->moved);
    hash = digest_number(hash, (uint64_t)vip->moved_ms);
    hash = digest_number(hash, vip->reason);
    hash = digest_number(hash, (uint64_t)vip->settings.no_probe | (uint64_t)vip->settings.yield << 1 | (uint64_t)vip->fresh << 2 |
                            (uint64_t)vip->settings.no_reset << 3 | (uint64_t)vip->settings.stateless << 4);
    hash = digest_hooks(hash, table_vip_hooks(table, slot));
    hash = digest_number(hash, vip->settings.failback);
    hash = digest_number(digest_bytes(hash, vip->obstacles.conflict.mac, MAC_SIZE), single_obstacle_get_kind(&vip->obstacles));
    hash = digest_number(digest_number(hash, single_obstacle_get_error(&vip->obstacles)), vip->refused);
    hash = digest_number(hash, (uint64_t)vip_get_obstacle_time_ms(vip));
    if (table->format >= OBSTACLES_FORMAT) {
        hash = digest_bytes(hash, &vip->cause, sizeof vip->cause);
        hash = digest_number(digest_number(hash, vip->obstacles.conflict.kind), vip->obstacles.refusal.kind);
        hash = digest_bytes(digest_number(hash, vip->obstacles.provider), vip->refused_for, sizeof vip->refused_for);
    }
    if (table->format < 2) {
        return hash;
    }
    hash = digest_number(digest_number(digest_number(hash, vip->unreached), vip->silence), vip->home);
    if ((vip->stale_long_paths | vip->stale_shorter_paths) != 0) { /* since format 6 */
        hash = digest_number(digest_number(hash, vip->stale_long_paths), vip->stale_shorter_paths);
    }
    hash = vip->held_ms != 0 ? digest_number(hash, (uint64_t)vip->held_ms) : hash; /* of the third format */
    hash = digest_kind_change(hash, &vip->kind_change);
    hash = vip->fallback_node != 0 ? digest_number(hash, vip->fallback_node) : hash;
    hash = vip->unserved_since_ms != 0 ? digest_number(hash, (uint64_t)vip->unserved_since_ms) : hash;
    hash = vip_is_paused(vip) ? digest_number(hash, vip->pause_end_ms) : hash;
    hash = vip->provider_node != 0 ? digest_number(hash, vip->provider_node) : hash;
    if (vip->dry_run_node != 0) {
        hash = digest_number(digest_number(hash, vip->dry_run_node), vip->has_dry_run_passed);
    }
    FOR_FIRST(vip_attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if (vip_attribute->since > 1 && vip_attribute->since <= table->format) {
            const char *string = attribute_is_vip_string(vip_attribute) ? table_get_vip_string(table, vip, vip_attribute->bit)
                                                                       : attribute_get_string(vip_attribute, &vip->settings);

            if (vip_attribute->bit == VIP_SET_MANAGED_BY && string[0] == '\0') {
                continue;
            }
            hash = string != NULL ? digest_text(hash, string) : digest_number(hash, attribute_get_number(vip_attribute, &vip->settings));
        }
    }
    return hash;
}

/* An attribute of format 6 or later counts only if it is set, so that the tables of older formats keep their digests. */
static uint64_t digest_attribute(uint64_t hash, const struct attribute *attribute, const void *object)
{
    const char *string = attribute_get_string(attribute, object);
    uint64_t number = attribute_get_number(attribute, object);

    if (string != NULL) {
        return string[0] != '\0' ? digest_text(hash, string) : hash;
    }
    if (attribute->since >= 6) {
        return number != 0 ? digest_number(digest_text(hash, attribute->name), number) : hash;
    }
    return digest_number(hash, number);
}

static uint64_t digest_check(uint64_t hash, const struct check *check)
{
    const struct check_spec *spec = &check->spec;

    hash = digest_text(digest_text(digest_number(hash, spec->kind), spec->name), spec->target);
    for (int i = NODE_CHECK_KINDS_N; i < CHECK_ATTRIBUTES_N; i++) {
        hash = digest_attribute(hash, &CHECK_ATTRIBUTES[i], spec);
    }
    hash = check->alarm != ALARM_OFF ? digest_number(hash, check->alarm) : hash;
    if ((check->seen_passing | check->bar.contenders | check->bar.barred) != 0) {
        hash = digest_number(digest_number(digest_number(hash, check->seen_passing), check->bar.contenders), check->bar.barred);
    }
    if ((check->bar.primary | check->bar.known_replicas | check->replicas | check->unknown) != 0) {
        hash = digest_number(digest_number(digest_number(hash, check->bar.primary), check->bar.retired), check->bar.known_replicas);
        hash = digest_number(digest_number(hash, check->replicas), check->unknown);
    }
    hash = check->is_unproven ? digest_number(hash, 1) : hash;
    hash = check->recovered != 0 ? digest_number(hash, check->recovered) : hash; /* since format 11 */
    return digest_number(digest_number(digest_number(hash, check->changed), check->passing), check->failing);
}

static uint64_t digest_history(uint64_t hash, const struct table *table, uint64_t at)
{
    const struct history *entry = &table->history[at];

    hash = digest_number(digest_number(hash, entry->index), (uint64_t)entry->at_ms);
    hash = digest_number(digest_number(hash, entry->kind), entry->reason);
    hash = digest_number(digest_number(hash, (uint64_t)entry->from), (uint64_t)entry->to);
    hash = digest_number(digest_bytes(hash, entry->mac, sizeof entry->mac), entry->took_ms);
    hash = digest_number(hash, (uint64_t)entry->set | (uint64_t)entry->enabled << 32);
    hash = digest_number(digest_number(digest_number(hash, entry->number), entry->n_names), entry->names_at);
    hash = entry->missed != 0 ? digest_number(hash, (uint64_t)entry->missed << 1 | entry->no_majority) : hash;
    if (entry->includes_takeover) { /* since format 9 */
        hash = digest_number(hash, entry->includes_takeover);
    }
    if (entry->is_ordinary || entry->gap_ms != 0) { /* since format 11 */
        hash = digest_number(hash, (uint64_t)entry->gap_ms << 1 | entry->is_ordinary);
    }
    if (entry->lacks_report) { /* since format 9 */
        hash = digest_number(hash, 2);
    }
    if (entry->cause.kind != CONDITION_NONE) { /* since format 7 */
        hash = digest_bytes(hash, &entry->cause, sizeof entry->cause);
    }
    if (entry->sudo_user[0] != '\0') { /* since format 8 */
        hash = digest_text(hash, entry->sudo_user);
    }
    return digest_text(digest_text(digest_text(hash, entry->subject), entry->who), table_history_was(table, at));
}

static uint64_t digest_maintenance(uint64_t hash, const struct maintenance *m)
{
    hash = digest_number(digest_number(digest_number(hash, m->state), m->run), m->changed);
    hash = digest_text(digest_number(digest_number(hash, (uint64_t)m->begun_ms), (uint64_t)m->ended_ms), m->who);
    if (m->sudo_user[0] != '\0') { /* since format 8 */
        hash = digest_text(hash, m->sudo_user);
    }
    hash = digest_number(digest_number(hash, m->runner), m->beat);
    hash = digest_number(hash, (uint64_t)m->lost | (uint64_t)m->held << 1 | (uint64_t)m->restart << 2 |
                            (uint64_t)m->force << 3);
    hash = digest_number(digest_number(digest_number(hash, m->settle_ms), m->drain_ms), m->return_ms);
    hash = digest_bytes(digest_number(hash, m->words_size), m->words, m->words_size);
    hash = digest_number(digest_number(hash, (uint64_t)m->at), m->n_steps);
    FOR_FIRST(step, m->steps, m->n_steps) {
        hash = digest_text(digest_number(digest_number(hash, (uint64_t)step->node), step->id), step->name);
        hash = digest_number(digest_number(hash, step->state), (uint64_t)step->was_drained | (uint64_t)step->begun << 1 |
                                                   (uint64_t)step->ended << 2);
        for (int k = 0; k < STEP_STATES_N; k++) {
            hash = digest_number(hash, (uint64_t)step->at_ms[k]);
        }
    }
    hash = digest_links(digest_number(hash, m->before.passing), m->before.links, m->before.n_links);
    if (m->before.had_faults[0] || m->before.had_faults[1]) { /* since format 6 */
        hash = digest_number(digest_number(hash, m->before.had_faults[0]), m->before.had_faults[1]);
    }
    if (m->reboot || m->before.unknown != 0) { /* since format 7 */
        hash = digest_number(digest_number(digest_number(hash, m->reboot), m->node_boot_id), m->before.unknown);
    }
    hash = digest_number(digest_number(hash, m->node_run), (uint64_t)m->status);
    return digest_text(digest_text(hash, m->why), m->tail);
}

static uint64_t digest_service(uint64_t hash, const struct service *service)
{
    hash = digest_number(digest_text(hash, service->name), service->protocol);
    FOR_FIRST(service_attribute, SERVICE_ATTRIBUTES, SERVICE_ATTRIBUTES_N) {
        hash = service_attribute->size > 0 ? digest_attribute(hash, service_attribute, service) : hash;
    }
    static const unsigned STORED_KINDS[] = {[CHECK_PORT] = 0, [CHECK_TCP] = 1, [CHECK_HTTP] = 2, [CHECK_EXEC] = 3, [CHECK_HTTPS] = 4, [CHECK_DNS] = 5};
    hash = digest_text(digest_number(hash, STORED_KINDS[service->check.kind]), service->check.target);
    FOR_FIRST(vip, service->vips, service->n_vips) {
        hash = digest_number(hash, *vip);
    }
    FOR_FIRST(port, service->ports, service->n_ports) {
        hash = digest_number(digest_number(hash, port->first), port->last);
    }
    for (int i = 0; i < service->n_allow; i++) {
        hash = digest_number(digest_addr(hash, &service->allow[i].addr), service->allow[i].len);
    }
    FOR_FIRST(backend, service->backends, service_count_backends_including_removed(service)) {
        hash = digest_number(digest_addr(hash, &backend->at.addr), backend->at.port);
        hash = digest_number(hash, (uint64_t)backend->weight | (uint64_t)backend->draining << 16 | (uint64_t)backend->place << 24 |
                                       (uint64_t)backend->backup << 32 | (uint64_t)backend->has_failed << 33 |
                                       (uint64_t)backend->is_resting << 34 | (uint64_t)backend->is_awaited << 35 |
                                       (uint64_t)backend->owns_role << 36 | (uint64_t)backend->is_barred << 37 |
                                       (uint64_t)backend->is_retired << 38 | (uint64_t)backend->is_known_replica << 39);
        hash = digest_number(hash, backend->added);
        hash = digest_number(hash, (uint64_t)backend->node << 32 | backend->deadline_ms);
        hash = digest_number(hash, backend->deadline_index);
    }
    hash = service->alarm != ALARM_OFF ? digest_number(hash, service->alarm) : hash;
    return digest_number(digest_number(digest_number(hash, service->seed), service->created), service->changed);
}

/* Nothing as long as there never was one: then versions that know none find the same. */
static uint64_t digest_services(uint64_t hash, const struct table *table)
{
    for (int i = 0; i < table->services_end; i++) {
        hash = table->services[i].name[0] != '\0' ? digest_service(digest_number(hash, (uint64_t)i), &table->services[i]) : hash;
    }
    return table->services_index != 0 ? digest_number(hash, table->services_index) : hash;
}

static uint64_t digest_timing(uint64_t hash, const struct timing *timing)
{
    hash = digest_number(digest_number(digest_number(hash, timing->interval_ms), timing->suspect_ms), timing->promise_ms);
    return digest_number(digest_number(hash, timing->margin_ms), timing->election_ms);
}

static uint64_t digest_alerts(uint64_t hash, const struct alerts *alerts)
{
    FOR_FIRST(alert, alerts->items, alerts->n) {
        hash = digest_text(digest_text(digest_number(hash, alert->key), alert->name), alert->cause);
        hash = digest_number(digest_number(hash, alert->severity), alert->subject_kind);
        hash = digest_text(digest_text(digest_text(hash, alert->subject), alert->node), alert->backend);
        hash = digest_number(digest_text(hash, alert->summary), alert->observer_id);
        hash = digest_number(digest_number(hash, (uint64_t)alert->since_ms), (uint64_t)alert->ended_ms);
        hash = digest_number(digest_number(hash, alert->receivers), alert->resolving);
        if (alert->missed != 0 || alert->resending != 0) { /* since format 11 */
            hash = digest_number(digest_number(hash, alert->missed), alert->resending);
        }
        FOR_ALL(number, alert->announced) {
            hash = digest_number(hash, *number);
        }
    }
    return hash;
}

static uint64_t digest_readiness(uint64_t hash, const struct table *table)
{
    FOR_FIRST(port, table->learnt_ports.items, table->learnt_ports.n) {
        hash = digest_number(digest_number(digest_number(hash, port->vip), port->number), port->is_udp);
        hash = digest_number(digest_number(digest_number(hash, port->facts), port->impact), port->fails_since_arrival);
        FOR_ALL(set, port->sign_bits) {
            hash = digest_number(hash, *set);
        }
    }
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->origin_node != 0 || vip->is_pin_forced || vip->is_move_forced) {
            hash = digest_number(digest_number(hash, (uint64_t)slot), vip->origin_node);
            hash = digest_number(digest_number(hash, vip->is_pin_forced), vip->is_move_forced);
        }
    }
    FOR_EACH_NODE(slot, node, table) {
        if (node->is_drain_forced) {
            hash = digest_number(hash, (uint64_t)slot);
        }
    }
    return hash;
}

static uint64_t digest_receivers(uint64_t hash, const struct table *table)
{
    hash = digest_alerts(hash, &table->alerts);
    hash = digest_readiness(hash, table);
    for (int i = 0; i < RECEIVERS_MAX; i++) {
        const struct receiver *receiver = &table->receivers[i];

        if (receiver->name[0] == '\0') {
            continue;
        }
        hash = digest_text(digest_text(digest_number(digest_number(hash, (uint64_t)i), receiver->way), receiver->name), receiver->target);
        hash = digest_text(digest_text(digest_text(digest_number(hash, receiver->severity), receiver->vips), receiver->groups), receiver->nodes);
        hash = digest_number(digest_number(digest_number(digest_number(hash, receiver->created), receiver->changed), receiver->told), receiver->end);
        hash = digest_number(digest_number(digest_number(digest_number(hash, receiver->sender), (uint64_t)receiver->begun_ms), receiver->sent), receiver->lost);
        hash = digest_text(digest_number(digest_number(digest_number(hash, receiver->unheld), (uint64_t)receiver->sent_ms), (uint64_t)receiver->lost_ms), receiver->why);
    }
    return hash;
}

static uint64_t digest_head(uint64_t hash, const struct table *table)
{
    hash = digest_number(digest_text(hash, table->cluster), table->cluster_id);
    hash = digest_number(hash, table->applied);
    hash = digest_timing(hash, &table->timing);
    hash = digest_number(hash, table->settings.announce_count);
    hash = digest_number(hash, table->settings.announce_interval_ms);
    hash = digest_number(hash, table->settings.announce_refresh_ms);
    hash = digest_number(hash, table->settings.announce_rate);
    hash = digest_number(digest_number(hash, table->settings.failback_ms), table->settings.hold_after);
    hash = digest_number(hash, table->settings.hold_window_ms);
    hash = digest_number(digest_number(hash, table->settings.hold_first_ms), table->settings.hold_max_ms);
    hash = digest_number(digest_number(digest_number(hash, table->voters), table->voters_index), table->voters_told);
    hash = digest_number(digest_number(hash, table->voting.count), table->voting.replace_ms);
    hash = digest_number(digest_number(hash, table->next_id), (uint64_t)table->next_slot);
    hash = digest_number(hash, table->n_former);
    for (int i = 0; i < FORMER_MAX; i++) {
        hash = digest_number(hash, table->former[i]);
    }
#if VIPD_PRETEND_FORMAT
    hash = digest_text(hash, table->mark);
#endif
    hash = digest_number(hash, table->format);
    if (table->format >= 2) { /* nodes of the first format must come to the same */
        hash = digest_number(digest_number(hash, table->settings.rebalance), table->rebalance);
        hash = digest_number(digest_number(hash, table->timing_change.index), table->timing_change.open);
        hash = table->timing_change.open ? digest_timing(hash, &table->timing_change.lenient) : hash;
        hash = table->timing_change.ceiling_ms != 0 ? digest_number(hash, table->timing_change.ceiling_ms) : hash;
        hash = table->timing_change.is_for_restart ? digest_number(hash, 1) : hash;
        hash = digest_number(digest_number(hash, table->settings.range.fastest_ms), table->settings.range.slowest_ms);
        hash = digest_number(digest_number(hash, table->tuned.delay.ms), table->tuned.delay.cause);
        hash = digest_number(digest_number(hash, (uint64_t)table->tuned.delay.node), table->tuned.calm_ms);
    }
    hash = table->format >= 3 ? digest_number(digest_number(digest_number(hash, table->settings.bgp_as), table->settings.bgp_hold_ms), table->settings.bgp_bfd) : hash;
    if (table->long_lease.index != 0) {
        hash = digest_number(digest_number(hash, table->long_lease.phase), table->long_lease.index);
        hash = digest_number(digest_number(hash, table->long_lease.granted_index), table->long_lease.lease_ms);
    }
    hash = digest_kind_changes(hash, &table->kinds);
    if (table->epoch.number != 0) {
        hash = digest_number(digest_number(digest_number(hash, table->epoch.number), table->epoch.index), table->epoch.awaited);
    }
    if (table->epoch.begun_ms != 0) {
        hash = digest_number(hash, (uint64_t)table->epoch.begun_ms);
    }
    if (table->pair.number != 0 || table->takeover.number != 0 || table->settings.arbiter[0] != '\0') {
        hash = digest_text(digest_text(digest_number(hash, table->pair.number), table->pair.arbiter), table->settings.arbiter);
        hash = digest_number(digest_number(hash, table->pair.promise_ms), table->takeover.index);
        hash = digest_number(digest_number(hash, table->takeover.number), table->takeover.node);
        hash = digest_number(digest_number(hash, table->takeover.is_in_history), table->takeover.had_split_brain);
    }
    if (table->managed_index != 0) { /* since format 8 */
        hash = digest_number(hash, table->managed_index);
    }
    if (table->pause_clock.now_ms != 0 || table->pause_clock.origin_ms != 0) { /* since format 11 */
        hash = digest_number(digest_number(hash, table->pause_clock.now_ms), (uint64_t)table->pause_clock.origin_ms);
    }
    if (table->last_apply.revision != 0) { /* since format 10 */
        const struct last_apply *last = &table->last_apply;
        hash = digest_text(digest_number(digest_number(digest_number(hash, last->revision), last->previous), last->state), last->why);
        hash = digest_bytes(digest_bytes(hash, last->watched.vips, sizeof last->watched.vips), last->watched.services, sizeof last->watched.services);
    }
    if (table->revised_ms != 0) { /* since format 8 */
        hash = digest_number(hash, (uint64_t)table->revised_ms);
    }
    return digest_number(digest_number(hash, table->changed), table->revision);
}

static uint64_t digest_sessions(uint64_t hash, const struct sessions *sessions)
{
    hash = digest_number(digest_number(digest_number(hash, sessions->forgotten), sessions->n), sessions->answered);
    for (uint16_t slot = sessions->oldest; slot != 0; slot = sessions->list[slot - 1].newer) {
        const struct session *session = &sessions->list[slot - 1];

        hash = digest_number(digest_number(digest_number(hash, session->request), session->index), session->at);
        hash = digest_number(digest_number(digest_number(hash, session->code), session->answer_at), session->answer_size);
    }
    return digest_bytes(hash, sessions->answers, MIN(sessions->answered, SESSIONS_ANSWERS_BYTES));
}

static inline uint64_t table_digest(const struct table *table)
{
    uint64_t hash = digest_head(FNV64_OFFSET_BASIS, table);

    for (int i = 0; i < NODES_MAX; i++) {
        if (table->nodes[i].used) {
            hash = digest_node(digest_number(hash, (uint64_t)i), &table->nodes[i]);
        } else if (table->nodes[i].name[0] != '\0') {
            hash = digest_text(digest_number(hash, (uint64_t)i), table->nodes[i].name);
        }
    }
    FOR_USED_VIPS(i, vip, table) {
        hash = digest_vip(digest_number(hash, (uint64_t)i), table, i);
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        const struct group *group = &table->groups[i];

        if (group->name[0] != '\0') {
            hash = digest_prefers(digest_text(digest_number(hash, (uint64_t)i), group->name), group->prefers, group->n_prefers);
            hash = digest_hooks(digest_number(digest_number(hash, group->checks), group->failback), group->hooks);
        }
    }
    for (int i = 0; i < CHECKS_MAX; i++) {
        if (table->checks[i].spec.name[0] != '\0') {
            hash = digest_check(digest_number(hash, (uint64_t)i), &table->checks[i]);
        }
    }
    hash = digest_number(hash, table->checks_index);
    hash = digest_number(digest_number(hash, table->n_history), table->n_events);
    hash = digest_bytes(digest_number(hash, table->n_history_names), table->history_names,
                     table->n_history_names < HISTORY_NAMES_BYTES ? table->n_history_names : HISTORY_NAMES_BYTES);
    for (uint64_t i = 0; i < table->n_history && i < HISTORY_MAX; i++) {
        hash = digest_history(hash, table, i);
    }
    hash = digest_number(hash, table->n_dedup);
    for (uint64_t i = 0; i < table->n_dedup && i < DEDUP_MAX; i++) {
        hash = digest_number(digest_number(digest_number(hash, table->dedup[i].request), table->dedup[i].code), table->dedup[i].index);
    }
    hash = digest_number(hash, table->n_kept);
    for (uint64_t i = 0; i < table->n_kept && i < KEPT_MAX; i++) {
        hash = digest_number(digest_number(hash, table->kept[i].revision), (uint64_t)table->kept[i].until_ms);
        hash = digest_bytes(digest_number(hash, table->kept[i].size), table->kept[i].text, table->kept[i].size);
    }
    hash = digest_receivers(digest_services(hash, table), table);
    return digest_sessions(digest_maintenance(hash, &table->maintenance), &table->sessions);
}

#endif
