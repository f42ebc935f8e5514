/* Asks VIPs of other nodes as a client does: by ICMP echo, over the kernel's ordinary routing, so that the way back is part of the question. Where
 * there is no answer, a firewall may drop echoes: then by an attempt at a TCP connection to the cluster's port at the VIP.
 *
 * Happy path: each TICK_MS the answers to the last questions are read, and the next VIPs are asked: first those that have moved or did not
 * answer, then the others in turn, each once in EVERY ticks, and never more than SOON and STEADY. So the cost has a bound, however many VIPs
 * and nodes there are. What comes out goes to the core, and with the heartbeats to the leader.
 *
 * Failure modes: no answer twice: what that proves reach_judge() says. It proves nothing while no other node answers by the same interface: this
 * one may be cut off itself. Those nodes' own addresses are asked for that, as long as something is silent. */

#include "daemon/reach_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "daemon/return_route.h"
#include "table/lookup.h"

/* ---------------------------------------------------------------- answers */

/* Whether this node could answer clients beyond the subnet in place of the VIP's. */
static enum reach answered(const struct reach_round *round, const struct question *question)
{
    int self = own_slot(round->d);
    struct addr own;
    return self != SLOT_NONE && node_address_beside(&round->d->table->nodes[self], &question->to, &own) && return_route_leads_far(&own) ? REACH_ANSWERED_FAR : REACH_ANSWERED;
}

/* One question of each node and family: the silent VIPs take turns. */
static void doubt_owner(struct reach_round *round, const struct question *question)
{
    unsigned i = 0, last = (unsigned)round->by_arp[question->node][question->to.family == 6].vip + 1;
    while (i < round->n_silent && (round->silent_of[i].node != question->node || round->silent_of[i].to.family != question->to.family)) {
        i++;
    }
    bool is_next = i < round->n_silent && ((unsigned)question->vip - last) % VIPS_MAX < ((unsigned)round->silent_of[i].vip - last) % VIPS_MAX;
    if (i < OWNERS && (i == round->n_silent || is_next)) {
        round->silent_of[i] = *question;
        round->n_silent = i == round->n_silent ? i + 1 : round->n_silent;
    }
}

/* An answer of the VIP. */
static void take(struct reach_round *round, const struct question *question)
{
    struct state *state = &round->states[question->vip];
    bool counts = reach_counts(round, question);
    reach_put_soon(round, question->vip, false);
    state->due = round->tick + EVERY;
    if (state->claimed) {
        doubt_owner(round, question);
    }
    reach_tell_of(round, question->vip, question->moved, counts ? answered(round, question) : REACH_OTHER_MAC);
}

static void on_answer(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct reach_round *round = ud;
    int own = outcome == ECHO_MUTE ? table_vip_by_addr(round->d->table, from) : SLOT_NONE;
    if (own != SLOT_NONE) {
        round->states[own].mute_at = round->tick;
    }
    if (outcome == ECHO_ANSWERED && tag->number & REACH_OF_ROUTER) {
        reach_router_answers(round, tag);
    }
    if (outcome == ECHO_MUTE || tag->number & REACH_OF_ROUTER) {
        return;
    }
    struct question *question = &round->questions[tag->number % OUT_MAX];
    struct state *state = question->vip == SLOT_NONE ? NULL : &round->states[question->vip];
    if (question->token != tag->token || !addr_equal(from, &question->to)) {
        return; /* late, or a stranger's */
    }
    if (outcome == ECHO_UNREACHABLE) { /* it may be told when the question was given up */
        if (state && state->moved == question->moved) {
            state->unreachable = true;
        }
        return;
    }
    if (!question->open) {
        return;
    }
    question->open = false;
    if (outcome == ECHO_HERE) {
        if (state) {
            reach_tell_of(round, question->vip, question->moved, REACH_UNKNOWN);
        }
        return;
    }
    if (state && state->moved == question->moved) {
        state->fails = 0;
        state->unreachable = false;
        take(round, question);
    } else if (!state) {
        (void)reach_counts(round, question);
        if (question->on != SLOT_NONE) {
            round->own_heard[question->node][question->on][question->to.family == 6] = round->tick;
        }
    }
    round->echoes[question->link] |= (uint64_t)(round->heard[question->link][question->node] == round->tick) << question->node;
}

