/* The agent: what this node holds (N2-N7), by the lease that it has (lease.c), and what its heartbeats (beat.c) say of that.
 *
 * Happy path: a heartbeat goes out, answers of a majority move the lease's end forward, the kernel is told (ACT_LEASE);
 * a committed move makes this node the owner, the earlier owner's `released` arrives, the address is added, announced
 * and reported in `held`. Failure modes: no majority (the gate closes by itself in the kernel, the addresses are
 * dropped at the same time); an address is removed by somebody else (put back); the kernel refuses one, or another host
 * has or announces it (address_conflict.c). */

#include <string.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "ownership/holder/release.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/roll_call.h"

#define RETRY (200 * MS)
/* The link decides on an adopted address within a fraction of this time. */
constexpr time_ns LINK_ADOPTION_NS = 2000 * MS;

/* Anything in the kernel that N2 forbids keeps a closed gate closed (N3), and so does an adopted address that N8 forbids. */
static bool forbidden_present(const struct core *core, time_ns now)
{
    FOR_VIP_BITS(vip, core, core->agent.present[w] & ~core->link.granted[w]) {
        if (right_denied(core, vip) || !right_allowed(core, vip, now)) {
            return true;
        }
        if (roll_call_delays_vip(core, vip) || rival_delays_adopted_vip(core, vip)) {
            return true;
        }
    }
    return false;
}

/* N4: what an earlier run put into the kernel may stay while this run does not know yet whether it is to keep it: it is
 * the earlier run's lease that it is held by, which the kernel ends, and which is over by `adopt_by`. */
static bool adopting(const struct core *core, time_ns now)
{
    return now < core->agent.adopt_by;
}

static void update_adoption(struct core *core, time_ns now, struct actions *actions)
{
    if (core->agent.adopt_by && (core->agent.running || now >= core->agent.adopt_by)) {
        core->agent.adopt_by = 0;
        core->due.vips = true;
    } else if (core->agent.adopt_by) {
        core_deadline(actions, core->agent.adopt_by);
    }
}

static void update_gate(struct core *core, time_ns now, struct actions *actions)
{
    bool running = core_is_leased(core, now);
    if (running != core->agent.running) {
        core->agent.running = running;
        core->due.vips = core->due.heartbeat = core->due.plan = true;
        /* The lease has ended when the kernel's gate closed, which is long ago if the process was stopped. */
        time_ns end = core->agent.gate != 0 ? MIN(core->agent.gate, now) : now;
        core->agent.lease_ended_at = running ? 0 : end;
        core_log(actions, running ? LOG_LEASE_GAINED : LOG_LEASE_LOST, core->slot, SLOT_NONE, 0);
    }
    time_ns gate = running && !(core->lease.foreign && RULE(N6_GATE)) ? core->lease.end : 0;
    if (RULE(N3_GATE) && gate && core->agent.gate <= now && forbidden_present(core, now)) {
        gate = 0;
        core->due.vips = true;
    }
    if (gate != core->agent.gate && (gate || core->agent.gate > now)) {
        if (!core->agent.gate) {
            core->due.vips = true; /* opened: what is in the kernel already is announced again */
        }
        core->agent.gate = gate;
        core_act(actions, ACT_LEASE, 0)->lease_end = gate;
    }
    if (running) {
        core_deadline(actions, core->lease.end);
    } else {
        core->agent.gate = 0;
    }
}

/* The slot under which an address of the kernel is known, or will be. An address that was deleted and added again may have
 * another slot in the table than the one under which it is still in the kernel. */
static int slot_of_present(const struct core *core, const struct addr *addr)
{
    int vip = table_vip_by_addr(core->table, addr);
    if (vip != SLOT_NONE && bit_get(core->agent.present, (unsigned)vip) && addr_equal(&core->agent.where[vip], addr)) {
        return vip;
    }
    if (core->agent.strays) {
        for (unsigned i = 0; i < VIPS_MAX; i++) {
            if (bit_get(core->agent.present, i) && addr_equal(&core->agent.where[i], addr)) {
                return (int)i;
            }
        }
    }
    return vip != SLOT_NONE && !bit_get(core->agent.present, (unsigned)vip) ? vip : SLOT_NONE;
}

