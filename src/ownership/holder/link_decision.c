/* Takes each unattended stateless VIP through the stages of `enum link_stage`. See link_decision.h. */

#include "ownership/holder/link_decision.h"

#include <string.h>

#include "ownership/holder/ceding.h"
#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_candidates.h"
#include "ownership/holder/second_holders.h"
#include "ownership/holder/silent_owner.h"
#include "table/stateless.h"
#include "table/vmac.h"

#define SCAN_INTERVAL_NS (50 * MS)
#define SCAN_NS_PER_VIP 20000u /* With thousands of VIPs, the scans are further apart. */
#define ACTIONS_PER_STEP_MAX 192

#define RANK_STEP_NS (250 * MS) /* This is longer than a probe, so a node sees the one before it. */
#define RANK_MAX 4u
#define PROBE_INTERVAL_MS 40
#define PROBE_NS ((PROBES_N + 1) * PROBE_INTERVAL_MS * MS)
#define WATCH_INTERVAL_NS (800 * MS) /* between two probes of a VIP that has a holder */
#define WATCH_SPACING_NS (100 * MS)  /* between any two such probes, because switches limit ARP */
#define FREE_NS (1500 * MS)          /* A VIP waits this long for the rest of its group. */

#define DEADLINE_NS (1000 * MS)
/* A node that has lost a conflict removes its address within this time. One that still answers will not. */
#define YIELD_NS (150 * MS)
#define CONFLICT_NS (1000 * MS)
#define RECLAIM_NS (500 * MS)   /* A leased owner announces again when the other node has yielded. */
#define HANDOVER_NS (3000 * MS) /* An owner waits this long for the leader to prefer the serving node. */
#define ATTENDED_NS (5000 * MS) /* A holder waits this long for a leased owner's announcement. */

/* What one scan has found out about each group. */
struct group_survey
{
    bool lacks_candidate[GROUPS_MAX];
    bool cannot_serve[GROUPS_MAX];
    bool is_unprobed[GROUPS_MAX]; /* An unattended VIP of the group is not known to be free. */
};

static struct link_watch *get_watch(struct core *core, unsigned vip)
{
    return &core->link.watches[vip];
}

static void enter_stage(struct core *core, unsigned vip, enum link_stage stage, time_ns due)
{
    struct link_watch *watch = get_watch(core, vip);

    if (stage != watch->stage) {
        core->link.n_active -= watch->stage != LINK_IDLE;
        core->link.n_active += stage != LINK_IDLE;
        core->due.vips = true;
    }
    if (bit_get(core->link.granted, vip) != (stage == LINK_HOLDING)) {
        bit_put(core->link.granted, vip, stage == LINK_HOLDING);
        core->link.n_granted -= watch->stage == LINK_HOLDING;
        core->link.n_granted += stage == LINK_HOLDING;
        core->link.have_grants_changed = true;
        core->due.heartbeat = true;
    }
    watch->stage = stage;
    watch->due = due;
    watch->probe_until = 0;
    watch->attended_at = 0;
    if (stage == LINK_IDLE) {
        watch->holder = 0;
    }
}

static void record_holder(struct link_watch *watch, int node, time_ns now)
{
    if (watch->holder != node + 1) {
        watch->holder = (uint8_t)(node + 1);
        watch->holder_since = now;
    }
}

/* Returns the VIP by which the nodes are ranked, so that all VIPs of a group have the same order. */
static const struct vip *get_ranking_vip(const struct core *core, unsigned vip)
{
    int group = core->table->vips[vip].group;

    return &core->table->vips[group == SLOT_NONE ? vip : core->link.first_of_group[group]];
}

static void wait_for_turn(struct core *core, unsigned vip, time_ns now)
{
    unsigned rank = link_get_rank(core, get_ranking_vip(core, vip));
    unsigned handicap = link_get_handicap(core, &core->table->vips[vip]);

    enter_stage(core, vip, LINK_WAITING, now + (MIN(rank, RANK_MAX) + handicap) * RANK_STEP_NS);
}