/* Whether a host says that it has the address; what is not known of this VIP another silent one of the node tells. */
static enum neighbour_state answers_arp(struct reach_round *round, const struct question *question)
{
    const struct question *other = &round->by_arp[question->node][question->to.family == 6];
    enum neighbour_state is = neighbour_watch_of(round->seen, &question->to);
    if (is == HOST_THERE) {
        round->states[question->vip].unreachable = false;
    }
    return is != HOST_UNKNOWN || round->states[other->vip].moved != other->moved ? is : neighbour_watch_of(round->seen, &other->to);
}

/* The interface of the VIP's node where the VIP is. */
static int place_of(const struct reach_round *round, const struct question *question)
{
    const struct link *link = table_link_for(round->d->table, question->node, &round->d->table->vips[question->vip]);
    return link ? (int)(link - round->d->table->nodes[question->node].links) : SLOT_NONE;
}

/* Nothing came back at all. ever: the node has answered this kind of question before. If its kernel still says that it has the address, a firewall
 * may drop the questions, be it for this address alone. */
static void conclude(struct reach_round *round, const struct question *question, bool ever)
{
    struct state *state = &round->states[question->vip];
    enum neighbour_state is = answers_arp(round, question);
    int on = place_of(round, question);
    struct silence silence = {
        .others = reach_hears(round, question->link, question->node, FRESH) ||
                  neighbour_watch_others(round->seen, round->d, question->link, question->node, &question->to),
        .own = on != SLOT_NONE && round->own_heard[question->node][on][question->to.family == 6] > question->at,
        .answered = ever && is == HOST_GONE,
        .unfound = state->unreachable,
        .other_mac = neighbour_watch_other_mac(round->seen, round->d, question->link, question->node, &question->to),
    };
    state->tcp_only = false;
    if (silence.others && !state->unreachable && is == HOST_UNKNOWN) {
        return; /* the next question tells */
    }
    reach_tell_of(round, question->vip, question->moved, reach_judge(&silence));
}

/* False: too many are under way, or the kernel knows no way. */
static bool tcp_probe(struct reach_round *round, const struct question *question)
{
    struct endpoint to = {.addr = question->to, .port = round->d->table->nodes[question->node].at.port};
    for (int i = 0; i < TCP_PROBES_MAX; i++) {
        if (!round->tcp_probes[i].open) {
            round->tcp_probe_fds[i] = tcp_probe_begin(&to);
            round->tcp_probes[i] = *question;
            round->tcp_probes[i].at = round->tick;
            round->tcp_probes[i].open = round->tcp_probe_fds[i] >= 0;
            return round->tcp_probes[i].open;
        }
    }
    return false;
}

static void look_at_tcp_probes(struct reach_round *round)
{
    for (int i = 0; i < TCP_PROBES_MAX; i++) {
        struct question *question = &round->tcp_probes[i];
        enum tcp_probe is = question->open ? tcp_probe_look(round->tcp_probe_fds[i]) : TCP_PROBE_WAITS;
        if (!question->open || (is == TCP_PROBE_WAITS && round->tick - question->at < AGAIN)) {
            continue;
        }
        tcp_probe_end(round->tcp_probe_fds[i]);
        question->open = false;
        struct state *state = &round->states[question->vip];
        if (state->moved != question->moved || (state->fails == 0 && !state->tcp_only)) {
            continue; /* it has moved, or answered an echo since */
        }
        if (is != TCP_PROBE_ANSWERED) {
            conclude(round, question, round->heard[question->link][question->node] != 0);
            continue;
        }
        state->tcp_only = true;
        take(round, question);
    }
}

static void give_up(struct reach_round *round, struct question *question)
{
    struct state *state = question->vip == SLOT_NONE ? NULL : &round->states[question->vip];
    question->open = false;
    if (!state || state->moved != question->moved) {
        return;
    }
    state->fails = state->fails < FALL ? (uint8_t)(state->fails + 1) : FALL;
    state->due = round->tick;
    reach_put_soon(round, question->vip, true);
    reach_doubt(round, &question->to);
    doubt_owner(round, question);
    if (state->fails == FALL && (state->unreachable || !tcp_probe(round, question))) {
        conclude(round, question, round->echoes[question->link] >> question->node & 1);
    }
}

