/* Happy path: the core has a VIP's address added (addresses.c), and with it comes what the VIP wants (want_all()). One pass over all VIPs (brought_follow())
 * puts each address on its interface, marks the routes and rules that they want, adds what is new, and takes the rest away, and virtual MAC addresses
 * without a VIP, however a VIP went. A VIP that is here and may be held no more keeps what it has, until its address goes.
 *
 * The route of a subnet stands behind every other one, so the host's own takes precedence whenever it
 * comes; a VIP's own routes and rules stand in front of the host's. With `source` what the host sends by its routes comes from the VIP; a VIP with
 * `source` and no route of its own takes the gateway of the host's default route. Where the host has rules for an own address beside the VIP, as
 * hosts with two uplinks have them, a VIP without rules gets the same.
 *
 * A routed VIP has its route for BIRD, and a rule that drops what arrives for it when it is not here: a node that forwards would send it back to the
 * router that has yet to learn of a move. So the rule stays for LET_GO_MS after the VIP.
 *
 * What somebody removes is put back at once, and later each time; a few are set again with each round of renewals. Only routes and rules with their mark are
 * removed.
 *
 * Failure modes: the kernel refuses one, as its gateway is in no subnet of the interface, or an interface is not there: logged once, and
 * reported to the cluster until it succeeds; more than PATHS_MAX: the same. A killed daemon leaves them: the next run takes over or removes them, and `vipd --clean` does. */

#include "base/buffer.h"
#include "daemon/vip/kernel.h"
#include "daemon/own_report.h"
#include "io/net/gateway.h"
#include "table/bgp.h"
#include "table/vip_texts.h"

#define PATHS_MAX 4096 /* routes and rules of VIPs on one node */
#define REPAIR_BUDGET_MS 4 /* One pass corrects addresses and verifies routes for this long, and the next follows SOON_MS later. */
#define VERIFIED_PER_ROUND 32 /* routes and rules that brought_repair_some() adds again */
#define SOON_MS 20
#define LET_GO_MS 2000
#define PAUSE_FIRST_MS 10 /* before what was removed is put back once more */
#define PAUSE_MOST_MS 10000
#define REMOVALS_TOLD 8    /* in a row: that is no chance */
#define FORGOTTEN 10       /* pauses without a removal */

enum origin
{
    OF_SUBNET,   /* for all VIPs there; `vip` has no family */
    OF_SETTINGS, /* the VIP names it, or it follows from the host's rules */
    OF_DEFAULT,  /* the host's default route, which is looked for once */
    OF_ROUTED,   /* the rule that drops */
    OF_ALL,      /* the route of a VIP that every node announces, with or without its address */
};

struct path /* compared as bytes: it is made by path_of() */
{
    struct addr vip;
    uint8_t origin;
    bool is_rule;
    struct vip_rule rule;
    struct gateway gateway;
};

struct brought
{
    struct timer timer; /* for what has to wait */
    bool repairs;       /* This pass corrects addresses, and adds the unverified items again. */
    bool verify_all;    /* The next such pass marks all items as unverified. */
    time_ns repair_ns;  /* how long this pass has waited for the kernel to do that */
    int next_verified;  /* the item with which brought_repair_some() goes on */
    struct addr current_vip; /* the VIP whose routes and rules are being listed; family 0 between VIPs */
    bool full;          /* which was logged */
    int n, last;        /* `last` was found last: VIPs want them in the same order each time */
    char lack[320];
    struct item
    {
        struct path path;
        bool wanted, there;
        bool unverified;   /* It was added, but the kernel may have removed it since. */
        int error;         /* the last one that was logged */
        struct addr error_vip; /* the VIP for which that error was reported */
        uint64_t until_ms; /* it is wanted no more, and goes then; 0 = not so */
        uint64_t back_ms;  /* when it was put back last ... */
        uint16_t removals; /* ... after so many in a row */
    } items[PATHS_MAX];
};

/* ---------------------------------------------------------------- the list */

/* A request to the kernel about one route or rule, and the kernel's explanation if it refuses. */
struct path_change
{
    struct path path;
    bool adds;
    struct kernel_reason reason;
};