/* ---------------------------------------------------------------- Which VIPs take part */

static bool has_link_to_ask(const struct core *core, const struct vip *vip)
{
    /* The entry that made the VIP stateless may be one that the cluster has never committed. */
    if (core->has_stored_table && !kind_change_is_committed(core->table, vip) && RULE(S5)) {
        return false;
    }
    return stateless_applies_to_vip(core->table, vip) && vip_is_announced(vip);
}

static void find_governed_vips(struct core *core, uint64_t ret[BIT_WORDS])
{
    bool is_group_excluded[GROUPS_MAX] = {0};

    FOR_VIPS(slot, vip, core->table) {
        if (vip->group != SLOT_NONE && vip->settings.enabled && !has_link_to_ask(core, vip)) {
            is_group_excluded[vip->group] = true;
        }
    }
    memset(core->link.first_of_group, UINT8_MAX, sizeof core->link.first_of_group);
    FOR_VIPS(slot, vip, core->table) {
        if (!vip->settings.enabled || !(has_link_to_ask(core, vip) || !RULE(S1))) {
            continue;
        }
        if (vip->group != SLOT_NONE && is_group_excluded[vip->group] && RULE(S1)) {
            continue;
        }
        if (vip->group != SLOT_NONE && core->link.first_of_group[vip->group] == UINT16_MAX) {
            core->link.first_of_group[vip->group] = (uint16_t)slot;
        }
        bit_put(ret, (unsigned)slot, true);
    }
}

void link_decision_table_changed(struct core *core)
{
    uint64_t governed[BIT_WORDS] = {0};

    if (stateless_is_used(core->table)) {
        find_governed_vips(core, governed);
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (!bit_get(governed, vip) ||
            !addr_equal(&get_watch(core, vip)->addr, &core->table->vips[vip].address.addr)) {
            enter_stage(core, vip, LINK_IDLE, 0);
        }
    }
    memcpy(core->link.governed, governed, core->words * sizeof governed[0]);
    core->link.n_governed = 0;
    core->link.nodes = 0;
    core->link.has_vip_without_owner = false;
    FOR_VIP_BITS(slot, core, governed[w]) {
        const struct vip *vip = &core->table->vips[slot];

        get_watch(core, slot)->addr = vip->address.addr;
        core->link.n_governed++;
        core->link.has_vip_without_owner |= vip->owner == SLOT_NONE;
        if (vip->owner != SLOT_NONE) {
            core->link.nodes |= 1ull << vip->owner;
        }
        if (vip->prev != SLOT_NONE && core->table->nodes[vip->prev].status != NODE_CLEARED) {
            core->link.nodes |= 1ull << vip->prev;
        }
    }
    silent_owner_table_changed(core);
}

/* ---------------------------------------------------------------- Probes */

static bool has_room(const struct actions *actions)
{
    return actions->n < ACTIONS_PER_STEP_MAX;
}

static void start_probe(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_PROBE, 0);

    action->probe.vip = (uint16_t)vip;
    action->probe.moved = 0;
    action->probe.interval_ms = PROBE_INTERVAL_MS;
    get_watch(core, vip)->probe_until = now + PROBE_NS;
}

bool core_asks_link(const struct core *core, int vip)
{
    if (vip < 0) {
        return false;
    }
    return silent_owner_probes_vip(core, (unsigned)vip) ||
           (core->link.n_active > 0 && core->link.watches[vip].probe_until != 0);
}

bool core_watches_link(const struct core *core, int vip)
{
    if (vip < 0) {
        return false;
    }
    return silent_owner_probes_vip(core, (unsigned)vip) ||
           (core->link.n_active > 0 && core->link.watches[vip].stage > LINK_SILENT);
}

void link_decision_handle_probe_end(struct core *core, const struct event *event)
{
    unsigned vip = event->probe.vip;

    if (!event->probe.failed || !core_asks_link(core, (int)vip)) {
        return;
    }
    silent_owner_record_answer(core, vip, event->now);
    get_watch(core, vip)->probe_until = 0;
    if (get_watch(core, vip)->stage == LINK_PROBING) {
        enter_stage(core, vip, LINK_WATCHING, event->now + WATCH_INTERVAL_NS);
    }
}

