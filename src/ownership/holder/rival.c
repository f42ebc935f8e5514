/* Looks for a rival before a returning node takes a VIP. See rival.h. */

#include "ownership/holder/rival.h"

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/roll_call.h"
#include "ownership/holder/stateless/stateless_scan.h"

/* A failover in the rival's branch must not look like its end, so two probes in a row must get no reply. */
#define RIVAL_SILENCE_NS (2 * PROBE_REPEAT_NS)
/* A rival whose branch has lost needs about this long to release its VIPs. */
#define RIVAL_LEAVES_NS (300 * MS)
/* Two rivals that have seen each other's probes must not repeat them at the same time. */
#define RIVAL_JITTER_MS 1000
/* A returning node takes a VIP within this time of its probe, or probes it again. */
#define UNANSWERED_VALID_NS (2000 * MS)
/* A switch that limits ARP has room again after this time. */
#define DOUBT_REPEAT_NS (500 * MS)
#define DOUBT_SPREAD_MS 500
#define DOUBTS_MAX 3

uint32_t rival_get_probe_ms(const struct timing *timing)
{
    return PROBES_N * conflict_watch_get_interval_ms(timing);
}

bool rival_needs_probe(const struct core *core, unsigned vip, time_ns now)
{
    time_ns unanswered_at = link_probes_get_record(core, vip)->unanswered_at;

    if (!roll_call_must_probe(core) || vip_skips_probe(&core->table->vips[vip])) {
        return false;
    }
    return unanswered_at == 0 || now >= unanswered_at + UNANSWERED_VALID_NS;
}

bool rival_may_have_vip(const struct core *core, unsigned vip)
{
    if (core->agent.tenures[vip].conflict.found.is_rival) {
        return true;
    }
    return roll_call_must_probe(core) && !vip_skips_probe(&core->table->vips[vip]) &&
           link_probes_get_record(core, vip)->unanswered_at == 0;
}

bool rival_delays_adopted_vip(const struct core *core, unsigned vip)
{
    if (!roll_call_must_probe(core) || core->agent.adopted[vip] == 0 || !tenure_is_current(core, vip)) {
        return false;
    }
    if (!bit_get(core->agent.silent, vip) || core->roll_call.has_inherited_lease) {
        return false; /* The VIP is being served already. */
    }
    const struct link *link = core_link_for(core, (int)vip);
    return link != NULL && link->up && !vip_skips_probe(&core->table->vips[vip]) &&
           link_probes_get_record(core, vip)->unanswered_at == 0;
}

bool rival_is_vip_being_taken(const struct core *core, unsigned vip)
{
    time_ns unanswered_at = link_probes_get_record(core, vip)->unanswered_at;

    if (!roll_call_must_probe(core) || !tenure_is_current(core, vip) || unanswered_at == 0) {
        return false;
    }
    if (bit_get(core->agent.present, vip)) {
        return bit_get(core->agent.late, vip);
    }
    return core->last_now < unanswered_at + UNANSWERED_VALID_NS;
}

bool rival_must_answer_probe(const struct core *core, const struct link_frame *frame)
{
    return bit_get(core->agent.late, frame->vip) && rival_is_vip_being_taken(core, frame->vip) &&
           !roll_call_is_accounted_for(core, frame->member);
}

static bool is_probing_for_rival(const struct core *core, unsigned vip)
{
    return link_probes_get_record(core, vip)->purpose == ROUND_RIVAL;
}

static bool is_claim_of_absent_member(const struct core *core, const struct link_frame *frame)
{
    return frame->kind == FRAME_CLAIM && frame->sender == SENDER_MEMBER && roll_call_must_probe(core) &&
           !roll_call_is_accounted_for(core, frame->member) && frame->member != core->slot;
}

void rival_note_frame(struct core *core, const struct link_frame *frame)
{
    if (is_claim_of_absent_member(core, frame)) {
        core->roll_call.claimant = frame->member;
        core->roll_call.claimed_at = frame->now;
    }
}

static bool is_absent_member_on_link(const struct core *core, time_ns now)
{
    if (core->roll_call.claimed_at == 0 || now >= core->roll_call.claimed_at + PROBE_REPEAT_NS) {
        return false;
    }
    return roll_call_must_probe(core) && !roll_call_is_accounted_for(core, core->roll_call.claimant);
}

/* A member that answers for other VIPs may have this one too, and the probes of those VIPs may have used up
 * the switch's limit. So a single round is no evidence, and the rounds of many VIPs are spread out. */
