/* Whether somebody is there, by all that this host has heard on an interface: answers of nodes, hardware addresses that hosts have told, and what its kernel
 * knows of neighbours. Where nobody answers, it is this host that is cut off.
 *
 * Happy path: while something is silent a worker reads the kernel's neighbours, and makes it forget those that it has not heard for a while; the loop sends
 * something to each of them, so the kernel asks the link; the next look finds who has answered.
 *
 * Failure modes: the kernel does not tell: as if nothing was looked at, and what was known gets old. */

#include "daemon/reach/round.h"
#include "table/vmac.h"

#define LOOK_MS 800   /* whoever wants it each second gets it */
#define OLD_MS 5000   /* a look is good for so long ... */
#define HEARD_MS 3000 /* ... and an answer, when it is looked */
#define RENEW_MS 1500 /* ... before which another one is asked for */
#define ALONE_LOOKS 4

/* ---------------------------------------------------------------- the kernel's neighbours */

static bool is_among(const struct addrs *addrs, const struct addr *addr)
{
    FOR_FIRST(at, addrs->of, addrs->n) {
        if (addr_equal(at, addr)) {
            return true;
        }
    }
    return false;
}

static bool hears(const struct look *look, unsigned ifindex, uint32_t ms)
{
    FOR_FIRST(at, look->seen.list, look->seen.n) {
        if (at->ifindex == ifindex && at->confirmed_ms <= ms) {
            return true;
        }
    }
    return false;
}

static void ask_again(struct look *look, const struct addr *addr)
{
    if (look->again.n < AGAIN_MAX && !is_among(&look->again, addr)) {
        look->again.of[look->again.n++] = *addr;
    }
}

static int by_age(const void *a, const void *b)
{
    uint32_t x = ((const struct neighbour *)a)->confirmed_ms, y = ((const struct neighbour *)b)->confirmed_ms;
    return (x > y) - (x < y);
}

static void work(void *ud)
{
    struct look *look = &((struct reach_round *)ud)->next_look;

    if ((look->error = neighbours_look(look->ifindex, look->n_links, &look->seen))) {
        return;
    }
    /* Where nobody was heard, the gateway is asked: a host that has had no business with others may know no neighbour at all. */
    FOR_FIRST(ifindex, look->ifindex, look->n_links) {
        if (!bits_have(look->may_have_gateway, (int)(ifindex - look->ifindex))) {
            continue;
        }
        struct gateways found = {.family = 4, .ifindex = (int)*ifindex};
        for (; found.family <= 6 && found.n == 0 && !hears(look, *ifindex, RENEW_MS); found.family += 2) {
            (void)!route_gateways(&found);
        }
        if (found.n > 0) {
            ask_again(look, &found.hops[0].via);
        }
    }
    qsort(look->seen.list, look->seen.n, sizeof *look->seen.list, by_age); /* then those that were heard last: they are the likeliest to be there still */
    FOR_FIRST(at, look->seen.list, look->seen.n) {
        if (!hears(look, at->ifindex, RENEW_MS)) {
            ask_again(look, &at->addr);
        }
    }
    (void)!neighbours_ask_again(look->again.of, look->again.n); /* the kernel goes on asking by itself */
}

static bool is_old(const struct reach_round *round)
{
    return daemon_now_ms() - round->look.at_ms > OLD_MS;
}

static void on_looked(void *ud)
{
    struct reach_round *round = ud;
    struct look *look = &round->next_look;

    if (look->error) {
        return;
    }
    for (unsigned i = 0; i < look->n_links; i++) {
        unsigned before = is_old(round) || look->ifindex[i] != round->look.ifindex[i] ? 0 : round->heard[i].lonely;
        round->heard[i].lonely = hears(look, look->ifindex[i], HEARD_MS) ? 0 : before + 1;
    }
    look->asked = is_old(round) ? (struct addrs){0} : round->look.again; /* else their answers are too old to be told from none */
    look->at_ms = daemon_now_ms();
    round->look = *look;
    FOR_FIRST(addr, look->again.of, look->again.n) {
        (void)reach_echo(round, addr, NULL, NULL);
    }
}

void heard_look(struct reach_round *round, const struct addrs *silent)
{
    struct worker *worker = round->d->workers[WORKER_KERNEL];
    struct look *look = &round->next_look;

    if (daemon_now_ms() - round->look.at_ms < LOOK_MS || worker_has(worker, work)) {
        return;
    }
    for (look->n_links = 0; look->n_links < round->node->n_links; look->n_links++) {
        const struct link *link = &round->node->links[look->n_links];
        look->ifindex[look->n_links] = netlink_index(round->d->netlink, link->name);
        bits_put(look->may_have_gateway, (int)look->n_links, look->n_links < EAGER_LINKS_MAX || link->n_hops > 0);
    }
    look->again = *silent;
    worker_run(worker, work, on_looked, round);
}

