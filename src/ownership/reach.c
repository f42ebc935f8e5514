/* Whether VIPs are reached. A few nodes of its subnet ask each VIP as a client does; what they find out travels in their heartbeats, so that
 * every voter knows it, and the next leader, too. Nothing of it is safety: no lease and no promise depends on it. */

#include "ownership/core_private.h"
#include "table/lookup.h"

_Static_assert(REACH_LAST <= SILENCE_LAST, "what a node says of a VIP has room in the table");

/* ---------------------------------------------------------------- who asks */

int reach_link(const struct table *table, int node, const struct addr *addr)
{
    const struct node *n = &table->nodes[node];

    for (int i = 0; i < n->n_links; i++) {
        if (n->links[i].up && link_carries(&n->links[i], addr)) {
            return i;
        }
    }
    return SLOT_NONE;
}

/* A node of the first format says nothing of it. */
static bool can_ask(const struct table *table, int node, const struct vip *vip)
{
    const struct node *n = &table->nodes[node];

    return n->used && n->status == NODE_ADMITTED && n->reads_last >= 2 && node != vip->owner &&
           reach_link(table, node, &vip->address.addr) != SLOT_NONE;
}

/* The first ones from a place on that is another one for each VIP, so that all have as much to ask. Of a routed VIP its owner asks the routers. */
uint64_t reach_askers(const struct table *table, int vip)
{
    uint64_t askers = 0;
    int n = 0, end = NODES_MAX;

    if (table->vips[vip].settings.bgp) {
        return table->vips[vip].owner == SLOT_NONE ? 0 : 1ull << table->vips[vip].owner;
    }
    while (end > 1 && !table->nodes[end - 1].used) {
        end--;
    }
    for (int i = 0; i < end && n < REACH_ASKERS; i++) {
        int node = (vip + i) % end;
        if (table->nodes[node].used && can_ask(table, node, &table->vips[vip])) {
            askers |= 1ull << node;
            n++;
        }
    }
    return askers;
}

/* Where nobody answers, this node may be cut off itself. Where the VIP's node does, something stops what is for the VIP alone. A host that never
 * answered may have a firewall that drops the questions. */
enum reach reach_judge(const struct silence *silence)
{
    if (!silence->others && !silence->own) {
        return REACH_UNKNOWN;
    }
    if (silence->other_mac) {
        return REACH_OTHER_MAC;
    }
    if (silence->own) {
        return silence->unfound || silence->answered ? REACH_NOT_PASSED : REACH_CLOSED;
    }
    return silence->unfound ? REACH_NO_NEIGHBOUR : silence->answered ? REACH_SILENT : REACH_FILTERED;
}

/* ---------------------------------------------------------------- what is said */

/* What there is no room for is asked again in its turn. */
void reach_asked(struct core *core, const struct event *event)
{
    for (unsigned i = 0; i < event->asked.n && core->reach.n < REACH_QUEUE; i++) {
        core->reach.queue[(core->reach.head + core->reach.n++) % REACH_QUEUE] = event->asked.list[i];
    }
}

/* Without the comparison with the node's own address, which older nodes do not know. */
static enum reach as_known(uint32_t format, enum reach reach)
{
    return format >= 3 ? reach : reach == REACH_NOT_PASSED ? REACH_NO_NEIGHBOUR : reach == REACH_CLOSED ? REACH_FILTERED : reach;
}

void reach_tell(struct core *core, struct heartbeat *beat)
{
    while (core->reach.n > 0 && beat->n_reaches < REACHES_MAX) {
        const struct asked_vip *asked = &core->reach.queue[core->reach.head];
        core->reach.head = (core->reach.head + 1) % REACH_QUEUE;
        core->reach.n--;
        if (core->table->vips[asked->item.vip].moved == asked->moved) {
            beat->reaches[beat->n_reaches] = asked->item;
            beat->reaches[beat->n_reaches++].reach = (uint8_t)as_known(core->table->format, (enum reach)asked->item.reach);
        }
    }
    reach_hear(core, core->slot, beat);
}

static void note(struct reach_known *known, int node, int owner, enum reach reach)
{
    uint64_t bit = 1ull << node;

    if (reach == REACH_CLOSED && (known->reached_on & ~(1ull << owner)) == 0) {
        reach = REACH_FILTERED; /* a firewall may drop the questions alone, wherever the VIP is */
    }
    known->far = reach == REACH_ANSWERED_FAR ? known->far | bit : known->far & ~bit;
    known->again = (known->again & ~bit) | (known->failed & bit);
    known->answered &= ~bit;
    known->failed &= ~bit;
    known->filtered &= ~bit;
    known->compared &= ~bit;
    if (reach == REACH_ANSWERED || reach == REACH_ANSWERED_FAR) {
        known->answered |= bit;
        known->reached_on = 1ull << owner;
    } else if (reach == REACH_NOT_PASSED || reach == REACH_CLOSED) {
        known->failed |= bit;
        known->compared |= bit;
        known->why = (uint8_t)reach;
    } else if (reach == REACH_SILENT || reach == REACH_NO_NEIGHBOUR || reach == REACH_OTHER_MAC) {
        known->failed |= bit;
        known->why = (uint8_t)reach;
    } else if (reach == REACH_FILTERED) {
        known->filtered |= bit;
    }
}