void agent_table_changed(struct core *core)
{
    core->agent.strays = false;
    core->agent.next_to_add = 0;
    FOR_VIP_BITS(vip, core, core->agent.present[w]) {
        const struct vip *v = &core->table->vips[vip];
        core->agent.strays |= !v->used || !addr_equal(&v->address.addr, &core->agent.where[vip]);
    }
}

/* Records an address of an earlier process as present. Returns its VIP, or SLOT_NONE if there is nothing to adopt. */
static int record_earlier_address(struct core *core, const struct addr *addr)
{
    int vip = table_vip_by_addr(core->table, addr);

    if (vip == SLOT_NONE || bit_get(core->agent.present, (unsigned)vip)) {
        return SLOT_NONE; /* it was reported already */
    }
    core->agent.where[vip] = *addr;
    core->agent.n_present++;
    bit_put(core->agent.present, (unsigned)vip, true);
    bit_put(core->agent.silent, (unsigned)vip, true);
    return vip;
}

void agent_caught_up(struct core *core, const struct addr *earlier, uint32_t n)
{
    FOR_FIRST(addr, earlier, n) {
        int vip = record_earlier_address(core, addr);
        if (vip != SLOT_NONE) {
            core->agent.adopted[vip] = right_denied(core, (unsigned)vip) ? 0 : core->table->vips[vip].moved;
            core->agent.adopt_by = core->started + pace_get_longest_lease(core);
        }
    }
}

void agent_adopt_by_link(struct core *core, const struct addr *earlier, uint32_t n, time_ns now)
{
    FOR_FIRST(addr, earlier, n) {
        int vip = record_earlier_address(core, addr);
        if (vip != SLOT_NONE) {
            core->hook.taken_by[vip] = core->table->vips[vip].moved; /* Its hook runs with the reason `again`. */
            core->agent.adopt_by = now + LINK_ADOPTION_NS;
            link_decision_adopt_vip(core, (unsigned)vip);
        }
    }
}

uint64_t agent_get_reported_index(const struct core *core)
{
    /* The kernel still has the previous process's lease, which the old voters granted. If this node reported a later change of
     * the voters as applied, the leader could make a second change while that lease is valid (L5). */
    if (core->agent.awaits_fence && RULE(N7_REPORT)) {
        return MIN(core->table->applied, core->start_index);
    }
    return core->table->applied;
}

bool agent_is_fence_open(const struct core *core, time_ns now)
{
    return now < core->agent.gate && !core->agent.awaits_fence;
}

uint32_t agent_get_kernel_lease_ms(const struct core *core, time_ns now)
{
    return agent_is_fence_open(core, now) ? (uint32_t)((core->agent.gate - now) / MS) : 0;
}

static void announce_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    core_act(actions, ACT_ANNOUNCE, 0)->vip = (uint16_t)vip;
}

static void begin_hold(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    bit_put(core->agent.silent, vip, false);
    /* Under a rate limit, a second burst would delay the first announcements of other VIPs. */
    if (!bit_get(core->agent.interim, vip) || core->table->settings.announce_rate == 0) {
        announce_vip(core, vip, now, actions);
    }
    core_log(actions, LOG_HOLD, core->slot, (int)vip, 0);
}

/* Returns whether an address that has just been added may be announced. */
static bool may_begin_hold(const struct core *core, unsigned vip, time_ns now)
{
    return (core_is_leased(core, now) && right_allowed(core, vip, now)) || link_decision_holds_vip(core, vip, now);
}

