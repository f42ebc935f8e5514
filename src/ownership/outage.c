/* How long VIPs were without a holder, measured by the node that takes them: from the last word of an owner that was fenced, from the
 * release by one that was not, or from the end of this node's own lease.
 *
 * What began before this run is not known, nor is what a VIP missed that was disabled. Nodes that do not vote hear no other owners: of a
 * VIP that an owner gives away they take it that it had it. */

#include "ownership/core_private.h"

#include "table/history.h"

#define LEAVES NEVER /* its owner has yet to let go of it */

/* When the node was heard last. */
static void note_fence(struct core *core, int node, time_ns now)
{
    time_ns heard = node == core->slot ? core->outage.lost : core->hearing[node].heard;
    time_ns silence = node == core->slot ? 0 : core_suspect(core);

    core->outage.silent[node] = heard != 0 && heard < now ? heard : now - silence;
}

/* Whether the node had the VIP by the move that this node saw last. Of its own it knows when it began to hold one. */
static bool had(const struct core *core, int node, int vip)
{
    const struct heartbeat *last = &core->hearing[node].last;

    return node != core->slot && (!in_set(core->table->voters, core->slot) || core_holds(last->held, &last->lacks, vip, core->outage.moved[vip]));
}

static void note_move(struct core *core, const struct history_event *event, const struct history *entry, time_ns now)
{
    int vip = table_vip_by_name(core->table, event->subject);

    if (vip == SLOT_NONE) {
        return;
    }
    time_ns *since = &core->outage.since[vip];
    if (entry->kind == HISTORY_VIP_ADD || entry->reason == REASON_DISABLED) {
        *since = 0;
    } else if (event->from != SLOT_NONE && (*since == 0 || had(core, event->from, vip))) {
        time_ns silent = core->outage.silent[event->from];
        *since = silent != 0 ? silent : event->to == SLOT_NONE ? now : LEAVES;
    }
    core->outage.moved[vip] = entry->index;
}

void outage_table_changed(struct core *core, time_ns now)
{
    const struct table *table = core->table;
    struct history_event event;
    struct history_walk walk;

    if (!core->caught_up || core->outage.seen > history_end(table)) {
        core->outage.seen = history_end(table); /* before this run; or a snapshot took the table back */
    }
    history_go(&walk, table, core->outage.seen);
    while (core->outage.seen < history_end(table) && history_next(&walk, &event)) {
        const struct history *entry = &table->history[event.entry % HISTORY_MAX];
        if (entry->kind == HISTORY_MOVE || entry->kind == HISTORY_VIP_ADD) {
            note_move(core, &event, entry, now);
        } else if (entry->kind == HISTORY_FENCE && event.to != SLOT_NONE) {
            note_fence(core, event.to, now);
        } else if (entry->kind == HISTORY_ADMIT && event.to != SLOT_NONE) {
            core->outage.silent[event.to] = 0;
        }
    }
    core->outage.seen = history_end(table);
}

void outage_released(struct core *core, int vip, time_ns now)
{
    if (core->outage.since[vip] == LEAVES) {
        core->outage.since[vip] = now;
    }
}

void outage_ends(struct core *core, int vip, time_ns now)
{
    time_ns since = core->outage.since[vip];

    if (since != 0) {
        histogram_note(&core->outage.lasted, since < now ? (now - since) / 1000 : 0);
    }
    core->outage.since[vip] = 0;
}

/* What it held until its lease's end, which it may learn of long after: it was stopped. */
void outage_lease(struct core *core, bool running, time_ns now)
{
    time_ns end = core->agent.gate != 0 && core->agent.gate < now ? core->agent.gate : now;

    core->outage.lost = running ? 0 : end;
    if (!running && core->outage.alone_ms == 0) {
        core->outage.alone_ms = core->wall_ms - (int64_t)((now - end) / MS);
    } else if (running && core->lead.leader != 0 && core->lead.leader != core->self) {
        core->outage.alone_ms = 0; /* others went on without it */
    }
    FOR_VIP_BITS(vip, core, !running ? core->agent.present[w] & ~core->agent.silent[w] : 0) {
        if (core->table->vips[vip].owner == core->slot && core->outage.since[vip] == 0) {
            core->outage.since[vip] = end;
        }
    }
}

const struct histogram *core_outages(const struct core *core)
{
    return &core->outage.lasted;
}

uint64_t core_alone_ms(const struct core *core, time_ns now)
{
    return core->outage.lost != 0 && core->outage.lost < now ? (now - core->outage.lost) / MS : 0;
}

