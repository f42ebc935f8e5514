/* Changes the state of a VIP's address conflict. See conflict_watch.h. */

#include "ownership/holder/conflict_watch.h"

#include <string.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_probes.h"

#define PROBE_INTERVAL_MIN_MS 20
#define PROBE_INTERVAL_MAX_MS 70

struct conflict_watch *conflict_watch_get(struct core *core, unsigned vip)
{
    return &core->agent.tenures[vip].conflict;
}

uint32_t conflict_watch_get_interval_ms(const struct timing *timing)
{
    uint32_t interval_ms = MAX(timing->interval_ms, PROBE_INTERVAL_MIN_MS);

    return MIN(interval_ms, PROBE_INTERVAL_MAX_MS);
}

void conflict_watch_set_kind(struct core *core, unsigned vip, enum conflict_kind kind)
{
    struct conflict *found = &conflict_watch_get(core, vip)->found;

    if (found->kind == kind) {
        return;
    }
    core->agent.n_defended += kind == CONFLICT_DEFENDED;
    core->agent.n_defended -= found->kind == CONFLICT_DEFENDED;
    found->kind = kind;
    found->is_rival = false;
    found->is_persistent = false;
    tenure_mark_changed(core, vip);
}

void conflict_watch_record_claim_time(struct core *core, unsigned vip, time_ns now)
{
    struct conflict_watch *watch = conflict_watch_get(core, vip);
    bool is_repeated = watch->found.kind == CONFLICT_DEFENDED && now - watch->seen_at < DEFEND_INTERVAL_NS;

    watch->seen_at = now;
    if (!is_repeated) {
        watch->repeats_since = now;
        return;
    }
    if (!watch->found.is_persistent && now - watch->repeats_since >= DEFEND_INTERVAL_NS) {
        watch->found.is_persistent = true;
        tenure_mark_changed(core, vip);
        core->agent.watch_at = 0;
    }
}

void conflict_watch_expire_persistence(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct conflict_watch *watch = conflict_watch_get(core, vip);

    if (!watch->found.is_persistent) {
        return;
    }
    if (now < watch->seen_at + DEFEND_INTERVAL_NS) {
        tenure_set_deadline(watch->seen_at + DEFEND_INTERVAL_NS, now, actions);
        return;
    }
    watch->found.is_persistent = false;
    tenure_mark_changed(core, vip);
}

void conflict_watch_log_host(const struct core *core, enum log_id id, unsigned vip,
                             const uint8_t mac[MAC_SIZE], struct actions *actions)
{
    uint64_t number = 0;

    for (int i = 0; i < MAC_SIZE; i++) {
        number = number << 8 | mac[i];
    }
    core_log(actions, id, core->slot, (int)vip, number);
}

int conflict_watch_find_member(const struct core *core, const uint8_t mac[MAC_SIZE])
{
    FOR_EACH_NODE(slot, node, core->table) {
        FOR_FIRST(link, node->links, node->n_links) {
            if (memcmp(link->mac, mac, MAC_SIZE) == 0) {
                return slot;
            }
        }
    }
    return SLOT_NONE;
}

bool conflict_watch_needs_first_probe(const struct core *core, unsigned vip)
{
    const struct vip *row = &core->table->vips[vip];

    return row->fresh && !vip_skips_probe(row) && !core->agent.tenures[vip].conflict.is_free &&
           RULE(N6_PROBE);
}

bool conflict_watch_expects_stranger(const struct core *core, unsigned vip)
{
    const struct conflict *found = &core->agent.tenures[vip].conflict.found;

    return conflict_watch_needs_first_probe(core, vip) || (found->kind != CONFLICT_NONE && !found->is_rival);
}

void conflict_watch_begin(struct core *core, const struct link_frame *frame, enum conflict_kind kind,
                          enum log_id id, struct actions *actions)
{
    struct conflict *found = &conflict_watch_get(core, frame->vip)->found;

    memcpy(found->mac, frame->mac, MAC_SIZE);
    found->answers_all = kind == CONFLICT_TAKEN && frame->sender == SENDER_PROXY;
    conflict_watch_set_kind(core, frame->vip, kind);
    conflict_watch_log_host(core, id, frame->vip, found->mac, actions);
}

void conflict_watch_end(struct core *core, unsigned vip, struct actions *actions)
{
    const struct conflict *found = &conflict_watch_get(core, vip)->found;

    if (found->kind != CONFLICT_NONE) {
        conflict_watch_log_host(core, LOG_CONFLICT_END, vip, found->mac, actions);
        conflict_watch_set_kind(core, vip, CONFLICT_NONE);
    }
}

void conflict_watch_record_silence(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    link_probes_record_silence(core, vip, now);
    conflict_watch_get(core, vip)->is_free = true;
    core->due.vips = true;
    conflict_watch_end(core, vip, actions);
}
