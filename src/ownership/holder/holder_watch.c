/* Chooses the samples for the probes of a holder, and applies the results. See holder_watch.h. */

#include "ownership/holder/holder_watch.h"

#include <string.h>

#include "ownership/holder/link_probes.h"
#include "ownership/holder/link_reports.h"
#include "ownership/holder/link_stages.h"
#include "table/pair.h"

#define WATCH_SPACING_NS (250 * MS) /* between two rounds for watched VIPs */
#define OWN_SPACING_NS (200 * MS)   /* between two probes of held VIPs */

/* The announcements of a VIP that was taken, with their follow-ups, need the ARP budget for about this long.
 */
#define ANNOUNCING_NS (200 * MS)
#define ANNOUNCING_MAX_NS (6000 * MS)

/* The values of link_watch.n_misses for a VIP whose holder answers for other VIPs. */
#define MISSED_ONE_FRAME 1
#define MISSED_OWN_ROUND 2

static const struct link_watch *get_watch(const struct core *core, unsigned vip)
{
    return &core->link.watches[vip];
}

static bool have_same_holder(const struct core *core, unsigned vip, unsigned other)
{
    return memcmp(&get_watch(core, vip)->presumed, &get_watch(core, other)->presumed,
                  sizeof(struct link_host)) == 0;
}

/* Returns whether the answer for one VIP stands for the other. The answer for a VIP with a virtual MAC
 * address does not show which node has sent it. */
static bool can_stand_for(const struct core *core, unsigned sample, unsigned vip)
{
    const struct vip *vips = core->table->vips;

    return have_same_holder(core, sample, vip) && vips[sample].settings.vmac == vips[vip].settings.vmac &&
           core_link_for(core, (int)sample) == core_link_for(core, (int)vip);
}

static bool are_in_same_group(const struct core *core, unsigned vip, unsigned other)
{
    int group = core->table->vips[vip].group;

    return group != SLOT_NONE && group == core->table->vips[other].group;
}

static bool is_holder_believed(const struct core *core, unsigned vip, time_ns now)
{
    return link_reports_holds_vip(core, get_watch(core, vip)->holder - 1, vip, now);
}

/* ---------------------------------------------------------------- Starting rounds */

/* Adds two more samples of the same stage to a round that has its first one. They are the last VIP that has
 * been answered for, and the last slot, because neighbouring VIPs tend to leave a holder together. */
static void add_samples(const struct core *core, struct probe_round *round)
{
    unsigned first = round->samples[0];
    unsigned latest = first;
    unsigned last = first;

    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        const struct link_watch *watch = get_watch(core, vip);

        if (vip == first || watch->stage != get_watch(core, first)->stage ||
            !can_stand_for(core, first, vip)) {
            continue;
        }
        if (latest == first || link_probes_get_record(core, vip)->claimed_at >
                                   link_probes_get_record(core, latest)->claimed_at) {
            last = latest;
            latest = vip;
        } else {
            last = vip;
        }
    }
    if (latest != first) {
        round->samples[round->n_samples++] = (uint16_t)latest;
    }
    if (last != first) {
        round->samples[round->n_samples++] = (uint16_t)last;
    }
}

static bool has_running_turn(const struct core *core, unsigned vip)
{
    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        const struct probe_round *round = link_probes_get_round(core, i);

        if (round->purpose == ROUND_TURN && can_stand_for(core, round->samples[0], vip)) {
            return true;
        }
    }
    return false;
}

/* Without `announce.rate`, taking the VIPs of many links causes more frames at once than their probes do. */
static bool may_start_turn(const struct core *core, unsigned vip, time_ns now)
{
    if (link_probes_is_busy(core, vip, ROUND_TURN)) {
        return false;
    }
    if (core->table->settings.announce_rate == 0 && get_watch(core, vip)->n_misses == 0) {
        return link_probes_has_free_round(core);
    }
    return link_probes_has_room(core, ROUND_TURN, now);
}

static bool may_start_check(const struct core *core, unsigned vip, time_ns now)
{
    return !link_probes_is_busy(core, vip, ROUND_CHECK) && link_probes_has_room(core, ROUND_CHECK, now);
}