/* Runs in the requester's thread. */
static int apply_path_change(void *arg)
{
    struct path_change *change = arg;

    if (change->path.is_rule) {
        return gateway_set_rule(&change->path.rule, change->path.vip.family, change->adds, &change->reason);
    }
    return gateway_set(&change->path.gateway, change->adds, &change->reason);
}

/* Returns what gateway_set() returns. After REQUESTER_LATE or REQUESTER_BUSY, kernel_requester_free() starts another pass. */
static int add_path(struct daemon *d, const struct path *path, struct kernel_reason *ret_reason)
{
    struct path_change change = {.path = *path, .adds = true};
    int err = requester_ask(d->requester, apply_path_change, &change, sizeof change);

    *ret_reason = change.reason;
    return err;
}

static int remove_path(struct daemon *d, const struct path *path)
{
    struct path_change change = {.path = *path, .adds = false};

    return requester_ask(d->requester, apply_path_change, &change, sizeof change);
}

/* NULL: there is no room. */
static struct item *item_for(struct brought *brought, const struct path *path)
{
    for (int i = 0; i < brought->n; i++) {
        brought->last = (brought->last + 1) % brought->n;
        if (memcmp(&brought->items[brought->last].path, path, sizeof *path) == 0) {
            return &brought->items[brought->last];
        }
    }
    struct item *item = brought->n < PATHS_MAX ? memset(&brought->items[brought->n++], 0, sizeof *item) : NULL;
    return item ? memcpy(item, path, sizeof *path) : NULL;
}

static void run_repair(struct daemon *d);

/* Returns whether this pass repairs, and has time left for that. If it has none, another pass is scheduled. */
static bool may_repair(struct daemon *d)
{
    struct brought *brought = d->brought;

    if (!brought->repairs) {
        return false;
    }
    if (brought->repair_ns < REPAIR_BUDGET_MS * MS) {
        return true;
    }
    brought->repairs = false;
    timer_within(d, &brought->timer, run_repair, SOON_MS);
    return false;
}

/* Logs why a route or rule could not be added, and reports that to the cluster. `text` has all routes or rules of the VIP. */
static void report_failure(struct daemon *d, const struct path *path, const char *text, const char *error)
{
    const struct prefix *destination = &path->gateway.route.to;
    const char *owner = path->vip.family ? ADDR_TEXT(&path->vip) : PREFIX_TEXT(destination);
    char message[KERNEL_ERROR_TEXT_SIZE];

    log_write(LOG_ADDR_FAILED, "what=%s of=%s set=\"%s\" error=\"%s\"", path->is_rule ? "rule" : "route", owner, text, error);
    if (d->brought->current_vip.family == 0) {
        return;
    }
    if (path->is_rule) {
        TEXT_PRINT(message, "a rule: %.140s", error);
    } else if (destination->len == 0) {
        TEXT_PRINT(message, "the default route: %.128s", error);
    } else {
        TEXT_PRINT(message, "the route to %s: %.90s", PREFIX_TEXT(destination), error);
    }
    kernel_errors_record(d, &d->brought->current_vip, false, message);
}

/* It is wanted, and added unless it is there. */
static void want(struct daemon *d, const struct path *path, const char *text)
{
    struct brought *brought = d->brought;
    struct item *item = item_for(brought, path);
    uint64_t now = daemon_now_ms();
    char name[PREFIX_TEXT_MAX];

    if (!item) {
        if (!brought->full) {
            report_failure(d, path, text, PHRASE("vipd keeps at most %d routes and rules of VIPs on one node", PATHS_MAX));
        }
        brought->full = true;
        return;
    }
    bool needs_adding = !item->wanted && (!item->there || (item->unverified && may_repair(d)));
    item->wanted = true;
    if (!needs_adding) {
        return;
    }
    const char *kind = path->is_rule ? "rule" : "route", *of = path->vip.family ? addr_format(&path->vip, name) : prefix_format(&path->gateway.route.to, name);
    struct backoff rule = {.first_ms = PAUSE_FIRST_MS, .most_ms = PAUSE_MOST_MS};
    uint32_t pause_ms = backoff_ms(rule, item->removals);
    if (now < item->back_ms + pause_ms) {
        timer_within(d, &brought->timer, run_repair, item->back_ms + pause_ms - now);
        return;
    }
    struct kernel_reason reason;
    time_ns started = daemon_now();
    int err = add_path(d, path, &reason);
    if (item->there) {
        brought->repair_ns += daemon_now() - started;
    }
    if (requester_is_unanswered(err)) {
        return;
    }
    if (err < 0 && err != item->error) {
        report_failure(d, path, text, kernel_reason_text(&reason, err));
        item->error_vip = brought->current_vip;
        /* The cause may pass at once: an IPv6 source address is tentative for a moment, or the gateway's subnet comes with the next VIP. */
        timer_within(d, &brought->timer, run_repair, SOON_MS);
    }
    if (err == 0 && item->there) { /* it was gone */
        rule.window_ms = FORGOTTEN * pause_ms;
        item->removals = backoff_count(rule, item->removals, now - item->back_ms);
        item->back_ms = now;
        if (item->removals == REMOVALS_TOLD) {
            log_write(LOG_NETLINK, "what=\"something removes a route or rule of a VIP again and again; it is put back less and less often\" %s-of=%s", kind, of);
        }
    }
    item->error = err;
    item->there = err >= 0;
    item->unverified = false;
}