/* Starts the probe of a held or watched VIP that has been due for the longest time. */
static void start_next_watch_probe(struct core *core, time_ns now, struct actions *actions)
{
    struct link_watch *oldest = NULL;

    if (now < core->link.watch_at || !has_room(actions)) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        struct link_watch *watch = get_watch(core, vip);
        bool is_watched = watch->stage == LINK_WATCHING || watch->stage == LINK_HOLDING;

        if (is_watched && watch->due <= now && (oldest == NULL || watch->due < oldest->due)) {
            oldest = watch;
        }
    }
    if (oldest == NULL) {
        return;
    }
    oldest->due = now + WATCH_INTERVAL_NS;
    core->link.watch_at = now + WATCH_SPACING_NS;
    start_probe(core, (unsigned)(oldest - core->link.watches), now, actions);
}

/* A holder that has stopped answering for one VIP has probably lost its other VIPs too. */
static void suspect_holder(struct core *core, unsigned silent_vip, time_ns now)
{
    uint8_t holder = get_watch(core, silent_vip)->holder;
    int group = core->table->vips[silent_vip].group;

    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        struct link_watch *watch = get_watch(core, vip);
        bool is_in_group = group != SLOT_NONE && core->table->vips[vip].group == group;

        if (watch->stage == LINK_WATCHING && (watch->holder == holder || is_in_group)) {
            watch->holder = 0;
            wait_for_turn(core, vip, now);
        }
    }
}

/* ---------------------------------------------------------------- Claims of other hosts */

static void yield_vip(struct core *core, unsigned vip, const struct event *event, struct actions *actions)
{
    if (get_watch(core, vip)->stage == LINK_HOLDING) {
        conflict_watch_log_host(core, LOG_LINK_YIELD, vip, event->foreign.mac, actions);
    }
    enter_stage(core, vip, LINK_WATCHING, event->now + WATCH_INTERVAL_NS);
}

static void yield_with_group(struct core *core, unsigned claimed, const struct event *event,
                             struct actions *actions)
{
    int group = core->table->vips[claimed].group;
    bool was_holding = get_watch(core, claimed)->stage == LINK_HOLDING;

    yield_vip(core, claimed, event, actions);
    if (group == SLOT_NONE || !was_holding) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.granted[w]) {
        if (core->table->vips[vip].group == group) {
            yield_vip(core, vip, event, actions);
        }
    }
}

/* The other node yields the whole group, so the clients need an announcement for each of its VIPs. */
static void schedule_rechecks(struct core *core, unsigned claimed, time_ns at)
{
    int group = core->table->vips[claimed].group;

    core->link.has_rechecks = true;
    get_watch(core, claimed)->recheck_at = at;
    if (group == SLOT_NONE) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (core->table->vips[vip].group == group && get_watch(core, vip)->recheck_at == 0) {
            get_watch(core, vip)->recheck_at = at;
        }
    }
}

/* Returns whether this node keeps a VIP that `member` claims. ARP does not show whether that node has a
 * lease, or another table. So this node defends the VIP once against a worse node, and yields if that has no
 * effect. */
static bool defend_vip(struct core *core, unsigned vip, int member, time_ns now, struct actions *actions)
{
    struct link_watch *watch = get_watch(core, vip);

    if (member == SLOT_NONE || !bit_get(core->agent.present, vip)) {
        return false;
    }
    bool goes_first = watch->attended_at == 0 &&
                      link_goes_before(core->table, get_ranking_vip(core, vip), core->slot, member);
    if (watch->defended_at != 0 && now < watch->defended_at + CONFLICT_NS) {
        return goes_first && now < watch->defended_at + YIELD_NS;
    }
    /* A better node whose kernel has only replied to a probe does not know of this holder, and would leave
     * this holder's clients with outdated caches. The announcement makes it announce the VIP in turn. */
    if (!goes_first && watch->probe_until == 0) {
        return false;
    }
    watch->defended_at = now;
    watch->probe_until = 0;
    schedule_rechecks(core, vip, now + YIELD_NS);
    core_act(actions, ACT_DEFEND, 0)->vip = (uint16_t)vip;
    return true;
}