static void read_answers(struct reach_round *round)
{
    echo_receive(round->echo, OUT_MAX, on_answer, round);
    for (int i = 0; i < OUT_MAX; i++) {
        if (round->questions[i].open && round->tick - round->questions[i].at >= AGAIN) {
            give_up(round, &round->questions[i]);
        }
    }
    look_at_tcp_probes(round);
}

/* ---------------------------------------------------------------- questions */

/* `about`: whom, by which interface, and for which VIP or own address. */
static bool ask(struct reach_round *round, const struct question *about)
{
    unsigned number = round->next_question++ % OUT_MAX;
    struct question *question = &round->questions[number];
    const struct state *state = about->vip == SLOT_NONE ? NULL : &round->states[about->vip];
    *question = *about;
    question->token = daemon_random();
    question->at = round->tick;
    question->moved = state ? state->moved : 0;
    struct echo_tag tag = {.number = (uint16_t)number, .token = question->token, .repeated = state && state->fails > 0};
    question->open = echo_send(round->echo, &question->to, NULL, &tag) == 0;
    return question->open;
}

/* Whether the VIP took one of this tick's questions. */
static bool look_at_vip(struct reach_round *round, int vip, int self)
{
    const struct table *table = round->d->table;
    const struct vip *v = &table->vips[vip];
    struct state *state = &round->states[vip];
    if ((int32_t)(round->tick - state->due) < 0) {
        return false;
    }
    state->due = round->tick + EVERY;
    reach_put_soon(round, vip, false);
    if (!v->used || v->deleted || v->owner == SLOT_NONE) {
        return false;
    }
    if (v->owner == self) {
        return v->settings.bgp ? reach_ask_routers(round, vip, self) : reach_look_at_own(round, vip, self);
    }
    int link = reach_askers(table, vip) >> self & 1 ? reach_link(table, self, &v->address.addr) : SLOT_NONE;
    if (link == SLOT_NONE) {
        return false;
    }
    const struct question question = {.vip = (int16_t)vip, .node = v->owner, .link = (int8_t)link, .moved = v->moved, .to = v->address.addr};
    if (state->tcp_only && tcp_probe(round, &question)) {
        return true;
    }
    if (!ask(round, &question)) {
        reach_tell_of(round, vip, v->moved, REACH_UNKNOWN); /* this host has no way to it */
    }
    return true;
}

static void say(void *ud, const struct addr *to)
{
    const struct reach_round *round = ud;
    const struct echo_tag nobody = {.number = 0}; /* whatever comes back: the kernel knows the neighbour then */
    (void)!echo_send(round->echo, to, NULL, &nobody);
}

/* Nodes whose VIPs are silent: whether they answer for their own addresses. Returns how many VIPs the kernel is to ask for, and which. */
static unsigned ask_owners(struct reach_round *round, struct addr *ret, unsigned max)
{
    unsigned n = 0;
    for (unsigned i = 0; i < round->n_silent && n < max; i++) {
        const struct question *question = &round->silent_of[i];
        const struct node *node = &round->d->table->nodes[question->node];
        int on = place_of(round, question);
        struct question of_node = {.vip = SLOT_NONE, .node = question->node, .link = question->link};
        of_node.on = (int8_t)(on != SLOT_NONE && link_address_beside(&node->links[on], &question->to, &of_node.to) ? on : SLOT_NONE);
        if (of_node.on != SLOT_NONE || node_address_beside(node, &question->to, &of_node.to)) {
            (void)ask(round, &of_node);
        }
        round->by_arp[question->node][question->to.family == 6] = *question;
        ret[n++] = question->to;
    }
    round->n_silent = 0;
    return n;
}