/* ---------------------------------------------------------------- what a VIP wants */

/* A route by that interface, which has the number 0 if it is not there, and is refused then; or, with NULL, a rule. Returns ret. */
static struct path *path_of(const struct daemon *d, const struct addr *vip, enum origin origin, const char *dev, struct path *ret)
{
    memset(ret, 0, sizeof *ret);
    ret->vip = *vip;
    ret->origin = (uint8_t)origin;
    ret->is_rule = !dev;
    ret->gateway.family = vip->family;
    ret->gateway.ifindex[0] = dev ? (int32_t)netlink_index(d->netlink, dev) : 0;
    return ret;
}

static struct path *subnet_path(const struct daemon *d, const char *dev, const struct prefix *subnet, struct path *ret)
{
    struct vip_route *route = &path_of(d, &(struct addr){0}, OF_SUBNET, dev, ret)->gateway.route;

    ret->gateway.family = subnet->addr.family;
    ret->gateway.mark = ROUTE_MARK;
    route->priority = ROUTE_METRIC;
    route->scope = VIP_SCOPE_UNSAID;
    route->n_hops = 1;
    route->hops[0].weight = 1;
    route->to = prefix_network(*subnet);
    return ret;
}

/* The route that BIRD announces. */
static void want_announced(struct daemon *d, const struct vip *vip, const struct link *link)
{
    struct path path;

    path_of(d, &vip->address.addr, vip_is_everywhere(vip) ? OF_ALL : OF_SETTINGS, link->name, &path)->gateway.mark = GATEWAY_MARK_BGP;
    path.gateway.route = bgp_route(d->table, vip);
    path.gateway.route.table = d->config->bgp.table;
    want(d, &path, "");
}

/* Without a VRF of that name it is 0, which is refused. */
static int find_table(void *arg)
{
    struct vip_route *route = arg;
    return vrf_table(route->vrf, &route->table);
}

static void want_routes(struct daemon *d, const struct vip *vip, const struct link *link, const char *text)
{
    struct path path;
    struct vip_route *route = &path.gateway.route;

    for (const char *at = text; vip_route_next(&at, &path_of(d, &vip->address.addr, OF_SETTINGS, "", &path)->gateway.route, NULL);) {
        if (vip->settings.source && route->kind == VIP_ROUTE_UNICAST && route->source.family == 0) {
            route->source = path.vip;
        }
        if (route->vrf[0] && requester_ask(d->requester, find_table, route, sizeof *route)) {
            route->table = 0;
        }
        for (int i = 0; i < route->n_hops; i++) {
            path.gateway.ifindex[i] = (int32_t)netlink_index(d->netlink, route->hops[i].dev[0] ? route->hops[i].dev : link->name);
        }
        want(d, &path, text);
    }
}

_Static_assert(GATEWAYS_MAX <= VIP_HOPS_MAX, "a route has room for them");

