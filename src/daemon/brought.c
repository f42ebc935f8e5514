/* Happy path: a VIP is added, and with it what it wants (each()); one pass compares the list with the VIPs that the kernel has, and takes the rest
 * away (brought_tidy()), however a VIP went. The route of a subnet stands behind every other one, so the host's own takes precedence whenever it
 * comes; a VIP's own routes and rules stand in front of the host's. With `source` what the host sends by its routes comes from the VIP; a VIP with
 * `source` and no route of its own takes the gateway of the host's default route. Where the host has rules for an own address beside the VIP, as
 * hosts with two uplinks have them, a VIP without rules gets the same.
 *
 * A routed VIP has its route for BIRD, and a rule that drops what arrives for it when it is not here: a node that forwards would send it back to the
 * router that has yet to learn of a move. So the rule stays for LET_GO after the VIP.
 *
 * What somebody removes is put back at once, and set again with each renewal of the address. Only routes and rules with their mark are removed.
 *
 * Failure modes: the kernel refuses one, as its gateway is in no subnet of the interface, or an interface is not there: logged, once until
 * something changes; more than PATHS_MAX: the same. A killed daemon leaves them: the next run takes over or removes them, and `vipd --clean` does. */

#include "daemon/brought.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "io/net/gateway.h"
#include "io/net/requester.h"
#include "io/net/route.h"
#include "io/net/vrf.h"
#include "table/bgp.h"
#include "table/lookup.h"
#include "table/vip_texts.h"

/* ---------------------------------------------------------------- when what somebody removes is put back: at once, and later each time */

struct backoff
{
    uint64_t at_ms;    /* not before */
    uint32_t pause_ms; /* the last one */
};

#define FIRST_MS 10
#define MOST_MS 10000
#define TOLD_MS 1000     /* a pause from which on it is no chance */
#define FORGOTTEN 10     /* pauses without a removal */

/* Whether it may be set now; else *ret_wait_ms is at most the time until then. */
static bool backoff_is_due(const struct backoff *backoff, uint64_t *ret_wait_ms)
{
    uint64_t now = daemon_now_ms(), left = backoff->at_ms > now ? backoff->at_ms - now : 0;
    if (left > 0 && left < *ret_wait_ms) {
        *ret_wait_ms = left;
    }
    return left == 0;
}

/* It was gone, and has been put back. `what` is for the log, which tells once of each that is removed all the time. */
static void backoff_note(struct backoff *backoff, const char *what)
{
    uint64_t now = daemon_now_ms();
    uint32_t before = now > backoff->at_ms + (uint64_t)FORGOTTEN * backoff->pause_ms ? 0 : backoff->pause_ms;
    backoff->pause_ms = before == 0 ? FIRST_MS : 2 * before < MOST_MS ? 2 * before : MOST_MS;
    backoff->at_ms = now + backoff->pause_ms;
    if (before < TOLD_MS && backoff->pause_ms >= TOLD_MS) {
        log_write(LOG_NETLINK, "what=\"something removes a route or rule of a VIP again and again; it is put back less and less often\" %s", what);
    }
}

/* ---------------------------------------------------------------- the list */

#define PATHS_MAX 768 /* routes and rules of VIPs on one node */
#define LET_GO (2000 * MS)

struct path /* compared as bytes */
{
    struct addr vip; /* family 0: it is the route of a subnet, for all VIPs there */
    uint8_t is_rule;
    uint8_t found; /* it follows from what the host has: the VIP names none */
    struct vip_rule rule;
    struct gateway gateway;
};

struct brought
{
    int n;
    bool full; /* which was logged */
    bool lets_go; /* of rules that stay a little longer */
    bool everywhere; /* there was a VIP that every node announces */
    struct host_rules host;
    struct
    {
        struct path path;
        int error; /* the last one that was logged */
        bool sure; /* a subnet's route: its interface has not changed since it was set */
        time_ns until; /* it is wanted no more, and goes then; 0 = not so */
        struct backoff backoff;
    } of[PATHS_MAX];
};

static int add_it(void *arg)
{
    const struct path *path = arg;
    return path->is_rule ? gateway_rule_add(&path->rule, path->vip.family) : gateway_add(&path->gateway);
}

