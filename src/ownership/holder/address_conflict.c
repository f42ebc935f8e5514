/*
 * Detects hosts outside the cluster that have the address of one of this node's VIPs (rule N6).
 *
 * A VIP that no node held is probed first (RFC 5227, 2.1.1; DAD for IPv6), and is not taken while a host
 * replies. If a host claims an address that this node holds, the packet fence closes until a majority acks
 * again. The VIP's policy then decides whether the address is defended or released. The conflict ends when
 * the host has been silent for SILENCE_NS, and does not reply to a probe either.
 *
 * A claim by a member, or within one lease of the VIP's move, is a late packet. It only closes the fence.
 */

#include <string.h>

#include "ownership/holder/holder_private.h"
#include "table/vmac.h"

#define PROBE_REPEAT_NS (5000 * MS)
#define PROBE_RETRY_NS (200 * MS) /* after a probe that could not be sent */
#define PROBE_INTERVAL_MIN_MS 20
#define PROBE_INTERVAL_MAX_MS 70
#define SILENCE_NS (30000 * MS)
#define DEFEND_INTERVAL_NS (10000 * MS) /* RFC 5227, 1.1 */
#define LATE_CLAIM_LOG_INTERVAL_NS (1000 * MS)

/* VRRP and CARP routers send once a second, so probes at this interval find one with the same virtual MAC. */
#define VMAC_PROBE_INTERVAL_MS 1100

/* A node records at most so many defended VIPs, so that forged packets cannot flood the history. */
#define DEFENDED_MAX 64

static struct conflict_watch *get_watch(struct core *core, unsigned vip)
{
    return &core->agent.tenures[vip].conflict;
}

static uint32_t get_probe_interval_ms(const struct timing *timing, const struct vip *vip)
{
    if (vip->settings.vmac != 0) {
        return VMAC_PROBE_INTERVAL_MS;
    }
    uint32_t interval_ms = MAX(timing->interval_ms, PROBE_INTERVAL_MIN_MS);
    return MIN(interval_ms, PROBE_INTERVAL_MAX_MS);
}

uint32_t core_probe_ms(const struct timing *timing, const struct vip *vip)
{
    return PROBES_N * get_probe_interval_ms(timing, vip);
}

bool core_probing(const struct core *core, int vip)
{
    return vip >= 0 && core->agent.tenures[vip].conflict.is_probing && tenure_is_current(core, (unsigned)vip);
}

bool address_conflict_blocks_vip(const struct core *core, unsigned vip)
{
    return conflict_withholds_address(core->agent.tenures[vip].conflict.found.kind) &&
           tenure_is_current(core, vip);
}

static void set_kind(struct core *core, unsigned vip, enum conflict_kind kind)
{
    struct conflict *found = &get_watch(core, vip)->found;

    if (found->kind == kind) {
        return;
    }
    core->agent.n_defended += kind == CONFLICT_DEFENDED;
    core->agent.n_defended -= found->kind == CONFLICT_DEFENDED;
    found->kind = kind;
    tenure_mark_changed(core, vip);
}

static void log_host(const struct core *core, enum log_id id, unsigned vip, const uint8_t mac[MAC_SIZE],
                     struct actions *actions)
{
    uint64_t number = 0;

    for (int i = 0; i < MAC_SIZE; i++) {
        number = number << 8 | mac[i];
    }
    core_log(actions, id, core->slot, (int)vip, number);
}

void address_conflict_reset(struct core *core, unsigned vip, const struct obstacles *known, time_ns now)
{
    set_kind(core, vip, known->conflict.kind);
    *get_watch(core, vip) = (struct conflict_watch){.found = known->conflict, .seen_at = now};
}

void address_conflict_waive_probe(struct core *core, unsigned vip)
{
    struct conflict_watch *watch = get_watch(core, vip);

    watch->is_free = watch->found.kind == CONFLICT_NONE;
}

void address_conflict_handle_table_change(struct core *core, unsigned vip)
{
    const struct vip *row = &core->table->vips[vip];
    struct conflict_watch *watch = get_watch(core, vip);
    enum conflict_kind kind = watch->found.kind;

    if ((kind == CONFLICT_TAKEN && vip_skips_probe(row)) ||
        (kind == CONFLICT_YIELDED && !row->settings.yield)) {
        set_kind(core, vip, CONFLICT_NONE); /* The user wants the VIP to be taken nevertheless. */
        watch->is_probing = false;
        watch->is_free = true;
    } else if (kind == CONFLICT_DEFENDED && row->settings.yield && !watch->is_probing) {
        watch->probe_at = 0; /* The VIP is released if the host is still there. */
        core->agent.watch_at = 0;
    }
}