/* ------------------------------------------------------------------ what history is told
 *
 * While nobody has a majority nothing can be written down. So the first leader afterwards does it: it was there before, for else its log would be
 * too old to be elected, and knows since when it has been alone, also by a trace on its disk if it was started anew. */

#define LOOK (250 * MS)
#define LONG_MS 1000    /* a shorter outage of all is not told ... */
#define GATHER_MS 1000  /* VIPs that are held again within that belong together */

void core_lived(struct core *core, int64_t alive_ms)
{
    core->outage.alone_ms = alive_ms;
}

void outage_led(struct core *core)
{
    core->outage.alone_ms = 0;
}

int64_t core_missing_ms(const struct core *core, int vip)
{
    return core_is_leader(core) && core->outage.term == core->lead.term ? core->outage.missing[vip] : 0;
}

static bool is_wanted(const struct vip *v)
{
    return vip_is_there(v) && v->settings.enabled;
}

/* It leads from here on, or again has a majority: what had an owner was held until it was alone. */
static void begin(struct core *core)
{
    int64_t alone_ms = core->outage.alone_ms;
    bool anew = core->outage.term != core->lead.term, all = alone_ms != 0 && core->wall_ms - alone_ms >= LONG_MS;

    core->outage.term = core->lead.term;
    core->outage.alone_ms = 0;
    core->outage.no_majority = all || (!anew && core->outage.no_majority);
    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        bool taken = v->reason == REASON_CRASH || v->reason == REASON_HEALTH;
        if (anew) {
            core->outage.missing[i] = 0;
            bit_put(core->outage.had, (unsigned)i, is_wanted(v) && (v->owner == SLOT_NONE ? taken : !v->fresh || v->conflict.kind == CONFLICT_NONE));
        }
        if (all && bit_get(core->outage.had, (unsigned)i) && core->outage.missing[i] == 0) {
            core->outage.missing[i] = v->owner == SLOT_NONE && v->moved_ms < alone_ms ? v->moved_ms : alone_ms;
        }
    }
    core->outage.n_back = anew ? 0 : core->outage.n_back;
}

static void comes_back(struct core *core, int vip)
{
    if (core->outage.n_back == 0 || core->outage.missing[vip] < core->outage.from_ms) {
        core->outage.from_ms = core->outage.missing[vip];
    }
    core->outage.until_ms = core->wall_ms;
    core->outage.back[core->outage.n_back++] = (uint16_t)vip;
}

static void look(struct core *core, time_ns now)
{
    /* A failover is told by its moves; it takes no longer than a promise. */
    int64_t longest = core->outage.no_majority ? LONG_MS : (int64_t)(core_promise(core) / MS) + LONG_MS;

    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        int64_t *missing = &core->outage.missing[i];
        if (!is_wanted(v)) {
            *missing = 0;
            bit_put(core->outage.had, (unsigned)i, false);
        } else if (!state_held(core, i, now)) {
            *missing = *missing == 0 && bit_get(core->outage.had, (unsigned)i) ? core->wall_ms : *missing;
        } else {
            if (*missing != 0 && core->wall_ms - *missing >= longest && core->outage.n_back < VIPS_MAX) {
                comes_back(core, i);
            }
            *missing = 0;
            bit_put(core->outage.had, (unsigned)i, true);
        }
    }
}

/* Whether the table has what is to be told: each VIP that there still is has the time. */
static bool is_told(const struct core *core)
{
    for (uint32_t i = 0; i < core->outage.n_back; i++) {
        const struct vip *v = &core->table->vips[core->outage.back[i]];
        if (vip_is_there(v)) {
            return v->held_ms >= core->outage.until_ms;
        }
    }
    return true;
}

bool outage_lead(struct core *core, time_ns now, struct actions *actions)
{
    if (core->outage.term != core->lead.term || core->outage.alone_ms != 0) {
        begin(core);
    }
    if (core->outage.n_back > 0 && is_told(core)) {
        core->outage.n_back = 0; /* the table has it */
        core->outage.no_majority = false;
    }
    if (now < core->outage.look_at) {
        core_deadline(actions, core->outage.look_at);
        return false;
    }
    core->outage.look_at = now + LOOK + (time_ns)core->table->vips_end * 20000u;
    look(core, now);
    core_deadline(actions, core->outage.look_at);
    if (core->outage.n_back == 0 || core->wall_ms - core->outage.until_ms < GATHER_MS || core->table->format < 3) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_OUTAGE);
    command->outage.from_ms = core->outage.from_ms;
    command->outage.until_ms = core->outage.until_ms;
    command->outage.no_majority = core->outage.no_majority;
    command->outage.n_vips = core->outage.n_back;
    command->outage.vips = core->outage.back;
    leader_propose(core, actions);
    return true;
}