/* The route that `source` alone stands for. */
static void want_default(struct daemon *d, const struct addr *vip, const struct link *link)
{
    struct path path;
    struct vip_route *route = &path_of(d, vip, OF_DEFAULT, link->name, &path)->gateway.route;
    struct gateways found = {.family = vip->family, .ifindex = path.gateway.ifindex[0]};

    FOR_FIRST(item, d->brought->items, d->brought->n) {
        if (item->path.origin == OF_DEFAULT && addr_equal(&item->path.vip, vip) && item->path.gateway.ifindex[0] == found.ifindex) {
            want(d, &item->path, "");
            return;
        }
    }
    route->scope = VIP_SCOPE_UNSAID;
    route->source = *vip;
    if (requester_ask(d->requester, route_gateways, &found, sizeof found) == 0 && found.n > 0) {
        FOR_FIRST(hop, found.hops, found.n) {
            route->hops[route->n_hops].via = hop->via;
            route->hops[route->n_hops].weight = 1;
            path.gateway.ifindex[route->n_hops++] = found.ifindex;
        }
        want(d, &path, "");
    }
}

/* Where the rule sends answers of an own address beside the VIP by their interface, and the main table does not, their subnet; else NULL. */
static const struct prefix *concerns(const struct daemon *d, const struct host_rule *rule, const struct prefix *vip, const struct link *link)
{
    const struct addr *own = &rule->rule.from.addr;
    int32_t ifindex = (int32_t)netlink_index(d->netlink, link->name);
    bool leads = own->family == vip->addr.family && rule->ifindex == ifindex && d->host_has->routes.rules.main[own->family == 6] != ifindex;

    FOR_FIRST(prefix, link->prefixes, leads ? link->n_prefixes : 0) {
        if (addr_equal(&prefix->addr, own)) {
            return prefix_contains(vip, own) ? vip : prefix_contains(prefix, &vip->addr) ? prefix : NULL;
        }
    }
    return NULL;
}

static void want_rules(struct daemon *d, const struct vip *vip, const struct link *link)
{
    const struct host_rules *host = &d->host_has->routes.rules;
    const char *text = table_vip_text(d->table, vip, VIP_SET_RULE);
    struct path path;

    for (const char *at = text; *at && vip_rule_next(&at, &path_of(d, &vip->address.addr, OF_SETTINGS, NULL, &path)->rule, NULL);) {
        want(d, &path, text);
    }
    /* Answers of the VIP are to leave as those of the host's own address beside it. Neighbours are answered directly, whatever that table has. */
    FOR_FIRST(rule, host->of, text[0] ? 0 : host->n) {
        const struct prefix *subnet = concerns(d, rule, &vip->address, link);
        if (subnet) {
            memcpy(&path_of(d, &vip->address.addr, OF_SETTINGS, NULL, &path)->rule, &rule->rule, sizeof path.rule);
            path.rule.from.addr = path.vip;
            want(d, &path, "");
            path.rule.to = *subnet;
            path.rule.table = ROUTE_TABLE_MAIN;
            path.rule.priority--;
            want(d, &path, "");
        }
    }
}

/* Of a VIP whose address the kernel has. */
static void want_paths(struct daemon *d, int slot, bool is_held)
{
    const struct vip *vip = &d->table->vips[slot];
    const struct link *link = links_find(d->report.links, d->report.n_links, vip);
    const char *routes = table_vip_text(d->table, vip, VIP_SET_ROUTE);
    struct path path;

    bool has_routable_subnet = vip->address.len > 0 && prefix_is_subnet(&vip->address) && !addr_is_link_local(&vip->address.addr);
    if (link && has_routable_subnet && !link_carries(link, &vip->address.addr)) {
        want(d, subnet_path(d, link->name, &vip->address, &path), "");
    }
    if (!link || !is_held) {
        return;
    }
    if (routes[0]) {
        want_routes(d, vip, link, routes);
    } else if (vip->settings.source) {
        want_default(d, &vip->address.addr, link);
    }
    if (vip->settings.bgp && !vip_is_everywhere(vip)) {
        want_announced(d, vip, link);
        path_of(d, &vip->address.addr, OF_ROUTED, NULL, &path)->rule.act = VIP_RULE_BLACKHOLE;
        path.rule.suppress = -1;
        path.rule.to = (struct prefix){.addr = path.vip, .len = addr_bits(&path.vip)};
        TEXT_COPY(path.rule.iif, link->name);
        want(d, &path, "");
    }
    want_rules(d, vip, link);
}