static void update_presence(struct core *core, int vip, const struct event *event, struct actions *actions)
{
    const struct addr *addr = &event->kernel.addr;
    bool was = bit_get(core->agent.present, (unsigned)vip);
    bool had_failed = bit_get(core->agent.failed, (unsigned)vip);
    bit_put(core->agent.failed, (unsigned)vip, event->kernel.failed);
    tenure_handle_kernel_result(core, (unsigned)vip, event, actions);
    if (event->kernel.failed) {
        core->agent.retry_at = event->now + RETRY;
    }
    bool was_late = bit_get(core->agent.late, (unsigned)vip);
    if (event->kernel.present == was && event->kernel.failed == had_failed && (!was_late || event->kernel.late)) {
        return; /* the echo of what is known: thousands of these must cost little */
    }
    core->due.vips = core->agent.results = true;
    if (event->kernel.present == was && !was_late) {
        return;
    }
    bit_put(core->agent.late, (unsigned)vip, event->kernel.late);
    bit_put(core->agent.present, (unsigned)vip, event->kernel.present);
    bit_put(core->agent.silent, (unsigned)vip, event->kernel.present);
    core->agent.n_present += (uint32_t)event->kernel.present - (uint32_t)was;
    if (event->kernel.present) {
        core->agent.where[vip] = *addr;
    }
    if (event->kernel.late) {
        return; /* nothing is held yet */
    }
    if (event->kernel.present) {
        if (right_denied(core, (unsigned)vip) && !core_holds_by_link(core, vip)) {
            core->agent.next_to_add = 0;
            core_log(actions, LOG_INTRUDER, core->slot, vip, 0);
        }
        if (may_begin_hold(core, (unsigned)vip, event->now)) {
            begin_hold(core, (unsigned)vip, event->now, actions);
        }
    } else {
        core->agent.adopted[vip] = 0;
        core->link.watches[vip].is_adopted = false;
        if (was_late) {
            return; /* it was never there */
        }
        core_act(actions, ACT_SILENCE, 0)->vip = (uint16_t)vip;
        bool back = core_may_hold(core, vip, event->now);
        core_log(actions, back ? LOG_READD : LOG_DROP, core->slot, vip, 0);
    }
}

/* A VIP with an interim route is announced, but is not held until it has its address. */
static void update_interim_route(struct core *core, unsigned vip, const struct event *event, struct actions *actions)
{
    bool was_interim = bit_get(core->agent.interim, vip);

    if (!was_interim && event->kernel.interim && may_begin_hold(core, vip, event->now)) {
        bit_put(core->agent.interim, vip, true);
        core->agent.n_interim++;
        announce_vip(core, vip, event->now, actions);
    } else if (was_interim && !event->kernel.late) {
        bit_put(core->agent.interim, vip, false);
        core->agent.n_interim--;
        if (!event->kernel.present) {
            core_act(actions, ACT_SILENCE, 0)->vip = (uint16_t)vip;
        }
    }
}

void agent_kernel(struct core *core, const struct event *event, struct actions *actions)
{
    int vip = slot_of_present(core, &event->kernel.addr);

    if (vip != SLOT_NONE) {
        update_presence(core, vip, event, actions);
        update_interim_route(core, (unsigned)vip, event, actions);
    }
}

/* Returns whether the VIP waits because the kernel has recently refused to add or remove its address. */
static bool awaits_retry(const struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    if (!bit_get(core->agent.failed, vip) || now >= core->agent.retry_at) {
        return false;
    }
    core_deadline(actions, core->agent.retry_at);
    return true;
}

/* Drops what N2 forbids; whether everything that must go has been asked to go. */
static bool drop_forbidden(struct core *core, time_ns now, struct actions *actions)
{
    unsigned n = 0, asked = 0;
    bool keeping = core_is_leased(core, now) || adopting(core, now);
    FOR_VIP_BITS(vip, core, core->agent.present[w] & ~core->link.granted[w]) {
        if (keeping && !right_denied(core, vip) && right_allowed(core, vip, now)) {
            continue;
        }
        if (adopting(core, now) && core->link.watches[vip].is_adopted) {
            continue;
        }
        if (awaits_retry(core, vip, now, actions)) {
            continue;
        }
        if (n + asked >= ADDR_BATCH) {
            actions->more = true;
            return false;
        }
        if (!release_advance(core, vip, &asked, now, actions)) {
            continue;
        }
        n++;
        core_act(actions, ACT_ADDR_DEL, 0)->addr = core->agent.where[vip];
    }
    if (asked > 0) {
        core->due.vips = actions->more = true; /* this step's room is taken */
    }
    return n == 0 && asked == 0;
}

