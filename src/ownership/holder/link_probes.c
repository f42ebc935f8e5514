/* Runs the rounds of probes for stateless VIPs. See link_probes.h. */

#include "ownership/holder/link_probes.h"

#include "ownership/actions.h"

#define INTERVAL_MS 40
/* If the event loop is later than this, it may not have read an answer yet. */
#define LATENESS_MAX_NS (5 * MS)

/* The probes get half of the budget of io/net/arp_budget.h, which leaves the rest to announcements. Routine
 * rounds leave a part of that to the rounds for which a VIP is waiting. */
#define FRAME_NS (1000 * MS / 6)
#define LIMITED_FRAME_NS (1000 * MS / 4) /* `announce.rate` shows that a switch limits ARP. */
#define BURST_FRAMES 6
#define RESERVED_FRAMES 3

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

bool link_probes_has_room(const struct core *core, enum round_purpose purpose, time_ns now)
{
    bool is_routine = purpose == ROUND_WATCH || purpose == ROUND_OWN;
    unsigned n_frames = count_frames(purpose) + (is_routine ? RESERVED_FRAMES : 0);

    return link_probes_has_free_round(core) &&
           core->probes.full_at <= now + (BURST_FRAMES - n_frames) * get_frame_ns(core);
}

static void send_frame(struct probe_round *round, time_ns now, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_PROBE, 0);

    action->probe.vip = round->samples[round->n_sent % round->n_samples];
    action->probe.moved = 0;
    action->probe.interval_ms = get_interval_ms(round);
    action->probe.n_frames = 1;
    round->n_sent++;
    /* The last frame's answer gets twice the time. */
    unsigned n_intervals = round->n_sent == count_frames(round->purpose) ? 2 : 1;
    round->due = now + n_intervals * (get_interval_ms(round) * MS);
    core_deadline(actions, round->due);
}

void link_probes_start(struct core *core, const struct probe_round *round, time_ns now,
                       struct actions *actions)
{
    struct probe_round *started = &core->probes.rounds[core->probes.n_rounds];
    time_ns full_at = MAX(core->probes.full_at, now) + count_frames(round->purpose) * get_frame_ns(core);

    core->probes.n_rounds++;
    core->probes.full_at = MIN(full_at, now + BURST_FRAMES * get_frame_ns(core));
    *started = *round;
    started->started_at = now;
    send_frame(started, now, actions);
}

void link_probes_step(struct core *core, time_ns now, struct actions *actions)
{
    FOR_FIRST(round, core->probes.rounds, core->probes.n_rounds) {
        if (now >= round->due && round->n_sent < count_frames(round->purpose)) {
            send_frame(round, now, actions);
        } else if (now > round->due + LATENESS_MAX_NS && !round->is_extended) {
            round->is_extended = true;
            round->due = now + LINK_EARLY_INTERVAL_MS * MS;
        }
        if (now < round->due) {
            core_deadline(actions, round->due);
        }
    }
}

static void remove_round(struct core *core, unsigned index)
{
    core->probes.n_rounds--;
    core->probes.rounds[index] = core->probes.rounds[core->probes.n_rounds];
}

/* Removes a round before its end, and returns its unsent frames to the budget. */
static void abort_round(struct core *core, unsigned index)
{
    const struct probe_round *round = &core->probes.rounds[index];
    time_ns refund = (count_frames(round->purpose) - round->n_sent) * get_frame_ns(core);

    core->probes.full_at -= MIN(refund, core->probes.full_at);
    remove_round(core, index);
}

bool link_probes_take_silent_round(struct core *core, time_ns now, struct probe_round *ret)
{
    for (unsigned i = 0; i < core->probes.n_rounds; i++) {
        if (now >= core->probes.rounds[i].due) {
            *ret = core->probes.rounds[i];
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
        if (has_probed_vip(&core->probes.rounds[i], vip)) {
            *ret = core->probes.rounds[i];
            abort_round(core, i);
            return true;
        }
    }
    return false;
}

void link_probes_handle_result(struct core *core, const struct event *event)
{
    FOR_FIRST(round, core->probes.rounds, core->probes.n_rounds) {
        round->has_failed |= event->probe.failed && has_probed_vip(round, event->probe.vip);
    }
}

void link_probes_cancel_for_vip(struct core *core, unsigned vip)
{
    for (unsigned i = core->probes.n_rounds; i > 0; i--) {
        const struct probe_round *round = &core->probes.rounds[i - 1];

        if (round->purpose != ROUND_EARLY && has_sample(round, vip)) {
            abort_round(core, i - 1);
        }
    }
}

void link_probes_cancel_for_owner(struct core *core, int owner)
{
    for (unsigned i = core->probes.n_rounds; i > 0; i--) {
        const struct probe_round *round = &core->probes.rounds[i - 1];

        if (round->purpose == ROUND_EARLY && round->owner == owner) {
            abort_round(core, i - 1);
        }
    }
}

bool core_asks_link(const struct core *core, int vip)
{
    FOR_FIRST(round, core->probes.rounds, core->probes.n_rounds) {
        if (vip >= 0 && has_probed_vip(round, (unsigned)vip)) {
            return true;
        }
    }
    return false;
}
