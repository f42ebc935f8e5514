/* The flows of services on the nodes that may hold their VIPs next, so that these go on with connections that they could not compute: those
 * from before the pool changed, and those in which the backend speaks first.
 *
 * Happy path: a node that may hold such a VIP is asked how many datagrams of this copy it has, answers that it has none, is sent all flows, and
 * hears of what begins and ends from then on (flows.c). It is asked again each second. A VIP that leaves as planned goes when the next owner
 * has said that it has all.
 *
 * Failure modes: datagrams are lost, or the node has restarted: it has fewer than were sent, and gets another copy; it does not answer: the VIP
 * leaves when its time is up, and connections of these kinds may end. */

#include "daemon/services/services.h"

#define TURN_MS 20 /* while there is something to send */
#define COPY_MS 4  /* ... and that is all of it */
#define REST_MS 100
#define ASK_MS 1000    /* who has all */
#define AGAIN_MS 1000  /* between two copies, at least */
#define ALL_PER_TURN 48 /* datagrams of a complete copy at a time ... */
#define WAITING_MAX 256 /* ... while fewer than this wait at the slowest node, for heartbeats wait behind them */

/* ---------------------------------------------------------------- all flows */

/* By the worker, while the loop sends what is there. */
static void collect(void *ud, const struct flow_copy *flow)
{
    struct services *s = ud;
    size_t n = atomic_load_explicit(&s->n_all, memory_order_relaxed);
    if (n < BALANCE_ROOM) {
        s->all[n] = *flow;
        atomic_store_explicit(&s->n_all, n + 1, memory_order_release);
    }
}

static void copy_all(void *ud)
{
    struct services *s = ud;
    (void)!balance_each(s->balance, collect, s); /* of those that are missing they hear when they are used again */
}

static void end_copy(struct services *s)
{
    free(s->all);
    s->all = NULL;
    s->n_all = s->sent_all = 0;
    FOR_BITS(node, s->all_to) {
        s->copies[node].told = true;
        FOR_FIRST(leaving, s->leaving, s->n_leaving) { /* datagrams are counted anew with each copy */
            leaving->sent = leaving->to == node ? s->copies[node].sent : leaving->sent;
        }
    }
    s->all_to = 0;
}

/* Datagrams on their way to the slowest of those that are sent a complete copy, or not read there yet. */
static uint32_t waiting(const struct services *s)
{
    uint32_t most = 0;

    FOR_BITS(node, s->all_to) {
        most = MAX(s->copies[node].sent - s->copies[node].answered, most);
    }
    return most;
}

/* A complete copy for those that wait for one: begins, or goes on by some datagrams. */
static void send_all(struct daemon *d)
{
    struct services *s = d->services;
    bool last = !worker_has(d->workers[WORKER_TABLES], copy_all);
    if (!s->all_to) {
        FOR_BITS(node, last ? s->heirs : 0) {
            s->all_to |= (uint64_t)(s->copies[node].ready && !s->copies[node].told) << node;
        }
        s->all = s->all || !s->all_to ? s->all : calloc(BALANCE_ROOM, sizeof *s->all); /* what is not touched takes no memory */
        if (s->all_to && s->all) {
            s->n_all = s->sent_all = 0; /* of one that nobody waits for any more */
            worker_run(d->workers[WORKER_TABLES], copy_all, NULL, s);
        }
        return;
    }
    size_t n = atomic_load_explicit(&s->n_all, memory_order_acquire);
    for (int i = 0; i < ALL_PER_TURN && s->sent_all + (last ? 0 : FLOWS_MAX - 1) < n && waiting(s) < WAITING_MAX; i++) {
        s->sent_all += flows_send(d, s->all_to, s->all + s->sent_all, n - s->sent_all);
    }
    if (last && s->sent_all == n) {
        end_copy(s);
    }
}

/* ---------------------------------------------------------------- who has them */

/* It is sent again, if it is lost. */
static void send_mark(struct daemon *d, int node, struct flows_mark mark)
{
    uint8_t bytes[FLOWS_MARK_SIZE];
    members_tell_flows(d, node, bytes, flows_encode_mark(&mark, d->table->cluster_id, bytes));
}

