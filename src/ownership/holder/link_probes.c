/* Runs the rounds of probes. See link_probes.h. */

#include "ownership/holder/link_probes.h"

#include "ownership/actions.h"
#include "ownership/holder/probe_pace.h"
#include "ownership/holder/tenure.h"

#define INTERVAL_MS 40
/* If the event loop is later than this, it may not have read an answer yet. */
#define LATENESS_MAX_NS (5 * MS)

/* The probes get half of the budget of io/net/arp_budget.h, which leaves the rest to announcements. Routine
 * rounds leave a part of that to the rounds for which a VIP is waiting. */
#define FRAME_NS (1000 * MS / 6)
#define LIMITED_FRAME_NS (1000 * MS / 4) /* `announce.rate` shows that a switch limits ARP. */
#define BURST_FRAMES 6
#define RESERVED_FRAMES 3

const struct link_record *link_probes_get_record(const struct core *core, unsigned vip)
{
    return &core->probes.records[vip];
}

static bool is_round_of_owner(const struct probe_round *round)
{
    return round->purpose >= ROUND_CONFLICT;
}

static void emit_probe(const struct core *core, const struct probe_round *round, uint32_t interval_ms,
                       struct actions *actions)
{
    struct action *action = core_act(actions, ACT_PROBE, 0);
    uint16_t vip = round->samples[round->n_sent % round->n_samples];

    action->probe.vip = vip;
    action->probe.moved = is_round_of_owner(round) ? core->table->vips[vip].moved : 0;
    action->probe.interval_ms = interval_ms;
    action->probe.n_frames = is_round_of_owner(round) ? PROBES_N : 1;
    action->probe.can_wait =
        (round->purpose == ROUND_CONFLICT || round->purpose == ROUND_RIVAL) && probe_pace_applies(core);
}

/* ---------------------------------------------------------------- The rounds for stateless VIPs */

const struct probe_round *link_probes_get_round(const struct core *core, unsigned index)
{
    return &core->probes.records[core->probes.rounds[index]].round;
}

static struct probe_round *get_round(struct core *core, unsigned index)
{
    return &core->probes.records[core->probes.rounds[index]].round;
}

bool link_probes_is_busy(const struct core *core, unsigned vip, enum round_purpose purpose)
{
    return core->probes.records[vip].round.purpose >= purpose;
}

void link_probes_record_claim(struct core *core, unsigned vip, time_ns now)
{
    core->probes.records[vip].claimed_at = now;
}

static time_ns get_frame_ns(const struct core *core)
{
    return core->table->settings.announce_rate != 0 ? LIMITED_FRAME_NS : FRAME_NS;
}

static unsigned count_frames(enum round_purpose purpose)
{
    return purpose == ROUND_OWN || purpose == ROUND_CHECK ? 1 : PROBES_N;
}

static uint32_t get_interval_ms(const struct probe_round *round)
{
    return round->purpose == ROUND_EARLY ? LINK_EARLY_INTERVAL_MS : INTERVAL_MS;
}

bool link_probes_has_free_round(const struct core *core)
{
    return core->probes.n_rounds < ROUNDS_MAX;
}

static bool has_room_for_frames(const struct core *core, unsigned n_frames, time_ns now)
{
    return core->probes.full_at <= now + (BURST_FRAMES - n_frames) * get_frame_ns(core);
}

bool link_probes_has_room(const struct core *core, enum round_purpose purpose, time_ns now)
{
    bool is_routine = purpose == ROUND_WATCH || purpose == ROUND_OWN;
    unsigned n_frames = count_frames(purpose) + (is_routine ? RESERVED_FRAMES : 0);

    return link_probes_has_free_round(core) && has_room_for_frames(core, n_frames, now);
}

/* Without `announce.rate`, frames beyond the budget leave no debt, because they may have been dropped. */
static void charge_frames(struct core *core, unsigned n_frames, time_ns now)
{
    core->probes.full_at = MAX(core->probes.full_at, now) + n_frames * get_frame_ns(core);
    if (core->table->settings.announce_rate == 0) {
        core->probes.full_at = MIN(core->probes.full_at, now + BURST_FRAMES * get_frame_ns(core));
    }
}

bool link_probes_charge_defence(struct core *core, time_ns now)
{
    if (core->table->settings.announce_rate == 0) {
        return true;
    }
    if (!has_room_for_frames(core, 1, now)) {
        return false;
    }
    charge_frames(core, 1, now);
    return true;
}

static void remove_round(struct core *core, unsigned index)
{
    get_round(core, index)->purpose = ROUND_NONE;
    core->probes.n_rounds--;
    core->probes.rounds[index] = core->probes.rounds[core->probes.n_rounds];
}

/* Removes a round before its end, and returns its unsent frames to the budget. */
static void abort_round(struct core *core, unsigned index)
{
    const struct probe_round *round = get_round(core, index);
    time_ns refund = (count_frames(round->purpose) - round->n_sent) * get_frame_ns(core);

    core->probes.full_at -= MIN(refund, core->probes.full_at);
    remove_round(core, index);
}

/* Puts a round into the record of its first sample, in place of the one that is running there. */
static struct probe_round *replace_round(struct core *core, const struct probe_round *round, time_ns now)
{
    struct probe_round *started = &core->probes.records[round->samples[0]].round;

    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        if (core->probes.rounds[i] == round->samples[0]) {
            abort_round(core, i);
            break;
        }
    }
    *started = *round;
    started->started_at = now;
    return started;
}