bool rival_repeat_doubtful_probe(struct core *core, unsigned vip, time_ns now)
{
    struct conflict_watch *watch = conflict_watch_get(core, vip);

    if (!is_absent_member_on_link(core, now) || bit_get(core->link.governed, vip) ||
        watch->n_doubted >= DOUBTS_MAX) {
        return false;
    }
    watch->n_doubted++;
    uint64_t spread_ms = (core->run + (vip + 1) * (now / MS)) % DOUBT_SPREAD_MS;
    link_probes_schedule(core, vip, now + DOUBT_REPEAT_NS + spread_ms * MS);
    return true;
}

bool rival_judges_frame(const struct core *core, const struct link_frame *frame)
{
    unsigned vip = frame->vip;

    if (!tenure_is_current(core, vip) ||
        (frame->sender != SENDER_MEMBER && conflict_watch_expects_stranger(core, vip))) {
        return false;
    }
    if (core->agent.tenures[vip].conflict.found.is_rival || is_probing_for_rival(core, vip)) {
        return true;
    }
    /* This node's probe has missed that member, which has had the VIP first. */
    if (bit_get(core->agent.present, vip)) {
        return is_claim_of_absent_member(core, frame) && core_is_leased(core, frame->now) &&
               !core_holds_by_link(core, (int)vip) && !core->roll_call.has_taken_over;
    }
    return frame->kind == FRAME_PROBE && rival_is_vip_being_taken(core, vip);
}

void rival_record_claim(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    unsigned vip = frame->vip;
    struct conflict_watch *watch = conflict_watch_get(core, vip);

    if (frame->kind == FRAME_ROUTER || roll_call_is_accounted_for(core, frame->member)) {
        return;
    }
    if (frame->sender == SENDER_PROXY) { /* No node answers for every address. */
        conflict_watch_record_silence(core, vip, frame->now, actions);
        return;
    }
    watch->seen_at = frame->now;
    watch->n_doubted = 0;
    if (core_probing(core, (int)vip) || watch->found.kind == CONFLICT_NONE) {
        link_probes_schedule(core, vip, frame->now + PROBE_REPEAT_NS + core->run % RIVAL_JITTER_MS * MS);
    }
    if (watch->found.kind == CONFLICT_NONE) {
        conflict_watch_begin(core, frame, CONFLICT_TAKEN, LOG_RIVAL, actions);
        watch->found.is_rival = true;
    }
    /* A stateless VIP need not outlast a failover in the rival's branch, so it is watched like any unattended
     * one. */
    if (bit_get(core->link.governed, vip) && core->link.watches[vip].stage == LINK_IDLE) {
        link_scan_enter_stage(core, vip, LINK_GRACE, frame->now);
    }
}

bool rival_has_vip(const struct core *core, unsigned vip)
{
    return core->agent.tenures[vip].conflict.found.is_rival && tenure_is_current(core, vip);
}

void rival_forget(struct core *core, unsigned vip, struct actions *actions)
{
    conflict_watch_end(core, vip, actions);
    link_probes_schedule(core, vip, 0);
}

void rival_expect_release(struct core *core, time_ns now)
{
    FOR_VIP_BITS(vip, core, core->agent.watched[w]) {
        struct conflict_watch *watch = conflict_watch_get(core, vip);

        if (!watch->found.is_rival) {
            continue;
        }
        watch->seen_at = 0;
        watch->n_doubted = DOUBTS_MAX;
        if (!core_probing(core, (int)vip)) {
            link_probes_schedule(core, vip,
                                 MIN(link_probes_get_record(core, vip)->probe_at, now + RIVAL_LEAVES_NS));
            core->agent.watch_at = 0;
        }
    }
}

static bool has_rival_joined_branch(const struct core *core, const struct conflict_watch *watch)
{
    return roll_call_is_accounted_for(core, conflict_watch_find_member(core, watch->found.mac));
}

void rival_forget_if_due(struct core *core, unsigned vip, struct actions *actions)
{
    struct conflict_watch *watch = conflict_watch_get(core, vip);
    bool is_returning = roll_call_must_probe(core);

    if (watch->found.is_rival && (!is_returning || has_rival_joined_branch(core, watch))) {
        rival_forget(core, vip, actions);
    }
    bool is_probe_needless =
        !is_returning && watch->found.kind == CONFLICT_NONE && !conflict_watch_needs_first_probe(core, vip);
    if (is_probing_for_rival(core, vip) && is_probe_needless) {
        link_probes_schedule(core, vip, 0);
    }
}

bool rival_may_be_pausing(const struct conflict_watch *watch, time_ns now)
{
    return watch->seen_at != 0 && now < watch->seen_at + RIVAL_SILENCE_NS;
}