/* Starts the rounds for which a VIP is waiting. */
static void start_urgent_rounds(struct core *core, time_ns now, struct actions *actions)
{
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        struct link_watch *watch = link_get_watch(core, vip);
        struct probe_round round = {.samples = {(uint16_t)vip}, .n_samples = 1};

        if (watch->stage == LINK_PROBING && may_start_turn(core, vip, now) && !has_running_turn(core, vip)) {
            round.purpose = ROUND_TURN;
            add_samples(core, &round);
            link_probes_start(core, &round, now, actions);
        } else if (watch->needs_check && now >= watch->due && may_start_check(core, vip, now)) {
            round.purpose = ROUND_CHECK;
            watch->needs_check = false;
            watch->due = now + LINK_WATCH_INTERVAL_NS;
            link_probes_start(core, &round, now, actions);
        }
    }
}

/* The holders take turns, so that one with many VIPs does not delay the probes of the others. */
static bool is_more_overdue(const struct core *core, const struct link_watch *watch,
                            const struct link_watch *other)
{
    time_ns probed_at = core->holder_watch.probed_at[watch->presumed.node];
    time_ns other_probed_at = core->holder_watch.probed_at[other->presumed.node];

    return probed_at != other_probed_at ? probed_at < other_probed_at : watch->due < other->due;
}

/* Returns the slot of the VIP for which a round of that purpose is the most overdue, or SLOT_NONE. */
static int find_overdue_vip(const struct core *core, enum round_purpose purpose, time_ns now)
{
    enum link_stage stage = purpose == ROUND_OWN ? LINK_HOLDING : LINK_WATCHING;
    int found = SLOT_NONE;

    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        const struct link_watch *watch = get_watch(core, vip);

        if (watch->stage != stage || watch->due > now || is_holder_believed(core, vip, now) ||
            link_probes_is_busy(core, vip, purpose)) {
            continue;
        }
        if (found == SLOT_NONE || is_more_overdue(core, watch, get_watch(core, (unsigned)found))) {
            found = (int)vip;
        }
    }
    return found;
}

/* Starts the round for a watched or held VIP, if one is due. Returns false if it must wait for the budget. */
static bool start_routine_round(struct core *core, enum round_purpose purpose, time_ns now,
                                struct actions *actions)
{
    time_ns *next_at = purpose == ROUND_OWN ? &core->holder_watch.own_at : &core->holder_watch.watch_at;
    int vip = now >= *next_at ? find_overdue_vip(core, purpose, now) : SLOT_NONE;

    if (vip == SLOT_NONE) {
        return true;
    }
    if (!link_probes_has_room(core, purpose, now)) {
        return false;
    }
    *next_at = now + (purpose == ROUND_OWN ? OWN_SPACING_NS : WATCH_SPACING_NS);
    struct link_watch *watch = link_get_watch(core, (unsigned)vip);
    struct probe_round round = {.purpose = purpose, .samples = {(uint16_t)vip}, .n_samples = 1};
    if (purpose == ROUND_WATCH && watch->n_misses == 0) {
        add_samples(core, &round);
    }
    watch->due = now + LINK_WATCH_INTERVAL_NS;
    core->holder_watch.probed_at[watch->presumed.node] = now;
    link_probes_start(core, &round, now, actions);
    return true;
}

void holder_watch_record_taken_vip(struct core *core, time_ns now)
{
    time_ns own_at = MAX(core->holder_watch.own_at, now) + ANNOUNCING_NS;

    core->holder_watch.own_at = MIN(own_at, now + ANNOUNCING_MAX_NS);
}

/* Returns whether this node of a pair probes its gateway, and the other node shows no sign of life there. */
static bool awaits_takeover_by_gateway(const struct core *core, time_ns now)
{
    return core->pair.solicited_at != 0 && now > core->pair.peer_replied_to + 2 * (PAIR_PROBE_ROUND_MS * MS);
}

void holder_watch_start_rounds(struct core *core, time_ns now, struct actions *actions)
{
    if (core->link.n_active == 0) {
        return;
    }
    start_urgent_rounds(core, now, actions);
    if (awaits_takeover_by_gateway(core, now) && core->link.n_granted > 0) {
        return; /* A switch that limits ARP must pass the probes on which the takeover depends. */
    }
    /* The purpose that has waited longer goes first, so that the other one cannot use the budget up. */
    bool is_watch_first = core->holder_watch.watch_at <= core->holder_watch.own_at;
    if (start_routine_round(core, is_watch_first ? ROUND_WATCH : ROUND_OWN, now, actions)) {
        (void)start_routine_round(core, is_watch_first ? ROUND_OWN : ROUND_WATCH, now, actions);
    }
}