static void send_frame(const struct core *core, struct probe_round *round, time_ns now,
                       struct actions *actions)
{
    emit_probe(core, round, get_interval_ms(round), actions);
    round->n_sent++;
    /* The last frame's answer gets twice the time. */
    unsigned n_intervals = round->n_sent == count_frames(round->purpose) ? 2 : 1;
    round->due = now + n_intervals * (get_interval_ms(round) * MS);
    core_deadline(actions, round->due);
}

void link_probes_start(struct core *core, const struct probe_round *round, time_ns now,
                       struct actions *actions)
{
    struct probe_round *started = replace_round(core, round, now);

    core->probes.rounds[core->probes.n_rounds] = round->samples[0];
    core->probes.n_rounds++;
    charge_frames(core, count_frames(round->purpose), now);
    send_frame(core, started, now, actions);
}

void link_probes_step(struct core *core, time_ns now, struct actions *actions)
{
    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        struct probe_round *round = get_round(core, i);

        if (now >= round->due && round->n_sent < count_frames(round->purpose)) {
            send_frame(core, round, now, actions);
        } else if (now > round->due + LATENESS_MAX_NS && !round->is_extended) {
            round->is_extended = true;
            round->due = now + LINK_EARLY_INTERVAL_MS * MS;
        }
        if (now < round->due) {
            core_deadline(actions, round->due);
        }
    }
}

bool link_probes_take_silent_round(struct core *core, time_ns now, struct probe_round *ret)
{
    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        if (now >= get_round(core, i)->due) {
            *ret = *get_round(core, i);
            remove_round(core, i);
            return true;
        }
    }
    return false;
}

static bool has_probed_vip(const struct probe_round *round, unsigned vip)
{
    FOR_FIRST(sample, round->samples, MIN(round->n_samples, round->n_sent)) {
        if (*sample == vip) {
            return true;
        }
    }
    return false;
}

static bool has_sample(const struct probe_round *round, unsigned vip)
{
    FOR_FIRST(sample, round->samples, round->n_samples) {
        if (*sample == vip) {
            return true;
        }
    }
    return false;
}

bool link_probes_take_answered_round(struct core *core, unsigned vip, struct probe_round *ret)
{
    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        if (has_probed_vip(get_round(core, i), vip)) {
            *ret = *get_round(core, i);
            abort_round(core, i);
            return true;
        }
    }
    return false;
}

void link_probes_cancel_for_vip(struct core *core, unsigned vip)
{
    for (unsigned i = core->probes.n_rounds; i > 0; i--) {
        const struct probe_round *round = get_round(core, i - 1);

        if (round->purpose != ROUND_EARLY && has_sample(round, vip)) {
            abort_round(core, i - 1);
        }
    }
}

void link_probes_cancel_for_owner(struct core *core, int owner)
{
    for (unsigned i = core->probes.n_rounds; i > 0; i--) {
        const struct probe_round *round = get_round(core, i - 1);

        if (round->purpose == ROUND_EARLY && round->owner == owner) {
            abort_round(core, i - 1);
        }
    }
}

/* ---------------------------------------------------------------- The rounds of a VIP's owner */

void link_probes_start_as_owner(struct core *core, unsigned vip, enum round_purpose purpose,
                                uint32_t interval_ms, time_ns now, struct actions *actions)
{
    const struct probe_round round = {.purpose = purpose, .samples = {(uint16_t)vip}, .n_samples = 1};
    time_ns duration = core_probe_ms(&core->table->timing, &core->table->vips[vip]) * MS;

    emit_probe(core, replace_round(core, &round, now), interval_ms, actions);
    core->probes.records[vip].probe_at = now + duration + TENURE_RESULT_TIMEOUT_NS;
}

void link_probes_stop(struct core *core, unsigned vip)
{
    struct probe_round *round = &core->probes.records[vip].round;

    if (is_round_of_owner(round)) {
        round->purpose = ROUND_NONE;
    }
}

void link_probes_schedule(struct core *core, unsigned vip, time_ns at)
{
    link_probes_stop(core, vip);
    core->probes.records[vip].probe_at = at;
}

void link_probes_record_silence(struct core *core, unsigned vip, time_ns now)
{
    link_probes_schedule(core, vip, 0);
    core->probes.records[vip].unanswered_at = now;
}

void link_probes_forget_silence(struct core *core, unsigned vip)
{
    core->probes.records[vip].unanswered_at = 0;
}

bool core_probing(const struct core *core, int vip)
{
    return vip >= 0 && is_round_of_owner(&core->probes.records[vip].round) &&
           tenure_is_current(core, (unsigned)vip);
}

/* ---------------------------------------------------------------- All rounds */

bool link_probes_handle_result(struct core *core, const struct event *event)
{
    unsigned vip = event->probe.vip;

    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        struct probe_round *round = get_round(core, i);

        round->has_failed |= event->probe.failed && has_probed_vip(round, vip);
    }
    if (!core_probing(core, (int)vip) || core->table->vips[vip].moved != event->probe.moved) {
        return false; /* A host has replied, or the result is about another round. */
    }
    link_probes_stop(core, vip);
    return true;
}

bool core_asks_link(const struct core *core, int vip)
{
    for (unsigned i = 0; i < core->probes.n_rounds && vip >= 0; i++) {
        if (has_probed_vip(link_probes_get_round(core, i), (unsigned)vip)) {
            return true;
        }
    }
    return core_probing(core, vip);
}
