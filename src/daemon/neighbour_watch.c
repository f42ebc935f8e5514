/* Happy path: a worker reads the kernel's neighbours, and makes it forget those that it has not heard for a while; the loop sends something to
 * each of them, so the kernel asks the link; the next look finds who has answered.
 *
 * Failure modes: the kernel does not tell: as if nothing was looked at, and what was known gets old. */

#include "daemon/neighbour_watch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/neighbours.h"
#include "io/net/route.h"
#include "table/vmac.h"

#define LOOK_MS 800 /* whoever wants it each second gets it */
#define OLD_MS 5000   /* a look is good for so long ... */
#define HEARD_MS 3000 /* ... and an answer, when it is looked */
#define RENEW_MS 1500 /* ... before which another one is asked for */
#define AGAIN_MAX 16  /* neighbours that are asked for anew in one look */
#define ALONE_LOOKS 4

struct neighbour_watch
{
    uint64_t looked_ms;
    unsigned n;                /* this node's links, as of the last look */
    unsigned ifindex[LINKS_MAX];
    unsigned lonely[LINKS_MAX]; /* looks in a row that found nobody */
    struct neighbours seen;
    struct neighbours next; /* the worker's while it looks */
    int error;
    struct addr again[AGAIN_MAX];
    unsigned n_again;
    struct addr before[AGAIN_MAX]; /* of the last look */
    unsigned n_before;
    struct addr asked[AGAIN_MAX]; /* those of the look before the last one, and whether that found an answer */
    bool answered[AGAIN_MAX];
    unsigned n_asked;
    void (*say)(void *ud, const struct addr *to);
    void *ud;
};

/* ---------------------------------------------------------------- the worker's */

static bool is_among(const struct neighbour_watch *seen, const struct addr *addr)
{
    for (unsigned i = 0; i < seen->n_again; i++) {
        if (addr_equal(&seen->again[i], addr)) {
            return true;
        }
    }
    return false;
}

static bool hears(const struct neighbours *seen, unsigned ifindex, uint32_t ms)
{
    for (unsigned i = 0; i < seen->n; i++) {
        if (seen->list[i].ifindex == ifindex && seen->list[i].confirmed_ms <= ms) {
            return true;
        }
    }
    return false;
}

static void add(struct neighbour_watch *seen, const struct addr *addr)
{
    if (seen->n_again < AGAIN_MAX && !is_among(seen, addr)) {
        seen->again[seen->n_again++] = *addr;
    }
}

/* Where nobody was heard, the gateway is: a host that has had no business with others may know no neighbour at all. */
static void add_gateways(struct neighbour_watch *seen)
{
    for (unsigned i = 0; i < seen->n; i++) {
        struct gateways found = {.family = 4, .ifindex = (int)seen->ifindex[i]};
        for (; found.family <= 6 && found.n == 0 && !hears(&seen->next, seen->ifindex[i], RENEW_MS); found.family += 2) {
            (void)!route_gateways(&found);
        }
        if (found.n > 0) {
            add(seen, &found.hops[0].via);
        }
    }
}

/* Then those that were heard last: they are the likeliest to be there still. */
static void choose(struct neighbour_watch *seen)
{
    while (seen->n_again < AGAIN_MAX) {
        const struct neighbour *best = NULL;
        for (unsigned i = 0; i < seen->next.n; i++) {
            const struct neighbour *at = &seen->next.list[i];
            if (!hears(&seen->next, at->ifindex, RENEW_MS) && !is_among(seen, &at->addr) && (!best || at->confirmed_ms < best->confirmed_ms)) {
                best = at;
            }
        }
        if (!best) {
            return;
        }
        add(seen, &best->addr);
    }
}

static void work(void *ud)
{
    struct neighbour_watch *seen = ud;
    seen->error = neighbours_look(seen->ifindex, seen->n, &seen->next);
    if (!seen->error) {
        add_gateways(seen);
        choose(seen);
        (void)!neighbours_ask_again(seen->again, seen->n_again); /* the kernel goes on asking by itself */
    }
}

/* ---------------------------------------------------------------- the loop's */

/* What has become of those that the look before asked for anew: the kernel had forgotten them, so it knows who has answered since. */
static void note_answers(struct neighbour_watch *seen)
{
    memcpy(seen->asked, seen->before, sizeof seen->asked);
    seen->n_asked = seen->n_before;
    for (unsigned i = 0; i < seen->n_asked; i++) {
        seen->answered[i] = false;
        for (unsigned k = 0; k < seen->seen.n; k++) {
            const struct neighbour *at = &seen->seen.list[k];
            seen->answered[i] = seen->answered[i] || (addr_equal(&at->addr, &seen->asked[i]) && at->confirmed_ms <= OLD_MS);
        }
    }
    memcpy(seen->before, seen->again, sizeof seen->before);
    seen->n_before = seen->n_again;
}

static void on_looked(void *ud)
{
    struct neighbour_watch *seen = ud;
    if (seen->error) {
        return;
    }
    seen->seen = seen->next;
    seen->looked_ms = daemon_now_ms();
    note_answers(seen);
    for (unsigned i = 0; i < seen->n; i++) {
        seen->lonely[i] = hears(&seen->seen, seen->ifindex[i], HEARD_MS) ? 0 : seen->lonely[i] + 1;
    }
    for (unsigned i = 0; i < seen->n_again; i++) {
        seen->say(seen->ud, &seen->again[i]);
    }
}

