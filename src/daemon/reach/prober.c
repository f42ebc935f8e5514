/* Asks VIPs of other nodes as a client does: by ICMP echo, over the kernel's ordinary routing, so that the way back is part of the question. Where
 * there is no answer, a firewall may drop echoes: then by an attempt at a TCP connection to the cluster's port at the VIP.
 *
 * Happy path: each TICK_MS the answers to the last questions are read, and the next VIPs are asked: first those that have moved or did not
 * answer, then the others in turn, each once in EVERY ticks, and never more than SOON and STEADY. So the cost has a bound, however many VIPs
 * and nodes there are. What comes out goes to the core, and with the heartbeats to the leader.
 *
 * Failure modes: no answer twice: what that proves reach_judge() says. It proves nothing while no other node answers by the same interface: this
 * one may be cut off itself. Those nodes' own addresses are asked for that, as long as something is silent. */

#include "daemon/reach/round.h"

void reach_tell_of(struct reach_round *round, int vip, enum reach reach)
{
    if (round->n_told < LENGTH(round->told)) {
        round->told[round->n_told++] = (struct asked_vip){.moved = round->states[vip].moved, .item = {.vip = (uint16_t)vip, .reach = (uint8_t)reach}};
    }
}

void reach_plan(struct reach_round *round, int vip, uint32_t ticks, bool soon)
{
    round->states[vip].due = round->tick + ticks;
    bits_put(round->soon, vip, soon);
}

int reach_echo(const struct reach_round *round, const struct addr *to, const struct echo_source *source, const struct echo_tag *tag)
{
    return echo_send(&round->echo[to->family == 6], to, source, tag ? tag : &(struct echo_tag){0});
}

/* ---------------------------------------------------------------- answers */

/* Of the VIP that it is about; NULL: it is about none, or that has moved since. */
static struct state *state_of(struct reach_round *round, const struct question *question)
{
    return question->vip != SLOT_NONE && round->states[question->vip].moved == question->moved ? &round->states[question->vip] : NULL;
}

/* Such an address is silent: others are asked, too. */
static void doubt(struct reach_round *round, const struct addr *silent)
{
    round->doubt = round->tick + EVERY + AGAIN;
    round->silent = *silent;
}

/* One question of each node and family: the silent VIPs take turns. */
static void doubt_owner(struct reach_round *round, const struct question *question)
{
    unsigned last = (unsigned)round->by_arp[question->node][question->to.family == 6].vip + 1;

    FOR_FIRST(other, round->silent_of, round->n_silent) {
        if (other->node == question->node && other->to.family == question->to.family) {
            *other = ((unsigned)question->vip - last) % VIPS_MAX < ((unsigned)other->vip - last) % VIPS_MAX ? *question : *other;
            return;
        }
    }
    if (round->n_silent < OWNERS) {
        round->silent_of[round->n_silent++] = *question;
    }
}

/* An answer of the VIP. Where another host claims its address, it counts only if the VIP's node answers by its own. It is told with whether this node could
 * answer clients beyond the subnet in place of the VIP's. */
static void take(struct reach_round *round, const struct question *question)
{
    uint32_t *heard = &round->heard[question->link].nodes[question->node];
    struct addr own;

    if (round->states[question->vip].claimed) {
        doubt_owner(round, question);
    } else {
        *heard = round->tick;
    }
    reach_plan(round, question->vip, EVERY, false);
    reach_tell_of(round, question->vip,
                  !*heard || round->tick - *heard > FRESH_OWN                                                      ? REACH_OTHER_MAC
                  : node_address_beside(round->node, &question->to, &own) && host_has_route(&own, host_far_from(&own)) ? REACH_ANSWERED_FAR
                                                                                                                   : REACH_ANSWERED);
}

static struct question *find_probe(struct reach_round *round, unsigned number)
{
    if (number < OUT_MAX) {
        return &round->questions[number];
    }
    return &round->link_probes[number - OUT_MAX];
}