/* A member that holds a stateless VIP by the link's decision is no sign of a split brain. The leased owner
 * only makes it yield, and then corrects the clients' caches. */
static bool reclaim_vip(struct core *core, unsigned vip, int member, time_ns now, struct actions *actions)
{
    struct link_watch *watch = get_watch(core, vip);

    if (member == SLOT_NONE) {
        return false;
    }
    if (watch->recheck_at == 0 && core_may_hold(core, (int)vip, now) && bit_get(core->agent.present, vip)) {
        core_act(actions, ACT_DEFEND, 0)->vip = (uint16_t)vip;
        schedule_rechecks(core, vip, now + RECLAIM_NS);
    }
    return true;
}

void link_decision_handle_probe(struct core *core, unsigned vip, const struct event *event,
                                struct actions *actions)
{
    if (!bit_get(core->link.governed, vip) || event->foreign.cannot_serve) {
        return;
    }
    int member = conflict_watch_find_member(core, event->foreign.mac);

    if (get_watch(core, vip)->stage < LINK_WATCHING) {
        (void)ceding_record_bid(core, vip, member, event->now); /* The result concerns only claims. */
    } else if (link_yields_to_prober(core, &core->table->vips[vip], member)) {
        yield_with_group(core, vip, event, actions);
    }
}

bool link_decision_handle_claim(struct core *core, unsigned vip, const struct event *event,
                                struct actions *actions)
{
    if (!bit_get(core->link.governed, vip)) {
        return false;
    }
    const struct vip *row = &core->table->vips[vip];
    struct link_watch *watch = get_watch(core, vip);
    int member = conflict_watch_find_member(core, event->foreign.mac);

    if (!event->foreign.probes) {
        silent_owner_record_answer(core, vip, event->now);
    }
    if (watch->stage <= LINK_SILENT) {
        if (!event->foreign.cannot_serve && ceding_record_bid(core, vip, member, event->now)) {
            return true;
        }
        return !event->foreign.probes && reclaim_vip(core, vip, member, event->now, actions);
    }
    bool is_stranger = member == SLOT_NONE && !vmac_belongs_to_vip(row, event->foreign.mac);
    bool is_proxy = is_stranger && (event->foreign.has_all || row->settings.no_probe);
    if (event->foreign.probes || event->foreign.of_mac || is_proxy || !RULE(S3)) {
        return true;
    }
    if (watch->stage == LINK_HOLDING && defend_vip(core, vip, member, event->now, actions)) {
        return true;
    }
    if (watch->stage != LINK_UNFIT) {
        yield_with_group(core, vip, event, actions);
    }
    record_holder(watch, member, event->now);
    return true;
}

/* ---------------------------------------------------------------- From stage to stage */

static bool is_unattended(const struct core *core, unsigned vip, time_ns now)
{
    return silent_owner_has_lost_vip(core, vip) || link_is_vip_unattended(core, &core->table->vips[vip], now);
}

/* Returns whether the VIP is free because its owner has failed, so that it skips the stages before that. */
static bool is_abandoned(const struct core *core, unsigned vip)
{
    return core->link.watches[vip].stage <= LINK_SILENT && silent_owner_has_lost_vip(core, vip);
}

static void survey_groups(const struct core *core, time_ns now, struct group_survey *survey)
{
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];

        if (vip->group == SLOT_NONE) {
            continue;
        }
        bool is_free = core->link.watches[slot].stage >= LINK_FREE || is_abandoned(core, slot);
        survey->lacks_candidate[vip->group] |= !link_is_candidate(core, vip);
        survey->cannot_serve[vip->group] |= !link_may_hold_vip(core, vip, bit_get(core->agent.present, slot));
        survey->is_unprobed[vip->group] |= !is_free && is_unattended(core, slot, now);
    }
}

