#include "daemon/vip/routes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/buffer.h"
#include "base/fnv.h"
#include "daemon/bgp/bgp_file.h"
#include "daemon/timer.h"
#include "daemon/vip/objects.h"
#include "daemon/vip/sweep.h"
#include "io/net/gateway.h"
#include "table/bgp.h"
#include "table/vip/vip_texts.h"

/* Every VIP of the cluster may be a routed VIP of this node. Each then has a blackhole route, a route for
 * BGP, and a second one while its metric changes. */
#define OBJECTS_PER_ROUTED_VIP 3
#define OTHER_OBJECTS_MAX 4096 /* all other routes and rules of VIPs on one node */
#define VIP_OBJECTS_MAX (OTHER_OBJECTS_MAX + OBJECTS_PER_ROUTED_VIP * VIPS_MAX)
#define INDEX_BUCKETS 4096

/* A pass over all VIPs pauses once it has waited this long for the kernel to change the routes of routed
 * VIPs. When a node is fenced or returns, the metrics of thousands of routes change at once. */
#define ROUTED_BUDGET_MS 8
#define ROUTED_PAUSE_MS 1

/* The routes and rules of an earlier process wait this long for this process's table, and then for its lease.
 */
constexpr uint64_t ADOPTION_MS = 5000;

/* The route of a disabled anycast VIP is kept at most this long while connections are being reset. */
#define RESETS_WAIT_MAX_MS 1500
#define RESETS_POLL_MS 10

/* A repair that has waited this long for the kernel continues in the next pass. */
#define REPAIR_BUDGET_MS 4
#define REPAIR_DELAY_MS 20
#define VERIFIED_PER_ROUND 32    /* routes and rules that vip_routes_repair_next_batch() adds again */
#define BLACKHOLE_LINGER_MS 2000 /* The blackhole route outlives its VIP's address by this time. */
#define WARNING_SIZE 320

/* An entry that another program deletes again and again is restored with exponential backoff. */
#define RESTORE_BACKOFF_FIRST_MS 10
#define RESTORE_BACKOFF_MAX_MS 10000
#define RESTORE_BACKOFF_RESET_FACTOR                                                                         \
    10 /* The backoff starts over after this many delays without a deletion. */
#define DELETIONS_BEFORE_WARNING 8

/* A route or rule as the kernel gets it, with interface names resolved. It is compared with memcmp(). */
struct kernel_object
{
    struct addr vip; /* has no family for a route or rule that VIPs share */
    uint8_t kind;    /* enum vip_object_kind */
    struct vip_rule rule;
    struct gateway gateway;
};

struct route_entry
{
    struct kernel_object object;
    uint32_t next_in_bucket; /* one more than the index of the next entry in the bucket, or 0 */
    bool is_deleted;         /* The entry leaves the list at the end of the current pass. */
    bool is_needed;          /* The current pass has found a VIP that needs this route or rule. */
    bool is_installed;
    bool is_unverified;    /* It was added, but the kernel may have deleted it since. */
    bool may_lack_source;  /* The route must be deleted before it is added again. */
    int error;             /* the result of the last addition */
    struct addr error_vip; /* the VIP for which that error was reported */
    uint64_t delete_at_ms; /* when to delete the route or rule; 0 while it is needed */
    uint64_t restored_ms;  /* when it was last added again after another program had deleted it */
    uint64_t prepared_ms;  /* when vip_routes_prepare_subnet() last added it */
    uint16_t n_deletions;  /* consecutive deletions by another program */
};

struct vip_routes
{
    const struct context *context;
    struct vip_routes_deps deps;
    const struct vip_routes_ops *ops;
    void *ud;
    struct timer repair_timer;
    struct timer pause_timer;
    bool is_repairing;     /* The current pass is a repair. */
    bool must_verify_all;  /* The next repair marks all entries as unverified. */
    bool rereads_gateways; /* The current pass reads the host's default gateways from the kernel. */
    time_ns repair_ns;     /* how long the current repair has waited for the kernel */
    int last_verified;     /* the entry at which vip_routes_repair_next_batch() has stopped */
    bool has_logged_full;  /* A route or rule did not fit into `entries`. */
    struct lost_subnet lost[LOST_SUBNETS_MAX];
    int n_lost;
    char warning[WARNING_SIZE];
    uint64_t created_ms;
    bool has_adopted;   /* Every marked route and rule of an earlier process has an entry, or is deleted. */
    time_ns routed_ns;  /* how long the current pass has waited for the routes of routed VIPs */
    bool is_paused;     /* The current pass has left some routes of routed VIPs to the next pass. */
    bool awaits_kernel; /* The kernel has not answered a request of the current pass in time. */
    bool awaits_address[VIPS_MAX]; /* A busy kernel has left the correction of this address unfinished. */
    /* The entries are indexed by their VIP. A bucket has one more than the index of its first entry, or 0. */
    uint32_t buckets[INDEX_BUCKETS];
    int n_other_entries; /* the entries that count against OTHER_OBJECTS_MAX */
    int n_entries;
    struct route_entry entries[VIP_OBJECTS_MAX];
};

/* The VIP, or the subnet in its grace period, for which routes and rules are being installed. */
struct object_owner
{
    struct vip_routes *routes;
    struct addr vip;     /* has no family for the route of a struct lost_subnet */
    const char *dev;     /* the VIP's interface */
    bool reports_errors; /* Errors go into this node's report, under the VIP's address. */
};

static void run_repair(void *ud);

/* ---------------------------------------------------------------- Requests to the kernel */

struct object_request
{
    struct kernel_object object;
    bool is_addition;
    struct kernel_reason reason;
};

/* Adds or deletes one route or rule. Runs on the requester's thread. */
static int execute_route_or_rule_request(void *arg)
{
    struct object_request *request = arg;
    const struct kernel_object *object = &request->object;

    if (vip_object_is_rule(object->kind)) {
        return gateway_add_or_delete_rule(&object->rule, object->gateway.family, request->is_addition,
                                          &request->reason);
    }
    return gateway_set_route(&object->gateway, request->is_addition, &request->reason);
}