/* Other nodes' own addresses in the subnet of the VIP, some of them in turn. */
static void ask_nodes(struct reach_round *round, int self, int link, const struct addr *vip)
{
    const struct table *table = round->d->table;
    struct question question = {.vip = SLOT_NONE, .link = (int8_t)link, .on = SLOT_NONE};
    int n = 0;
    for (int i = 0; i < NODES_MAX && n < HOSTS; i++) {
        question.node = (int8_t)(round->turn++ % NODES_MAX);
        if (question.node != self && table->nodes[question.node].used && node_address_beside(&table->nodes[question.node], vip, &question.to)) {
            n += ask(round, &question);
        }
    }
}

/* The kernel asks a silent neighbour only once a second: one node's own address more is looked for in each tick (reach_heard_of()). */
static void look_for_node(struct reach_round *round, int self, int link, const struct addr *vip)
{
    const struct table *table = round->d->table;
    struct addr to, from = {0};
    for (int i = 0; i < NODES_MAX; i++) {
        int node = (int)(round->turn++ % NODES_MAX);
        if (node != self && table->nodes[node].used && node_address_beside(&table->nodes[node], vip, &to)) {
            (void)link_address_beside(&table->nodes[self].links[link], vip, &from);
            probe_once(round->d->probe, table->nodes[self].links[link].name, &to, &from);
            return;
        }
    }
}

/* Whether anybody answers this node by the interface, which decides whether VIPs may go there: other nodes are asked, and when they are silent, the
 * gateway and neighbours, too. True: these are. */
static bool look_at_link(struct reach_round *round, int self, int link)
{
    const struct report *report = &round->d->report;
    const struct link *at = link_named(report->links, report->n_links, round->d->table->nodes[self].links[link].name);
    struct own_watch *own = &round->on[link];
    unsigned ifindex = netlink_index(round->d->netlink, round->d->table->nodes[self].links[link].name);
    if (own->ifindex != ifindex) {
        *own = (struct own_watch){.ifindex = ifindex, .vip = own->vip};
        memset(round->heard[link], 0, sizeof round->heard[link]);
    }
    if (!at || !at->up) {
        own->unknown = false;
        return false; /* the table has yet to hear of it */
    }
    bool unknown = !at->answered && at->alone_ms == 0, comes = unknown && !own->unknown;
    own->since = comes ? round->tick : own->since;
    own->unknown = unknown;
    if (own->vip == SLOT_NONE) {
        kernel_link_heard(round->d, at->name, false, false);
        return false;
    }
    uint32_t age = round->tick - own->since;
    bool heard = age > 1 && reach_hears(round, link, self, age <= FRESH_OWN ? age - 1 : FRESH_OWN);
    enum neighbour_state others = neighbour_watch_on(round->seen, link, (uint64_t)age * TICK_MS);
    if (heard || others != HOST_UNKNOWN) {
        bool answered = heard || others == HOST_THERE;
        kernel_link_heard(round->d, at->name, answered, !answered);
    }
    if (comes || (round->tick % AGAIN == 0 && !reach_hears(round, link, self, QUIET))) {
        ask_nodes(round, self, link, &round->d->table->vips[own->vip].address.addr);
    }
    if (!at->answered) {
        look_for_node(round, self, link, &round->d->table->vips[own->vip].address.addr);
    }
    return !reach_hears(round, link, self, FRESH_OWN / 2);
}

static void look_at_links(struct reach_round *round, int self)
{
    const struct node *node = &round->d->table->nodes[self];
    int quiet[LINKS_MAX], n = 0;
    for (int i = 0; i < node->n_links && !node->witness; i++) {
        if (look_at_link(round, self, i)) {
            quiet[n++] = i;
        }
    }
    if (n > 0) {
        reach_doubt(round, &round->d->table->vips[round->on[quiet[round->tick / AGAIN % (unsigned)n]].vip].address.addr);
    }
}

/* Other nodes' own addresses in the subnet of what is silent: whether this node is cut off, and whether the VIP's node answers at all. Where
 * there are none, the kernel's neighbours tell. */
