/* What a node does when it learns of a takeover that competes with its own history. See pair.h. */

#include "ownership/holder/holder_private.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/roll_call.h"
#include "ownership/lease/epoch.h"
#include "ownership/pair/pair.h"
#include "table/branch.h"

#define SPLIT_BRAIN_ANNOUNCE_NS (1000 * MS)
/* After a lost comparison, a node only sends its refusal. If it ran on, it could win the next comparison, and
 * both branches would yield. */
#define REFUSAL_NS (1 * MS)
/* A node that starts, or follows a takeover, serves within this time if it ever will. */
#define TIME_TO_SERVE_NS (15000 * MS)
/* Two nodes that refuse each other exchange hellos much more often than this. */
#define HELLO_GAP_MAX_NS (5000 * MS)

/* Announces this node's VIPs again during a split brain, because clients may have learnt the other node's MAC
 * address for them. */
static void announce_vips_again(struct core *core, time_ns now)
{
    if (now < core->pair.announce_at) {
        return;
    }
    core->pair.announce_at = now + SPLIT_BRAIN_ANNOUNCE_NS;
    agent_announce_all_again(core);
}

/* Notes that the node `other` has taken over under the same terms as this node, and has served. Takeovers in
 * turn are no split brain, because a node that returns leaves the VIPs to its rival. */
static void record_split_brain(struct core *core, uint64_t other, time_ns now, struct actions *actions)
{
    uint64_t number = pair_get_own_takeover_number(core);
    bool has_only_returned =
        core->pair.parted_run == 0 && roll_call_must_probe(core) && !roll_call_is_serving(core, now);

    if (core->pair.split_brain_number == number || has_only_returned) {
        return;
    }
    core->pair.split_brain_number = number;
    core->due.heartbeat = true;
    core_log(actions, LOG_SPLIT_BRAIN, table_node_by_id(core->table, other), SLOT_NONE, 0);
}

/* The loser releases its VIPs at once, and has until `yield_at` to inform the winner. */
static void begin_to_yield(struct core *core, uint32_t winning_epoch, time_ns yield_at)
{
    core->pair.winning_epoch = MAX(core->pair.winning_epoch, winning_epoch);
    if (core->pair.yield_at == 0) {
        core->pair.yield_at = yield_at;
        core->due.heartbeat = true;
    }
}

/* The winner may itself yield, because of a hello that this node sent before it lost. So this node gives up
 * its log only if the winner is still serving late in the wait. */
static void lose_against_sender(struct core *core, const struct heartbeat *heartbeat, time_ns now)
{
    if (core->pair.yield_at == 0) {
        core->pair.awaits_winner = true;
    }
    begin_to_yield(core, heartbeat->epoch, now + core_suspect(core));
    if (heartbeat->lease_ms > 0 && now + core_suspect(core) / 2 >= core->pair.yield_at) {
        core->pair.awaits_winner = false;
    }
}

void pair_yield(struct core *core, struct actions *actions)
{
    if (core->pair.awaits_winner) {
        core->pair.awaits_winner = false;
        core->pair.yield_at = 0;
        core->pair.winning_epoch = 0;
        actions->more = true;
        return;
    }
    core->pair.yield_at = NEVER;
    core_act(actions, ACT_YIELD, 0)->number = core->pair.winning_epoch;
}

struct branch pair_describe_branch(const struct core *core, const struct table *table, uint32_t epoch,
                                   time_ns now)
{
    struct branch branch = branch_describe(table, epoch, roll_call_is_serving(core, now));

    /* A node that has lost must not win the next comparison, or both branches would yield. */
    if (core->pair.yield_at != 0) {
        branch.has_changes = false;
        branch.revised_ms = 0;
        branch.taken_over_ms = 0;
    }
    return branch;
}

bool pair_has_changes_since_takeover(const struct core *core)
{
    return pair_get_own_takeover_number(core) != 0 &&
           branch_describe(core->table, core->table->epoch.number, true).has_changes;
}