static int run_route_or_rule_request(struct vip_routes *routes, struct object_request *request)
{
    int err = requester_run_request(routes->context->requester, execute_route_or_rule_request, request,
                                    sizeof *request);

    if (requester_is_overdue_or_busy(err)) {
        routes->awaits_kernel = true;
    }
    return err;
}

/*
 * Adds one route or rule to the kernel. Returns what gateway_set_route() or gateway_add_or_delete_rule()
 * returns, REQUESTER_LATE if the kernel has not answered in time, or REQUESTER_BUSY if an earlier request is
 * still running. In the last two cases, vip/kernel.c starts a repair as soon as the requester thread is free.
 */
static int add_route_or_rule(struct vip_routes *routes, const struct kernel_object *object,
                             struct kernel_reason *ret_reason)
{
    struct object_request request = {.object = *object, .is_addition = true};
    int err = run_route_or_rule_request(routes, &request);

    *ret_reason = request.reason;
    return err;
}

static int delete_route_or_rule(struct vip_routes *routes, const struct kernel_object *object)
{
    struct object_request request = {.object = *object, .is_addition = false};

    return run_route_or_rule_request(routes, &request);
}

bool vip_routes_are_delayed(const struct vip_routes *routes)
{
    return routes->awaits_kernel;
}

/* --------------------------------------------------------- The list of routes and rules that vipd manages */

static bool is_route_of_routed_vip(const struct kernel_object *object)
{
    return object->kind == VIP_OBJECT_BGP_ROUTE || object->kind == VIP_OBJECT_BLACKHOLE_ROUTE;
}

static uint32_t *get_index_bucket_of_vip(struct vip_routes *routes, const struct addr *vip)
{
    return &routes->buckets[fnv32_hash(vip, sizeof *vip) % INDEX_BUCKETS];
}

/* Returns the VIP's entry after `previous`, or its first one if `previous` is NULL. Returns NULL at the end.
 */
static struct route_entry *find_next_entry_of_vip(struct vip_routes *routes, const struct addr *vip,
                                                  const struct route_entry *previous)
{
    uint32_t position = previous ? previous->next_in_bucket : *get_index_bucket_of_vip(routes, vip);

    while (position != 0) {
        struct route_entry *entry = &routes->entries[position - 1];
        if (addr_equal(&entry->object.vip, vip)) {
            return entry;
        }
        position = entry->next_in_bucket;
    }
    return NULL;
}

static void add_entry_to_index(struct vip_routes *routes, int index)
{
    struct route_entry *entry = &routes->entries[index];
    uint32_t *bucket = get_index_bucket_of_vip(routes, &entry->object.vip);

    entry->next_in_bucket = *bucket;
    *bucket = (uint32_t)index + 1;
}

/* Removes the entries with `is_deleted` from the list. The others keep their order. */
static void compact_entries(struct vip_routes *routes)
{
    int n_kept = 0;

    memset(routes->buckets, 0, sizeof routes->buckets);
    for (int i = 0; i < routes->n_entries; i++) {
        const struct route_entry *entry = &routes->entries[i];
        if (!entry->is_deleted) {
            memmove(&routes->entries[n_kept], entry, sizeof *entry);
            add_entry_to_index(routes, n_kept);
            n_kept++;
        } else if (!is_route_of_routed_vip(&entry->object)) {
            routes->n_other_entries--;
        }
    }
    routes->n_entries = n_kept;
    routes->has_logged_full = false;
}

/*
 * Returns the entry for a route or rule, and creates it if there is none. Returns NULL if the list is full.
 */
static struct route_entry *find_or_create_entry(struct vip_routes *routes, const struct kernel_object *object)
{
    struct route_entry *entry = find_next_entry_of_vip(routes, &object->vip, NULL);

    for (; entry; entry = find_next_entry_of_vip(routes, &object->vip, entry)) {
        if (memcmp(&entry->object, object, sizeof *object) == 0) {
            return entry;
        }
    }
    if (routes->n_entries == VIP_OBJECTS_MAX) {
        return NULL;
    }
    if (!is_route_of_routed_vip(object)) {
        if (routes->n_other_entries == OTHER_OBJECTS_MAX) {
            return NULL;
        }
        routes->n_other_entries++;
    }
    entry = &routes->entries[routes->n_entries];
    memset(entry, 0, sizeof *entry);
    memcpy(&entry->object, object, sizeof *object);
    add_entry_to_index(routes, routes->n_entries);
    routes->n_entries++;
    return entry;
}

static void resume_route_reconciliation(void *ud)
{
    vip_routes_reconcile(ud);
}

/* Returns whether a change of this route or rule must wait for the next pass, and schedules that pass. */
static bool must_postpone_change(struct vip_routes *routes, const struct kernel_object *object)
{
    if (!is_route_of_routed_vip(object) || routes->routed_ns < ROUTED_BUDGET_MS * MS) {
        return false;
    }
    if (!routes->is_paused) {
        routes->is_paused = true;
        timer_start_unless_due_sooner(&routes->pause_timer, resume_route_reconciliation, ROUTED_PAUSE_MS);
    }
    return true;
}

/* Returns whether this pass is a repair that has time left. If its time is used up, schedules another one. */
static bool has_repair_time_left(struct vip_routes *routes)
{
    if (!routes->is_repairing) {
        return false;
    }
    if (routes->repair_ns < REPAIR_BUDGET_MS * MS) {
        return true;
    }
    routes->is_repairing = false;
    timer_start_unless_due_sooner(&routes->repair_timer, run_repair, REPAIR_DELAY_MS);
    return false;
}

static const char *get_route_or_rule_type_name(const struct kernel_object *object)
{
    return vip_object_is_rule(object->kind) ? "rule" : "route";
}

/* Formats the VIP to which the route or rule belongs or, for a shared one, its subnet or interface. Returns
 * `ret`. */