/* ---------------------------------------------------------------- what hosts have told */

/* Whether it is the node that has that hardware address: on an interface or, for a VIP with a virtual one that it owns, that alone. */
static bool is_of(const struct table *table, int node, const struct addr *addr, const uint8_t mac[MAC_SIZE])
{
    int slot = table_vip_by_addr(table, addr);

    if (slot != SLOT_NONE && table->vips[slot].settings.vmac != 0 && table->vips[slot].owner == node) {
        return vmac_is(&table->vips[slot], mac);
    }
    FOR_FIRST(link, table->nodes[node].links, table->nodes[node].n_links) {
        if (memcmp(link->mac, mac, MAC_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

bool reach_is_member(const struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    bool is = d->table->vips[vip].owner != SLOT_NONE && vmac_is(&d->table->vips[vip], mac);

    FOR_NODES(node, d->table) {
        is = is || is_of(d->table, node, &(struct addr){0}, mac);
    }
    return is;
}

void reach_claimed(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    if (d->reach) {
        d->reach->states[vip].claimed = !reach_is_member(d, vip, mac);
    }
}

void reach_heard_of(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE])
{
    struct reach_round *round = d->reach;
    int self = own_slot(d), link = self == SLOT_NONE ? SLOT_NONE : reach_link(d->table, self, addr);
    struct addr own;

    if (!round) {
        return;
    }
    FOR_ALL(gateway, round->gateways) {
        if (addr_equal(&gateway->hop.via, addr)) {
            gateway->said = round->tick;
            memcpy(gateway->mac, mac, MAC_SIZE);
        }
    }
    FOR_OTHERS(slot, node, d) { /* one that has the address as its own answers by the interface with that subnet */
        if (link != SLOT_NONE && node_address_beside(node, addr, &own) && addr_equal(&own, addr)) {
            round->heard[link].nodes[slot] = round->tick;
        }
    }
}

/* ---------------------------------------------------------------- who is there */

bool heard_node(const struct reach_round *round, int link, int but, uint32_t ticks)
{
    for (int i = 0; i < NODES_MAX; i++) {
        if (i != but && round->heard[link].nodes[i] && round->tick - round->heard[link].nodes[i] <= ticks) {
            return true;
        }
    }
    return false;
}

enum host_seen heard_anybody(const struct reach_round *round, int link, uint64_t within_ms)
{
    if ((unsigned)link >= round->look.n_links || daemon_now_ms() - round->look.at_ms > MIN(within_ms, OLD_MS)) {
        return HOST_UNKNOWN;
    }
    bool alone = round->heard[link].lonely >= ALONE_LOOKS && within_ms >= (uint64_t)ALONE_LOOKS * LOOK_MS; /* all of them in that time */
    return round->heard[link].lonely == 0 ? HOST_THERE : alone ? HOST_GONE : HOST_UNKNOWN;
}

/* The kernel had forgotten it, so it knows who has answered since. */
enum host_seen heard_address(const struct reach_round *round, const struct addr *addr)
{
    if (is_old(round) || !is_among(&round->look.asked, addr)) {
        return HOST_UNKNOWN;
    }
    FOR_FIRST(at, round->look.seen.list, round->look.seen.n) {
        if (addr_equal(&at->addr, addr) && at->confirmed_ms <= OLD_MS) {
            return HOST_THERE;
        }
    }
    return HOST_GONE;
}

void heard_beside(const struct reach_round *round, const struct question *question, struct silence *silence)
{
    static const uint8_t NONE[MAC_SIZE];
    const struct look *look = &round->look;

    FOR_FIRST(at, look->seen.list, is_old(round) || (unsigned)question->link >= look->n_links ? 0 : look->seen.n) {
        if (at->ifindex == look->ifindex[question->link] && !is_of(round->d->table, question->node, &at->addr, at->mac)) {
            silence->others |= !addr_equal(&at->addr, &question->to) && at->confirmed_ms <= HEARD_MS;
            silence->other_mac |= addr_equal(&at->addr, &question->to) && memcmp(at->mac, NONE, MAC_SIZE) != 0; /* another host's, or written down */
        }
    }
}