static void on_answer(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct reach_round *round = ud;
    struct question *question = find_probe(round, tag->number % (OUT_MAX + LINK_PROBES_MAX));
    struct heard *heard = &round->heard[question->link];
    struct state *state = state_of(round, question);
    int own = outcome == ECHO_MUTE ? table_vip_by_addr(round->d->table, from) : SLOT_NONE;

    if (own != SLOT_NONE) {
        round->states[own].mute_at = round->tick;
    }
    if (outcome == ECHO_ANSWERED && tag->number & REACH_OF_ROUTER) {
        reach_router_answers(round, tag);
    }
    if (outcome == ECHO_MUTE || tag->number & REACH_OF_ROUTER || question->token != tag->token || !addr_equal(from, &question->to)) {
        return; /* late, or a stranger's */
    }
    if (outcome == ECHO_UNREACHABLE && state) { /* it may be told when the question was given up */
        state->unreachable = true;
    }
    if (outcome == ECHO_UNREACHABLE || !question->open) {
        return;
    }
    question->open = false;
    if (state && outcome == ECHO_HERE) {
        reach_tell_of(round, question->vip, REACH_UNKNOWN);
    } else if (state) {
        state->fails = 0;
        state->unreachable = false;
        take(round, question);
    } else if (question->vip == SLOT_NONE && outcome != ECHO_HERE) {
        heard->nodes[question->node] = round->tick;
        if (question->on != SLOT_NONE) {
            round->own_heard[question->on][question->node][question->to.family == 6] = round->tick;
        }
    }
    heard->echoes |= (uint64_t)(outcome != ECHO_HERE && heard->nodes[question->node] == round->tick) << question->node;
}

/* The interface of the VIP's node where the VIP is. */
static int place_of(const struct reach_round *round, const struct question *question)
{
    const struct link *link = table_link_for(round->d->table, question->node, &round->d->table->vips[question->vip]);
    return link ? (int)(link - round->d->table->nodes[question->node].links) : SLOT_NONE;
}

/* Nothing came back at all. ever: the node has answered this kind of question before. If its kernel still says that it has the address, a firewall
 * may drop the questions, be it for this address alone. What is not known of this VIP another silent one of the node tells. */
static void conclude(struct reach_round *round, const struct question *question, bool ever)
{
    const struct question *other = &round->by_arp[question->node][question->to.family == 6];
    struct state *state = &round->states[question->vip];
    enum host_seen is = heard_address(round, &question->to);
    int on = place_of(round, question);

    state->unreachable &= is != HOST_THERE;
    state->tcp_only = false;
    is = is == HOST_UNKNOWN && state_of(round, other) ? heard_address(round, &other->to) : is;
    struct silence silence = {
        .others = heard_node(round, question->link, question->node, FRESH),
        .own = on != SLOT_NONE && round->own_heard[on][question->node][question->to.family == 6] > question->at,
        .answered = ever && is == HOST_GONE,
        .unfound = state->unreachable,
    };
    heard_beside(round, question, &silence);
    if (!silence.others || state->unreachable || is != HOST_UNKNOWN) { /* else the next question tells */
        reach_tell_of(round, question->vip, reach_judge(&silence));
    }
}