static void take_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    enter_stage(core, vip, LINK_HOLDING, now + WATCH_INTERVAL_NS);
    record_holder(get_watch(core, vip), core->slot, now);
    core_log(actions, LOG_LINK_TAKE, core->slot, (int)vip, 0);
}

/* Handles a VIP that the cluster attends to. Its holder keeps it until the owner has it. */
static void step_attended_vip(struct core *core, unsigned vip, time_ns now)
{
    struct link_watch *watch = get_watch(core, vip);

    if (watch->stage != LINK_HOLDING) {
        enter_stage(core, vip, LINK_IDLE, 0);
        return;
    }
    if (watch->attended_at == 0) {
        watch->attended_at = now;
    }
    if (now >= watch->probe_until) {
        watch->probe_until = 0;
    }
    bool has_it_by_lease = agent_is_fence_open(core, now) && right_allowed(core, vip, now);
    if (has_it_by_lease) { /* The previous owner may have announced the VIP after this node. */
        watch->recheck_at = now;
        core->link.has_rechecks = true;
    }
    if (has_it_by_lease || now >= watch->attended_at + ATTENDED_NS || !bit_get(core->agent.present, vip)) {
        enter_stage(core, vip, LINK_IDLE, 0);
    }
}

static void step_unattended_vip(struct core *core, unsigned vip, bool is_group_free, time_ns now,
                                struct actions *actions)
{
    struct link_watch *watch = get_watch(core, vip);
    bool has_probe_ended = watch->probe_until != 0 && now >= watch->probe_until;

    switch (watch->stage) {
    case LINK_IDLE:
        enter_stage(core, vip, LINK_SILENT, now + LINK_SILENCE_NS);
        break;
    case LINK_SILENT:
        if (now >= watch->due && core_may_hold(core, (int)vip, now) && bit_get(core->agent.present, vip)) {
            take_vip(core, vip, now, actions); /* This node has been continuing its lease alone. */
        } else if (now >= watch->due) {
            wait_for_turn(core, vip, now);
        }
        break;
    case LINK_UNFIT:
        wait_for_turn(core, vip, now);
        break;
    case LINK_WATCHING:
        if (has_probe_ended) {
            suspect_holder(core, vip, now);
        }
        break;
    case LINK_WAITING:
        if (now >= watch->due && has_room(actions)) {
            enter_stage(core, vip, LINK_PROBING, 0);
            start_probe(core, vip, now, actions);
        }
        break;
    case LINK_PROBING:
        if (has_probe_ended) {
            enter_stage(core, vip, LINK_FREE, now + FREE_NS);
            core->link.scan_at = now;
        }
        break;
    case LINK_FREE:
        if (now >= watch->due) {
            enter_stage(core, vip, LINK_WATCHING, now);
        } else if (is_group_free) {
            take_vip(core, vip, now, actions);
        }
        break;
    case LINK_HOLDING:
        watch->attended_at = 0;
        if (has_probe_ended) {
            watch->probe_until = 0;
        }
        break;
    }
}

/* After a conflict, a holder verifies that the other node has yielded, and a leased owner announces again. */
static void recheck_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct link_watch *watch = get_watch(core, vip);

    if (watch->recheck_at == 0) {
        return;
    }
    if (now < watch->recheck_at || !has_room(actions)) {
        core->link.has_rechecks = true;
        return;
    }
    watch->recheck_at = 0;
    if (core_may_hold(core, (int)vip, now) && bit_get(core->agent.present, vip)) {
        core_act(actions, ACT_DEFEND, 0)->vip = (uint16_t)vip;
    }
    if (watch->stage == LINK_HOLDING) {
        start_probe(core, vip, now, actions);
    }
}

static void step_vip(struct core *core, unsigned slot, const struct group_survey *survey, time_ns now,
                     struct actions *actions)
{
    const struct vip *vip = &core->table->vips[slot];
    const struct link_watch *watch = get_watch(core, slot);
    bool has_group = vip->group != SLOT_NONE;