static void want_all(struct daemon *d, int slot, bool is_held)
{
    d->brought->current_vip = *vip_addr(d, slot);
    want_paths(d, slot, is_held);
    d->brought->current_vip = (struct addr){0};
}

void brought_need(struct daemon *d, int slot)
{
    FOR_FIRST(item, d->brought->items, d->brought->n) { /* what stayed of it may have gone with its address */
        if (addr_equal(&item->path.vip, vip_addr(d, slot))) {
            item->wanted = item->there = false;
        }
    }
    want_all(d, slot, true);
}

/* ---------------------------------------------------------------- a pass */

/* Whether one that is not wanted has to stay for now. */
static bool stays(struct daemon *d, struct item *item)
{
    const struct path *path = &item->path;
    int slot = table_vip_by_addr(d->table, &path->vip);
    uint64_t now = daemon_now_ms();

    if (path->origin != OF_ALL && slot != SLOT_NONE && netlink_has(d->netlink, &path->vip) && !may_hold(d, slot)) {
        return true;
    }
    item->until_ms = item->until_ms ? item->until_ms : now + (path->origin == OF_ROUTED ? LET_GO_MS : 0);
    if (now < item->until_ms) {
        timer_within(d, &d->brought->timer, run_repair, item->until_ms - now);
    }
    return now < item->until_ms;
}

/* When an IPv6 address is deleted, the kernel keeps its routes but clears their source. They must be added anew. */
static void remove_routes_with_source(struct daemon *d, const struct addr *vip)
{
    FOR_FIRST(item, d->brought->items, d->brought->n) {
        struct path cleared = item->path;

        if (!cleared.is_rule && addr_equal(&cleared.gateway.route.source, vip)) {
            cleared.gateway.route.source = (struct addr){0};
            (void)remove_path(d, &cleared); /* After a failure the route stays, without its source. */
            item->there = false;
        }
    }
}

/* Corrects the address of a held VIP, and then its routes and rules. Returns whether anything was changed. */
static bool place_address(struct daemon *d, int slot)
{
    time_ns started = daemon_now();
    enum netlink_form correction = addresses_place(d, slot);

    if (correction == NETLINK_FORM_CORRECT) {
        return false;
    }
    d->brought->repair_ns += daemon_now() - started;
    if (correction == NETLINK_FORM_NEEDS_REPLACING && vip_addr(d, slot)->family == 6) {
        remove_routes_with_source(d, vip_addr(d, slot));
    }
    brought_need(d, slot);
    return true;
}

static bool has_failed_path(const struct brought *brought, const struct addr *vip)
{
    FOR_FIRST(item, brought->items, brought->n) {
        if (item->wanted && item->error < 0 && addr_equal(&item->error_vip, vip)) {
            return true;
        }
    }
    return brought->full;
}

/* Withdraws the errors whose route or rule was added or is no longer wanted, and all errors of deleted VIPs. */
static void clear_resolved_errors(struct daemon *d)
{
    for (int i = d->report.kernel_errors.n - 1; i >= 0; i--) {
        const struct kernel_error error = d->report.kernel_errors.items[i];
        bool is_deleted = table_vip_by_addr(d->table, &error.vip) == SLOT_NONE;

        if (is_deleted || (!error.is_about_address && !has_failed_path(d->brought, &error.vip))) {
            kernel_errors_clear(d, &error.vip, error.is_about_address);
        }
    }
}