static int delete_it(void *arg)
{
    const struct path *path = arg;
    return path->is_rule ? gateway_rule_delete(&path->rule, path->vip.family) : gateway_delete(&path->gateway);
}

/* REQUESTER_LATE, REQUESTER_BUSY: tried again by kernel_requester_free(). */
static int add(struct daemon *d, struct path path)
{
    return requester_ask(d->requester, add_it, &path, sizeof path);
}

static int delete(struct daemon *d, struct path path)
{
    return requester_ask(d->requester, delete_it, &path, sizeof path);
}

static int find(const struct brought *brought, const struct path *path)
{
    int at = 0;
    while (at < brought->n && memcmp(&brought->of[at].path, path, sizeof *path) != 0) {
        at++;
    }
    return at;
}

/* ---------------------------------------------------------------- what a VIP says */

typedef void path_cb(struct daemon *d, const struct vip *vip, const struct path *path, void *ud);

struct vrf
{
    char name[DEV_SIZE];
    uint32_t table;
};

static int ask_table(void *arg)
{
    struct vrf *vrf = arg;
    return vrf_table(vrf->name, &vrf->table);
}

/* An interface that is not there has the number 0, which is refused, and so is the table of a VRF. */
static void resolve(const struct daemon *d, const char *dev, struct gateway *gateway)
{
    if (gateway->route.vrf[0] != '\0') {
        struct vrf vrf = {.table = 0};
        snprintf(vrf.name, sizeof vrf.name, "%s", gateway->route.vrf);
        gateway->route.table = requester_ask(d->requester, ask_table, &vrf, sizeof vrf) == 0 ? vrf.table : 0;
    }
    for (int i = 0; i < gateway->route.n_hops; i++) {
        const char *own = gateway->route.hops[i].dev;
        gateway->ifindex[i] = (int32_t)netlink_index(d->netlink, own[0] != '\0' ? own : dev);
    }
}

_Static_assert(GATEWAYS_MAX <= VIP_HOPS_MAX, "a route has room for them");

/* The route that `source` alone stands for; the host's gateways are looked for once. */
static bool find_default(const struct daemon *d, struct path *path)
{
    const struct brought *brought = d->brought;
    struct vip_route *route = &path->gateway.route;
    for (int i = 0; i < brought->n; i++) {
        const struct path *other = &brought->of[i].path;
        if (other->found && addr_equal(&other->vip, &path->vip) && other->gateway.ifindex[0] == path->gateway.ifindex[0]) {
            memcpy(path, other, sizeof *path);
            return true;
        }
    }
    path->found = 1;
    route->scope = VIP_SCOPE_UNSAID;
    route->source = path->vip;
    struct gateways asked = {.family = path->vip.family, .ifindex = path->gateway.ifindex[0]};
    int n = requester_ask(d->requester, route_gateways, &asked, sizeof asked) == 0 ? asked.n : 0;
    for (int i = 0; i < n; i++) {
        route->hops[i].via = asked.hops[i].via;
        route->hops[i].weight = 1;
        path->gateway.ifindex[route->n_hops++] = asked.ifindex;
    }
    return n > 0;
}

/* The subnet of the VIP and of that own address of the interface; NULL: they are in none together. */
static const struct prefix *common(const struct link *link, const struct prefix *vip, const struct addr *own)
{
    for (int i = 0; i < link->n_prefixes; i++) {
        if (addr_equal(&link->prefixes[i].addr, own)) {
            return prefix_contains(vip, own) ? vip : prefix_contains(&link->prefixes[i], &vip->addr) ? &link->prefixes[i] : NULL;
        }
    }
    return NULL;
}

/* Where the rule sends answers of an own address beside the VIP by their interface, and the main table does not, their subnet; else NULL. */
static const struct prefix *concerns(const struct daemon *d, const struct host_rule *rule, const struct vip *vip, const struct link *link)
{
    const struct addr *own = &rule->rule.from.addr;
    int32_t ifindex = (int32_t)netlink_index(d->netlink, link->name);
    bool leads = own->family == vip->address.addr.family && rule->ifindex == ifindex && d->brought->host.main[own->family == 6] != ifindex;
    return leads ? common(link, &vip->address, own) : NULL;
}

