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

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/rival_sample.h"
#include "ownership/holder/roll_call.h"

#define PROBE_RETRY_NS (200 * MS) /* after a probe that could not be sent */
#define SILENCE_NS (30000 * MS)
#define LATE_CLAIM_LOG_INTERVAL_NS (1000 * MS)

/* VRRP and CARP routers send once a second, so probes at this interval find one with the same virtual MAC. */
#define VMAC_PROBE_INTERVAL_MS 1100

/* A node records at most so many defended VIPs, so that forged packets cannot flood the history. */
#define DEFENDED_MAX 64

static uint32_t get_probe_interval_ms(const struct timing *timing, const struct vip *vip)
{
    return vip->settings.vmac != 0 ? VMAC_PROBE_INTERVAL_MS : conflict_watch_get_interval_ms(timing);
}

uint32_t core_probe_ms(const struct timing *timing, const struct vip *vip)
{
    return PROBES_N * get_probe_interval_ms(timing, vip);
}

bool address_conflict_blocks_vip(const struct core *core, unsigned vip)
{
    return conflict_withholds_address(core->agent.tenures[vip].conflict.found.kind) &&
           tenure_is_current(core, vip);
}

void address_conflict_reset(struct core *core, unsigned vip, const struct obstacles *known, time_ns now)
{
    conflict_watch_set_kind(core, vip, known->conflict.kind);
    *conflict_watch_get(core, vip) =
        (struct conflict_watch){.found = known->conflict, .seen_at = now, .repeats_since = now};
    link_probes_schedule(core, vip, 0);
    link_probes_forget_silence(core, vip);
}

void address_conflict_waive_probe(struct core *core, unsigned vip)
{
    struct conflict_watch *watch = conflict_watch_get(core, vip);

    watch->is_free = watch->found.kind == CONFLICT_NONE;
}

void address_conflict_handle_table_change(struct core *core, unsigned vip)
{
    const struct vip *row = &core->table->vips[vip];
    struct conflict_watch *watch = conflict_watch_get(core, vip);
    enum conflict_kind kind = watch->found.kind;

    if ((kind == CONFLICT_TAKEN && vip_skips_probe(row)) ||
        (kind == CONFLICT_YIELDED && !row->settings.yield)) {
        conflict_watch_set_kind(core, vip,
                                CONFLICT_NONE); /* The user wants the VIP to be taken nevertheless. */
        link_probes_stop(core, vip);
        watch->is_free = true;
    } else if (kind == CONFLICT_DEFENDED && row->settings.yield && !core_probing(core, (int)vip)) {
        link_probes_schedule(core, vip, 0); /* The VIP is released if the host is still there. */
        core->agent.watch_at = 0;
    }
}

static void start_round(struct core *core, unsigned vip, enum round_purpose purpose, time_ns now,
                        struct actions *actions)
{
    uint32_t interval_ms = conflict_watch_get_interval_ms(&core->table->timing);

    if (purpose == ROUND_CONFLICT || conflict_watch_expects_stranger(core, vip)) {
        interval_ms = get_probe_interval_ms(&core->table->timing, &core->table->vips[vip]);
    }
    link_probes_start_as_owner(core, vip, purpose, interval_ms, now, actions);
    tenure_set_watched(core, vip, true);
}

static void start_probe(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    bool is_defended = conflict_watch_get(core, vip)->found.kind == CONFLICT_DEFENDED;

    start_round(core, vip, roll_call_must_probe(core) && !is_defended ? ROUND_RIVAL : ROUND_CONFLICT, now,
                actions);
}

/* ---------------------------------------------------------------- Claims of other hosts */