static const char *format_owning_vip_or_subnet(const struct kernel_object *object, char ret[PREFIX_TEXT_MAX])
{
    if (object->kind == VIP_OBJECT_BLACKHOLE_RULE) {
        return text_format(ret, PREFIX_TEXT_MAX, "%s", object->rule.iif);
    }
    if (object->vip.family == 0) {
        return prefix_format(&object->gateway.route.to, ret);
    }
    return addr_format(&object->vip, ret);
}

/* Logs why a route or rule could not be added, and reports that to the cluster. */
static void report_route_or_rule_failure(const struct object_owner *owner, const struct kernel_object *object,
                                         const char *setting, const char *error)
{
    const struct prefix *destination = &object->gateway.route.to;
    char name[PREFIX_TEXT_MAX];
    char message[KERNEL_ERROR_TEXT_SIZE];

    log_write(LOG_ADDR_FAILED, "what=%s of=%s set=\"%s\" error=\"%s\"", get_route_or_rule_type_name(object),
              format_owning_vip_or_subnet(object, name), setting, error);
    if (!owner->reports_errors) {
        return;
    }
    if (vip_object_is_rule(object->kind)) {
        TEXT_PRINT(message, "a rule: %.140s", error);
    } else if (destination->len == 0) {
        TEXT_PRINT(message, "the default route: %.128s", error);
    } else {
        TEXT_PRINT(message, "the route to %s: %.90s", PREFIX_TEXT(destination), error);
    }
    own_report_add_kernel_error(owner->routes->deps.own_report, &owner->vip, false, message);
}

static const struct backoff RESTORE_BACKOFF = {.first_ms = RESTORE_BACKOFF_FIRST_MS,
                                               .max_delay_ms = RESTORE_BACKOFF_MAX_MS};

/* Records that another program had deleted the entry's route or rule, and warns if that keeps happening. */
static void record_external_deletion(struct route_entry *entry, uint64_t now_ms)
{
    struct backoff backoff = RESTORE_BACKOFF;
    char name[PREFIX_TEXT_MAX];

    backoff.window_ms = RESTORE_BACKOFF_RESET_FACTOR * backoff_delay_ms(RESTORE_BACKOFF, entry->n_deletions);
    entry->n_deletions = backoff_count_failure(backoff, entry->n_deletions, now_ms - entry->restored_ms);
    entry->restored_ms = now_ms;
    if (entry->n_deletions == DELETIONS_BEFORE_WARNING) {
        log_write(LOG_NETLINK,
                  "what=\"another program keeps removing a route or rule of a VIP; vipd restores it at "
                  "increasing intervals\" %s-of=%s",
                  get_route_or_rule_type_name(&entry->object),
                  format_owning_vip_or_subnet(&entry->object, name));
    }
}

/*
 * Makes the next pass replace the entry's route if `vip` is its source. When an IPv6 address is deleted, the
 * kernel keeps such a route but clears its source, and then rejects the correct route as a duplicate.
 */
static void mark_route_if_source_was_deleted(struct route_entry *entry, const struct addr *vip)
{
    if (vip->family == 6 && !vip_object_is_rule(entry->object.kind) &&
        addr_equal(&entry->object.gateway.route.source, vip)) {
        entry->may_lack_source = true;
        entry->is_installed = false;
    }
}

/* Deletes a route that may have lost its source. Returns false if a later pass has to try that again. */
static bool delete_route_without_source(struct vip_routes *routes, struct route_entry *entry)
{
    struct kernel_object cleared = entry->object;

    cleared.gateway.route.source = (struct addr){0};
    if (requester_is_overdue_or_busy(delete_route_or_rule(routes, &cleared))) {
        return false;
    }
    entry->may_lack_source = false;
    return true;
}

/* Adds the entry's route or rule to the kernel, unless its backoff is still running. */
static void install_route_or_rule(const struct object_owner *owner, struct route_entry *entry,
                                  const char *setting)
{
    struct vip_routes *routes = owner->routes;
    uint64_t now_ms = daemon_now_ms();
    uint64_t earliest_ms = entry->restored_ms + backoff_delay_ms(RESTORE_BACKOFF, entry->n_deletions);

    if (now_ms < earliest_ms) {
        timer_start_unless_due_sooner(&routes->repair_timer, run_repair, earliest_ms - now_ms);
        return;
    }
    if (must_postpone_change(routes, &entry->object)) {
        return;
    }
    if (entry->may_lack_source && !delete_route_without_source(routes, entry)) {
        return;
    }
    struct kernel_reason reason;
    time_ns started = daemon_now();
    int err = add_route_or_rule(routes, &entry->object, &reason);
    if (entry->is_installed) {
        routes->repair_ns += daemon_now() - started;
    } else if (is_route_of_routed_vip(&entry->object)) {
        routes->routed_ns += daemon_now() - started;
    }
    if (requester_is_overdue_or_busy(err)) {
        return;
    }
    if (err < 0 && err != entry->error) {
        report_route_or_rule_failure(owner, &entry->object, setting, kernel_reason_to_string(&reason, err));
        entry->error_vip = owner->reports_errors ? owner->vip : (struct addr){0};
        /*
         * A retry follows soon, because the cause may be temporary: an IPv6 source address is tentative for
         * a moment, or the gateway's subnet is added with the next VIP.
         */
        timer_start_unless_due_sooner(&routes->repair_timer, run_repair, REPAIR_DELAY_MS);
    }
    if (err == 0 && entry->is_installed) {
        /* The result 0 means that the route or rule was missing; otherwise it would be GATEWAY_EXISTS. */
        record_external_deletion(entry, now_ms);
    }
    entry->error = err;
    entry->is_installed = err >= 0;
    entry->is_unverified = false;
}