/* Answers of the VIP are to leave as those of the host's own address beside it. Neighbours are answered directly, whatever that table has. */
static void each_of_host(struct daemon *d, const struct vip *vip, const struct link *link, path_cb *cb, void *ud)
{
    const struct host_rules *host = &d->brought->host;
    struct path path;

    for (int i = 0; i < host->n; i++) {
        const struct vip_rule *own = &host->of[i].rule;
        const struct prefix *subnet = concerns(d, &host->of[i], vip, link);
        if (!subnet) {
            continue;
        }
        memset(&path, 0, sizeof path);
        path.vip = vip->address.addr;
        path.is_rule = path.found = 1;
        path.rule = *own;
        path.rule.from.addr = path.vip;
        cb(d, vip, &path, ud);
        path.rule.to = *subnet;
        path.rule.table = ROUTE_TABLE_MAIN;
        path.rule.priority--;
        cb(d, vip, &path, ud);
    }
}

static const char *text_of(const struct daemon *d, const struct vip *vip, uint32_t bit)
{
    return table_vip_text(d->table, vip, bit);
}

/* Calls cb for the route that BIRD announces. */
static void announced(struct daemon *d, const struct vip *vip, const struct link *link, path_cb *cb, void *ud)
{
    struct path path;
    memset(&path, 0, sizeof path);
    path.vip = vip->address.addr;
    path.gateway.family = path.vip.family;
    path.gateway.mark = GATEWAY_MARK_BGP;
    path.gateway.ifindex[0] = (int32_t)netlink_index(d->netlink, link->name);
    path.gateway.route = bgp_route(d->table, vip);
    path.gateway.route.table = d->config->bgp.table;
    cb(d, vip, &path, ud);
}

/* Whether this node announces it with or without its address; one that is disabled, while the ends of its connections are told. */
static bool is_announced(const struct daemon *d, const struct vip *vip)
{
    int self = own_slot(d);
    bool announces = self != SLOT_NONE && bgp_announcers(d->table, vip) >> self & 1;
    return vip->used && vip_is_everywhere(vip) && core_is_leased(d->core, daemon_now()) &&
           (announces || netlink_has(d->netlink, &vip->address.addr));
}

/* Calls cb for each route and rule that the VIP is to have, with its address on that interface. */
static void each(struct daemon *d, const struct vip *vip, const struct link *link, path_cb *cb, void *ud)
{
    const char *route = text_of(d, vip, VIP_SET_ROUTE), *rule = text_of(d, vip, VIP_SET_RULE), *dev = link->name;
    bool has_route = route[0] != '\0', has_rule = rule[0] != '\0';
    struct path path;
    memset(&path, 0, sizeof path);
    path.vip = vip->address.addr;
    path.gateway.family = path.vip.family;
    while (vip_route_next(&route, &path.gateway.route, NULL)) {
        if (vip->settings.source && path.gateway.route.kind == VIP_ROUTE_UNICAST && path.gateway.route.source.family == 0) {
            path.gateway.route.source = path.vip;
        }
        resolve(d, dev, &path.gateway);
        cb(d, vip, &path, ud);
    }
    memset(&path.gateway, 0, sizeof path.gateway);
    if (!has_route && vip->settings.source) {
        path.gateway.family = path.vip.family;
        path.gateway.ifindex[0] = (int32_t)netlink_index(d->netlink, dev);
        if (find_default(d, &path)) {
            cb(d, vip, &path, ud);
        }
        memset(&path.gateway, 0, sizeof path.gateway);
        path.found = 0;
    }
    if (vip->settings.bgp && !vip_is_everywhere(vip)) {
        announced(d, vip, link, cb, ud);
    }
    path.is_rule = 1;
    if (vip->settings.bgp && !vip_is_everywhere(vip)) {
        path.rule = (struct vip_rule){.act = VIP_RULE_BLACKHOLE, .suppress = -1, .to = {.addr = path.vip, .len = addr_bits(&path.vip)}};
        snprintf(path.rule.iif, sizeof path.rule.iif, "%s", dev);
        cb(d, vip, &path, ud);
        memset(&path.rule, 0, sizeof path.rule);
    }
    while (vip_rule_next(&rule, &path.rule, NULL)) {
        cb(d, vip, &path, ud);
    }
    if (!has_rule) {
        each_of_host(d, vip, link, cb, ud);
    }
}

