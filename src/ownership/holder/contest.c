/* What keeps this node from a VIP that it owns: other hosts that have it, or say so (the probe before a VIP is taken, and N6), and its
 * own kernel, where that refuses the address.
 *
 * Happy path: a VIP that nobody held is asked for on the link (ACT_PROBE, RFC 5227 2.1.1; DAD for IPv6), nobody answers
 * (EV_PROBE), it is added. Failure modes: a host answers, or asks for it at the same time (CONFLICT_TAKEN: not taken, asked for again every PROBE_AGAIN);
 * a host announces what this node holds, or answers who looks for it (the gate closes until a majority speaks, and then, by the VIP's
 * policy, it is announced again or given up: CONFLICT_DEFENDED, CONFLICT_YIELDED, until the host is silent for SILENCE, and does not answer
 * an ACT_PROBE either); the answer to an ACT_PROBE never comes (asked again after PROBE_LOST). The table learns of each change with this node's report, and
 * with the table the leader, which does not take it for a fault that a VIP is not held (L1).
 *
 * A kernel that refuses (CONFLICT_REFUSED) is tried again after growing pauses as long as the VIP stays here: it goes to a node
 * whose kernel takes it, if there is one.
 *
 * A VIP that a provider sends to its node (CONFLICT_ATTACHING) is added once a program has asked the provider for that (ACT_HOOK, EV_HOOK), and the
 * program goes on verifying it. It is tried again after growing pauses, and after ATTACH_TRIES counts as refused; it is ended with the right to the VIP.
 * On the node to which the provider sent the VIP last, the address is added without waiting for the program (CONFLICT_RETURNED).
 *
 * What the cluster's own nodes announce, and what arrives within a lease of the move that brought the VIP here, is late
 * and no conflict: the gate closes, nothing else. */

#include <string.h>

#include "ownership/core_private.h"
#include "table/provider.h"
#include "table/units.h"

#define PROBE_AGAIN (5000 * MS)
#define PROBE_LOST (2000 * MS)
#define PROBE_FAILED (200 * MS) /* the link could not be asked: again after this */
#define SILENCE (30000 * MS)
#define REFUSED_LONG (600000 * MS) /* then other nodes are asked again */
#define ATTACH_TRIES 3
#define VERIFY_PAUSE_MIN_NS (1000 * MS)
#define VERIFY_PAUSE_MAX_NS (30000 * MS)
#define FALLBACK_AFTER_NS (2000 * MS) /* A failure so long after the move is the last one, if the VIP can return. */
#define CONFIRM_DELAY_NS (100 * MS)   /* This lets the after-take hook of a VIP that has returned run before its program. */
#define DEFEND_INTERVAL (10000 * MS) /* RFC 5227, 1.1: from one announcement of an address in its defence to the next */
#define LATE_TOLD (1000 * MS) /* of hosts that are no conflict one line in that time */
#define DEFENDED_MAX 64       /* at a time and node: a flood of forged packets must not push all else out of the history */
#define INTERVAL_MIN_MS 20
#define INTERVAL_MAX_MS 70
#define ROUTER_MS 1100 /* routers of VRRP and CARP speak once a second: three of these are enough to hear one with the same virtual MAC address */

/* Until the kernel is tried again, and until the program is run again. */
static const struct backoff REFUSED = {.first_ms = 200, .max_delay_ms = 10000}, ATTACH = {.first_ms = 1000, .max_delay_ms = 30000};
/* These pauses apply while the VIP would work on its previous node, so that each of them prolongs an avoidable outage. */
static const struct backoff ATTACH_WITH_FALLBACK = {.first_ms = 100, .max_delay_ms = 200};

static uint32_t probe_interval_ms(const struct timing *timing, const struct vip *vip)
{
    if (vip->settings.vmac != 0) {
        return ROUTER_MS;
    }
    uint32_t ms = timing->interval_ms;
    return ms < INTERVAL_MIN_MS ? INTERVAL_MIN_MS : MIN(ms, INTERVAL_MAX_MS);
}