/* Marks a route or rule as needed in this pass, and installs it if it is missing or unverified. */
static void ensure_resolved_route_or_rule(const struct object_owner *owner,
                                          const struct kernel_object *object, const char *setting)
{
    struct vip_routes *routes = owner->routes;
    struct route_entry *entry = find_or_create_entry(routes, object);

    if (!entry) {
        if (!routes->has_logged_full) {
            report_route_or_rule_failure(
                owner, object, setting,
                FORMAT_TEMP("vipd keeps at most %d routes and rules of VIPs on one node", OTHER_OBJECTS_MAX));
        }
        routes->has_logged_full = true;
        return;
    }
    if (entry->is_needed) {
        return;
    }
    entry->is_needed = true;
    if (!entry->is_installed || (entry->is_unverified && has_repair_time_left(routes))) {
        install_route_or_rule(owner, entry, setting);
    }
}

/* ---------------------------------------------------------------- Resolving and installing routes and rules
 */

/* Returns the interface's index, or 0 if it does not exist. The kernel then refuses the route. */
static int32_t find_ifindex(const struct vip_routes *routes, const char *dev)
{
    return (int32_t)netlink_index(routes->context->netlink, dev);
}

/* Finds the routing table of a route's VRF. Runs on the requester's thread. */
static int look_up_vrf_table(void *arg)
{
    struct vip_route *route = arg;

    return route_find_vrf_table(route->vrf, &route->table);
}

static void resolve_configured_route(const struct object_owner *owner, struct gateway *gateway)
{
    struct vip_route *route = &gateway->route;

    if (route->vrf[0] != '\0') {
        int err =
            requester_run_request(owner->routes->context->requester, look_up_vrf_table, route, sizeof *route);
        if (err != 0) {
            route->table = 0; /* gateway_set_route() then reports that the VRF is missing. */
        }
    }
    for (int i = 0; i < route->n_hops; i++) {
        const char *dev = route->hops[i].dev[0] != '\0' ? route->hops[i].dev : owner->dev;
        gateway->ifindex[i] = find_ifindex(owner->routes, dev);
    }
}

static_assert(GATEWAYS_MAX <= VIP_HOPS_MAX, "a route has room for all gateways");

/* Copies the VIP's newest default route on the interface to `ret`. Returns false if it has none. */
static bool find_known_default_route(const struct object_owner *owner, int ifindex, struct kernel_object *ret)
{
    const struct route_entry *entry = find_next_entry_of_vip(owner->routes, &owner->vip, NULL);

    for (; entry; entry = find_next_entry_of_vip(owner->routes, &owner->vip, entry)) {
        if (entry->object.kind == VIP_OBJECT_DEFAULT_ROUTE && entry->object.gateway.ifindex[0] == ifindex) {
            memcpy(ret, &entry->object, sizeof *ret);
            return true;
        }
    }
    return false;
}

/* Gives a default route the gateways of the host's default route. Returns false if there are none. The VIP's
 * route hides the host's, so each full repair reads the gateways again. */
static bool resolve_default_route(const struct object_owner *owner, struct kernel_object *object)
{
    struct vip_routes *routes = owner->routes;
    int ifindex = find_ifindex(routes, owner->dev);
    struct gateways found = {.family = owner->vip.family, .ifindex = ifindex};

    if (!routes->rereads_gateways && find_known_default_route(owner, ifindex, object)) {
        return true;
    }
    int err =
        requester_run_request(routes->context->requester, route_read_default_gateways, &found, sizeof found);
    if (err != 0) {
        return find_known_default_route(owner, ifindex, object);
    }
    struct vip_route *route = &object->gateway.route;
    FOR_FIRST(hop, found.hops, found.n) {
        route->hops[route->n_hops].via = hop->via;
        route->hops[route->n_hops].weight = 1;
        object->gateway.ifindex[route->n_hops] = found.ifindex;
        route->n_hops++;
    }
    return found.n > 0;
}

/*
 * Converts a route or rule to the form that the kernel gets, by resolving the names of interfaces and VRFs.
 * Returns false if it cannot exist on this host now.
 */
static bool resolve_route_or_rule(const struct object_owner *owner, const struct vip_object *object,
                                  struct kernel_object *ret)
{
    memset(ret, 0, sizeof *ret);
    ret->vip = owner->vip;
    ret->kind = (uint8_t)object->kind;
    ret->gateway.family = owner->vip.family;
    memcpy(&ret->rule, &object->rule, sizeof ret->rule);
    memcpy(&ret->gateway.route, &object->route, sizeof ret->gateway.route);

    switch (object->kind) {
    case VIP_OBJECT_SUBNET_ROUTE:
        memset(&ret->vip, 0, sizeof ret->vip);
        ret->gateway.family = object->route.to.addr.family;
        ret->gateway.mark = ROUTE_MARK;
        ret->gateway.ifindex[0] = find_ifindex(owner->routes, owner->dev);
        break;
    case VIP_OBJECT_ROUTE:
        resolve_configured_route(owner, &ret->gateway);
        break;
    case VIP_OBJECT_DEFAULT_ROUTE:
        return resolve_default_route(owner, ret);
    case VIP_OBJECT_BGP_ROUTE:
        ret->gateway.mark = GATEWAY_MARK_BGP;
        ret->gateway.ifindex[0] = find_ifindex(owner->routes, owner->dev);
        break;
    case VIP_OBJECT_BLACKHOLE_RULE:
        memset(&ret->vip, 0, sizeof ret->vip);
        break;
    case VIP_OBJECT_BLACKHOLE_ROUTE:
    case VIP_OBJECT_RULE:
        break;
    }
    return true;
}

static void ensure_route_or_rule(void *ud, const struct vip_object *object)
{
    const struct object_owner *owner = ud;
    struct kernel_object resolved;

    if (resolve_route_or_rule(owner, object, &resolved)) {
        ensure_resolved_route_or_rule(owner, &resolved, object->setting);
    }
}

/* Returns the interface in this node's health report that carries the VIP, or NULL. */
static const struct link *find_vip_link(const struct vip_routes *routes, const struct vip *vip)
{
    const struct report *report = own_report_get(routes->deps.own_report);

    return links_find(report->links, report->n_links, vip);
}

