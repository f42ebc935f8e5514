/* Passes frames and the results of probes to the rules. See link_watcher.h. */

#include "ownership/holder/link_watcher.h"

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/rival_sample.h"
#include "ownership/holder/stateless/stateless_sightings.h"
#include "ownership/holder/successor.h"
#include "table/vip/vmac.h"

/* What a frame means for the right to hold the VIP under a lease. */
enum frame_meaning
{
    MEANS_NOTHING,
    MEANS_LATE_RIVAL, /* A rival probes for an address that this node has already requested (N8). */
    MEANS_RIVAL,      /* Another branch may have the VIP (N8). */
    MEANS_CONFLICT,   /* Another host may have the address (N6). */
};

static enum frame_kind classify_kind(const struct event *event)
{
    if (event->foreign.probes) {
        return FRAME_PROBE;
    }
    return event->foreign.of_mac ? FRAME_ROUTER : FRAME_CLAIM;
}

static enum frame_sender classify_sender(const struct vip *vip, int member, const struct event *event)
{
    if (member != SLOT_NONE) {
        return SENDER_MEMBER;
    }
    if (vmac_belongs_to_vip(vip, event->foreign.mac)) {
        return SENDER_VIRTUAL_MAC;
    }
    return event->foreign.has_all ? SENDER_PROXY : SENDER_STRANGER;
}

/* A member that holds a stateless VIP too is no sign of a split brain. */
static bool is_left_to_stateless_rule(const struct core *core, const struct link_frame *frame)
{
    if (!bit_get(core->link.governed, frame->vip)) {
        return false;
    }
    return core_watches_link(core, (int)frame->vip) ||
           (frame->kind != FRAME_PROBE && frame->sender == SENDER_MEMBER);
}

static enum frame_meaning find_meaning(const struct core *core, const struct link_frame *frame)
{
    /* A probe counts as a claim only if both hosts are about to take the address (RFC 5227, 2.1.1). */
    if (frame->kind == FRAME_PROBE && !core_probing(core, (int)frame->vip)) {
        if (rival_must_answer_probe(core, frame)) {
            return MEANS_LATE_RIVAL;
        }
        if (!rival_is_vip_being_taken(core, frame->vip)) {
            return MEANS_NOTHING;
        }
    }
    if (rival_judges_frame(core, frame)) {
        return MEANS_RIVAL;
    }
    if (is_left_to_stateless_rule(core, frame) ||
        (frame->kind == FRAME_PROBE && bit_get(core->agent.present, frame->vip))) {
        return MEANS_NOTHING;
    }
    return MEANS_CONFLICT;
}

void link_watcher_handle_frame(struct core *core, const struct event *event, struct actions *actions)
{
    int slot = table_vip_by_addr(core->table, &event->foreign.addr);
    int member = conflict_watch_find_member(core, event->foreign.mac);

    if (!event->foreign.is_reply) {
        successor_record_frame(core, member, event->now);
    }
    if (slot == SLOT_NONE) {
        return;
    }
    const struct link_frame frame = {
        .vip = (unsigned)slot,
        .kind = classify_kind(event),
        .sender = classify_sender(&core->table->vips[slot], member, event),
        .member = member,
        .mac = event->foreign.mac,
        .is_reply = event->foreign.is_reply,
        .now = event->now,
    };
    enum frame_meaning meaning = find_meaning(core, &frame);

    rival_note_frame(core, &frame);
    if (frame.kind == FRAME_CLAIM && bit_get(core->link.governed, frame.vip)) {
        link_sightings_record_claim(core, &frame);
    }
    switch (meaning) {
    case MEANS_NOTHING:
        break;
    case MEANS_LATE_RIVAL:
        address_conflict_answer_probe(core, frame.vip, frame.now, actions);
        break;
    case MEANS_RIVAL:
        address_conflict_handle_rival(core, &frame);
        rival_sample_share_claim(core, &frame, actions);
        rival_record_claim(core, &frame, actions);
        break;
    case MEANS_CONFLICT:
        address_conflict_handle_claim(core, &frame, actions);
        break;
    }
}

void link_watcher_handle_result(struct core *core, const struct event *event, struct actions *actions)
{
    bool is_sample = rival_sample_is_probed(core, event->probe.vip);

    if (!link_probes_handle_result(core, event)) {
        return;
    }
    address_conflict_handle_probe_end(core, event, actions);
    if (is_sample && !event->probe.failed) {
        rival_sample_share_silence(core, event->probe.vip, event->now, actions);
    }
}

/* The beacons of a VIP that is held by the link's decision are its probes. */
bool core_may_probe_held_vip(const struct core *core, int vip, time_ns now)
{
    return core_may_hold(core, vip, now) && !core_holds_by_link(core, vip);
}

bool core_heeds_probes(const struct core *core, int vip)
{
    return vip >= 0 && (core_probing(core, vip) || rival_is_vip_being_taken(core, (unsigned)vip));
}