static void ask(struct daemon *d, int node)
{
    struct flows_copied *copy = &d->services->copies[node];

    copy->asked_ms = daemon_now_ms();
    send_mark(d, node, (struct flows_mark){.copy = copy->copy, .sent = copy->sent});
}

static void begin(struct flows_copied *copy)
{
    const struct flows_copied from = *copy;
    *copy = (struct flows_copied){.copy = (uint32_t)daemon_random() | 1, .began_ms = daemon_now_ms(), .heard = from.heard, .got = from.got, .since_s = from.since_s};
}

/* It is asked anew, as it may be another run of that node. */
static void forget(struct services *s, int node)
{
    struct flows_copied *copy = &s->copies[node];
    copy->copy = 0;
    copy->ready = copy->told = copy->known = false;
    s->all_to &= ~(1ull << node);
}

void copies_reached(struct daemon *d, uint64_t id)
{
    struct services *s = d->services;
    int node = table_node_by_id(d->table, id);
    if (s->balance && !d->stopping && node != SLOT_NONE) {
        forget(s, node);
        copies_soon(d);
    }
}

/* Whether an answer is waited for. */
static bool follow(struct daemon *d, int node)
{
    const struct node *at = &d->table->nodes[node];
    struct flows_copied *copy = &d->services->copies[node];
    if (!at->used || at->status != NODE_ADMITTED || !peers_is_connected(d->peers, at->id)) {
        forget(d->services, node);
        return false;
    }
    if (!copy->copy) {
        begin(copy);
    }
    bool waits = !copy->ready || (copy->told && !copy->known) || (d->services->all_to >> node & 1);
    if (waits || (copy->known && daemon_now_ms() >= copy->asked_ms + ASK_MS)) {
        ask(d, node);
    }
    return waits;
}

static void release(struct daemon *d, const struct leaving *leaving)
{
    const struct vip *vip = &d->table->vips[leaving->vip];
    if (table_hook(d->table, vip, HOOK_BEFORE_RELEASE)) {
        struct action action = {.type = ACT_HOOK, .hook = {.vip = leaving->vip, .point = HOOK_BEFORE_RELEASE, .cause = HOOK_MOVED,
                                                           .moved = leaving->moved, .within_ms = leaving->within_ms}};
        hooks_ask(d, &action);
        return;
    }
    TELL_CORE(d, EV_HOOK, .hook = {.vip = leaving->vip, .point = HOOK_BEFORE_RELEASE, .moved = leaving->moved});
}

static bool has_all(const struct services *s, const struct leaving *leaving)
{
    if (leaving->to == SLOT_NONE) {
        return s->none_ends_ms > leaving->since_ms;
    }
    const struct flows_copied *copy = &s->copies[leaving->to];
    return copy->known && (int32_t)(copy->confirmed - leaving->sent) >= 0;
}

/* Those whose next owner has the flows, and those that cannot wait any longer. */
static void let_go(struct daemon *d)
{
    struct services *s = d->services;
    for (int i = 0; i < s->n_leaving;) {
        const struct leaving leaving = s->leaving[i];
        if (has_all(s, &leaving) || daemon_now_ms() >= leaving.by_ms) {
            s->leaving[i] = s->leaving[--s->n_leaving];
            release(d, &leaving);
        } else {
            i++;
        }
    }
}

/* Whether the VIP's connections have to be copied to its next owner, or ended. Its last service may have gone with it. */
static bool has_flows(const struct services *s, const struct vip *vip, int slot)
{
    bool served = false;

    FOR_FIRST(at, s->vips, s->n_vips) {
        served |= at->slot == slot;
    }
    return vip->owner != SLOT_NONE ? served && has_bit(s->heirs, vip->owner) : (vip->deleted || !vip->settings.enabled) && (served || s->ends);
}