static struct vip_objects_input make_vip_objects_input(const struct vip_routes *routes, const struct vip *vip,
                                                       const struct link *link, bool is_held)
{
    const struct host_rules *host_rules = host_get_rules(routes->deps.host);
    struct vip_objects_input input = {.table = routes->context->table,
                                      .vip = vip,
                                      .link = link,
                                      .host_rules = host_rules,
                                      .bgp_table = bgp_file_get_kernel_table(routes->context),
                                      .is_held = is_held};

    /* The search by name is too slow to be made needlessly for thousands of VIPs. */
    if (is_held && host_rules->n > 0) {
        input.ifindex = find_ifindex(routes, link->name);
    }
    return input;
}

/* Marks all routes and rules of a VIP whose address is in the kernel as needed, and installs missing ones. */
static void ensure_vip_routes_and_rules(struct vip_routes *routes, int slot, bool is_held)
{
    const struct vip *vip = &routes->context->table->vips[slot];
    const struct link *link = find_vip_link(routes, vip);

    if (!link) {
        return;
    }
    struct object_owner owner = {
        .routes = routes, .vip = vip->address.addr, .dev = link->name, .reports_errors = true};
    const struct vip_objects_input input = make_vip_objects_input(routes, vip, link, is_held);
    vip_objects_list(&input, ensure_route_or_rule, &owner);
}

bool vip_routes_is_announcer(const struct vip_routes *routes, const struct vip *vip)
{
    int self = context_own_slot(routes->context);

    if (self == SLOT_NONE || !has_bit(bgp_get_announcing_nodes(routes->context->table, vip), self)) {
        return false;
    }
    return vip->owner == self || routes->ops->can_forward(routes->ud);
}

/*
 * Marks the BGP route of an anycast VIP as needed, and installs it if it is missing. A disabled VIP keeps
 * the route while its address is still on this host, which is while its connections are being reset.
 */
static void ensure_anycast_route(struct vip_routes *routes, const struct vip *vip, bool has_address)
{
    const struct link *link = find_vip_link(routes, vip);

    if (!link || (!has_address && !vip_routes_is_announcer(routes, vip))) {
        return;
    }
    struct object_owner owner = {.routes = routes, .vip = vip->address.addr, .dev = link->name};
    const struct vip_objects_input input = make_vip_objects_input(routes, vip, link, false);
    struct vip_object object;
    vip_object_make_bgp_route(&input, &object);
    ensure_route_or_rule(&owner, &object);
}

static void ensure_lost_subnet_route(struct vip_routes *routes, const struct lost_subnet *lost)
{
    struct object_owner owner = {.routes = routes, .dev = lost->dev};
    struct vip_object object;

    vip_object_make_subnet_route(&lost->subnet, &object);
    ensure_route_or_rule(&owner, &object);
}

void vip_routes_set_lost_subnets(struct vip_routes *routes, const struct lost_subnet *lost, int n_lost)
{
    memcpy(routes->lost, lost, (size_t)n_lost * sizeof *lost);
    routes->n_lost = n_lost;
}

/* Adds a subnet route, even if it counts as installed or its backoff is running. The kernel deletes it
 * without a notification when the interface loses its last address. */
static void add_subnet_route_at_once(void *ud, const struct vip_object *object)
{
    const struct object_owner *owner = ud;
    struct kernel_object resolved;
    struct kernel_reason reason;

    assert(object->kind == VIP_OBJECT_SUBNET_ROUTE);
    (void)resolve_route_or_rule(owner, object, &resolved); /* Resolving a subnet route cannot fail. */
    struct route_entry *entry = find_or_create_entry(owner->routes, &resolved);
    if (!entry || entry->prepared_ms == daemon_now_ms()) {
        return; /* The VIPs of one batch need not repeat the request. */
    }
    /* After a failure, the next pass tries again and reports the error. */
    entry->is_installed = add_route_or_rule(owner->routes, &resolved, &reason) >= 0;
    if (entry->is_installed) {
        entry->error = 0;
    }
    entry->prepared_ms = daemon_now_ms();
}

void vip_routes_prepare_subnet(struct vip_routes *routes, int slot)
{
    const struct vip *vip = &routes->context->table->vips[slot];
    const struct link *link = find_vip_link(routes, vip);

    if (!link || vip->address.addr.family != 4) {
        return;
    }
    /* A VIP that is not held yet has no object other than its subnet route. */
    struct object_owner owner = {.routes = routes, .dev = link->name};
    const struct vip_objects_input input = make_vip_objects_input(routes, vip, link, false);
    vip_objects_list(&input, add_subnet_route_at_once, &owner);

    FOR_FIRST(lost, routes->lost, routes->n_lost) {
        if (streq(lost->dev, link->name) && prefix_contains(&lost->subnet, &vip->address.addr)) {
            struct vip_object object;
            vip_object_make_subnet_route(&lost->subnet, &object);
            add_subnet_route_at_once(&owner, &object);
        }
    }
}

static void reinstall_vip_routes_and_rules(struct vip_routes *routes, int slot)
{
    const struct addr *vip = context_vip_addr(routes->context, slot);
    struct route_entry *entry = find_next_entry_of_vip(routes, vip, NULL);

    /* The kernel may have deleted the VIP's earlier routes together with its address. */
    for (; entry; entry = find_next_entry_of_vip(routes, vip, entry)) {
        entry->is_needed = false;
        entry->is_installed = false;
    }

    /* The routes of a new address are never postponed; the caller limits how many addresses it adds. */
    time_ns routed_ns = routes->routed_ns;
    routes->routed_ns = 0;
    ensure_vip_routes_and_rules(routes, slot, true);
    routes->routed_ns = routed_ns;
}