    recheck_vip(core, slot, now, actions);
    if (has_group ? survey->lacks_candidate[vip->group] : !link_is_candidate(core, vip)) {
        enter_stage(core, slot, LINK_IDLE, 0);
        return;
    }
    if (is_abandoned(core, slot)) {
        enter_stage(core, slot, LINK_FREE, now + FREE_NS);
    }
    bool lacks_holder = is_unattended(core, slot, now);
    bool is_due = watch->stage > LINK_SILENT || (watch->stage == LINK_SILENT && now >= watch->due);
    bool can_serve = has_group ? !survey->cannot_serve[vip->group]
                               : link_may_hold_vip(core, vip, bit_get(core->agent.present, slot));
    if (is_due && !can_serve) {
        enter_stage(core, slot, lacks_holder ? LINK_UNFIT : LINK_IDLE, 0);
    } else if (lacks_holder) {
        step_unattended_vip(core, slot, !has_group || !survey->is_unprobed[vip->group], now, actions);
    } else {
        step_attended_vip(core, slot, now);
    }
}

static bool has_work(const struct core *core, time_ns now)
{
    if (core->link.n_active > 0 || core->link.has_rechecks || !core->caught_up ||
        disk_delays_commits(core, now) || silent_owner_has_failed(core)) {
        return true;
    }
    if (core->link.has_vip_without_owner && !link_has_quorum_lease(core, now)) {
        return true;
    }
    FOR_BITS(node, core->link.nodes) {
        if (!link_is_node_leased(core, node, now)) {
            return true;
        }
    }
    return false;
}

static void scan_vips(struct core *core, time_ns now, struct actions *actions)
{
    struct group_survey survey = {0};

    core->link.scan_at = now + MAX(SCAN_INTERVAL_NS, (time_ns)core->link.n_governed * SCAN_NS_PER_VIP);
    core->link.has_rechecks = false;
    survey_groups(core, now, &survey);
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        step_vip(core, vip, &survey, now, actions);
    }
    start_next_watch_probe(core, now, actions);
}

/* While this daemon was paused, the kernel closed the packet fence, and another node may have taken its VIPs.
 */
static void give_up_after_missed_deadline(struct core *core, time_ns now)
{
    if (core->link.deadline == 0 || now < core->link.deadline) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.granted[w]) {
        if (!core_outlasts_hang(core, (int)vip)) {
            enter_stage(core, vip, LINK_WAITING, now);
        }
    }
}

static void renew_deadline(struct core *core, time_ns now, struct actions *actions)
{
    bool is_due = core->link.n_granted > 0 && now + DEADLINE_NS >= core->link.deadline + SCAN_INTERVAL_NS;

    if (!is_due && !core->link.have_grants_changed) {
        return;
    }
    if (core->link.have_grants_changed) {
        core->link.holdings = 0;
        for (unsigned word = 0; word < core->words; word++) {
            core->link.holdings |= core->link.granted[word];
        }
    }
    core->link.deadline = core->link.n_granted > 0 ? now + DEADLINE_NS : 0;
    struct action *action = core_act(actions, ACT_LINK_DEADLINE, 0);
    action->link.deadline = core->link.deadline;
    action->link.have_vips_changed = core->link.have_grants_changed;
    core->link.have_grants_changed = false;
}

static void track_quorum_lease(struct core *core, time_ns now)
{
    if (!link_has_quorum_lease(core, now)) {
        core->link.leased_since = 0;
    } else if (core->link.leased_since == 0) {
        core->link.leased_since = now;
    }
}

void link_decision_step(struct core *core, time_ns now, struct actions *actions)
{
    bool knows_table = core->caught_up || core->has_stored_table;

    track_quorum_lease(core, now);
    if (core->caught_up && !core->agent.awaits_fence) {
        silent_owner_step(core, now, actions);
    }
    if (core->link.n_governed > 0 && knows_table && !core->agent.awaits_fence && has_work(core, now)) {
        give_up_after_missed_deadline(core, now);
        if (now >= core->link.scan_at) {
            scan_vips(core, now, actions);
        }
        core_deadline(actions, core->link.scan_at);
    }
    ceding_step(core, now, actions);
    renew_deadline(core, now, actions);
    second_holders_step(core, now, actions);
}

