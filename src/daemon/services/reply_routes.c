/* Gives the host's routes to the eBPF programs; see reply_routes.h. */

#include "daemon/services/reply_routes.h"

#include <stdlib.h>
#include <string.h>

#include "io/net/mirror.h"
#include "table/vip/vip_texts.h"

#define DIAGNOSED_VIPS_MAX 64

struct read_routes_job
{
    struct job job;
    struct balance_routes *routes; /* It begins with the routes that VIPs bring, and is NULL between jobs. */
    int err;
    size_t n_held;
    struct balance_vip_interface held[DIAGNOSED_VIPS_MAX];
    uint32_t unselected_table;
    struct addr unselected_vip;
};

struct reply_routes
{
    const struct context *context;
    struct datapath *datapath;
    struct read_routes_job read;
};

static void run_read_routes_job(void *data)
{
    struct read_routes_job *job = data;

    job->err = balance_read_routes(job->routes);
    job->unselected_table = 0;
    if (job->err == 0 && !job->routes->has_overflowed) {
        job->unselected_table =
            balance_find_unselected_table(job->routes, job->held, job->n_held, &job->unselected_vip);
    }
}

static void free_job_routes(struct read_routes_job *job)
{
    free(job->routes);
    job->routes = NULL;
}

/* Returns the name of an interface that is up and has no Ethernet address, or "". */
static const char *find_tunnel(const struct mirror *mirror)
{
    static const uint8_t NO_MAC[sizeof mirror->links[0].mac];

    FOR_MIRROR_LINKS(link, mirror) {
        if (link->up && !link->loopback && memcmp(link->mac, NO_MAC, sizeof NO_MAC) == 0) {
            return link->name;
        }
    }
    return "";
}

static void on_routes_read(void *ud)
{
    struct reply_routes *routes = ud;
    struct balance *balance = datapath_get_load_balancer(routes->datapath);
    const struct balance_routes *found = routes->read.routes;

    /* After an error the programs keep the earlier routes until the next refresh. */
    if (balance && routes->read.err == 0) {
        struct service_limits *limits = datapath_edit_limits(routes->datapath);
        if (found->has_overflowed && limits->exceeded_routes_max == 0) {
            log_write(LOG_SERVICES_ROUTES, "limit=%d", BALANCE_ROUTES_MAX);
        }
        limits->exceeded_routes_max = found->has_overflowed ? BALANCE_ROUTES_MAX : 0;
        limits->unselected_table = routes->read.unselected_table;
        limits->unselected_vip = routes->read.unselected_vip;
        TEXT_COPY(limits->tunnel, find_tunnel(netlink_mirror(routes->context->netlink)));
        datapath_record_error_if_failed(routes->datapath, balance_set_routes(balance, found));
    }
    free_job_routes(&routes->read);
}

/*
 * Adds the route that a VIP brings to its interface. The kernel has it only once the VIP is here, but the
 * very first reply needs it. The VIP's own routes and rules may lead anywhere.
 */
static void add_route_of_vip(const struct context *context, int slot, struct balance_routes *list)
{
    const struct vip *vip = &context->table->vips[slot];
    const struct link *link = core_link_for(context->core, slot);

    if (!vip->used || !link) {
        return;
    }
    const struct vip_texts texts = table_get_vip_strings(context->table, slot);
    struct balance_route route = {.to = vip->address,
                                  .ifindex = (unsigned)netlink_index(context->netlink, link->name),
                                  .is_conditional = true};
    if (texts.route[0] != '\0' || texts.rule[0] != '\0') {
        route.to.len = 0;
    }
    route.to = prefix_network(route.to);
    FOR_FIRST(other, list->of, list->n) {
        if (other->ifindex == route.ifindex && other->to.len == route.to.len &&
            addr_equal(&other->to.addr, &route.to.addr)) {
            return;
        }
    }
    if (route.ifindex != 0 && prefix_is_subnet(&route.to)) {
        (void)balance_add_route(list, &route); /* The list records an overflow. */
    }
}

/* Adds the routes of the VIPs that have services, and of the other VIPs in their groups. */
static void add_routes_of_vips(const struct reply_routes *routes, struct balance_routes *list)
{
    const struct table *table = routes->context->table;
    bool is_served_group[GROUPS_MAX] = {false};
    int n_vips;
    const struct served_vip *vips = datapath_get_served_vips(routes->datapath, &n_vips);

    FOR_FIRST(served, vips, n_vips) {
        if (table->vips[served->slot].group == SLOT_NONE) {
            add_route_of_vip(routes->context, served->slot, list);
        } else {
            is_served_group[table->vips[served->slot].group] = true;
        }
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->group != SLOT_NONE && is_served_group[vip->group]) {
            add_route_of_vip(routes->context, slot, list);
        }
    }
}

/* Only a VIP's holder has the routing rules for it. */
static void list_held_vips(struct reply_routes *routes)
{
    const struct context *context = routes->context;
    struct read_routes_job *job = &routes->read;
    int n_vips;
    const struct served_vip *vips = datapath_get_served_vips(routes->datapath, &n_vips);

    job->n_held = 0;
    FOR_FIRST(served, vips, n_vips) {
        const struct link *link = core_link_for(context->core, served->slot);
        if (served->state == BALANCE_HERE && link && job->n_held < DIAGNOSED_VIPS_MAX) {
            job->held[job->n_held] = (struct balance_vip_interface){
                .addr = served->addr, .ifindex = (unsigned)netlink_index(context->netlink, link->name)};
            job->n_held++;
        }
    }
}

void reply_routes_refresh(struct reply_routes *routes)
{
    if (job_is_pending(&routes->read.job)) {
        return;
    }
    /* The array is not zeroed, so that only its used part is touched. */
    struct balance_routes *list = malloc(sizeof *list);
    if (!list) {
        return; /* The next refresh tries again. */
    }
    list->n = 0;
    list->has_overflowed = false;
    add_routes_of_vips(routes, list);
    list_held_vips(routes);
    routes->read.routes = list;
    worker_queue(routes->context->workers[WORKER_KERNEL], &routes->read.job);
}

void reply_routes_cancel(struct reply_routes *routes)
{
    worker_cancel(routes->context->workers[WORKER_KERNEL], &routes->read.job);
    free_job_routes(&routes->read);
}

struct reply_routes *reply_routes_new(const struct context *context, struct datapath *datapath)
{
    struct reply_routes *routes = daemon_alloc(sizeof *routes);

    routes->context = context;
    routes->datapath = datapath;
    routes->read.job = (struct job){
        .work = run_read_routes_job, .data = &routes->read, .done = on_routes_read, .ud = routes};
    return routes;
}

void reply_routes_free(struct reply_routes *routes)
{
    free(routes);
}