static void ask_hosts(struct reach_round *round, int self)
{
    const struct table *table = round->d->table;
    int link = reach_link(table, self, &round->silent);
    bool doubts = round->doubt && (int32_t)(round->doubt - round->tick) >= 0 && link != SLOT_NONE;
    if ((!doubts && !round->n_silent) || round->tick - round->hosts_at < AGAIN || !worker_is_free(round->d->finder)) {
        return; /* the thread may be busy at the same moment of each second: then the next tick */
    }
    round->hosts_at = round->tick;
    struct addr asked[HOST_ASKED] = {round->silent};
    unsigned n_asked = ask_owners(round, asked + 1, HOST_ASKED - 1) + 1;
    if (!doubts) {
        return;
    }
    ask_nodes(round, self, link, &round->silent);
    neighbour_watch_look(round->seen, round->d, asked, n_asked, say, round);
}

static void look_for_moves(struct reach_round *round, int self)
{
    const struct table *table = round->d->table;
    if (round->changed == table->changed) {
        return;
    }
    round->changed = table->changed;
    for (int i = 0; i < LINKS_MAX; i++) {
        round->on[i].vip = SLOT_NONE;
    }
    for (int i = 0; i < table->vips_end; i++) {
        int link = table->vips[i].used && !table->vips[i].deleted ? reach_link(table, self, &table->vips[i].address.addr) : SLOT_NONE;
        if (link != SLOT_NONE) {
            round->on[link].vip = (int16_t)i;
        }
        if (round->states[i].moved != table->vips[i].moved) {
            round->states[i] = (struct state){.moved = table->vips[i].moved, .due = round->tick + SETTLE};
            reach_put_soon(round, i, true);
        }
    }
}

static void ask_soon(struct reach_round *round, int self)
{
    int end = round->d->table->vips_end, n = 0;
    for (int i = 0; i < end && n < SOON; i++) {
        int vip = round->next_soon = round->next_soon + 1 < end ? round->next_soon + 1 : 0;
        if (!round->soon[vip / 64]) {
            i += 63 - vip % 64;
            round->next_soon = vip | 63;
        } else if (round->soon[vip / 64] >> (vip % 64) & 1) {
            n += look_at_vip(round, vip, self);
        }
    }
}

static void ask_vips(struct reach_round *round, int self)
{
    int end = round->d->table->vips_end, n = 0;
    ask_soon(round, self);
    for (int i = 0; i < end && i < LOOKS_MAX && n < STEADY; i++) {
        round->next = round->next + 1 < end ? round->next + 1 : 0;
        n += look_at_vip(round, round->next, self);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct reach_round *round = timer->data;
    struct daemon *d = round->d;
    int self = own_slot(d);
    round->tick++;
    round->n_told = round->n_routed = 0;
    if (!d->replica.caught_up || d->stopping || self == SLOT_NONE) {
        return;
    }
    read_answers(round);
    look_for_moves(round, self);
    look_at_links(round, self);
    ask_hosts(round, self);
    ask_vips(round, self);
    if (round->n_told) {
        struct event event = {.type = EV_ASKED, .asked = {.list = round->told, .n = round->n_told}};
        daemon_event(d, &event);
    }
}

void reach_ride(struct daemon *d)
{
    struct reach_round *round = d->reach;
    if (round && uv_timer_get_due_in(&round->timer) <= d->table->timing.interval_ms / 2) {
        uv_timer_again(&round->timer);
        on_tick(&round->timer);
    }
}

/* ---------------------------------------------------------------- begin and end */

void reach_open(struct daemon *d)
{
    struct reach_round *round = parts_memory(d, sizeof *round);
    int rv = echo_open(&round->echo);
    if (rv) {
        log_write(LOG_NETLINK, "what=echo error=\"%s\"", strerror(-rv)); /* the node does without: it asks nobody */
        return;
    }
    round->d = d;
    round->seen = neighbour_watch_open(d);
    round->secret = daemon_random();
    d->reach = round;
    timer_open(d, &round->timer, round);
    uv_timer_start(&round->timer, on_tick, TICK_MS, TICK_MS);
}

void reach_close(struct daemon *d)
{
    struct reach_round *round = d->reach;
    if (!round) {
        return;
    }
    for (int i = 0; i < TCP_PROBES_MAX; i++) {
        if (round->tcp_probes[i].open) {
            tcp_probe_end(round->tcp_probe_fds[i]);
        }
    }
    echo_close(round->echo);
    d->reach = NULL;
}