int64_t pair_get_reported_revision_ms(const struct core *core)
{
    if (pair_get_own_takeover_number(core) == 0) {
        return 0;
    }
    return core->table->revised_ms;
}

static struct branch describe_serving_node(uint32_t epoch, uint64_t id, int64_t revised_ms)
{
    return (struct branch){.epoch = epoch,
                           .takeover_node = id,
                           .revised_ms = revised_ms,
                           .serves = true,
                           .is_dated = revised_ms != 0};
}

/* Heartbeats arrive only from a node that has accepted this one, or has kept running since before the
 * takeovers. So both count as serving. Between two epochs, rule T2 has already ended the lower one's lease.
 * If that one has the later change, both nodes keep their logs until a hello decides. */
static bool wins_against_sender(const struct core *core, const struct heartbeat *heartbeat)
{
    uint32_t epoch = core->table->epoch.number;
    struct branch own = describe_serving_node(epoch, core->self, pair_get_reported_revision_ms(core));
    struct branch other = describe_serving_node(heartbeat->epoch, heartbeat->from, heartbeat->revised_ms);

    if (epoch > heartbeat->epoch) {
        return true;
    }
    if (heartbeat->epoch == epoch) {
        own.has_changes = pair_has_changes_since_takeover(core);
        other.has_changes = heartbeat->has_changes;
    }
    return branch_wins(&own, &other);
}

bool pair_handle_split_brain(struct core *core, const struct heartbeat *heartbeat, time_ns now,
                             struct actions *actions)
{
    uint64_t number = pair_get_own_takeover_number(core);

    if (number == 0 || heartbeat->takeover_number != number) {
        core->pair.parted_run = heartbeat->run;
        return false;
    }
    /* A node that has kept running also counts as returning for a while after its takeover. */
    if (!heartbeat->is_returning || heartbeat->run == core->pair.parted_run) {
        record_split_brain(core, heartbeat->from, now, actions);
    }
    if (wins_against_sender(core, heartbeat)) {
        announce_vips_again(core, now);
    } else {
        lose_against_sender(core, heartbeat, now);
    }
    return true;
}

static void handle_refused_rival(struct core *core, const struct event *event, struct actions *actions)
{
    uint64_t number = pair_get_own_takeover_number(core);

    if (number != 0 && event->epoch.takeover_number == number && event->epoch.serves) {
        record_split_brain(core, event->epoch.node, event->now, actions);
    }
    rival_expect_release(core, event->now);
    if (event->epoch.serves) {
        announce_vips_again(core, event->now);
    }
}

static void yield_unless_about_to_serve(struct core *core, const struct event *event)
{
    if (core->pair.lost_at == 0 || event->now > core->pair.lost_at + HELLO_GAP_MAX_NS) {
        core->pair.losing_since = event->now;
    }
    core->pair.lost_at = event->now;
    if (event->now >= core->pair.losing_since + TIME_TO_SERVE_NS) {
        begin_to_yield(core, event->epoch.number, event->now + REFUSAL_NS);
    }
}

void pair_handle_epoch_event(struct core *core, const struct event *event, struct actions *actions)
{
    switch (event->epoch.news) {
    case EPOCH_OWN_TAKEOVER:
        epoch_record_begun_alone(core, event->epoch.number);
        roll_call_record_takeover(core, event->epoch.is_forced);
        break;
    case EPOCH_HIGHER_WINS:
        epoch_record_reported(core, event->epoch.number, event->now);
        break;
    case EPOCH_MUST_YIELD:
        begin_to_yield(core, event->epoch.number, event->now + REFUSAL_NS);
        break;
    case EPOCH_LOSES_FOR_NOW:
        yield_unless_about_to_serve(core, event);
        break;
    case EPOCH_RIVAL_REFUSED:
        handle_refused_rival(core, event, actions);
        break;
    }
}
