/* Counts the ticks, and gives the VIPs their turns. See prober.h. */

#include "daemon/reach/prober.h"

#include <limits.h>
#include <stdlib.h>

#include "daemon/reach/isolation.h"
#include "daemon/reach/self_check.h"
#include "daemon/reach/vip_probes.h"
#include "daemon/timer.h"

/* The timer is this much slower than the ticks, so that a heartbeat comes first and runs the tick. */
constexpr uint64_t TIMER_SLACK_MS = 4;
/* A heartbeat may advance a tick by at most this much, because heartbeats can be far more frequent. */
constexpr uint64_t TICK_EARLY_MAX_MS = REACH_TICK_MS / 4;
constexpr unsigned OWN_RESULTS_PER_TICK = 8; /* Heartbeats have room for only so many results. */

struct prober
{
    const struct packet_fence *fence;
    struct interface_check *links;
    struct self_check *self_check;
    struct vip_probes *vips;
    struct isolation isolation;
    struct timer timer;
    struct reach_round round;
    uint64_t table_changed;
    uint64_t moved[VIPS_MAX];          /* each VIP's last move, as of `table_changed` */
    int next_slots[PROBE_CLASS_HOSTS]; /* where each class continues with its turns */
};

static void forget_moved_vips(struct prober *prober)
{
    struct reach_round *round = &prober->round;
    const struct table *table = round->context->table;

    prober->table_changed = table->changed;
    for (int slot = 0; slot < table->vips_end; slot++) {
        const struct vip *vip = &table->vips[slot];

        if (prober->moved[slot] != vip->moved) {
            prober->moved[slot] = vip->moved;
            self_check_forget_vip(prober->self_check, slot);
            vip_probes_forget_vip(prober->vips, slot);
            reach_schedule_turn(round, slot,
                                vip->owner == round->self ? PROBE_CLASS_OWN : PROBE_CLASS_SUSPECT,
                                REACH_SETTLE_TICKS);
        }
    }
}

static void give_turns(struct prober *prober, enum probe_class class)
{
    struct reach_round *round = &prober->round;
    unsigned n_results_max = class == PROBE_CLASS_OWN ? round->n_results + OWN_RESULTS_PER_TICK : UINT_MAX;
    int end = round->context->table->vips_end;
    int first = prober->next_slots[class];

    for (int i = 0; i < end && round->n_results < n_results_max; i++) {
        int slot = (first + i) % end;

        if (round->turns[slot].class != class || round->tick < round->turns[slot].due_tick) {
            continue;
        }
        if (!probe_engine_has_room(round->engine, class)) {
            return;
        }
        prober->next_slots[class] = slot + 1;
        if (class == PROBE_CLASS_OWN) {
            self_check_take_turn(prober->self_check, slot);
        } else {
            vip_probes_take_turn(prober->vips, slot, class);
        }
    }
}

static void run_tick(void *ud)
{
    struct prober *prober = ud;
    struct reach_round *round = &prober->round;
    const struct context *context = round->context;
    int self = context_own_slot(context);

    if (!context->caught_up || context_is_stopping(context) || self == SLOT_NONE) {
        return;
    }
    round->tick++;
    round->self = self;
    if (prober->table_changed != context->table->changed) {
        forget_moved_vips(prober);
    }
    bool has_quorum = core_has_quorum(context->core, daemon_now());
    interface_check_poll(prober->links, has_quorum);
    self_check_poll(prober->self_check);
    vip_probes_poll(prober->vips, has_quorum);
    give_turns(prober, PROBE_CLASS_OWN);
    if (has_quorum) { /* Otherwise nobody would act on a result. */
        give_turns(prober, PROBE_CLASS_SUSPECT);
        give_turns(prober, PROBE_CLASS_ROUTINE);
    }
    if (round->n_results > 0) {
        POST_EVENT(context, EV_ASKED, .asked = {.list = round->results, .n = round->n_results});
        round->n_results = 0;
    }
    isolation_poll(&prober->isolation, round, packet_fence_get_ebpf(prober->fence));
}

static void start_timer(struct prober *prober)
{
    timer_repeat(&prober->timer, run_tick, REACH_TICK_MS + TIMER_SLACK_MS, REACH_TICK_MS + TIMER_SLACK_MS);
}

void prober_tick_if_due(struct prober *prober)
{
    uint64_t early_ms = MIN(prober->round.context->table->timing.interval_ms / 2, TICK_EARLY_MAX_MS);

    if (timer_is_active(&prober->timer) &&
        timer_get_remaining_ms(&prober->timer) <= early_ms + TIMER_SLACK_MS) {
        start_timer(prober);
        run_tick(prober);
    }
}

void prober_handle_message(struct prober *prober, const struct arp_nd *message, const char *dev)
{
    if (prober->round.tick > 0) {
        interface_check_handle_message(prober->links, message, dev);
        self_check_handle_message(prober->self_check, message);
        vip_probes_handle_message(prober->vips, message);
    }
}

bool prober_knows_that_pings_pass(const struct prober *prober, int vip)
{
    return vip_probes_know_that_pings_pass(prober->vips, vip);
}

bool prober_has_suspected_arp_limit(const struct prober *prober)
{
    return vip_probes_suspect_arp_limit(prober->vips);
}

struct prober *prober_new(const struct context *context, struct probe_engine *engine,
                          struct own_report *own_report, const struct packet_fence *fence,
                          struct conflict_detector *conflict)
{
    struct prober *prober = daemon_alloc(sizeof *prober);

    prober->fence = fence;
    prober->round.context = context;
    prober->round.engine = engine;
    prober->round.conflict = conflict;
    prober->round.own_report = own_report;
    prober->links = interface_check_new(&prober->round);
    prober->self_check = self_check_new(&prober->round, prober->links);
    prober->vips = vip_probes_new(&prober->round, prober->links);
    timer_init(&prober->timer, context, prober);
    return prober;
}

void prober_free(struct prober *prober)
{
    vip_probes_free(prober->vips);
    self_check_free(prober->self_check);
    interface_check_free(prober->links);
    free(prober);
}

bool prober_open(struct prober *prober)
{
    if (log_error(LOG_NETLINK, "echo", self_check_open(prober->self_check)) < 0) {
        return false;
    }
    start_timer(prober);
    return true;
}

void prober_close(struct prober *prober)
{
    timer_stop(&prober->timer);
    interface_check_close(prober->links);
}