uint32_t core_probe_ms(const struct timing *timing, const struct vip *vip)
{
    return PROBES_N * probe_interval_ms(timing, vip);
}

static bool is_blocking(enum conflict_kind kind)
{
    return kind == CONFLICT_TAKEN || kind == CONFLICT_YIELDED;
}

static void look_after(struct core *core, unsigned vip, bool on)
{
    if (bit_get(core->agent.contested, vip) != on) {
        bit_put(core->agent.contested, vip, on);
        core->agent.n_contested += on ? 1u : -1u;
    }
}

static void set_kind(struct core *core, unsigned vip, enum conflict_kind kind)
{
    struct contest *c = &core->agent.contests[vip];
    core->agent.n_defended += kind == CONFLICT_DEFENDED;
    core->agent.n_defended -= c->kind == CONFLICT_DEFENDED;
    c->kind = kind;
    core->agent.dirty = core->agent.conflicts_differ = true;
    if (kind != CONFLICT_NONE) {
        look_after(core, vip, true);
    }
}

static uint64_t mac_number(const uint8_t mac[MAC_SIZE])
{
    uint64_t number = 0;
    for (int i = 0; i < MAC_SIZE; i++) {
        number = number << 8 | mac[i];
    }
    return number;
}

/* Its owner, by the move that the contest is about. */
static bool is_current(const struct core *core, unsigned vip)
{
    const struct vip *v = &core->table->vips[vip];
    return v->used && core->slot != SLOT_NONE && v->owner == core->slot && core->agent.contests[vip].moved == v->moved;
}

static bool is_excuse(enum conflict_kind kind)
{
    return is_blocking(kind) || conflict_is_refusal(kind) || kind == CONFLICT_ATTACHING;
}

bool contest_blocks(const struct core *core, unsigned vip)
{
    return is_blocking(core->agent.contests[vip].kind) && is_current(core, vip);
}

bool contest_excuses(const struct core *core, unsigned vip)
{
    enum conflict_kind known = core->table->vips[vip].conflict.kind;
    return is_excuse(core->agent.contests[vip].kind) && is_current(core, vip) && is_excuse(known);
}

bool core_probing(const struct core *core, int vip)
{
    return vip >= 0 && core->agent.contests[vip].probing && is_current(core, (unsigned)vip);
}

/* ---------------------------------------------------------------- the table */

/* A move begins anew. What an earlier run of this node reported is taken up where it was left. */
static void begin(struct core *core, unsigned vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    struct contest *c = &core->agent.contests[vip];
    set_kind(core, vip, CONFLICT_NONE);
    *c = (struct contest){.moved = v->moved, .since = now, .heard = now, .attaches = c->attaches, .conflict_ms = v->conflict.at_ms};
    look_after(core, vip, c->attaches); /* to end it */
    if (v->conflict.kind != CONFLICT_NONE && is_current(core, vip)) {
        memcpy(c->mac, v->conflict.mac, sizeof c->mac);
        c->error = v->conflict.error;
        set_kind(core, vip, v->conflict.kind);
    }
    c->clear = is_current(core, vip) && provider_get_node(v) == core->slot;
}

/* What a provider sends here is looked after as long as it is here. */
static void watch_attached(struct core *core, unsigned vip)
{
    if (vip_is_attached(&core->table->vips[vip]) && is_current(core, vip)) {
        look_after(core, vip, true);
    }
}

/* After a dry run has failed on another node, the owner's program shows whether the fault is the provider's. */
static void adopt_failed_dry_run(struct core *core, unsigned vip, time_ns now)
{
    const struct conflict *known = &core->table->vips[vip].conflict;
    struct contest *c = &core->agent.contests[vip];

    if (known->kind != CONFLICT_RETURNED || known->at_ms == c->conflict_ms || !is_current(core, vip)) {
        return;
    }
    c->conflict_ms = known->at_ms;
    if (c->kind != CONFLICT_NONE && c->kind != CONFLICT_REPAIRED) {
        return;
    }
    set_kind(core, vip, CONFLICT_RETURNED);
    c->tries = 0;
    if (!c->attaches) {
        c->at = now;
    }
    core->agent.contest_at = 0;
}

