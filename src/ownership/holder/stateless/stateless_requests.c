/* Asks the link and the holders' kernels about stateless VIPs. See stateless_requests.h. */

#include "ownership/holder/stateless/stateless_requests.h"

#include <assert.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_watch.h"
#include "ownership/holder/successor.h"

#define ROUTINE_BID_SPACING_NS (900 * MS)
#define LONE_BID_SPACING_NS (250 * MS) /* between the routine bids of all links */
#define URGENT_BID_SPACING_NS (250 * MS)
#define ANSWER_SPACING_NS (100 * MS)
#define ACTIONS_PER_STEP_MAX 64

/* Each request of a round has a timer of its own, so a pause of this node hides only the last reply. */
#define ECHOES_PER_ROUND 4
#define ECHO_SPACING_MIN_NS (3 * MS)
#define ECHO_SPACING_MAX_NS (30 * MS)
#define ECHOES_PER_INTERVAL 7
#define ECHO_PAUSE_NS (40 * MS)   /* after a reply, and after a silent round */
#define ECHO_ANSWER_NS (100 * MS) /* A reply counts for the leader until the next round has ended. */

static struct link_sender *get_sender(struct core *core, const struct link *link)
{
    assert(link != NULL);
    return &core->link_requests.senders[link - core->agent.report.links];
}

/* ---------------------------------------------------------------- Beacons */

/* Strangers answer only for the beacon's target. So their VIPs go first, and the others take turns. */
static bool is_better_target(const struct link_watch *watch, const struct link_watch *other)
{
    if (watch->stranger.is_present != other->stranger.is_present) {
        return watch->stranger.is_present;
    }
    return watch->targeted_at < other->targeted_at;
}

static void offer_target(const struct core *core, struct link_sender *sender, unsigned vip)
{
    const struct link_watch *watches = core->link.watches;

    if (!sender->has_target || is_better_target(&watches[vip], &watches[sender->target])) {
        sender->has_target = true;
        sender->target = (uint16_t)vip;
    }
}

void link_requests_want_bid(struct core *core, unsigned vip, bool is_urgent, time_ns now)
{
    struct link_sender *sender = get_sender(core, core_link_for(core, (int)vip));

    offer_target(core, sender, vip);
    if (is_urgent || core->link_reports.fitness_changed_at > sender->sent_at) {
        sender->is_bid_due |= now >= sender->bid_at + URGENT_BID_SPACING_NS;
    }
    /* A member that watches the link needs the next beacon before the last one has expired. */
    if (!sender->is_bid_due && now >= sender->sent_at + ROUTINE_BID_SPACING_NS) {
        sender->is_bid_due = successor_has_seen_any_member(core, now);
    }
}

/* While no member shows on any link, the routine bids take turns, because the links may share a port that
 * limits ARP. Urgent bids delay a link's turn for at most one round. */
static void give_turn_to_routine_bid(struct core *core, time_ns now)
{
    struct link_sender *oldest = nullptr;
    time_ns newest_at = 0;
    unsigned n_waiting = 0;

    FOR_FIRST(sender, core->link_requests.senders, core->agent.report.n_links) {
        if (!sender->has_target || sender->is_bid_due || sender->is_answer_due) {
            continue;
        }
        if (oldest == nullptr || sender->sent_at < oldest->sent_at) {
            oldest = sender;
        }
        newest_at = MAX(newest_at, sender->sent_at);
        n_waiting++;
    }
    if (oldest != nullptr && now >= oldest->sent_at + ROUTINE_BID_SPACING_NS) {
        oldest->is_bid_due =
            now >= newest_at + LONE_BID_SPACING_NS ||
            now >= oldest->sent_at + ROUTINE_BID_SPACING_NS + n_waiting * LONE_BID_SPACING_NS;
    }
}

void link_requests_want_answer(struct core *core, unsigned vip, time_ns now)
{
    struct link_sender *sender = get_sender(core, core_link_for(core, (int)vip));

    if (sender->is_asked) {
        offer_target(core, sender, vip);
        sender->is_answer_due = now >= sender->sent_at + ANSWER_SPACING_NS;
    }
}

void link_requests_record_bid(struct core *core, const struct link *link)
{
    get_sender(core, link)->is_asked = true;
}

static void send_beacon(struct core *core, struct link_sender *sender, time_ns now, struct actions *actions)
{
    struct link_watch *target = &core->link.watches[sender->target];

    for (unsigned page = 0; page < core->link.n_pages; page++) {
        struct action *action = core_act(actions, ACT_BEACON, 0);

        action->beacon.vip = sender->target;
        action->beacon.content = (struct beacon){.is_bid = sender->is_bid_due && page == 0,
                                                 .is_leased = agent_is_fence_open(core, now),
                                                 .applied = agent_get_reported_index(core)};
        link_reports_fill(core, page, now, &action->beacon.content.report);
    }
    sender->sent_at = now;
    sender->is_asked = false;
    if (sender->is_bid_due) {
        sender->bid_at = now;
    }
    target->targeted_at = now;
    target->stranger.n_unanswered += target->stranger.is_present;
}

/* ---------------------------------------------------------------- Echo requests */

/* The VIPs without a last holder share the last element. */
static unsigned get_prober_index(const struct core *core, unsigned vip)
{
    int holder = core->link.watches[vip].holder;

    return holder == SLOT_NONE ? NODES_MAX : (unsigned)holder;
}

