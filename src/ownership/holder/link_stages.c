/* Keeps the records of stateless VIPs and their counters in step. See link_stages.h. */

#include "ownership/holder/link_stages.h"

#include <string.h>

#include "ownership/holder/link_candidates.h"
#include "ownership/holder/link_probes.h"

#define RANK_STEP_NS (250 * MS) /* This is longer than a probe, so a node sees the one before it. */
#define RANK_MAX 4u

struct link_watch *link_get_watch(struct core *core, unsigned vip)
{
    return &core->link.watches[vip];
}

const struct vip *link_get_ranking_vip(const struct core *core, unsigned vip)
{
    int group = core->table->vips[vip].group;

    return &core->table->vips[group == SLOT_NONE ? vip : core->link.first_of_group[group]];
}

/* Until some host has answered, the table says who is most likely to have the address. */
static void presume_holder_from_table(struct link_watch *watch, const struct vip *vip)
{
    watch->presumed = (struct link_host){0};
    watch->is_confirmed = false;
    watch->n_misses = 0;
    if (vip->obstacles.conflict.kind != CONFLICT_NONE) {
        memcpy(watch->presumed.mac, vip->obstacles.conflict.mac, MAC_SIZE);
    } else {
        watch->presumed.node = (uint8_t)(vip->owner + 1);
    }
}

void link_enter_stage(struct core *core, unsigned vip, enum link_stage stage, time_ns due)
{
    struct link_watch *watch = link_get_watch(core, vip);

    watch->due = due;
    if (stage == watch->stage) {
        return;
    }
    if (watch->stage == LINK_IDLE) {
        presume_holder_from_table(watch, &core->table->vips[vip]);
        core->link.n_active++;
    }
    if (stage == LINK_IDLE) {
        watch->holder = 0;
        core->link.n_active--;
    }
    if (stage == LINK_HOLDING || watch->stage == LINK_HOLDING) {
        bit_put(core->link.granted, vip, stage == LINK_HOLDING);
        core->link.n_granted -= watch->stage == LINK_HOLDING;
        core->link.n_granted += stage == LINK_HOLDING;
        core->link.have_grants_changed = true;
        core->due.heartbeat = true;
    }
    link_probes_cancel_for_vip(core, vip);
    core->due.vips = true;
    watch->stage = stage;
    watch->attended_at = 0;
    watch->needs_check = false;
}

void link_wait_for_turn(struct core *core, unsigned vip, time_ns now)
{
    unsigned rank = link_get_rank(core, link_get_ranking_vip(core, vip));
    unsigned n_turns = MIN(rank, RANK_MAX) + link_get_handicap(core, &core->table->vips[vip]);

    link_enter_stage(core, vip, LINK_WAITING, now + n_turns * RANK_STEP_NS);
}

void link_record_holder(struct core *core, unsigned vip, int node, time_ns now)
{
    struct link_watch *watch = link_get_watch(core, vip);

    if (watch->holder != node + 1) {
        watch->holder = (uint8_t)(node + 1);
        watch->holder_since = now;
    }
    watch->presumed = (struct link_host){.node = watch->holder};
    watch->is_confirmed = true;
    watch->n_misses = 0;
}