/* ---------------------------------------------------------------- setting them */

/* Of a VIP, or the subnet of several. */
static const char *name_of(const struct path *path, char ret[PREFIX_TEXT_MAX])
{
    return path->vip.family == 0 ? prefix_format(&path->gateway.route.to, ret) : addr_format(&path->vip, ret);
}

static void set(struct daemon *d, const struct vip *vip, const struct path *path, void *ud)
{
    struct brought *brought = d->brought;
    int at = find(brought, path), err;
    char text[PREFIX_TEXT_MAX];
    (void)ud;
    if (at == PATHS_MAX) {
        if (!brought->full) {
            log_write(LOG_ADDR_FAILED, "what=route of=%s error=\"more than %d routes and rules of VIPs on one node\"", name_of(path, text), PATHS_MAX);
        }
        brought->full = true;
        return;
    }
    if (at == brought->n) {
        memset(&brought->of[at], 0, sizeof brought->of[at]);
        memcpy(&brought->of[brought->n++].path, path, sizeof *path);
    }
    uint64_t wait_ms = UINT64_MAX;
    if (brought->of[at].sure || !backoff_is_due(&brought->of[at].backoff, &wait_ms)) {
        return;
    }
    err = add(d, *path);
    if (err == REQUESTER_LATE || err == REQUESTER_BUSY) {
        return;
    }
    err = err == ROUTE_THERE ? 0 : err;
    if (err != brought->of[at].error && err != 0) {
        log_write(LOG_ADDR_FAILED, "what=%s of=%s set=\"%s\" error=\"%s\"", path->is_rule ? "rule" : "route", name_of(path, text),
                  vip ? text_of(d, vip, path->is_rule ? VIP_SET_RULE : VIP_SET_ROUTE) : "", strerror(-err));
    }
    brought->of[at].error = err;
    brought->of[at].sure = err == 0 && path->vip.family == 0;
}

static void make_subnet(int ifindex, const struct prefix *vip, struct path *ret)
{
    struct vip_route *route = &ret->gateway.route;
    memset(ret, 0, sizeof *ret);
    ret->gateway.family = vip->addr.family;
    ret->gateway.mark = ROUTE_MARK;
    ret->gateway.ifindex[0] = ifindex;
    route->priority = ROUTE_METRIC;
    route->scope = VIP_SCOPE_UNSAID;
    route->n_hops = 1;
    route->hops[0].weight = 1;
    route->to = *vip;
    for (unsigned bit = vip->len; bit < addr_bits(&vip->addr); bit++) {
        route->to.addr.bytes[bit / 8] &= (uint8_t)~(0x80u >> bit % 8);
    }
}

void brought_need_subnet(struct daemon *d, const struct link *link, const struct prefix *vip)
{
    struct path path;
    if (vip->len > 0 && vip->len < addr_bits(&vip->addr) && !link_carries(link, &vip->addr)) {
        make_subnet((int)netlink_index(d->netlink, link->name), vip, &path);
        set(d, NULL, &path, NULL);
    }
}

void brought_need(struct daemon *d, int slot, const struct link *link)
{
    const struct vip *vip = &d->table->vips[slot];
    brought_need_subnet(d, link, &vip->address);
    if (text_of(d, vip, VIP_SET_ROUTE)[0] != '\0' || text_of(d, vip, VIP_SET_RULE)[0] != '\0' || vip->settings.source || vip->settings.bgp || d->brought->host.n > 0) {
        each(d, vip, link, set, NULL);
    }
}

/* ---------------------------------------------------------------- taking them away */

struct search
{
    const struct path *path;
    bool found;
};