/* An attempt at a connection, over which nothing is sent. False: too many are under way, or the kernel knows no way. */
static bool tcp_probe(struct reach_round *round, const struct question *question)
{
    const struct linger at_once = {.l_onoff = 1}; /* one that was accepted is reset, and forgotten on both sides */

    FOR_ALL(probe, round->tcp_probes) {
        if (!probe->open) {
            *probe = *question;
            probe->at = round->tick;
            probe->fd = socket_to(NULL, &(struct endpoint){.addr = question->to, .port = round->d->table->nodes[question->node].at.port}, SOCK_STREAM);
            (void)setsockopt(probe->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
            return probe->open = probe->fd >= 0;
        }
    }
    return false;
}

static void look_at_tcp_probe(struct reach_round *round, struct question *probe)
{
    struct state *state = state_of(round, probe);
    int outcome = socket_await(probe->fd, 0);

    if (outcome == -ETIMEDOUT && round->tick - probe->at < AGAIN) {
        return;
    }
    fd_close(&probe->fd);
    probe->open = false;
    if (!state || (state->fails == 0 && !state->tcp_only)) {
        return; /* it has moved, or answered an echo since */
    }
    state->tcp_only = outcome == 0 || outcome == -ECONNREFUSED || outcome == -ECONNRESET;
    if (state->tcp_only) {
        take(round, probe);
    } else {
        conclude(round, probe, round->heard[probe->link].nodes[probe->node] != 0);
    }
}

static void give_up(struct reach_round *round, struct question *question)
{
    struct state *state = state_of(round, question);

    question->open = false;
    if (!state) {
        return;
    }
    state->fails = (uint8_t)MIN(state->fails + 1, FALL);
    reach_plan(round, question->vip, 0, true);
    doubt(round, &question->to);
    doubt_owner(round, question);
    if (state->fails == FALL && (state->unreachable || !tcp_probe(round, question))) {
        conclude(round, question, has_bit(round->heard[question->link].echoes, question->node));
    }
}

static void read_answers(struct reach_round *round)
{
    FOR_ALL(echo, round->echo) {
        echo_receive(echo, OUT_MAX, on_answer, round);
    }
    FOR_ALL(question, round->questions) {
        if (question->open && round->tick - question->at >= AGAIN) {
            give_up(round, question);
        }
    }
    FOR_ALL(probe, round->tcp_probes) {
        if (probe->open) {
            look_at_tcp_probe(round, probe);
        }
    }
}

/* ---------------------------------------------------------------- questions */

/* Returns the number of the slot that the next probe of this kind overwrites. */
static unsigned allocate_probe(struct reach_round *round, const struct question *about)
{
    if (about->vip == SLOT_NONE && about->link >= EAGER_LINKS_MAX) {
        return OUT_MAX + round->next_link_probe++ % LINK_PROBES_MAX;
    }
    return round->next_question++ % OUT_MAX;
}

/* `about`: whom, by which interface, and for which VIP or own address. */
static bool ask(struct reach_round *round, const struct question *about)
{
    unsigned number = allocate_probe(round, about);
    struct question *question = find_probe(round, number);
    const struct state *state = state_of(round, about);

    *question = *about;
    question->token = daemon_random();
    question->at = round->tick;
    const struct echo_tag tag = {.number = (uint16_t)number, .token = question->token, .repeated = state && state->fails > 0};
    return question->open = reach_echo(round, &question->to, NULL, &tag) == 0;
}

/* Whether the VIP took one of this tick's questions. */
static bool look_at_vip(struct reach_round *round, int vip)
{
    const struct table *table = round->d->table;
    const struct vip *v = &table->vips[vip];

    if ((int32_t)(round->tick - round->states[vip].due) < 0) {
        return false;
    }
    reach_plan(round, vip, EVERY, false);
    if (!vip_is_there(v) || v->owner == SLOT_NONE) {
        return false;
    }
    if (v->owner == round->self) {
        return reach_look_at_own(round, vip);
    }
    int link = has_bit(reach_askers(table, vip), round->self) ? reach_link(table, round->self, &v->address.addr) : SLOT_NONE;
    const struct question question = {.vip = (int16_t)vip, .node = v->owner, .link = (int16_t)link, .moved = v->moved, .to = v->address.addr};
    if (link != SLOT_NONE && !(round->states[vip].tcp_only && tcp_probe(round, &question)) && !ask(round, &question)) {
        reach_tell_of(round, vip, REACH_UNKNOWN); /* this host has no way to it */
    }
    return link != SLOT_NONE;
}

static void ask_vips(struct reach_round *round)
{
    int end = round->d->table->vips_end;

    for (int i = 0, n = 0; i < end && n < SOON; i++) {
        int vip = round->next_soon = round->next_soon + 1 < end ? round->next_soon + 1 : 0;
        if (!round->soon[vip / 64]) {
            i += 63 - vip % 64;
            round->next_soon = vip | 63;
        }
        n += bits_have(round->soon, vip) && look_at_vip(round, vip);
    }
    for (int i = 0, n = 0; i < MIN(end, LOOKS_MAX) && n < STEADY; i++) {
        round->next = round->next + 1 < end ? round->next + 1 : 0;
        n += look_at_vip(round, round->next);
    }
}

/* The next other node in turn that has an own address in the subnet of the VIP, among `*left` more; false: there is none. */
static bool next_node(struct reach_round *round, const struct addr *vip, int *left, struct question *ret)
{
    while ((*left)-- > 0) {
        ret->node = (int8_t)(round->turn++ % NODES_MAX);
        if (ret->node != round->self && round->d->table->nodes[ret->node].used && node_address_beside(&round->d->table->nodes[ret->node], vip, &ret->to)) {
            return true;
        }
    }
    return false;
}

static void ask_nodes(struct reach_round *round, int link, const struct addr *vip)
{
    struct question question = {.vip = SLOT_NONE, .link = (int16_t)link, .on = SLOT_NONE};

    for (int n = 0, left = NODES_MAX; n < HOSTS && next_node(round, vip, &left, &question);) {
        n += ask(round, &question);
    }
}

/* The one place that decides whether anybody answers this node by the interface, and so whether VIPs may go there: other nodes are asked, and when they are
 * silent, the gateway and neighbours, too. True: these are. */
static bool look_at_link(struct reach_round *round, int link)
{
    struct daemon *d = round->d;
    const struct link *known = &round->node->links[link], *at = own_link(d, known->name);
    struct heard *heard = &round->heard[link];
    unsigned ifindex = netlink_index(d->netlink, known->name);

    if (heard->ifindex != ifindex) {
        *heard = (struct heard){.ifindex = ifindex, .vip = heard->vip, .lonely = heard->lonely};
    }
    bool unknown = at && at->up && !at->answered && at->alone_ms == 0, comes = unknown && !heard->unknown;
    heard->since = comes ? round->tick : heard->since;
    heard->unknown = unknown;
    if (!at || !at->up || heard->vip == SLOT_NONE) { /* of one that is down the table has yet to hear */
        links_heard(d, known->name, false, false);
        return false;
    }
    const struct addr *vip = vip_addr(d, heard->vip);
    uint32_t age = round->tick - heard->since;
    enum host_seen is = age > 1 && heard_node(round, link, round->self, MIN(age - 1, FRESH_OWN)) ? HOST_THERE : heard_anybody(round, link, (uint64_t)age * TICK_MS);
    if (is != HOST_UNKNOWN) {
        links_heard(d, known->name, is == HOST_THERE, is == HOST_GONE);
    }
    bool is_due = link >= EAGER_LINKS_MAX || round->tick % AGAIN == 0;
    if (comes || (is_due && !heard_node(round, link, round->self, QUIET))) {
        ask_nodes(round, link, vip);
    }
    /* The kernel asks a silent neighbour only once a second: one node's own address more is looked for in each tick (reach_heard_of()). */
    struct question next;
    struct addr from = {0};
    if (!at->answered && next_node(round, vip, &(int){NODES_MAX}, &next)) {
        (void)link_address_beside(known, vip, &from);
        probe_once(d->probe, known->name, &next.to, &from);
    }
    return !heard_node(round, link, round->self, FRESH_OWN / 2);
}

/* Calls look_at_link(), and sets *changed if that has changed the link's entry in this node's report. */
static bool check_link(struct reach_round *round, int link, bool *changed)
{
    const struct link *reported = own_link(round->d, round->node->links[link].name);
    if (!reported) {
        return look_at_link(round, link);
    }
    bool was_answered = reported->answered;
    int64_t was_alone_ms = reported->alone_ms;
    bool is_quiet = look_at_link(round, link);

    *changed |= reported->answered != was_answered || reported->alone_ms != was_alone_ms;
    return is_quiet;
}

static void look_at_links(struct reach_round *round)
{
    int16_t quiet[LINK_NAMES_MAX];
    unsigned n_quiet = 0;
    bool changed = false;

    for (int i = 0; i < round->node->n_links && !round->node->witness; i++) {
        if (i >= EAGER_LINKS_MAX && (round->tick + (unsigned)i) % AGAIN != 0) {
            continue;
        }
        if (check_link(round, i, &changed)) {
            quiet[n_quiet++] = round->heard[i].vip;
        }
    }
    if (n_quiet > 0) {
        doubt(round, &round->d->table->vips[quiet[round->tick / AGAIN % n_quiet]].address.addr);
    }
    if (changed) {
        TELL_CORE(round->d, EV_LINKS, .report = &round->d->report);
    }
}

/* Other nodes' own addresses in the subnet of what is silent: whether this node is cut off, and whether the VIP's node answers at all. Where
 * there are none, the kernel's neighbours tell. */
static void ask_hosts(struct reach_round *round)
{
    const struct table *table = round->d->table;
    int link = reach_link(table, round->self, &round->silent);
    bool doubts = round->doubt && (int32_t)(round->doubt - round->tick) >= 0 && link != SLOT_NONE;
    struct addrs silent = {.n = 1, .of = {round->silent}};

    if ((!doubts && !round->n_silent) || round->tick - round->hosts_at < AGAIN ) {
        return;
    }
    round->hosts_at = round->tick;
    FOR_FIRST(question, round->silent_of, round->n_silent) {
        const struct node *node = &table->nodes[question->node];
        int on = place_of(round, question);
        struct question of_node = {.vip = SLOT_NONE, .node = question->node, .link = question->link};
        of_node.on = (int16_t)(on != SLOT_NONE && link_address_beside(&node->links[on], &question->to, &of_node.to) ? on : SLOT_NONE);
        if (of_node.on != SLOT_NONE || node_address_beside(node, &question->to, &of_node.to)) {
            (void)ask(round, &of_node);
        }
        round->by_arp[question->node][question->to.family == 6] = *question;
        if (!addr_equal(&question->to, &round->silent)) {
            silent.of[silent.n++] = question->to;
        }
    }
    round->n_silent = 0;
    if (doubts) {
        ask_nodes(round, link, &round->silent);
        heard_look(round, &silent);
    }
}

static void look_for_moves(struct reach_round *round)
{
    const struct table *table = round->d->table;

    round->changed = table->changed;
    FOR_FIRST(heard, round->heard, round->node->n_links) {
        heard->vip = SLOT_NONE;
    }
    for (int i = 0; i < table->vips_end; i++) {
        int link = vip_is_there(&table->vips[i]) ? reach_link(table, round->self, &table->vips[i].address.addr) : SLOT_NONE;
        if (link != SLOT_NONE) {
            round->heard[link].vip = (int16_t)i;
        }
        if (round->states[i].moved != table->vips[i].moved) {
            round->states[i] = (struct state){.moved = table->vips[i].moved};
            reach_plan(round, i, SETTLE, true);
        }
    }
}

static void on_tick(struct daemon *d)
{
    struct reach_round *round = d->reach;

    round->tick++;
    round->n_told = round->n_routed = 0;
    round->self = own_slot(d);
    if (!d->replica.caught_up || d->stopping || round->self == SLOT_NONE) {
        return;
    }
    round->node = &d->table->nodes[round->self];
    read_answers(round);
    if (round->changed != d->table->changed) {
        look_for_moves(round);
    }
    look_at_links(round);
    ask_hosts(round);
    ask_vips(round);
    if (round->n_told) {
        TELL_CORE(d, EV_ASKED, .asked = {.list = round->told, .n = round->n_told});
    }
}

void reach_ride(struct daemon *d)
{
    if (d->reach && uv_timer_get_due_in(&d->reach->timer.timer) <= d->table->timing.interval_ms / 2) {
        timer_repeat(d, &d->reach->timer, on_tick, TICK_MS, TICK_MS);
        on_tick(d);
    }
}

/* ---------------------------------------------------------------- begin and end */

void reach_open(struct daemon *d)
{
    struct reach_round *round = parts_memory(d, sizeof *round);

    for (int i = 0; i < 2; i++) {
        round->echo[i] = (struct echo){.family = i ? 6 : 4, .id = (uint16_t)getpid() /* as ping does; the token tells what is whose */, .answers = true};
        (void)!echo_open(&round->echo[i]);
    }
    if (log_error(LOG_NETLINK, "echo", round->echo[1].fd < 0 ? round->echo[0].fd : 0) < 0) {
        return; /* the node does without: it asks nobody */
    }
    round->d = d;
    round->secret = daemon_random();
    d->reach = round;
    timer_repeat(d, &round->timer, on_tick, TICK_MS, TICK_MS);
}

void reach_close(struct daemon *d)
{
    if (!d->reach) {
        return;
    }
    worker_forget(d->workers[WORKER_KERNEL], d->reach);
    FOR_ALL(probe, d->reach->tcp_probes) {
        if (probe->open) {
            fd_close(&probe->fd);
        }
    }
    FOR_ALL(echo, d->reach->echo) {
        fd_close(&echo->fd);
    }
    d->reach = NULL;
}