void copies_hold(struct daemon *d, const struct action *action)
{
    struct services *s = d->services;
    const struct vip *vip = &d->table->vips[action->hook.vip];
    struct leaving leaving = {.vip = action->hook.vip, .to = vip->owner, .moved = action->hook.moved, .within_ms = action->hook.within_ms};
    if (!s->balance || !has_flows(s, vip, action->hook.vip) || s->n_leaving == SERVICES_MAX * SERVICE_VIPS_MAX) {
        release(d, &leaving);
        return;
    }
    leaving.since_ms = daemon_now_ms();
    leaving.by_ms = leaving.since_ms + (table_hook(d->table, vip, HOOK_BEFORE_RELEASE) ? leaving.within_ms / 2 : leaving.within_ms);
    if (vip->owner != SLOT_NONE) {
        (void)flows_tell(d, FLOWS_LEAVE_US);
        leaving.sent = s->copies[vip->owner].sent;
        s->copies[vip->owner].known = false; /* it may have restarted since it was asked last */
    } else {
        s->ends_s[leaving.vip] = (uint32_t)(leaving.since_ms / 1000) + BALANCE_ENDS_S;
        s->table = UINT64_MAX; /* the kernel's program is told with this turn */
        flows_end(d);
    }
    s->leaving[s->n_leaving++] = leaving;
    copies_soon(d); /* one question is about all VIPs of this turn */
}

static void answer(struct daemon *d, int node, const struct flows_mark *mark)
{
    struct services *s = d->services;
    struct flows_copied *copy = &s->copies[node];
    if (!s->refused && (!s->balance || !d->replica.caught_up)) {
        return; /* it could not take them yet; it is asked again */
    }
    if (copy->heard != mark->copy) {
        copy->heard = mark->copy;
        copy->got = 0;
        copy->since_s = (uint32_t)(daemon_now_ms() / 1000);
    }
    const struct flows_mark back = {.answer = true, .copy = mark->copy, .sent = mark->sent,
                                    .got = s->refused ? mark->sent : copy->got}; /* services do not work here: that is all it will have */
    send_mark(d, node, back);
}

void copies_heard(struct daemon *d, int node, const struct flows_mark *mark)
{
    struct services *s = d->services;
    if (!mark->answer) {
        answer(d, node, mark);
        return;
    }
    struct flows_copied *copy = &s->copies[node];
    if (!copy->copy || mark->copy != copy->copy) {
        return;
    }
    if (!copy->ready) {
        copy->ready = true;
        copy->sent = copy->answered = 0; /* what it was sent before it has not counted */
        copies_soon(d);
        return;
    }
    bool newer = (int32_t)(mark->sent - copy->answered) > 0 && (int32_t)(copy->sent - mark->sent) >= 0;
    copy->answered = newer ? mark->sent : copy->answered;
    if (mark->got < mark->sent) {
        bool under_way = s->all_to >> node & 1; /* another number for its rest would make that look complete */
        if (!under_way && (s->n_leaving > 0 || daemon_now_ms() >= copy->began_ms + AGAIN_MS)) {
            begin(copy);
        }
    } else if (copy->told) {
        copy->known = true;
        copy->confirmed = mark->sent;
        let_go(d);
    }
}

static void on_timer(struct daemon *d)
{
    struct services *s = d->services;
    uint64_t sent = datagram_counters(d->datagram)->sent;
    bool more = flows_tell(d, FLOWS_TURN_US), waits = datagram_counters(d->datagram)->sent != sent, holds_any = false;

    FOR_FIRST(vip, s->vips, s->n_vips) {
        holds_any |= vip->state == BALANCE_HERE || vip->state == BALANCE_ALONG;
    }
    if (s->heirs && holds_any) {
        send_all(d);
        FOR_BITS(node, s->heirs) {
            waits |= follow(d, node);
        }
    } else {
        FOR_ALL(copy, s->copies) {
            copy->copy = 0; /* who holds it next tells them all */
            copy->ready = copy->told = copy->known = false;
        }
    }
    let_go(d);
    const bool ends = balance_ends(s->balance);
    if (ends) {
        flows_count(d);
    }
    FOR_FIRST(leaving, s->leaving, s->n_leaving) {
        if (leaving->to != SLOT_NONE && (leaving == s->leaving || leaving->to != leaving[-1].to)) {
            ask(d, leaving->to);
        }
    }
    timer_start(d, &s->news_timer, on_timer, s->all_to || more ? COPY_MS : waits || ends || s->n_leaving ? TURN_MS : REST_MS);
}

void copies_soon(struct daemon *d)
{
    timer_start(d, &d->services->news_timer, on_timer, 0);
}

void copies_stop(struct services *s)
{
    s->n_leaving = 0; /* the core waits no longer than it said */
    end_copy(s);
    memset(s->copies, 0, sizeof s->copies);
}