/* By its own settings the owner's kernel answers no client of the subnet. */
static bool refuses(enum reach own)
{
    return own == REACH_NO_ROUTE || own == REACH_DROPPED || own == REACH_NO_ARP || own == REACH_MUTE;
}

/* Nodes that get no answer, and the owner's own word, if a firewall may be the reason: its silence alone proves nothing. */
static uint64_t silent_to(uint64_t failed, uint64_t filtered, enum reach own)
{
    return failed | (refuses(own) ? filtered : 0);
}

/* Whether the word of other nodes speaks against it, or the owner's own; not that nobody has a gateway. */
static bool is_doubted(const struct reach_known *known)
{
    return refuses((enum reach)known->own) || known->failed || (known->own == REACH_NO_GATEWAY && known->far) || known->own == REACH_GATEWAY_SILENT;
}

void reach_hear(struct core *core, int node, const struct heartbeat *heartbeat)
{
    FOR_FIRST(item, heartbeat->reaches, heartbeat->n_reaches) {
        const struct vip *vip = &core->table->vips[item->vip];
        struct reach_known *known = &core->reach.known[item->vip];
        if (!vip->used || vip->owner == SLOT_NONE || heartbeat->applied < vip->moved) {
            continue; /* it speaks of where the VIP was */
        }
        if (known->moved != vip->moved) {
            *known = (struct reach_known){.moved = vip->moved, .reached_on = vip->fresh ? 0 : known->reached_on};
        }
        if (node == vip->owner && !vip->settings.bgp) {
            known->own = item->reach;
        } else {
            note(known, node, vip->owner, (enum reach)item->reach);
        }
        core->reach.silence = core->reach.silence || is_doubted(known);
    }
}

/* ---------------------------------------------------------------- what is known */

/* By the owner's own word no client of the subnet gets an answer. */
static bool is_cut_off(enum reach own)
{
    return refuses(own) || own == REACH_ALONE;
}

/* False: nothing was heard of where it is now. */
static bool words_of(const struct core *core, int vip, struct reach_words *ret)
{
    const struct reach_known *known = &core->reach.known[vip];
    const struct vip *v = &core->table->vips[vip];

    if (!v->used || v->owner == SLOT_NONE || known->moved != v->moved ||
        !(known->answered | known->failed | known->filtered | refuses((enum reach)known->own))) {
        return false;
    }
    uint64_t askers = reach_askers(core->table, vip);
    *ret = (struct reach_words){
        .askers = askers,
        .answered = known->answered & askers,
        .failed = known->failed & askers,
        .filtered = known->filtered & askers,
        .far = known->far & askers,
        .compared = known->compared & askers,
        .own = (enum reach)known->own,
    };
    return true;
}

enum reached core_reached(const struct core *core, int vip, enum reach *ret_why)
{
    struct reach_words words;

    *ret_why = REACH_UNKNOWN;
    if (!words_of(core, vip, &words)) {
        return REACHED_UNKNOWN;
    }
    if (words.own == REACH_NO_GATEWAY && words.far) {
        *ret_why = REACH_NO_GATEWAY;
        return REACHED_NO;
    }
    if (words.own == REACH_GATEWAY_SILENT && words.answered) {
        *ret_why = REACH_GATEWAY_SILENT;
        return REACHED_NO;
    }
    if (words.answered) {
        return REACHED_YES;
    }
    if (refuses(words.own) || words.failed) {
        *ret_why = is_cut_off(words.own) ? words.own : (enum reach)core->reach.known[vip].why;
        return REACHED_NO;
    }
    return REACHED_UNKNOWN;
}

uint64_t core_reached_but_by(const struct core *core, int vip)
{
    struct reach_words words;

    return words_of(core, vip, &words) && words.answered ? words.failed & core->reach.known[vip].again : 0;
}

/* ---------------------------------------------------------------- what follows */

#define LOOK_EVERY (500 * MS)
#define TOLD_AFTER (2000 * MS)          /* history is told of a silence that lasts */
#define LEAVES_AFTER (5000 * MS)        /* ... and the VIP leaves */

/* Where it was not reached it is not offered to again for ten minutes, and twice as long each time that it was not reached there again, up to 21 hours.
 * That is over when it was well for as long as it had been kept away. */
static const struct backoff SHUNNED = {.first_ms = 600000, .most_ms = 600000 << 7};

/* One node alone may be faulty. */
static bool is_agreed(uint64_t nodes, uint64_t askers)
{
    return __builtin_popcountll(nodes) >= 2 || (nodes && nodes == askers);
}

/* An owner that hears others in the subnet serves clients, whoever else is cut off from it, and silence alone may be a firewall's: unless those that
 * ask get answers of that very node, by its own address. */