static bool is_mac_of_member(const struct core *core, const uint8_t mac[MAC_SIZE])
{
    FOR_EACH_NODE(slot, node, core->table) {
        FOR_FIRST(link, node->links, node->n_links) {
            if (memcmp(link->mac, mac, MAC_SIZE) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void begin_conflict(struct core *core, unsigned vip, enum conflict_kind kind, enum log_id id,
                           const struct event *event, struct actions *actions)
{
    struct conflict *found = &get_watch(core, vip)->found;

    memcpy(found->mac, event->foreign.mac, MAC_SIZE);
    found->answers_all = kind == CONFLICT_TAKEN && event->foreign.has_all;
    set_kind(core, vip, kind);
    log_host(core, id, vip, found->mac, actions);
}

/* Records the claim of a host outside the cluster. Returns whether the VIP has a conflict afterwards. */
static bool record_claim(struct core *core, unsigned vip, const struct event *event, struct actions *actions)
{
    struct conflict_watch *watch = get_watch(core, vip);
    bool yields = core->table->vips[vip].settings.yield;
    bool was_probing = watch->is_probing;
    bool is_undecided =
        watch->found.kind == CONFLICT_NONE || (yields && watch->found.kind == CONFLICT_DEFENDED);
    bool may_be_late = event->now - core->agent.tenures[vip].since < core_lease(core);

    watch->seen_at = event->now;
    if (was_probing) {
        watch->is_probing = false;
        watch->probe_at = event->now + PROBE_REPEAT_NS;
        core->due.vips = true;
    }
    if (watch->found.kind == CONFLICT_NONE && was_probing) {
        begin_conflict(core, vip, CONFLICT_TAKEN, LOG_TAKEN, event, actions);
    } else if (is_undecided && bit_get(core->agent.present, vip) && !may_be_late) {
        if (yields) {
            begin_conflict(core, vip, CONFLICT_YIELDED, LOG_YIELDED, event, actions);
        } else if (core->agent.n_defended < DEFENDED_MAX) {
            begin_conflict(core, vip, CONFLICT_DEFENDED, LOG_DEFENDED, event, actions);
        }
    }
    if (watch->found.kind == CONFLICT_DEFENDED) {
        watch->probe_at = event->now + SILENCE_NS;
    }
    return watch->found.kind != CONFLICT_NONE;
}

/* Rule N6: the acks of a heartbeat that is sent in this very step count, but not those of an earlier one. */
static void close_fence_until_acked(struct core *core, time_ns now)
{
    bool may_send_now = core->beat.last_at < now && RULE(N6_SOON);

    lease_require_ack_after(core, may_send_now ? now - 1 : now);
    core->due.heartbeat = true;
    core->due.vips = true;
}

void address_conflict_handle_claim(struct core *core, const struct event *event, struct actions *actions)
{
    int slot = table_vip_by_addr(core->table, &event->foreign.addr);
    if (slot == SLOT_NONE) {
        return;
    }
    unsigned vip = (unsigned)slot;
    bool is_present = bit_get(core->agent.present, vip);
    if (event->foreign.probes && (is_present || !core_probing(core, slot))) {
        return; /* A probe counts only if both hosts are about to take the address (RFC 5227, 2.1.1). */
    }
    bool is_known = is_mac_of_member(core, event->foreign.mac);
    /* The provider alone decides who has an attached VIP. */
    if (!is_known && tenure_is_current(core, vip) && !vip_is_attached(&core->table->vips[vip])) {
        is_known = record_claim(core, vip, event, actions);
    }
    if (event->foreign.of_mac || !is_present) {
        return; /* Only one of the two hosts has the IP address. */
    }
    bit_put(core->agent.claimed, vip, true);
    core->agent.defend_at = 0;
    if (is_mac_of_member(core, event->foreign.mac) ||
        vmac_belongs_to_vip(&core->table->vips[vip], event->foreign.mac)) {
        lease_record_claim_by_member(core);
    }
    if (core->lease.foreign != 0) {
        return;
    }
    close_fence_until_acked(core, event->now);
    if (!is_known && event->now >= core->agent.told_at) {
        core->agent.told_at = event->now + LATE_CLAIM_LOG_INTERVAL_NS;
        log_host(core, LOG_FOREIGN, vip, event->foreign.mac, actions);
    }
}

void address_conflict_defend(struct core *core, time_ns now, struct actions *actions)
{
    time_ns next = NEVER;

    if (now < core->agent.defend_at) {
        core_deadline(actions, core->agent.defend_at);
        return;
    }
    FOR_VIP_BITS(vip, core, core->agent.claimed[w]) {
        struct conflict_watch *watch = get_watch(core, vip);
        bool is_held = tenure_is_current(core, vip) && bit_get(core->agent.present, vip);

        if (is_held && now < watch->defend_at) {
            next = MIN(next, watch->defend_at);
            continue;
        }
        bit_put(core->agent.claimed, vip, false);
        if (is_held) {
            watch->defend_at = now + DEFEND_INTERVAL_NS;
            core_act(actions, ACT_DEFEND, 0)->vip = (uint16_t)vip;
        }
    }
    core->due.defence = next != NEVER;
    core->agent.defend_at = core->due.defence ? next : 0;
    core_deadline(actions, next);
}

static void start_probe(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    const struct vip *row = &core->table->vips[vip];
    struct conflict_watch *watch = get_watch(core, vip);
    struct action *action = core_act(actions, ACT_PROBE, 0);

    action->probe.vip = (uint16_t)vip;
    action->probe.moved = row->moved;
    action->probe.interval_ms = get_probe_interval_ms(&core->table->timing, row);
    watch->is_probing = true;
    watch->probe_at = now + core_probe_ms(&core->table->timing, row) * MS + TENURE_RESULT_TIMEOUT_NS;
    tenure_set_watched(core, vip, true);
}

void address_conflict_handle_probe_end(struct core *core, const struct event *event, struct actions *actions)
{
    unsigned vip = event->probe.vip;
    struct conflict_watch *watch = get_watch(core, vip);

    if (!core_probing(core, (int)vip) || core->agent.tenures[vip].moved != event->probe.moved) {
        return; /* A host has replied, or the probe is about an earlier move. */
    }
    watch->is_probing = false;
    core->due.vips = true;
    if (event->probe.failed) {
        watch->probe_at = event->now + PROBE_RETRY_NS;
        return;
    }
    if (watch->found.kind == CONFLICT_TAKEN && core->table->vips[vip].first_probe != FIRST_PROBE_UNGUARDED) {
        /* The other host may only be pausing (table/first_probe.h). */
        watch->probe_at = event->now + PROBE_REPEAT_NS;
        return;
    }
    watch->is_free = true;
    watch->probe_at = 0;
    if (watch->found.kind != CONFLICT_NONE) {
        log_host(core, LOG_CONFLICT_END, vip, watch->found.mac, actions);
        set_kind(core, vip, CONFLICT_NONE);
    }
}

/* Returns when the running probe counts as lost, or else when the next one may start. */
static time_ns get_due_time(const struct conflict_watch *watch)
{
    if (watch->found.kind == CONFLICT_YIELDED && !watch->is_probing) {
        return MAX(watch->seen_at + SILENCE_NS, watch->probe_at);
    }
    return watch->probe_at;
}

bool address_conflict_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                                  struct actions *actions)
{
    const struct vip *row = &core->table->vips[vip];
    const struct conflict_watch *watch = get_watch(core, vip);
    bool needs_first_probe = row->fresh && !vip_skips_probe(row) && !watch->is_free && RULE(N6_PROBE);

    if (!conflict_withholds_address(watch->found.kind) && !needs_first_probe) {
        return true;
    }
    if (!watch->is_probing && now >= get_due_time(watch)) {
        (*n_actions)++;
        start_probe(core, vip, now, actions);
    }
    return false;
}

bool address_conflict_step(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct conflict_watch *watch = get_watch(core, vip);

    if (now >= watch->probe_at) {
        watch->is_probing = false;
        if (watch->found.kind == CONFLICT_NONE) {
            core->due.vips |= watch->probe_at != 0;
            watch->probe_at = 0;
            return false;
        }
        /* Silence does not prove that the other host is gone. A probe needs an open packet fence. */
        if (watch->found.kind == CONFLICT_DEFENDED && bit_get(core->agent.present, vip) &&
            agent_is_fence_open(core, now)) {
            start_probe(core, vip, now, actions);
        }
    }
    time_ns due = get_due_time(watch);
    core->due.vips |= due <= now;
    tenure_set_deadline(due, now, actions);
    return true;
}