void vip_routes_install(struct vip_routes *routes, int slot)
{
    const struct addr *vip = context_vip_addr(routes->context, slot);
    struct route_entry *entry = find_next_entry_of_vip(routes, vip, NULL);

    for (; entry; entry = find_next_entry_of_vip(routes, vip, entry)) {
        mark_route_if_source_was_deleted(entry, vip);
    }
    reinstall_vip_routes_and_rules(routes, slot);
}

/* ---------------------------------------------------------------- The routes and rules of an earlier process
 */

/* Deletes the marked routes and rules that have no entry. Returns false if the kernel is busy. */
static bool delete_routes_and_rules_without_entry(const struct vip_routes *routes)
{
    AUTO_FREE uint64_t *digests = daemon_alloc(((size_t)routes->n_entries + 1) * sizeof(uint64_t));

    for (int i = 0; i < routes->n_entries; i++) {
        const struct kernel_object *object = &routes->entries[i].object;

        digests[i] = vip_object_is_rule(object->kind)
                         ? gateway_digest_rule(&object->rule, object->gateway.family)
                         : gateway_digest_route(&object->gateway);
    }
    return sweep_delete_unlisted(routes->context, digests, (size_t)routes->n_entries);
}

/* Creates the entry of a route or rule without adding it to the kernel. It stays with its VIP's address. If
 * it has no such address, it waits for this process's first lease. */
static void adopt_route_or_rule(const struct object_owner *owner, const struct vip_object *object,
                                bool has_address)
{
    struct kernel_object resolved;

    if (!resolve_route_or_rule(owner, object, &resolved)) {
        return;
    }
    struct route_entry *entry = find_or_create_entry(owner->routes, &resolved);
    if (entry != nullptr && (!has_address || resolved.vip.family == 0)) {
        entry->delete_at_ms = daemon_now_ms() + ADOPTION_MS;
    }
}

static void adopt_route_or_rule_of_address(void *ud, const struct vip_object *object)
{
    adopt_route_or_rule(ud, object, true);
}

static void adopt_routes_and_rules_of_vip(struct vip_routes *routes, const struct vip *vip)
{
    bool has_address = context_host_has_vip(routes->context, vip);
    bool is_anycast = vip_is_everywhere(vip) && (has_address || vip_routes_is_announcer(routes, vip));
    const struct link *link = has_address || is_anycast ? find_vip_link(routes, vip) : nullptr;

    if (link == nullptr) {
        return;
    }
    struct object_owner owner = {.routes = routes, .vip = vip->address.addr, .dev = link->name};
    const struct vip_objects_input input = make_vip_objects_input(routes, vip, link, true);

    if (has_address) {
        vip_objects_list(&input, adopt_route_or_rule_of_address, &owner);
    }
    if (is_anycast) {
        struct vip_object object;
        vip_object_make_bgp_route(&input, &object);
        adopt_route_or_rule(&owner, &object, false);
    }
}

/* Keeps the routes and rules that the table lists for the addresses on this host, and deletes all others that
 * an earlier process has left. A busy kernel makes the next pass repeat that. */
static void adopt_routes_and_rules_if_due(struct vip_routes *routes)
{
    const struct context *context = routes->context;
    bool knows_vips = context->caught_up && own_report_get(routes->deps.own_report)->n_links > 0;

    if (routes->has_adopted || (!knows_vips && daemon_now_ms() < routes->created_ms + ADOPTION_MS)) {
        return;
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        adopt_routes_and_rules_of_vip(routes, vip);
    }
    /* After a lookup that has not ended, an entry may be missing. The requester then refuses the sweep too.
     */
    routes->has_adopted = delete_routes_and_rules_without_entry(routes);
}

/* ---------------------------------------------------------------- A pass over all VIPs */

/* Returns whether the object is the route of a subnet whose primary IPv4 address may still be a VIP. The
 * host's own address gets its route from the kernel only when the last such VIP has become a /32. */
static bool awaits_kernel_subnet_route(const struct vip_routes *routes, const struct kernel_object *object)
{
    const struct gateway *gateway = &object->gateway;

    return object->kind == VIP_OBJECT_SUBNET_ROUTE && gateway->family == 4 &&
           netlink_has_vip_with_subnet_prefix(routes->context->netlink, gateway->ifindex[0],
                                              &gateway->route.to);
}

/*
 * Returns whether the route of a disabled anycast VIP must stay, because a reset needs the client's reply to
 * a probe. A node that has stalled may be the only one that knows a connection, and the last one with a
 * route.
 */
static bool awaits_connection_resets(struct vip_routes *routes, struct route_entry *entry, int slot)
{
    uint64_t now_ms = daemon_now_ms();

    if (!core_is_leased(routes->context->core, daemon_now()) ||
        !routes->ops->is_resetting(routes->ud, slot)) {
        return false;
    }
    if (entry->delete_at_ms == 0) {
        entry->delete_at_ms = now_ms + RESETS_WAIT_MAX_MS;
    }
    if (now_ms >= entry->delete_at_ms) {
        return false;
    }
    timer_start_unless_due_sooner(&routes->pause_timer, resume_route_reconciliation, RESETS_POLL_MS);
    return true;
}

/* Returns whether an entry that no VIP needs must stay for now, and schedules its later deletion. */
static bool must_keep_entry(struct vip_routes *routes, struct route_entry *entry)
{
    const struct context *context = routes->context;
    const struct kernel_object *object = &entry->object;
    int slot = table_vip_by_addr(context->table, &object->vip);
    uint64_t now_ms = daemon_now_ms();
    bool is_anycast = object->kind == VIP_OBJECT_BGP_ROUTE && slot != SLOT_NONE &&
                      vip_is_everywhere(&context->table->vips[slot]);

    if (is_anycast && !context->table->vips[slot].settings.enabled) {
        return awaits_connection_resets(routes, entry, slot);
    }
    if (awaits_kernel_subnet_route(routes, object)) {
        return true;
    }
    /* A VIP that this node may no longer hold keeps its routes and rules until its address is removed. */
    if (!is_anycast && slot != SLOT_NONE && netlink_has(context->netlink, &object->vip) &&
        !context_may_hold(context, slot)) {
        return true;
    }
    if (entry->delete_at_ms == 0) {
        bool lingers =
            object->kind == VIP_OBJECT_BLACKHOLE_ROUTE || object->kind == VIP_OBJECT_BLACKHOLE_RULE;
        entry->delete_at_ms = now_ms + (lingers ? BLACKHOLE_LINGER_MS : 0);
    }
    if (now_ms >= entry->delete_at_ms) {
        return false;
    }
    timer_start_unless_due_sooner(&routes->repair_timer, run_repair, entry->delete_at_ms - now_ms);
    return true;
}