/* Returns how much of a batch the step's earlier actions have used. Half of it always remains, so every batch makes progress. */
static unsigned count_used_room(const struct actions *actions)
{
    return MIN(actions->n - actions->n_logs, ADDR_BATCH / 2);
}

static bool may_announce_kept(const struct core *core, unsigned vip, time_ns now)
{
    if (bit_get(core->link.granted, vip)) {
        return true;
    }
    return core_is_leased(core, now) && now < core->agent.gate && !right_denied(core, vip) && right_allowed(core, vip, now);
}

/* Announces one batch of the addresses that were in the kernel before this node had the right to them. Returns whether there were any. */
static bool announce_kept(struct core *core, time_ns now, struct actions *actions)
{
    const unsigned room = ADDR_BATCH - count_used_room(actions);
    unsigned n = 0;

    FOR_VIP_BITS(vip, core, core->agent.silent[w] & ~core->agent.late[w]) {
        if (n == room) {
            return true;
        }
        if (may_announce_kept(core, vip, now)) {
            n++;
            begin_hold(core, vip, now, actions);
        }
    }
    return n > 0;
}

/* Requests what precedes the address of a VIP that the table gives to this node, and counts that in `n`. Returns whether the address may be added. */
static bool prepare_owned_add(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions)
{
    if (roll_call_delays_vip(core, vip) || link_decision_blocks_vip(core, vip, now)) {
        return false;
    }
    if (link_decision_delays_vip(core, vip, now)) {
        core->hook.due = MIN(core->hook.due, now + core_interval(core));
        return false;
    }
    if (rival_may_have_vip(core, vip)) { /* No hook may run for a VIP that another branch serves. */
        if (right_permitted(core, vip, now)) {
            (void)address_conflict_prepare_add(core, vip, n, now, actions);
        }
        return false;
    }
    bool ready = hook_prepare_take(core, vip, n, now, actions); /* asked for while others still let go */
    if (!right_permitted(core, vip, now)) {
        return false;
    }
    if (awaits_retry(core, vip, now, actions)) {
        return false;
    }
    if (!ready && vip_is_attached(&core->table->vips[vip])) {
        return false; /* its programs run one after the other */
    }
    return tenure_prepare_add(core, vip, n, now, actions) && ready;
}

/* Does the same for a VIP that this node has by the table or by the link's decision. */
static bool prepare_add(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions)
{
    if (bit_get(core->link.granted, vip)) {
        return !awaits_retry(core, vip, now, actions) && hook_prepare_take(core, vip, n, now, actions);
    }
    return prepare_owned_add(core, vip, n, now, actions);
}

static bool lacks_address(const struct core *core, int vip, bool is_leased)
{
    const struct vip *v = &core->table->vips[vip];

    if (bit_get(core->agent.present, (unsigned)vip)) {
        return false;
    }
    if (bit_get(core->link.granted, (unsigned)vip)) {
        return !bit_get(core->agent.late, (unsigned)vip);
    }
    return is_leased && v->used && v->owner == core->slot && core_link_for(core, vip) && core_link_for(core, vip)->up;
}

/* Adds one batch of the VIPs from the slot `first` on.
 *
 * While the kernel is slow, the caller drops these actions. So only their results, or the EV_LINKS that ends the wait, lead to the next batch.
 * If this function set `due.vips`, the loop would repeat the batch without a pause, and starve the process for which the kernel waits. */
static void add_missing(struct core *core, int first, time_ns now, struct actions *actions)
{
    const bool is_leased = core_is_leased(core, now);
    unsigned n = count_used_room(actions);

    for (int vip = first; vip < core->table->vips_end; vip++) {
        if (!lacks_address(core, vip, is_leased)) {
            continue;
        }
        if (n >= ADDR_BATCH) {
            core->agent.next_to_add = vip;
            actions->more = true;
            return;
        }
        if (prepare_add(core, (unsigned)vip, &n, now, actions)) {
            n++;
            core_act(actions, ACT_ADDR_ADD, 0)->vip = (uint16_t)vip;
        }
    }
}