/* ---------------------------------------------------------------- What the rest of the core asks */

bool core_holds_by_link(const struct core *core, int vip)
{
    /* The daemon also asks between a change of the table and the core's next step. */
    return vip >= 0 && bit_get(core->link.granted, (unsigned)vip) &&
           addr_equal(&core->link.watches[vip].addr, &core->table->vips[vip].address.addr) &&
           (stateless_applies_to_vip(core->table, &core->table->vips[vip]) || !RULE(S1));
}

bool core_holds_any_by_link(const struct core *core)
{
    return core->link.n_granted > 0;
}

int core_get_link_holder(const struct core *core, const struct addr *addr)
{
    int vip = core->link.n_active > 0 ? table_vip_by_addr(core->table, addr) : SLOT_NONE;

    if (vip == SLOT_NONE) {
        return SLOT_NONE;
    }
    const struct link_watch *watch = &core->link.watches[vip];
    if (watch->stage == LINK_HOLDING) {
        return bit_get(core->agent.present, (unsigned)vip) ? core->slot : SLOT_NONE;
    }
    return watch->stage == LINK_WATCHING && watch->holder != core->slot + 1 ? watch->holder - 1 : SLOT_NONE;
}

uint64_t core_get_link_holder_ms(const struct core *core, const struct addr *addr, time_ns now)
{
    int vip = table_vip_by_addr(core->table, addr);

    if (vip == SLOT_NONE || core->link.watches[vip].holder == 0) {
        return 0;
    }
    return (now - MIN(now, core->link.watches[vip].holder_since)) / MS;
}

bool link_decision_holds_vip(const struct core *core, unsigned vip, time_ns now)
{
    return now < core->link.deadline && core_holds_by_link(core, (int)vip);
}

bool link_decision_blocks_vip(const struct core *core, unsigned vip)
{
    if (ceding_blocks_vip(core, vip)) {
        return true;
    }
    return core_watches_link(core, (int)vip) && core->link.watches[vip].stage != LINK_HOLDING &&
           core->link.leased_since == 0;
}

uint64_t link_decision_get_holdings(const struct core *core, int node, time_ns now)
{
    if (node == core->slot) {
        return core->link.holdings;
    }
    return core_silent(core, node, now) ? 0 : core->hearing[node].last.link_holdings;
}

bool link_decision_is_held_elsewhere(const struct core *core, unsigned vip, time_ns now)
{
    FOR_MEMBERS_OF(node, member, core) {
        if (node != core->slot &&
            stateless_is_in_holdings(link_decision_get_holdings(core, node, now), vip)) {
            return true;
        }
    }
    return false;
}

bool link_decision_delays_vip(const struct core *core, unsigned vip, time_ns now)
{
    time_ns leased_since = core->link.leased_since;

    if (!bit_get(core->link.governed, vip) || leased_since == 0) {
        return false;
    }
    if (core->table->vips[vip].settings.pinned == core->slot) {
        return false; /* The leader leaves a pinned VIP where it is. */
    }
    if (now < leased_since + 2 * core_interval(core)) {
        return true; /* The other nodes' heartbeats may be yet to arrive. */
    }
    return now < MAX(leased_since, core->agent.tenures[vip].since) + HANDOVER_NS &&
           link_decision_is_held_elsewhere(core, vip, now);
}

uint32_t link_decision_count_addresses(const struct core *core)
{
    uint32_t n_addresses = 0;

    for (unsigned word = 0; word < core->words && core->link.n_granted > 0; word++) {
        n_addresses += (uint32_t)__builtin_popcountll(core->link.granted[word] & core->agent.present[word]);
    }
    return n_addresses;
}