static void compare(struct daemon *d, const struct vip *vip, const struct path *path, void *ud)
{
    struct search *search = ud;
    (void)d, (void)vip;
    search->found = search->found || memcmp(path, search->path, sizeof *path) == 0;
}

struct subnet_search
{
    struct daemon *d;
    const struct gateway *gateway;
    bool found;
};

static void look_at(void *ud, const struct addr *addr, const char *dev, bool marked)
{
    struct subnet_search *search = ud;
    search->found = search->found || (marked && prefix_contains(&search->gateway->route.to, addr) &&
                                      (int)netlink_index(search->d->netlink, dev) == search->gateway->ifindex[0]);
}

/* Whether a VIP is in the subnet, and the interface has no address of its own there. */
static bool is_subnet_wanted(struct daemon *d, const struct gateway *gateway, const struct link *links, int n)
{
    struct subnet_search search = {.d = d, .gateway = gateway};
    for (int i = 0; i < n; i++) {
        if ((int)netlink_index(d->netlink, links[i].name) == gateway->ifindex[0] && link_carries(&links[i], &gateway->route.to.addr)) {
            return false;
        }
    }
    netlink_each(d->netlink, look_at, &search);
    return search.found;
}

/* Whether its VIP is there, and says so now. */
static bool is_wanted(struct daemon *d, const struct path *path)
{
    int slot = table_vip_by_addr(d->table, &path->vip);
    const struct link *link = slot == SLOT_NONE ? NULL : core_link_for(d->core, slot);
    struct search search = {.path = path};
    if (link && netlink_has(d->netlink, &path->vip)) {
        each(d, &d->table->vips[slot], link, compare, &search);
    }
    if (link && is_announced(d, &d->table->vips[slot])) {
        announced(d, &d->table->vips[slot], link, compare, &search);
    }
    return search.found;
}

/* Of a routed VIP; a rule that a user gives names no VIP as destination. */
static bool is_drop(const struct path *path)
{
    return path->is_rule && path->rule.act == VIP_RULE_BLACKHOLE && path->rule.iif[0] != '\0' && addr_equal(&path->rule.to.addr, &path->vip);
}

/* Whether it has to stay a little longer. */
static bool stays(struct brought *brought, int i)
{
    time_ns now = daemon_now();
    if (!is_drop(&brought->of[i].path)) {
        return false;
    }
    brought->of[i].until = brought->of[i].until != 0 ? brought->of[i].until : now + LET_GO;
    brought->lets_go |= now < brought->of[i].until;
    return now < brought->of[i].until;
}

static void set_anew(struct daemon *d, const struct vip *vip, const struct path *path, void *ud)
{
    if (find(d->brought, path) == d->brought->n) {
        set(d, vip, path, ud);
    }
}

void brought_announce(struct daemon *d)
{
    bool any = false;
    for (int i = 0; d->brought && i < d->table->vips_end; i++) {
        const struct vip *vip = &d->table->vips[i];
        const struct link *link = vip->used && vip_is_everywhere(vip) ? core_link_for(d->core, i) : NULL;
        if (link && is_announced(d, vip)) {
            announced(d, vip, link, set_anew, NULL);
        }
        any = any || (vip->used && vip_is_everywhere(vip));
    }
    if (any || (d->brought && d->brought->everywhere)) {
        brought_tidy(d, NULL, 0);
        d->brought->everywhere = any;
    }
}

void brought_let_go(struct daemon *d)
{
    if (d->brought && d->brought->lets_go) {
        brought_tidy(d, NULL, 0);
    }
}

/* The renewal adds what is wanted, and what is not goes half a second later: clients always have a route. */
void brought_choose_anew(struct daemon *d)
{
    if (d->brought) {
        d->brought->lets_go = true;
        renewal_soon(d);
    }
}

void brought_tidy(struct daemon *d, const struct link *links, int n)
{
    struct brought *brought = d->brought;
    brought->lets_go = brought->lets_go && links;
    for (int i = brought->n - 1; i >= 0; i--) {
        const struct path *path = &brought->of[i].path;
        bool is_subnet = path->vip.family == 0, wanted = is_subnet ? is_subnet_wanted(d, &path->gateway, links, n) : links || is_wanted(d, path);
        brought->of[i].sure = brought->of[i].sure && !links;
        if (wanted) {
            brought->of[i].until = 0;
        } else if (!stays(brought, i) && delete(d, *path) == 0) {
            memmove(&brought->of[i], &brought->of[--brought->n], sizeof brought->of[i]);
            brought->full = false;
        }
    }
}