/* Returns whether the entry is a BGP route whose successor, with another metric, is not in the kernel yet. */
static bool awaits_replacement_bgp_route(struct vip_routes *routes, const struct route_entry *entry)
{
    const struct addr *vip = &entry->object.vip;

    if (entry->object.kind != VIP_OBJECT_BGP_ROUTE) {
        return false;
    }
    const struct route_entry *other = find_next_entry_of_vip(routes, vip, NULL);
    for (; other; other = find_next_entry_of_vip(routes, vip, other)) {
        if (other->object.kind == VIP_OBJECT_BGP_ROUTE && other->is_needed && !other->is_installed) {
            return true;
        }
    }
    return false;
}

/* Makes the next pass add the replacement of a deleted route again, if the kernel had rejected the
 * replacement as a duplicate. IPv6 treats routes that differ only in their next hop as duplicates. */
static void reinstall_replacement_route(struct vip_routes *routes, const struct kernel_object *deleted)
{
    struct route_entry *entry = find_next_entry_of_vip(routes, &deleted->vip, NULL);

    for (; entry; entry = find_next_entry_of_vip(routes, &deleted->vip, entry)) {
        if (entry->object.kind == deleted->kind && entry->is_needed && entry->error == GATEWAY_EXISTS) {
            entry->is_installed = false;
            timer_start_unless_due_sooner(&routes->pause_timer, resume_route_reconciliation, 0);
        }
    }
}

static void delete_unneeded_entries(struct vip_routes *routes)
{
    bool has_deleted = false;

    for (int i = routes->n_entries - 1; i >= 0; i--) {
        struct route_entry *entry = &routes->entries[i];
        if (entry->is_needed) {
            entry->delete_at_ms = 0;
            continue;
        }
        if (must_keep_entry(routes, entry) || awaits_replacement_bgp_route(routes, entry) ||
            must_postpone_change(routes, &entry->object)) {
            continue;
        }
        time_ns started = daemon_now();
        /* After a failure, the next pass tries again. */
        if (delete_route_or_rule(routes, &entry->object) == 0) {
            entry->is_deleted = true;
            has_deleted = true;
        }
        bool may_have_replacement =
            entry->object.kind == VIP_OBJECT_BGP_ROUTE || entry->object.kind == VIP_OBJECT_DEFAULT_ROUTE;
        if (entry->is_deleted && may_have_replacement) {
            reinstall_replacement_route(routes, &entry->object);
        }
        if (is_route_of_routed_vip(&entry->object)) {
            routes->routed_ns += daemon_now() - started;
        }
    }
    if (has_deleted) {
        compact_entries(routes);
    }
}

/* The routes of any VIP may have this VIP as their source. The search counts against the repair's time. */
static void mark_all_routes_with_source(struct vip_routes *routes, const struct addr *vip)
{
    time_ns started = daemon_now();

    FOR_FIRST(entry, routes->entries, routes->n_entries) {
        mark_route_if_source_was_deleted(entry, vip);
    }
    routes->repair_ns += daemon_now() - started;
}

/*
 * Corrects the address of a held VIP, and then installs its routes and rules again. Returns whether the
 * address needed a correction.
 */
static bool repair_vip_address_and_routes(struct vip_routes *routes, int slot)
{
    const struct addr *addr = context_vip_addr(routes->context, slot);
    time_ns started = daemon_now();
    enum netlink_form correction =
        addresses_repair_vip_address(routes->deps.addresses, slot, &routes->awaits_address[slot]);
    time_ns correction_ns = daemon_now() - started;

    /* A busy kernel may still replace the address after this pass. */
    bool may_be_replaced = correction == NETLINK_FORM_NEEDS_REPLACING || routes->awaits_address[slot];
    if (may_be_replaced && addr->family == 6) {
        mark_all_routes_with_source(routes, addr);
    }
    if (correction == NETLINK_FORM_CORRECT) {
        return false;
    }
    routes->repair_ns += correction_ns;
    reinstall_vip_routes_and_rules(routes, slot);
    return true;
}

static void reconcile_vip(struct vip_routes *routes, int slot, time_ns now)
{
    const struct context *context = routes->context;
    const struct vip *vip = &context->table->vips[slot];
    bool has_address = context_host_has_vip(context, vip);

    if (has_address) {
        bool is_held = core_may_hold(context->core, slot, now);
        bool was_corrected = false;
        if (is_held && has_repair_time_left(routes)) {
            was_corrected = repair_vip_address_and_routes(routes, slot);
        }
        if (!was_corrected) {
            ensure_vip_routes_and_rules(routes, slot, is_held);
        }
    }
    if (vip_is_everywhere(vip) && core_is_leased(context->core, now)) {
        ensure_anycast_route(routes, vip, has_address);
    }
    if (routes->awaits_address[slot] && !core_may_hold(context->core, slot, now)) {
        routes->awaits_address[slot] = false;
    }
    if (routes->awaits_address[slot]) {
        routes->awaits_kernel = true;
    }
}

static bool has_failed_entry(const struct vip_routes *routes, const struct addr *vip)
{
    FOR_FIRST(entry, routes->entries, routes->n_entries) {
        if (entry->is_needed && entry->error < 0 && addr_equal(&entry->error_vip, vip)) {
            return true;
        }
    }
    return routes->has_logged_full;
}