void neighbour_watch_look(struct neighbour_watch *seen, struct daemon *d, const struct addr *silent, unsigned n, void (*say)(void *ud, const struct addr *to), void *ud)
{
    uint64_t now = daemon_now_ms();
    int self = own_slot(d);
    if (self == SLOT_NONE || now - seen->looked_ms < LOOK_MS || !worker_is_free(d->finder)) {
        return;
    }
    const struct node *node = &d->table->nodes[self];
    if (now - seen->looked_ms > OLD_MS) {
        memset(seen->lonely, 0, sizeof seen->lonely);
        seen->n_before = 0; /* their answers are too old to be told from none */
    }
    seen->n = node->n_links;
    for (unsigned i = 0; i < seen->n; i++) {
        unsigned ifindex = netlink_index(d->netlink, node->links[i].name);
        seen->lonely[i] = seen->ifindex[i] == ifindex ? seen->lonely[i] : 0;
        seen->ifindex[i] = ifindex;
    }
    seen->n_again = 0;
    for (unsigned i = 0; i < n; i++) {
        add(seen, &silent[i]);
    }
    seen->say = say;
    seen->ud = ud;
    worker_run(d->finder, work, on_looked, seen);
}

static bool has_mac(const struct node *node, const uint8_t mac[MAC_SIZE])
{
    for (int i = 0; i < node->n_links; i++) {
        if (memcmp(node->links[i].mac, mac, MAC_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether it is the node that answers there: by an interface's MAC address, or by the virtual one of a VIP that it owns. */
static bool is_of(const struct daemon *d, int node, const struct neighbour *at)
{
    const struct table *table = d->table;
    int slot = table_vip_by_addr(table, &at->addr);
    uint8_t mac[MAC_SIZE];

    if (slot != SLOT_NONE && table->vips[slot].settings.vmac != 0 && table->vips[slot].owner == node) {
        vmac_make(&table->vips[slot].address.addr, table->vips[slot].settings.vmac, mac);
        return memcmp(mac, at->mac, MAC_SIZE) == 0;
    }
    return has_mac(&table->nodes[node], at->mac);
}

bool neighbour_watch_is_member(const struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    struct neighbour claimed = {.addr = d->table->vips[vip].address.addr};
    bool is = false;
    memcpy(claimed.mac, mac, MAC_SIZE);
    for (int i = 0; i < NODES_MAX; i++) {
        is = is || (d->table->nodes[i].used && (has_mac(&d->table->nodes[i], mac) || is_of(d, i, &claimed)));
    }
    return is;
}

bool neighbour_watch_others(const struct neighbour_watch *seen, const struct daemon *d, int link, int node, const struct addr *but)
{
    if (daemon_now_ms() - seen->looked_ms > OLD_MS || (unsigned)link >= seen->n) {
        return false;
    }
    for (unsigned i = 0; i < seen->seen.n; i++) {
        const struct neighbour *at = &seen->seen.list[i];
        if (at->ifindex == seen->ifindex[link] && at->confirmed_ms <= HEARD_MS && !addr_equal(&at->addr, but) &&
            !is_of(d, node, at)) {
            return true;
        }
    }
    return false;
}

enum neighbour_state neighbour_watch_of(const struct neighbour_watch *seen, const struct addr *addr)
{
    for (unsigned i = 0; i < seen->n_asked && daemon_now_ms() - seen->looked_ms <= OLD_MS; i++) {
        if (addr_equal(&seen->asked[i], addr)) {
            return seen->answered[i] ? HOST_THERE : HOST_GONE;
        }
    }
    return HOST_UNKNOWN;
}

bool neighbour_watch_other_mac(const struct neighbour_watch *seen, const struct daemon *d, int link, int node, const struct addr *addr)
{
    static const uint8_t NONE[MAC_SIZE];
    bool other = false;
    if (daemon_now_ms() - seen->looked_ms > OLD_MS || (unsigned)link >= seen->n) {
        return false;
    }
    for (unsigned i = 0; i < seen->seen.n; i++) {
        const struct neighbour *at = &seen->seen.list[i];
        other = other || (at->ifindex == seen->ifindex[link] && addr_equal(&at->addr, addr) && memcmp(at->mac, NONE, MAC_SIZE) != 0 &&
                          !is_of(d, node, at));
    }
    return other;
}

enum neighbour_state neighbour_watch_on(const struct neighbour_watch *seen, int link, uint64_t within_ms)
{
    uint64_t ago_ms = daemon_now_ms() - seen->looked_ms;
    if ((unsigned)link >= seen->n || ago_ms > OLD_MS || ago_ms > within_ms) {
        return HOST_UNKNOWN;
    }
    bool alone = seen->lonely[link] >= ALONE_LOOKS && within_ms >= (uint64_t)ALONE_LOOKS * LOOK_MS; /* all of them in that time */
    return seen->lonely[link] == 0 ? HOST_THERE : alone ? HOST_GONE : HOST_UNKNOWN;
}

struct neighbour_watch *neighbour_watch_open(struct daemon *d)
{
    return parts_memory(d, sizeof(struct neighbour_watch));
}