/* ---------------------------------------------------------------- Results */

/* Returns whether a holder that has given up the VIP `missed` has probably given up `vip` for the same
 * reason. */
static bool shares_fate(const struct core *core, unsigned missed, unsigned vip)
{
    const struct table *table = core->table;

    return can_stand_for(core, missed, vip) &&
           get_watch(core, missed)->is_confirmed == get_watch(core, vip)->is_confirmed &&
           table_checks_of(table, &table->vips[missed]) == table_checks_of(table, &table->vips[vip]);
}

static void suspect_holder(struct core *core, unsigned sample, time_ns now)
{
    bool answers_for_others = get_watch(core, sample)->n_misses != 0;

    if (answers_for_others) {
        link_get_watch(core, sample)->n_misses = MISSED_OWN_ROUND;
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        struct link_watch *watch = link_get_watch(core, vip);

        if (watch->stage != LINK_WATCHING || is_holder_believed(core, vip, now)) {
            continue;
        }
        bool is_suspect =
            answers_for_others ? shares_fate(core, sample, vip) : have_same_holder(core, sample, vip);
        if (is_suspect || are_in_same_group(core, sample, vip)) {
            watch->holder = 0;
            link_wait_for_turn(core, vip, now);
        }
    }
}

static void free_probed_vips(struct core *core, const struct probe_round *round, time_ns now)
{
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        const struct link_watch *watch = get_watch(core, vip);

        if (watch->stage == LINK_PROBING && watch->due <= round->started_at &&
            can_stand_for(core, round->samples[0], vip)) {
            link_enter_stage(core, vip, LINK_FREE, now);
        }
    }
}

void holder_watch_handle_silence(struct core *core, const struct probe_round *round, time_ns now)
{
    if (round->has_failed) {
        return;
    }
    if (round->purpose == ROUND_WATCH) {
        suspect_holder(core, round->samples[0], now);
        core->link.scan_at = now;
    } else if (round->purpose == ROUND_TURN) {
        free_probed_vips(core, round, now);
        core->link.scan_at = now;
    }
}

/* Returns whether the answer of `member` for the VIP `answered` is a reason not to take `vip`. A node that
 * has taken one VIP from the presumed holder has probably taken the others too. */
static bool does_answer_cover_vip(const struct core *core, unsigned answered, int member, unsigned vip,
                                  time_ns now)
{
    const struct link_watch *watch = get_watch(core, vip);
    const struct vip *row = &core->table->vips[vip];

    if (watch->n_misses == MISSED_OWN_ROUND || link_reports_is_believed(core, member, now) ||
        !can_stand_for(core, answered, vip)) {
        return false;
    }
    if (member == SLOT_NONE) {
        return row->settings.vmac != 0 || (watch->presumed.node == 0 && watch->is_confirmed);
    }
    return row->settings.nodes == 0 || in_set(row->settings.nodes, member);
}

static void watch_covered_vips(struct core *core, unsigned answered, int member, time_ns now)
{
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        struct link_watch *watch = link_get_watch(core, vip);
        bool is_about_to_be_taken = watch->stage == LINK_WAITING || watch->stage == LINK_PROBING;

        if (vip == answered || !is_about_to_be_taken ||
            !does_answer_cover_vip(core, answered, member, vip, now)) {
            continue;
        }
        link_enter_stage(core, vip, LINK_WATCHING, now);
        if (member != SLOT_NONE) {
            bool is_confirmed = watch->is_confirmed && watch->presumed.node == member + 1;

            link_record_holder(core, vip, member, now);
            watch->is_confirmed = is_confirmed;
        }
    }
}

void holder_watch_handle_answer(struct core *core, const struct probe_round *round, unsigned answered,
                                int member, time_ns now)
{
    if (round->purpose != ROUND_WATCH && round->purpose != ROUND_TURN) {
        return;
    }
    if (round->purpose == ROUND_TURN) {
        watch_covered_vips(core, answered, member, now);
    }
    /* The holder may have given up the samples before the answered one. Each gets a round of its own. */
    for (unsigned i = 0; round->samples[i] != answered; i++) {
        struct link_watch *watch = link_get_watch(core, round->samples[i]);

        if (watch->stage == LINK_WATCHING) {
            watch->n_misses = MAX(watch->n_misses, MISSED_ONE_FRAME);
            watch->due = 0;
        }
    }
}