/*
 * Removes errors from this node's health report: those whose route or rule has been added or is no longer
 * needed, and all errors of deleted VIPs.
 */
static void clear_resolved_errors(struct vip_routes *routes)
{
    const struct report *report = own_report_get(routes->deps.own_report);

    for (int i = report->kernel_errors.n - 1; i >= 0; i--) {
        const struct kernel_error error = report->kernel_errors.items[i];
        bool is_deleted = table_vip_by_addr(routes->context->table, &error.vip) == SLOT_NONE;

        if (is_deleted || (!error.is_about_address && !has_failed_entry(routes, &error.vip))) {
            own_report_clear_kernel_error(routes->deps.own_report, &error.vip, error.is_about_address);
        }
    }
}

void vip_routes_reconcile(struct vip_routes *routes)
{
    const struct context *context = routes->context;
    time_ns now = daemon_now();

    /*
     * Nothing is done while addresses of an earlier process await adoption. The routes that these addresses
     * need are known only once this node's table has caught up with the cluster.
     */
    if (context_is_stopping(context) || adopt_count_earlier_addresses(routes->deps.adopt) > 0) {
        return;
    }
    adopt_routes_and_rules_if_due(routes);
    routes->routed_ns = 0;
    routes->is_paused = false;
    routes->awaits_kernel = false;
    FOR_FIRST(entry, routes->entries, routes->n_entries) {
        entry->is_needed = false;
    }
    FOR_FIRST(lost, routes->lost, routes->n_lost) {
        ensure_lost_subnet_route(routes, lost);
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        reconcile_vip(routes, slot, now);
    }
    delete_unneeded_entries(routes); /* Deletions follow the additions, so clients always have a route. */
    clear_resolved_errors(routes);
    (void)!netlink_vmac_tidy(context->netlink); /* netlink_vmac_tidy() logs its own errors. */
}

/* Makes a pass that also corrects addresses, and adds the unverified routes and rules again. */
static void run_repair(void *ud)
{
    struct vip_routes *routes = ud;

    if (routes->must_verify_all) {
        FOR_FIRST(entry, routes->entries, routes->n_entries) {
            entry->is_unverified = true;
        }
    }
    routes->rereads_gateways = routes->must_verify_all;
    routes->must_verify_all = false;
    routes->repair_ns = 0;
    routes->is_repairing = true;
    vip_routes_reconcile(routes);
    routes->is_repairing = false;
    routes->rereads_gateways = false;
}

void vip_routes_schedule_repair(struct vip_routes *routes)
{
    routes->must_verify_all = true;
    timer_start_unless_due_sooner(&routes->repair_timer, run_repair, REPAIR_DELAY_MS);
}

void vip_routes_schedule_address_repair(struct vip_routes *routes)
{
    timer_start_unless_due_sooner(&routes->repair_timer, run_repair, 0);
}

void vip_routes_repair(struct vip_routes *routes)
{
    routes->must_verify_all = true;
    run_repair(routes);
}

void vip_routes_repair_next_batch(struct vip_routes *routes)
{
    for (int i = 0; i < MIN(routes->n_entries, VERIFIED_PER_ROUND); i++) {
        routes->last_verified = (routes->last_verified + 1) % routes->n_entries;
        routes->entries[routes->last_verified].is_unverified = true;
    }
    run_repair(routes);
}

/* ---------------------------------------------------------------- Rules of the host that are not copied */

static bool has_copyable_rule(const struct host_rules *host_rules, const struct addr *own)
{
    FOR_FIRST(rule, host_rules->of, host_rules->n) {
        if (addr_equal(&rule->rule.from.addr, own)) {
            return true;
        }
    }
    return false;
}

/*
 * Returns a VIP on this host that has no rules of its own and to which the host's rule should apply, or
 * NULL.
 */
static const struct vip *find_vip_for_rule(const struct vip_routes *routes, const struct host_rule *rule)
{
    const struct context *context = routes->context;

    FOR_USED_VIPS(slot, vip, context->table) {
        if (!context_host_has_vip(context, vip) ||
            table_get_vip_string(context->table, vip, VIP_SET_RULE)[0] != '\0') {
            continue;
        }
        const struct link *link = core_link_for(context->core, slot);
        if (!link) {
            continue;
        }
        struct vip_objects_input input = make_vip_objects_input(routes, vip, link, false);
        input.ifindex = find_ifindex(routes, link->name);
        if (vip_objects_match_host_rule(&input, rule)) {
            return vip;
        }
    }
    return NULL;
}

const char *vip_routes_describe_uncopied_rule(struct vip_routes *routes)
{
    const struct host_rules *host_rules = host_get_rules(routes->deps.host);

    FOR_FIRST(uncopied, host_rules->left, host_rules->n_left) {
        const struct addr *own = &uncopied->rule.from.addr;
        if (has_copyable_rule(host_rules, own)) {
            continue;
        }
        const struct vip *vip = find_vip_for_rule(routes, uncopied);
        if (vip) {
            TEXT_PRINT(routes->warning,
                       "this host's routing rule %u for %s does not apply to VIP %s, so replies to clients "
                       "outside the subnet may take a different route",
                       uncopied->rule.priority, ADDR_TEXT(own), vip->name);
            return routes->warning;
        }
    }
    return NULL;
}

/* ---------------------------------------------------------------- Start and stop */

struct vip_routes *vip_routes_new(const struct context *context, const struct vip_routes_deps *deps,
                                  const struct vip_routes_ops *ops, void *ud)
{
    struct vip_routes *routes = daemon_alloc(sizeof *routes);

    routes->context = context;
    routes->deps = *deps;
    routes->ops = ops;
    routes->ud = ud;
    routes->created_ms = daemon_now_ms();
    timer_init(&routes->repair_timer, context, routes);
    timer_init(&routes->pause_timer, context, routes);
    return routes;
}

void vip_routes_free(struct vip_routes *routes)
{
    free(routes);
}
