/* Chooses the samples of a returning node, and shares their results. See rival_sample.h. */

#include "ownership/holder/rival_sample.h"

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/roll_call.h"

/* A VIP that a stranger may have needs a probe of its own, and so does one whose answer hides its sender. */
static bool is_sampled(const struct core *core, unsigned vip)
{
    const struct vip *row = &core->table->vips[vip];

    return bit_get(core->link.governed, vip) && roll_call_must_probe(core) && !vip_skips_probe(row) &&
           row->settings.vmac == 0 && tenure_is_current(core, vip) &&
           !conflict_watch_expects_stranger(core, vip) && core_link_for(core, (int)vip) != NULL;
}

static size_t get_link_index(const struct core *core, unsigned vip)
{
    return (size_t)(core_link_for(core, (int)vip) - core->agent.report.links);
}

static bool is_left_to_link_decision(const struct core *core, unsigned vip)
{
    const struct conflict_watch *watch = &core->agent.tenures[vip].conflict;

    return watch->found.is_rival && watch->seen_at != 0;
}

bool rival_sample_is_probed(const struct core *core, unsigned vip)
{
    return core_probing(core, (int)vip) && is_sampled(core, vip) &&
           core->roll_call.samples[get_link_index(core, vip)] == vip;
}

bool rival_sample_admit_probe(struct core *core, unsigned vip)
{
    if (!is_sampled(core, vip)) {
        return true;
    }
    uint16_t *sample = &core->roll_call.samples[get_link_index(core, vip)];
    if (is_left_to_link_decision(core, vip) || (rival_sample_is_probed(core, *sample) &&
                                                get_link_index(core, *sample) == get_link_index(core, vip))) {
        return false;
    }
    *sample = (uint16_t)vip;
    return true;
}

/* Returns whether the VIP is waiting for the result of that sample. */
static bool awaits_sample(const struct core *core, unsigned vip, unsigned sample, time_ns now)
{
    if (vip == sample || !is_sampled(core, vip) ||
        get_link_index(core, vip) != get_link_index(core, sample)) {
        return false;
    }
    if (bit_get(core->agent.present, vip)) {
        return rival_delays_adopted_vip(core, vip);
    }
    return !bit_get(core->link.granted, vip) && !is_left_to_link_decision(core, vip) &&
           (rival_has_vip(core, vip) || rival_needs_probe(core, vip, now));
}

void rival_sample_share_claim(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    struct link_frame shared = *frame;

    if (frame->kind != FRAME_CLAIM || frame->sender != SENDER_MEMBER ||
        !rival_sample_is_probed(core, frame->vip)) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (awaits_sample(core, vip, frame->vip, frame->now)) {
            shared.vip = vip;
            rival_record_claim(core, &shared, actions);
        }
    }
}

void rival_sample_share_silence(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    FOR_VIP_BITS(other, core, core->link.governed[w]) {
        if (awaits_sample(core, other, vip, now)) {
            conflict_watch_record_silence(core, other, now, actions);
        }
    }
}