/* `held`: everything that moves up to it gave this node, that its links can carry and that the table does not know to be
 * another host's, is in the kernel and open, but for the few that are named: one that waits for its hook hides none that came later.
 * Without a lease the other host is no excuse: this node cannot even ask for it. */
static uint64_t compute_held(const struct core *core, time_ns now, struct lacks *ret_lacks)
{
    uint64_t held = core->table->applied, first = NEVER;
    bool open = agent_is_fence_open(core, now);
    *ret_lacks = (struct lacks){0};
    if (core->slot == SLOT_NONE) {
        return held;
    }
    for (unsigned w = 0; w < core->words; w++) {
        uint64_t absent = open ? ~core->agent.present[w] | core->agent.late[w] : UINT64_MAX;
        for (uint64_t bits = absent; bits; bits &= bits - 1) {
            int vip = (int)(w * 64 + (unsigned)__builtin_ctzll(bits));
            const struct vip *v = &core->table->vips[vip];
            if (vip >= core->table->vips_end || !v->used || v->owner != core->slot || v->moved > held) {
                continue;
            }
            const struct link *link = core_link_for(core, vip);
            if (!link || !link->up || (open && tenure_is_excused(core, (unsigned)vip)) ||
                (open && link_decision_excuses_vip(core, (unsigned)vip, now))) {
                continue;
            }
            first = MIN(v->moved, first);
            if (ret_lacks->n < LACKS_MAX) {
                ret_lacks->vips[ret_lacks->n++] = (uint16_t)vip;
            } else {
                held = first - 1;
            }
        }
    }
    if (held < core->table->applied) {
        *ret_lacks = (struct lacks){0};
    }
    return held;
}

static void update_held(struct core *core, time_ns now)
{
    if (core->has_stored_table) {
        return;
    }
    struct lacks lacks;
    uint64_t held = compute_held(core, now, &lacks);
    if (held != core->agent.held || memcmp(&lacks, &core->agent.lacks, sizeof lacks) != 0) {
        core->due.heartbeat = core->due.heartbeat || held < core->agent.held || memcmp(&lacks, &core->agent.lacks, sizeof lacks) != 0;
        core->agent.held = held;
        core->agent.lacks = lacks;
    }
}

/* The next moment at which a promise to a node that somebody waits for runs out. */
static void settle_deadline(struct core *core, time_ns now, struct actions *actions)
{
    FOR_MEMBERS_OF(i, n, core) {
        if (n->status == NODE_FENCED) {
            time_ns at = core_get_promise_expiry(core, i);
            if (at != NEVER && at > now) {
                core_deadline(actions, at);
            } else if (at != NEVER && core->waiters[i]) {
                core->due.settling = true;
            }
        }
    }
}

static void hold_and_drop(struct core *core, time_ns now, struct actions *actions)
{
    core->hook.due = NEVER;
    release_update_delays(core, now);
    bool all_dropped = drop_forbidden(core, now, actions);
    if (all_dropped && core_is_leased(core, now) && address_conflict_probe_adopted_vips(core, now, actions)) {
        return;
    }
    if (core->agent.awaits_fence && RULE(N7_ADD)) {
        return;
    }
    if ((!all_dropped && RULE(N3_ORDER)) || (!core_is_leased(core, now) && core->link.n_granted == 0)) {
        return;
    }
    if (announce_kept(core, now, actions)) {
        core->due.vips = actions->more = true; /* The batch has used this step's room. */
        return;
    }
    add_missing(core, 0, now, actions);
}

/* What came of address operations. */
static void take_results(struct core *core, time_ns now, struct actions *actions)
{
    core->agent.results = false;
    core->agent.breath = true;
    if (now >= core->agent.results_at && core->agent.next_to_add == 0) {
        core->agent.results_at = look_again(core->table, now);
        release_update_report(core);
        update_held(core, now);
    }
    core->due.vips = actions->more = true;
}