bool reach_leaves(const struct reach_words *words, uint64_t able)
{
    uint64_t silent = words->compared;

    if (words->answered) { /* clients beyond the subnet get no answer, and would from others */
        return words->own == REACH_NO_GATEWAY && (words->far & able) != 0 && is_agreed(words->far, words->askers);
    }
    if (!RULE(R1) || is_cut_off(words->own)) {
        silent = silent_to(words->failed, words->filtered, words->own);
    }
    return is_agreed(silent, words->askers) && (silent & able) != 0; /* who asked and hears others can do better */
}

/* Nodes that the VIP may be given to. The owner of a routed one speaks for them, as it alone asks. */
static uint64_t able(const struct core *core, const struct vip *vip, time_ns now)
{
    uint64_t nodes = 0;

    FOR_BITS(node, core_usable(core, now) & ~(1ull << vip->owner)) {
        nodes |= (uint64_t)table_may_own(core->table, node, vip) << node;
    }
    return nodes && vip->settings.bgp ? nodes | 1ull << vip->owner : nodes;
}

/* It is not reached where it is, once more: whether it had been let go back there, and that was too soon. */
static void note_relapse(struct core *core, int vip, time_ns now)
{
    uint16_t *relapses = &core->reach.relapses[vip];
    bool again = core->reach.offered_to[vip] >> core->table->vips[vip].owner & 1;
    time_ns offered = again ? core->reach.offered[vip] : 0;

    if (offered) {
        *relapses = backoff_count(SHUNNED, *relapses + 1u, (now - offered) / MS) - 1;
    }
    core->reach.offered[vip] = again ? 0 : core->reach.offered[vip];
}

/* One answer that came late on a busy host proves nothing: somebody found it twice, or the owner knows the cause. */
static bool is_lasting(const struct reach_known *known)
{
    return (known->failed & known->again) != 0 || is_cut_off((enum reach)known->own) || known->own == REACH_NO_GATEWAY ||
           known->own == REACH_GATEWAY_SILENT;
}

/* Where the VIP is not to go: fills in what the table should say. */
static void judge(struct core *core, int vip, time_ns now, struct reached_item *ret)
{
    const struct vip *v = &core->table->vips[vip];
    struct reach_known *known = &core->reach.known[vip];
    time_ns *shunned = &core->reach.shunned[vip];
    struct reach_words words;
    enum reach why;
    enum reached reached = state_held(core, vip, now) ? core_reached(core, vip, &why) : REACHED_UNKNOWN;

    *ret = (struct reached_item){.vip = (uint16_t)vip, .moved = v->moved, .silence = v->silence, .unreached = v->unreached};
    known->silent_since = reached != REACHED_NO ? 0 : known->silent_since ? known->silent_since : now;
    if (reached == REACHED_YES) {
        ret->silence = 0;
        ret->unreached &= ~(1ull << v->owner);
    } else if (reached == REACHED_NO && now - known->silent_since >= TOLD_AFTER && is_lasting(known)) {
        ret->silence = v->silence != 0 ? v->silence : (uint8_t)why; /* those that ask may have different reasons, in turn */
    }
    *shunned = !v->unreached ? 0 : *shunned ? *shunned : now;
    if (*shunned && now - *shunned >= backoff_ms(SHUNNED, core->reach.relapses[vip] + 1u) * MS) {
        ret->unreached = 0;
        core->reach.offered[vip] = now;
        core->reach.offered_to[vip] = v->unreached;
    }
    if (reached == REACHED_NO && now - known->silent_since >= LEAVES_AFTER && words_of(core, vip, &words) &&
        reach_leaves(&words, able(core, v, now))) {
        note_relapse(core, vip, now);
        ret->unreached |= 1ull << v->owner;
    }
}

bool reach_lead(struct core *core, time_ns now, struct actions *actions)
{
    uint32_t n = 0;

    if (core->table->format < 2 || now < core->reach.look_at || (!core->reach.silence && core->reach.seen == core->table->changed)) {
        return false;
    }
    core->reach.look_at = now + LOOK_EVERY;
    core->reach.seen = core->table->changed;
    core->reach.silence = false;
    for (int i = 0; i < core->table->vips_end && n < REACHED_MAX; i++) {
        const struct vip *v = &core->table->vips[i];
        const struct reach_known *known = &core->reach.known[i];
        bool silent = known->moved == v->moved && is_doubted(known);
        if (!vip_is_there(v) || v->owner == SLOT_NONE || !(silent || known->silent_since || v->silence || v->unreached)) {
            continue;
        }
        core->reach.silence = true;
        struct reached_item *item = &core->reach.items[n];
        judge(core, i, now, item);
        n += item->silence != v->silence || item->unreached != v->unreached;
    }
    if (!n) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_REACHED);
    command->reached.n_items = n;
    command->reached.items = core->reach.items;
    leader_propose(core, actions);
    return true;
}