static time_ns get_echo_spacing(const struct core *core)
{
    time_ns spacing = pace_get_brisk_interval(core) / ECHOES_PER_INTERVAL;

    return MIN(MAX(spacing, ECHO_SPACING_MIN_NS), ECHO_SPACING_MAX_NS);
}

time_ns link_requests_get_round(const struct core *core)
{
    return ECHOES_PER_ROUND * get_echo_spacing(core);
}

void link_requests_want_holder(struct core *core, unsigned vip, time_ns now)
{
    struct link_prober *prober = &core->link_requests.probers[get_prober_index(core, vip)];

    if (!prober->is_wanted) {
        prober->is_wanted = true;
        prober->sample = (uint16_t)vip;
    }
    bool is_urgent = core->link.watches[vip].asked_at == 0 || prober->silent_at != 0;
    link_requests_want_bid(core, vip, is_urgent, now);
}

static void send_echo(struct core *core, struct link_prober *prober, time_ns now, struct actions *actions)
{
    if (prober->n_unanswered < ECHOES_PER_ROUND) {
        prober->n_unanswered++;
    } else if (prober->silent_at == 0) {
        prober->silent_at = now;
        prober->answers_until = 0;
        core->link.has_news = true;
    }
    prober->next_at = now + (prober->silent_at != 0 ? ECHO_PAUSE_NS : get_echo_spacing(core));
    core_act(actions, ACT_ECHO, 0)->vip = prober->sample;
}

void link_requests_record_answer(struct core *core, int node, time_ns until)
{
    struct link_prober *prober = &core->link_requests.probers[node];

    if (!link_reports_is_heard(core, node)) {
        prober->answers_until = MAX(prober->answers_until, until);
        core->link_requests.is_busy = true;
    }
}

void link_requests_record_echo(struct core *core, const struct event *event)
{
    int vip = table_vip_by_addr(core->table, &event->echo);

    if (vip == SLOT_NONE || !bit_get(core->link.governed, (unsigned)vip)) {
        return;
    }
    unsigned index = get_prober_index(core, (unsigned)vip);
    struct link_prober *prober = &core->link_requests.probers[index];
    if (!prober->is_running || prober->sample != vip) {
        return;
    }
    prober->n_unanswered = 0;
    prober->silent_at = 0;
    prober->next_at = event->now + ECHO_PAUSE_NS;
    if (index < NODES_MAX) {
        link_requests_record_answer(core, (int)index, prober->next_at + ECHO_ANSWER_NS);
    }
}

void link_requests_step(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t answering = 0;

    if (!core->link_requests.is_busy) {
        return;
    }
    core->link_requests.is_busy = false;
    for (unsigned index = 0; index <= NODES_MAX; index++) {
        struct link_prober *prober = &core->link_requests.probers[index];

        if (prober->is_running && now >= prober->next_at &&
            core->link.watches[prober->sample].stage == LINK_SEEKING) {
            send_echo(core, prober, now, actions);
        }
        if (prober->is_running && now < prober->next_at) {
            core_deadline(actions, prober->next_at);
            core->link_requests.is_busy = true;
        }
        if (index < NODES_MAX && now < prober->answers_until) {
            answering |= UINT64_C(1) << index;
            core->link_requests.is_busy = true;
        }
    }
    core->due.heartbeat |= answering != core->link_requests.answering;
    core->link_requests.answering = answering;
}

bool link_requests_is_holder_silent(const struct core *core, unsigned vip)
{
    return core->link_requests.probers[get_prober_index(core, vip)].silent_at != 0;
}

/* ---------------------------------------------------------------- Both */

time_ns link_requests_get_silence(struct core *core, unsigned vip)
{
    struct link_watch *watch = &core->link.watches[vip];
    time_ns bid_at = get_sender(core, core_link_for(core, (int)vip))->bid_at;
    time_ns silent_at = core->link_requests.probers[get_prober_index(core, vip)].silent_at;

    if (watch->asked_at == 0 && bid_at >= watch->since) {
        watch->asked_at = bid_at;
    }
    if (watch->asked_at == 0 || silent_at == 0 ||
        link_watch_vouches_for_node(core, watch->holder, core->last_now)) {
        return NEVER;
    }
    return MAX(watch->asked_at + link_requests_get_round(core), silent_at);
}

void link_requests_finish_scan(struct core *core, time_ns now, struct actions *actions)
{
    give_turn_to_routine_bid(core, now);
    FOR_FIRST(sender, core->link_requests.senders, core->agent.report.n_links) {
        bool is_due = sender->is_bid_due || sender->is_answer_due;

        if (is_due && actions->n - actions->n_logs < ACTIONS_PER_STEP_MAX) {
            send_beacon(core, sender, now, actions);
        }
        /* A node that holds nothing on the link owes no answer. */
        *sender = (struct link_sender){.sent_at = sender->sent_at,
                                       .bid_at = sender->bid_at,
                                       .is_asked = sender->is_asked && sender->has_target};
    }
    FOR_ALL(prober, core->link_requests.probers) {
        if (!prober->is_wanted) {
            *prober = (struct link_prober){.answers_until = prober->answers_until};
        }
        prober->is_running = prober->is_wanted;
        prober->is_wanted = false;
        core->link_requests.is_busy |= prober->is_running;
    }
}