/* Returns whether the next batch of additions may follow without a look at the other VIPs. */
static bool may_continue_adding(const struct core *core, time_ns now)
{
    if (core->agent.next_to_add == 0 || !core->agent.breath) {
        return false;
    }
    return agent_is_fence_open(core, now) && core->agent.released >= core->moved && now < core->hook.due;
}

static void continue_adding(struct core *core, time_ns now, struct actions *actions)
{
    int first = core->agent.next_to_add;

    core->agent.next_to_add = 0;
    core->agent.breath = false;
    add_missing(core, first, now, actions);
    core->due.vips = actions->more = true; /* All VIPs are examined after the last batch. */
}

/* Looks at every VIP, when there is reason to and it is time. Address operations by the hundred take time: after the results of one
 * batch the loop turns once (`turned`) before the next, whatever else comes in that turn, so that heartbeats are sent and
 * heard in between. But it does not rest until look_at: the operations took longer than the looking does. */
static void look_at_all(struct core *core, bool turned, time_ns now, struct actions *actions)
{
    time_ns look_at = core->agent.breath ? now : core->agent.look_at;
    if (core->agent.breath && !turned) {
        core->due.vips = actions->more = true;
    } else if (may_continue_adding(core, now)) {
        continue_adding(core, now, actions);
    } else if (now < look_at) {
        core->due.vips = true;
        core_deadline(actions, look_at);
    } else {
        core->agent.look_at = look_again(core->table, now);
        bool settle = core->due.settling;
        core->agent.breath = core->due.vips = core->due.settling = false;
        core->agent.next_to_add = 0;
        hold_and_drop(core, now, actions);
        release_update_report(core);
        update_held(core, now);
        core->due.settling = core->due.settling || settle; /* leader_step looks at it, then clears it */
    }
}

static void step_addresses(struct core *core, bool turned, time_ns now, struct actions *actions)
{
    if (core->agent.results) {
        take_results(core, now, actions);
    } else if (core->due.vips || core->due.settling || core->beat.told.applied != agent_get_reported_index(core)) {
        look_at_all(core, turned, now, actions);
    }
}

static void step_timers(struct core *core, time_ns now)
{
    if (core->agent.retry_at && now >= core->agent.retry_at) {
        core->agent.retry_at = 0;
        core->due.vips = true;
    }
    if (core->hook.due <= now || core->release.due <= now) {
        core->due.vips = true;
    }
}

static void step_hooks(struct core *core, time_ns now, struct actions *actions)
{
    hook_step(core, now, actions);
    time_ns due = MIN(core->hook.due, core->release.due);
    core_deadline(actions, due > now ? due : now + MS); /* due, and put off: see look_at */
}

void agent_step(struct core *core, bool turned, time_ns now, struct actions *actions)
{
    voter_hear_self(core, agent_get_reported_index(core), now);
    settle_deadline(core, now, actions);
    lease_update(core);
    roll_call_step(core, now, actions);
    update_gate(core, now, actions);
    update_adoption(core, now, actions);
    step_timers(core, now);
    link_decision_step(core, now, actions);
    tenure_step(core, now, actions);
    dry_run_step(core, now, actions);
    if (core->due.defence && agent_is_fence_open(core, now)) {
        address_conflict_defend(core, now, actions);
    }
    step_addresses(core, turned, now, actions);
    lease_return_promises(core, core->agent.n_present - link_decision_count_addresses(core), now);
    step_hooks(core, now, actions);
}

void agent_step_without_lease(struct core *core, bool turned, time_ns now, struct actions *actions)
{
    update_adoption(core, now, actions);
    step_timers(core, now);
    link_decision_step(core, now, actions);
    step_addresses(core, turned, now, actions);
    step_hooks(core, now, actions);
}

void agent_announce_all_again(struct core *core)
{
    for (unsigned word = 0; word < core->words; word++) {
        core->agent.silent[word] |= core->agent.present[word];
    }
    core->due.vips = true;
}