/* Records the claim of a host outside the cluster. Returns whether the VIP has a conflict afterwards. */
static bool record_claim(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    unsigned vip = frame->vip;
    struct conflict_watch *watch = conflict_watch_get(core, vip);
    bool yields = core->table->vips[vip].settings.yield;
    bool was_probing = core_probing(core, (int)vip);
    bool is_undecided =
        watch->found.kind == CONFLICT_NONE || (yields && watch->found.kind == CONFLICT_DEFENDED);
    bool may_be_late = frame->now - core->agent.tenures[vip].since < core_lease(core);

    conflict_watch_record_claim_time(core, vip, frame->now);
    if (was_probing) {
        link_probes_schedule(core, vip, frame->now + PROBE_REPEAT_NS);
        core->due.vips = true;
    }
    if (watch->found.kind == CONFLICT_NONE && was_probing) {
        conflict_watch_begin(core, frame, CONFLICT_TAKEN, LOG_TAKEN, actions);
    } else if (is_undecided && bit_get(core->agent.present, vip) && !may_be_late) {
        if (yields) {
            conflict_watch_begin(core, frame, CONFLICT_YIELDED, LOG_YIELDED, actions);
        } else if (core->agent.n_defended < DEFENDED_MAX) {
            conflict_watch_begin(core, frame, CONFLICT_DEFENDED, LOG_DEFENDED, actions);
        }
    }
    if (watch->found.kind == CONFLICT_DEFENDED) {
        link_probes_schedule(core, vip, frame->now + SILENCE_NS);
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

void address_conflict_handle_rival(struct core *core, const struct link_frame *frame)
{
    if (frame->kind != FRAME_CLAIM || !bit_get(core->agent.present, frame->vip) ||
        !agent_is_fence_open(core, frame->now)) {
        return;
    }
    lease_record_claim_by_member(core);
    if (core->lease.foreign == 0) {
        close_fence_until_acked(core, frame->now);
    }
}

/* Unlike an announcement, a probe needs no lease, and sends no client to a node without the address. */
void address_conflict_answer_probe(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    start_round(core, vip, ROUND_NOTICE, now, actions);
}

void address_conflict_handle_claim(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    unsigned vip = frame->vip;
    bool is_present = bit_get(core->agent.present, vip);
    bool is_known = frame->sender == SENDER_MEMBER;

    /* A rival may have taken the VIP since the last probe (rule N8). */
    if (!is_present) {
        link_probes_forget_silence(core, vip);
    }
    /* The provider alone decides who has an attached VIP. */
    if (!is_known && tenure_is_current(core, vip) && !vip_is_attached(&core->table->vips[vip])) {
        is_known = record_claim(core, frame, actions);
    }
    if (frame->kind == FRAME_ROUTER || !is_present) {
        return; /* Only one of the two hosts has the IP address. */
    }
    bit_put(core->agent.claimed, vip, true);
    core->agent.defend_at = 0;
    if (frame->sender == SENDER_MEMBER || frame->sender == SENDER_VIRTUAL_MAC) {
        lease_record_claim_by_member(core);
    }
    if (core->lease.foreign != 0) {
        return;
    }
    close_fence_until_acked(core, frame->now);
    if (!is_known && frame->now >= core->agent.told_at) {
        core->agent.told_at = frame->now + LATE_CLAIM_LOG_INTERVAL_NS;
        conflict_watch_log_host(core, LOG_FOREIGN, vip, frame->mac, actions);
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
        struct conflict_watch *watch = conflict_watch_get(core, vip);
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

/* ---------------------------------------------------------------- Probes */

/* Returns whether the VIP's conflict outlasts a probe without a reply. */
static bool may_host_be_pausing(const struct core *core, unsigned vip, time_ns now)
{
    const struct conflict_watch *watch = &core->agent.tenures[vip].conflict;

    if (watch->found.is_rival) {
        return rival_may_be_pausing(watch, now);
    }
    /* table/vip/first_probe.h explains this case. */
    return watch->found.kind == CONFLICT_TAKEN && core->table->vips[vip].first_probe != FIRST_PROBE_UNGUARDED;
}

void address_conflict_handle_probe_end(struct core *core, const struct event *event, struct actions *actions)
{
    unsigned vip = event->probe.vip;

    core->due.vips = true;
    if (event->probe.failed) {
        link_probes_schedule(core, vip, event->now + PROBE_RETRY_NS);
        return;
    }
    if (rival_repeat_doubtful_probe(core, vip, event->now)) {
        return;
    }
    if (may_host_be_pausing(core, vip, event->now)) {
        link_probes_schedule(core, vip, event->now + PROBE_REPEAT_NS);
        return;
    }
    conflict_watch_record_silence(core, vip, event->now, actions);
}

/* Returns when the running probe counts as lost, or else when the next one may start. */
static time_ns get_due_time(const struct core *core, unsigned vip)
{
    const struct conflict_watch *watch = &core->agent.tenures[vip].conflict;
    time_ns probe_at = link_probes_get_record(core, vip)->probe_at;

    if (watch->found.kind == CONFLICT_YIELDED && !core_probing(core, (int)vip)) {
        return MAX(watch->seen_at + SILENCE_NS, probe_at);
    }
    return probe_at;
}

bool address_conflict_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                                  struct actions *actions)
{
    const struct conflict_watch *watch = conflict_watch_get(core, vip);

    if (!conflict_withholds_address(watch->found.kind) && !conflict_watch_needs_first_probe(core, vip) &&
        !rival_needs_probe(core, vip, now)) {
        return true;
    }
    if (!core_probing(core, (int)vip) && now >= get_due_time(core, vip) &&
        rival_sample_admit_probe(core, vip)) {
        (*n_actions)++;
        start_probe(core, vip, now, actions);
    }
    return false;
}

bool address_conflict_probe_adopted_vips(struct core *core, time_ns now, struct actions *actions)
{
    bool is_any_waiting = false;
    unsigned n_probes = 0;

    if (!roll_call_must_probe(core)) {
        return false;
    }
    FOR_VIP_BITS(vip, core, core->agent.present[w]) {
        if (!rival_delays_adopted_vip(core, vip)) {
            continue;
        }
        is_any_waiting = true;
        if (n_probes == ADDR_BATCH) {
            core->due.vips = true;
            actions->more = true;
            return true;
        }
        if (!core_probing(core, (int)vip) && now >= link_probes_get_record(core, vip)->probe_at &&
            rival_sample_admit_probe(core, vip)) {
            n_probes++;
            start_probe(core, vip, now, actions);
        }
    }
    return is_any_waiting;
}

bool address_conflict_step(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    const struct conflict_watch *watch = conflict_watch_get(core, vip);
    const struct link_record *record = link_probes_get_record(core, vip);

    rival_forget_if_due(core, vip, actions);
    conflict_watch_expire_persistence(core, vip, now, actions);
    if (now >= record->probe_at) {
        link_probes_stop(core, vip);
        if (watch->found.kind == CONFLICT_NONE) {
            core->due.vips |= record->probe_at != 0;
            link_probes_schedule(core, vip, 0);
            return false;
        }
        /* Silence does not prove that the other host is gone. A probe needs an open packet fence. */
        if (watch->found.kind == CONFLICT_DEFENDED && bit_get(core->agent.present, vip) &&
            agent_is_fence_open(core, now)) {
            start_probe(core, vip, now, actions);
        }
    }
    time_ns due = get_due_time(core, vip);
    core->due.vips |= due <= now;
    tenure_set_deadline(due, now, actions);
    return true;
}