void brought_spare(struct daemon *d)
{
    struct link links[LINKS_MAX];
    for (int i = 0; i < d->brought->n; i++) {
        if (d->brought->of[i].path.vip.family == 0) {
            brought_tidy(d, links, netlink_links(d->netlink, links, LINKS_MAX));
            return;
        }
    }
}

uint64_t brought_again(struct daemon *d)
{
    struct brought *brought = d->brought;
    uint64_t wait_ms = UINT64_MAX;
    brought_tidy(d, NULL, 0);
    for (int i = 0; i < brought->n; i++) {
        const struct path *path = &brought->of[i].path;
        char text[PREFIX_TEXT_MAX], what[PREFIX_TEXT_MAX + 16];
        if (backoff_is_due(&brought->of[i].backoff, &wait_ms) && add(d, *path) == 0) { /* a refusal is logged with the next renewal */
            snprintf(what, sizeof what, "%s-of=%s", path->is_rule ? "rule" : "route", name_of(path, text));
            backoff_note(&brought->of[i].backoff, what);
        }
    }
    return wait_ms;
}

void brought_take_rules(struct daemon *d, const struct host_rules *rules)
{
    if (memcmp(rules, &d->brought->host, sizeof *rules) != 0) {
        memcpy(&d->brought->host, rules, sizeof *rules);
        brought_tidy(d, NULL, 0);
        renewal_soon(d);
    }
}

/* Whether VIPs follow another rule for that own address. */
static bool is_followed(const struct host_rules *host, const struct addr *own)
{
    for (int i = 0; i < host->n; i++) {
        if (addr_equal(&host->of[i].rule.from.addr, own)) {
            return true;
        }
    }
    return false;
}

const char *brought_lack(const struct daemon *d, char ret[BROUGHT_TEXT_SIZE])
{
    const struct host_rules *host = &d->brought->host;
    for (int i = 0; i < d->table->vips_end && host->n_left > 0; i++) {
        const struct vip *vip = &d->table->vips[i];
        const struct link *link = vip->used && !text_of(d, vip, VIP_SET_RULE)[0] && netlink_has(d->netlink, &vip->address.addr) ? core_link_for(d->core, i) : NULL;
        for (int k = 0; link && k < host->n_left; k++) {
            const struct vip_rule *rule = &host->left[k].rule;
            if (concerns(d, &host->left[k], vip, link) && !is_followed(host, &rule->from.addr)) {
                snprintf(ret, BROUGHT_TEXT_SIZE, "rule %u of this host, for %s, is not followed by VIP %s: its answers to clients beyond the subnet may leave by another way",
                         rule->priority, ADDR_TEXT(&rule->from.addr), vip->name);
                return ret;
            }
        }
    }
    return NULL;
}

static bool remember(void *ud, const struct route *route)
{
    struct brought *brought = ud;
    if (brought->n < PATHS_MAX) {
        make_subnet(route->ifindex, &route->subnet, &brought->of[brought->n++].path);
    }
    return true;
}

int brought_open(struct daemon *d)
{
    d->brought = parts_memory(d, sizeof *d->brought);
    int err = gateway_flush(GATEWAY_MARK); /* an earlier run's, which knew its VIPs: this one has yet to learn them */
    if (err) {
        log_write(LOG_NETLINK, "what=routes error=\"%s\"", strerror(-err));
    }
    err = route_each(4, ROUTE_TABLE_MAIN, ROUTE_MARK, remember, d->brought);
    return err ? err : route_each(6, ROUTE_TABLE_MAIN, ROUTE_MARK, remember, d->brought);
}

void brought_close(struct daemon *d, bool leave)
{
    for (int i = 0; d->brought && !leave && i < d->brought->n; i++) {
        (void)!delete(d, d->brought->of[i].path);
    }
    d->brought = NULL;
}