void contest_table_changed(struct core *core, time_ns now)
{
    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        struct contest *c = &core->agent.contests[i];
        if (v->used && (c->moved != v->moved)) {
            begin(core, (unsigned)i, now);
        } else if (v->used && ((c->kind == CONFLICT_TAKEN && vip_skips_probe(v)) || (c->kind == CONFLICT_YIELDED && !v->settings.yield))) {
            set_kind(core, (unsigned)i, CONFLICT_NONE); /* told to take it nevertheless */
            c->probing = false;
            c->clear = true;
        } else if (v->used && c->kind == CONFLICT_DEFENDED && v->settings.yield && !c->probing) {
            c->at = core->agent.contest_at = 0; /* given up if the host is still there: it is asked now */
        }
        if (conflict_is_unit_failure(c->kind, c->error) && !units_follow_vip(core->table, v)) {
            contest_set_unit_failure(core, (unsigned)i, false, now);
        }
        adopt_failed_dry_run(core, (unsigned)i, now);
        watch_attached(core, (unsigned)i);
    }
}

void contest_caught_up(struct core *core, time_ns now)
{
    for (int i = 0; i < core->table->vips_end; i++) {
        struct contest *c = &core->agent.contests[i];
        if (core->table->vips[i].used) {
            begin(core, (unsigned)i, now); /* in the log, a conflict comes after the move that it is about */
        }
        c->clear = c->clear || (is_current(core, (unsigned)i) && c->kind == CONFLICT_NONE && !vip_is_attached(&core->table->vips[i]));
        watch_attached(core, (unsigned)i);
    }
}

/* ---------------------------------------------------------------- what is heard */