void brought_follow(struct daemon *d)
{
    struct brought *brought = d->brought;
    time_ns now = daemon_now();
    int self = own_slot(d);
    struct path path;

    if (d->stopping || d->earlier) { /* of the addresses that an earlier run left it is not known yet what they want */
        return;
    }
    FOR_FIRST(item, brought->items, brought->n) {
        item->wanted = false;
    }
    FOR_FIRST(lost, d->lost, d->n_lost) {
        want(d, subnet_path(d, lost->dev, &lost->subnet, &path), "");
    }
    FOR_USED_VIPS(slot, vip, d->table) {
        bool is_here = host_has_vip(d, vip), is_held = is_here && core_may_hold(d->core, slot, now);
        bool was_placed = is_held && may_repair(d) && place_address(d, slot);
        if (is_here && !was_placed) {
            want_all(d, slot, is_held);
        }
        /* Every node announces it with or without its address; one that is disabled, while the ends of its connections are told. */
        const struct link *link = vip_is_everywhere(vip) && core_is_leased(d->core, now) ? links_find(d->report.links, d->report.n_links, vip) : NULL;
        if (link && (is_here || (self != SLOT_NONE && has_bit(bgp_announcers(d->table, vip), self)))) {
            want_announced(d, vip, link);
        }
    }
    for (int i = brought->n - 1; i >= 0; i--) { /* behind the additions: clients always have a route */
        struct item *item = &brought->items[i];
        if (item->wanted) {
            item->until_ms = 0;
        } else if (!stays(d, item) && remove_path(d, &item->path) == 0) {
            memmove(item, item + 1, (size_t)(--brought->n - i) * sizeof *item);
            brought->full = false;
        }
    }
    clear_resolved_errors(d);
    (void)!netlink_vmac_tidy(d->netlink); /* logged there */
}

/* Makes a pass that also corrects addresses, and adds the unverified routes and rules again. */
static void run_repair(struct daemon *d)
{
    struct brought *brought = d->brought;

    if (brought->verify_all) {
        FOR_FIRST(item, brought->items, brought->n) {
            item->unverified = true;
        }
    }
    brought->verify_all = false;
    brought->repair_ns = 0;
    brought->repairs = true;
    brought_follow(d);
    brought->repairs = false;
}

void brought_soon(struct daemon *d)
{
    d->brought->verify_all = true;
    timer_within(d, &d->brought->timer, run_repair, SOON_MS);
}

void brought_repair_next(struct daemon *d)
{
    timer_within(d, &d->brought->timer, run_repair, 0);
}

void brought_repair(struct daemon *d)
{
    d->brought->verify_all = true;
    run_repair(d);
}

void brought_repair_some(struct daemon *d)
{
    struct brought *brought = d->brought;

    for (int i = 0; i < MIN(brought->n, VERIFIED_PER_ROUND); i++) {
        brought->next_verified = (brought->next_verified + 1) % brought->n;
        brought->items[brought->next_verified].unverified = true;
    }
    run_repair(d);
}

const char *brought_lack(const struct daemon *d)
{
    const struct host_rules *host = &d->host_has->routes.rules;

    FOR_FIRST(left, host->left, host->n_left) {
        const struct addr *own = &left->rule.from.addr;
        bool is_followed = false; /* by another rule for that address */
        FOR_FIRST(rule, host->of, host->n) {
            is_followed |= addr_equal(&rule->rule.from.addr, own);
        }
        FOR_USED_VIPS(slot, vip, d->table) {
            const struct link *link = !is_followed && host_has_vip(d, vip) ? core_link_for(d->core, slot) : NULL;
            if (link && !table_vip_text(d->table, vip, VIP_SET_RULE)[0] && concerns(d, left, &vip->address, link)) {
                TEXT_PRINT(d->brought->lack, "rule %u of this host, for %s, is not followed by VIP %s: its answers to clients beyond the subnet may leave by another way",
                           left->rule.priority, ADDR_TEXT(own), vip->name);
                return d->brought->lack;
            }
        }
    }
    return NULL;
}

/* ---------------------------------------------------------------- begin and end */

static bool take_over(void *ud, const struct route *route)
{
    const struct daemon *d = ud;
    struct path path;

    return item_for(d->brought, subnet_path(d, mirror_name(netlink_mirror(d->netlink), route->ifindex), &route->subnet, &path));
}

int brought_open(struct daemon *d)
{
    d->brought = parts_memory(d, sizeof *d->brought);
    (void)log_error(LOG_NETLINK, "routes", gateway_flush(GATEWAY_MARK)); /* an earlier run's, which knew its VIPs: this one has yet to learn them */
    int err = route_each(4, ROUTE_TABLE_MAIN, ROUTE_MARK, take_over, d);
    return err ? err : route_each(6, ROUTE_TABLE_MAIN, ROUTE_MARK, take_over, d);
}

void brought_close(struct daemon *d, bool leave)
{
    for (int i = 0; d->brought && !leave && i < d->brought->n; i++) {
        (void)!remove_path(d, &d->brought->items[i].path);
    }
}