static bool is_member(const struct core *core, const uint8_t mac[MAC_SIZE])
{
    FOR_FIRST(n, core->table->nodes, NODES_MAX) {
        if (!n->used) {
            continue;
        }
        for (unsigned k = 0; k < n->n_links; k++) {
            if (memcmp(n->links[k].mac, mac, MAC_SIZE) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void conflict_begins(struct core *core, unsigned vip, enum conflict_kind kind, enum log_id id,
                            const uint8_t mac[MAC_SIZE], struct actions *actions)
{
    memcpy(core->agent.contests[vip].mac, mac, MAC_SIZE);
    set_kind(core, vip, kind);
    core_log(actions, id, core->slot, (int)vip, mac_number(mac));
}

/* A claim by a host that is none of the cluster's; whether it is on record as a conflict. */
static bool claim(struct core *core, unsigned vip, bool present, const struct event *event, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    struct contest *c = &core->agent.contests[vip];
    const uint8_t *mac = event->foreign.mac;
    bool asked = c->probing, gives_up = v->settings.yield && c->kind == CONFLICT_DEFENDED;
    c->heard = event->now;
    if (asked) {
        c->probing = false;
        c->at = event->now + PROBE_AGAIN;
        core->agent.dirty = true;
    }
    if (c->kind == CONFLICT_NONE && asked) {
        c->error = event->foreign.has_all;
        conflict_begins(core, vip, CONFLICT_TAKEN, LOG_TAKEN, mac, actions);
    } else if ((c->kind == CONFLICT_NONE || gives_up) && present && event->now - c->since >= core_lease(core)) {
        if (v->settings.yield) {
            conflict_begins(core, vip, CONFLICT_YIELDED, LOG_YIELDED, mac, actions);
        } else if (core->agent.n_defended < DEFENDED_MAX) {
            conflict_begins(core, vip, CONFLICT_DEFENDED, LOG_DEFENDED, mac, actions);
        }
    }
    if (c->kind == CONFLICT_DEFENDED) {
        c->at = event->now + SILENCE;
    }
    return c->kind != CONFLICT_NONE;
}

void contest_foreign(struct core *core, const struct event *event, struct actions *actions)
{
    int vip = table_vip_by_addr(core->table, &event->foreign.addr);
    if (vip == SLOT_NONE) {
        return;
    }
    bool present = bit_get(core->agent.present, (unsigned)vip), known = false;
    if (event->foreign.probes && (present || !core_probing(core, vip))) {
        return; /* it claims nothing: only where both are about to take it one has to give way (RFC 5227 2.1.1) */
    }
    bool member = is_member(core, event->foreign.mac);
    if (is_current(core, (unsigned)vip) && !member && !vip_is_attached(&core->table->vips[vip])) { /* of those the provider says who has them */
        known = claim(core, (unsigned)vip, present, event, actions);
    }
    if (event->foreign.of_mac) {
        return; /* it does not have the address */
    }
    if (present && !event->foreign.probes) {
        bit_put(core->agent.claimed, (unsigned)vip, true);
        core->agent.defend_at = 0;
    }
    if (present && !event->foreign.probes && !core->agent.foreign) {
        /* N6: what is sent in this very step counts, what was sent before does not */
        core->agent.foreign = core->agent.beat_last < event->now && RULE(N6_SOON) ? event->now - 1 : event->now;
        core->agent.beat_now = core->agent.dirty = true;
        if (!known && !member && event->now >= core->agent.told_at) {
            core->agent.told_at = event->now + LATE_TOLD;
            core_log(actions, LOG_FOREIGN, core->slot, vip, mac_number(event->foreign.mac));
        }
    }
}

void contest_defend(struct core *core, time_ns now, struct actions *actions)
{
    time_ns next = 0;
    if (now < core->agent.defend_at) {
        core_deadline(actions, core->agent.defend_at);
        return;
    }
    FOR_VIP_BITS(vip, core, core->agent.claimed[w]) {
        struct contest *c = &core->agent.contests[vip];
        bool held = is_current(core, vip) && bit_get(core->agent.present, vip);
        if (held && now < c->defended) {
            next = next && next < c->defended ? next : c->defended;
            continue;
        }
        bit_put(core->agent.claimed, vip, false);
        if (held) {
            c->defended = now + DEFEND_INTERVAL;
            core_act(actions, ACT_DEFEND, 0)->vip = (uint16_t)vip;
        }
    }
    core->agent.defend_at = next;
    core->agent.defends = next != 0;
    if (next) {
        core_deadline(actions, next);
    }
}

static void conflict_ends(struct core *core, unsigned vip, struct actions *actions)
{
    core_log(actions, LOG_CONFLICT_END, core->slot, (int)vip, mac_number(core->agent.contests[vip].mac));
    set_kind(core, vip, CONFLICT_NONE);
}

void contest_probe(struct core *core, const struct event *event, struct actions *actions)
{
    unsigned vip = event->probe.vip;
    struct contest *c = &core->agent.contests[vip];
    if (!core_probing(core, (int)vip) || c->moved != event->probe.moved) {
        return; /* somebody answered, or it is about an earlier move */
    }
    c->probing = false;
    core->agent.dirty = true;
    if (event->probe.failed) {
        c->at = event->now + PROBE_FAILED;
        return;
    }
    if (c->kind == CONFLICT_TAKEN && core->table->vips[vip].first_probe != FIRST_PROBE_UNGUARDED) {
        c->at = event->now + PROBE_AGAIN; /* The other host may only be pausing (table/first_probe.h). */
        return;
    }
    c->clear = true;
    c->at = 0;
    if (c->kind != CONFLICT_NONE) {
        conflict_ends(core, vip, actions);
    }
}

void contest_kernel(struct core *core, unsigned vip, const struct event *event, struct actions *actions)
{
    struct contest *c = &core->agent.contests[vip];
    bool refused = conflict_is_refusal(c->kind), attaching = c->kind == CONFLICT_ATTACHING;
    if (!is_current(core, vip) || event->kernel.late || conflict_is_unit_failure(c->kind, c->error)) {
        return;
    }
    if (event->kernel.present && (refused || attaching)) {
        set_kind(core, vip, CONFLICT_NONE);
        c->tries = 0;
        c->at = vip_is_attached(&core->table->vips[vip]) ? event->now + VERIFY_PAUSE_MIN_NS : 0;
    } else if (event->kernel.present && c->kind == CONFLICT_RETURNED && c->at == 0) {
        c->at = event->now + CONFIRM_DELAY_NS;
    } else if (event->kernel.failed && event->kernel.error && (refused || attaching || c->kind == CONFLICT_NONE || provider_is_kind_of_held_vip(c->kind))) {
        c->at = event->now + backoff_delay_ms(REFUSED, ++c->tries) * MS;
        c->error = event->kernel.error;
        core->agent.results = true; /* no echo of what is known: there is a next time */
        if (!refused) {
            c->heard = event->now;
            set_kind(core, vip, CONFLICT_REFUSED);
            core_log(actions, LOG_VIP_REFUSED, core->slot, (int)vip, c->error);
        }
    }
}

void contest_set_unit_failure(struct core *core, unsigned vip, bool has_failed, time_ns now)
{
    struct contest *c = &core->agent.contests[vip];
    if (!is_current(core, vip)) {
        return;
    }
    if (has_failed && (c->kind == CONFLICT_NONE || c->kind == CONFLICT_DEFENDED)) {
        c->error = CONFLICT_UNIT_FAILED;
        c->heard = now;
        set_kind(core, vip, CONFLICT_REFUSED);
    } else if (!has_failed && conflict_is_unit_failure(c->kind, c->error)) {
        c->error = 0;
        set_kind(core, vip, CONFLICT_NONE);
    }
}

/* ---------------------------------------------------------------- the provider */

/* Has the provider send the VIP here, or asks whether it does. */
static void attach(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct contest *c = &core->agent.contests[vip];
    bool verifies = bit_get(core->agent.present, vip) && !provider_is_unconfirmed(c->kind);
    struct action *action = core_act(actions, ACT_HOOK, 0);
    action->hook.vip = (uint16_t)vip;
    action->hook.point = verifies ? HOOK_VERIFY : HOOK_ATTACH;
    action->hook.cause = verifies ? HOOK_AGAIN : HOOK_MOVED;
    action->hook.moved = c->moved;
    action->hook.within_ms = ATTACH_TIME_MS;
    c->attaches = true;
    c->at = now + ATTACH_TIME_MS * MS + PROBE_LOST;
    look_after(core, vip, true);
}

/* This node has no right to the VIP any more: the next owner may have asked the provider for it. */
static void stop_attaching(struct core *core, unsigned vip, struct actions *actions)
{
    struct contest *c = &core->agent.contests[vip];
    if (c->attaches) {
        struct action *action = core_act(actions, ACT_HOOK, 0);
        action->hook.vip = (uint16_t)vip;
        action->hook.point = HOOK_ATTACH;
        action->hook.cause = HOOK_LEASE;
        action->hook.moved = c->moved;
        action->hook.within_ms = 0;
        c->attaches = false;
        c->at = 0;
    }
}

/* Returns the time of the next verification. A late call of the previous owner is likeliest soon after a move, so
 * the verifications run 1, 2, 4, 8, 16 and 32 s after it, and then every 30 s. */
static time_ns get_next_verify_time(const struct contest *c, time_ns now)
{
    time_ns pause = c->attached == 0 ? VERIFY_PAUSE_MAX_NS : now - c->attached;

    pause = MAX(pause, VERIFY_PAUSE_MIN_NS);
    return now + MIN(pause, VERIFY_PAUSE_MAX_NS);
}

static void handle_program_success(struct core *core, unsigned vip, const struct event *event)
{
    struct contest *c = &core->agent.contests[vip];

    c->tries = 0;
    c->clear = true;
    if (event->hook.point == HOOK_ATTACH) {
        c->attached = event->now;
    }
    if (!bit_get(core->agent.present, vip) && event->hook.point == HOOK_ATTACH) {
        c->at = 0; /* contest_kernel() continues when the address was added. */
        return;
    }
    if (event->hook.point == HOOK_VERIFY && c->kind == CONFLICT_RETURNED) {
        c->at = event->now; /* A verification may use a cache, so it does not show that the API works. */
        return;
    }
    c->at = get_next_verify_time(c, event->now);
    if (event->hook.error == ATTACH_REPAIRED && core->table->format >= PROVIDER_FORMAT) {
        set_kind(core, vip, CONFLICT_REPAIRED);
    } else if (c->kind == CONFLICT_ATTACHING || provider_is_unconfirmed(c->kind)) {
        set_kind(core, vip, CONFLICT_NONE);
    }
}

static void handle_program_failure(struct core *core, unsigned vip, const struct event *event)
{
    const struct vip *v = &core->table->vips[vip];
    struct contest *c = &core->agent.contests[vip];

    c->tries++;
    c->at = event->now + backoff_delay_ms(ATTACH, c->tries) * MS;
    if (event->hook.point == HOOK_VERIFY) {
        return;
    }
    c->error = event->hook.error;
    if (c->kind == CONFLICT_RETURNED) {
        set_kind(core, vip, CONFLICT_UNCONFIRMED);
    }
    if (c->kind != CONFLICT_ATTACHING) {
        return;
    }
    bool has_fallback = provider_can_fall_back_to(core->table, provider_get_node(v), v);
    if (c->tries >= ATTACH_TRIES || (has_fallback && event->now - c->since >= FALLBACK_AFTER_NS)) {
        c->heard = event->now;
        set_kind(core, vip, CONFLICT_REFUSED);
    } else if (has_fallback) {
        c->at = event->now + backoff_delay_ms(ATTACH_WITH_FALLBACK, c->tries) * MS;
    }
}

void contest_attached(struct core *core, const struct event *event)
{
    unsigned vip = event->hook.vip;
    struct contest *c = &core->agent.contests[vip];
    if (!c->attaches || c->moved != event->hook.moved || !is_current(core, vip)) {
        return; /* it is about an earlier move */
    }
    c->attaches = false;
    core->agent.dirty = true;
    core->agent.contest_at = 0;
    if (event->hook.error == 0 || event->hook.error == ATTACH_REPAIRED) {
        handle_program_success(core, vip, event);
    } else {
        handle_program_failure(core, vip, event);
    }
}

/* As step_one() */
static void step_attached(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct contest *c = &core->agent.contests[vip];
    if (c->kind == CONFLICT_REPAIRED && core->table->vips[vip].conflict.kind == CONFLICT_REPAIRED) {
        set_kind(core, vip, CONFLICT_NONE); /* The history has the event. */
    }
    if (!core_is_leased(core, now) || !right_permitted(core, vip, now) || (c->attaches && now >= c->at)) {
        stop_attaching(core, vip, actions);
    } else if (!c->attaches && now >= c->at && bit_get(core->agent.present, vip) && !bit_get(core->agent.silent, vip)) {
        attach(core, vip, now, actions);
    }
    core->agent.dirty = core->agent.dirty || (c->at <= now && !bit_get(core->agent.present, vip));
    core_deadline(actions, c->at > now ? c->at : now + PROBE_AGAIN);
}

/* ---------------------------------------------------------------- what is done */

/* When a VIP that may not be added is asked for again. */
static time_ns again_at(const struct contest *c)
{
    time_ns silent = c->kind == CONFLICT_YIELDED ? c->heard + SILENCE : 0;
    return MAX(silent, c->at);
}

/* Whether another host has it, be it before it is added or while it is held. */
static void ask(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct contest *c = &core->agent.contests[vip];
    c->probing = true;
    c->at = now + core_probe_ms(&core->table->timing, &core->table->vips[vip]) * MS + PROBE_LOST;
    look_after(core, vip, true);
    struct action *action = core_act(actions, ACT_PROBE, 0);
    action->probe.vip = (uint16_t)vip;
    action->probe.moved = core->table->vips[vip].moved;
    action->probe.interval_ms = probe_interval_ms(&core->table->timing, &core->table->vips[vip]);
}

bool contest_prepare_add(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    struct contest *c = &core->agent.contests[vip];
    if (vip_is_attached(v) && !c->clear) {
        if (!c->attaches && now >= c->at) {
            ++*n;
            attach(core, vip, now, actions);
            if (c->kind == CONFLICT_NONE) {
                set_kind(core, vip, CONFLICT_ATTACHING);
            }
        }
        return false;
    }
    if (conflict_is_refusal(c->kind)) {
        bool due = now >= c->at;
        c->at = due ? now + REFUSED.first_ms * MS : c->at; /* unless the kernel answers before */
        return due;
    }
    if (c->kind != CONFLICT_TAKEN && c->kind != CONFLICT_YIELDED && (!v->fresh || vip_skips_probe(v) || c->clear || !RULE(N6_PROBE))) {
        return true;
    }
    if (c->probing || now < again_at(c)) {
        return false;
    }
    ++*n;
    ask(core, vip, now, actions);
    return false;
}

/* Sets the deadline of a VIP that is looked after; false when there is nothing more to look after. */
static bool step_one(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    struct contest *c = &core->agent.contests[vip];
    if (c->kind == CONFLICT_REFUSED && now >= c->heard + REFUSED_LONG) {
        set_kind(core, vip, CONFLICT_REFUSED_LONG);
    }
    if (vip_is_attached(v)) {
        step_attached(core, vip, now, actions);
        return true;
    }
    stop_attaching(core, vip, actions);
    if (provider_is_kind_of_held_vip(c->kind)) {
        set_kind(core, vip, CONFLICT_NONE); /* The VIP no longer has a program. */
    }
    if (c->probing && now >= c->at) {
        c->probing = false;
    }
    bool held = bit_get(core->agent.present, vip) && agent_is_fence_open(core, now); /* nobody hears what is sent while the gate is closed */
    if (c->kind == CONFLICT_DEFENDED && !c->probing && held && now >= c->at) {
        ask(core, vip, now, actions); /* silence is no proof that the other host is gone */
    }
    if (c->kind == CONFLICT_NONE && !c->probing && c->at <= now) {
        core->agent.dirty = core->agent.dirty || c->at;
        c->at = 0;
        return v->conflict.kind != CONFLICT_NONE; /* until the table knows that it is over */
    }
    time_ns at = c->probing ? c->at : again_at(c);
    core->agent.dirty = core->agent.dirty || at <= now;
    core_deadline(actions, at > now ? at : now + PROBE_AGAIN); /* due, but for want of a lease or a link */
    return true;
}

void contest_step(struct core *core, time_ns now, struct actions *actions)
{
    if (!core->agent.n_contested) {
        return;
    }
    if (now < core->agent.contest_at) {
        core_deadline(actions, core->agent.contest_at);
        return;
    }
    core->agent.contest_at = look_again(core->table, now);
    core->agent.conflicts_differ = false;
    FOR_VIP_BITS(vip, core, core->agent.contested[w]) {
        if (!is_current(core, vip)) {
            stop_attaching(core, vip, actions);
            set_kind(core, vip, CONFLICT_NONE);
            core->agent.contests[vip] = (struct contest){0};
            look_after(core, vip, false);
        } else if (!step_one(core, vip, now, actions)) {
            look_after(core, vip, false);
        }
        core->agent.conflicts_differ |=
            is_current(core, vip) && core->agent.contests[vip].kind != core->table->vips[vip].conflict.kind;
    }
}

bool contest_report(struct core *core, struct report *report)
{
    report->n_conflicts = 0;
    memset(report->conflicts, 0, sizeof report->conflicts);
    if (!core->agent.conflicts_differ) {
        return false;
    }
    FOR_VIP_BITS(vip, core, core->agent.contested[w]) {
        const struct contest *c = &core->agent.contests[vip];
        if (!is_current(core, vip) || core->table->vips[vip].conflict.kind == c->kind) {
            continue;
        }
        if (report->n_conflicts == CONFLICTS_MAX) {
            return true;
        }
        struct conflict_item *item = &report->conflicts[report->n_conflicts++];
        item->vip = (uint16_t)vip;
        item->moved = c->moved;
        item->kind = c->kind;
        memcpy(item->mac, c->mac, MAC_SIZE);
        item->error = c->error;
    }
    return report->n_conflicts > 0;
}
