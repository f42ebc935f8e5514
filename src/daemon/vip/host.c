#include "daemon/vip/host.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "io/net/device.h"
#include "io/net/link_local.h"
#include "io/net/nlsock.h"
#include "io/net/sockaddr.h"
#include "io/process/priority.h"

#define LINKDOWN_SYSCTL "ignore_routes_with_linkdown"
/* The kernel treats this value like 1. It tells a later process that vipd has set the sysctl. */
#define LINKDOWN_SET_BY_VIPD '2'
#define SOURCE_UPDATE_DELAY_MS 10 /* This delay merges a burst of route and address changes. */

struct host_routes
{
    struct route_list on_link;
    struct host_rules rules;
    struct gateways gateways[2]; /* indexed by whether the family is IPv6 */
};

/* Reads the host's routes and rules. */
struct read_routes_job
{
    struct job job;
    bool has_succeeded;
    struct host_routes routes;
};

/* Installs or removes the IPv6 source routes (io/net/link_local.h). */
struct source_routes_job
{
    struct job job;
    struct nl_sock *monitor;
    bool has_ipv6_vips;
    bool is_subscribed; /* The monitor receives changes of IPv6 routes. */
    int result; /* what link_local_sync_source_routes() returned; unless it is 0, source routes may exist */
};

struct host
{
    const struct context *context;
    const struct fence_map *map;
    const struct host_ops *ops;
    void *ud;

    struct host_routes routes;
    struct read_routes_job read_job;

    struct source_routes_job source_job;
    struct timer source_timer;
    struct lasting_poll source_poll;
    int logged_source_result;

    char linkdown_devs[LINKS_MAX][DEV_SIZE]; /* the interfaces on which vipd has set LINKDOWN_SYSCTL */
    bool has_adopted_linkdown;
};

/* ---------------------------------------------------------------- Caching the host's routes and rules */

static bool read_routes(struct host_routes *ret)
{
    if (route_read_main_table(&ret->on_link, &ret->gateways[0], &ret->gateways[1]) != 0) {
        return false;
    }
    return host_rules_read(&ret->rules) == 0;
}

static void run_read_routes_job(void *data)
{
    struct read_routes_job *job = data;

    job->has_succeeded = read_routes(&job->routes);
}

static void on_routes_read(void *ud)
{
    struct host *host = ud;
    const struct host_routes *routes = &host->read_job.routes;

    if (!host->read_job.has_succeeded) {
        return;
    }
    bool have_gateways_changed =
        memcmp(routes->on_link.hops, host->routes.on_link.hops, sizeof routes->on_link.hops) != 0;
    if (have_gateways_changed || memcmp(&routes->rules, &host->routes.rules, sizeof routes->rules) != 0) {
        host->ops->rules_changed(host->ud);
    }
    memcpy(&host->routes, routes, sizeof *routes);
    netlink_take_routes(host->context->netlink, &host->routes.on_link);
}

void host_refresh_routes(struct host *host)
{
    if (!context_is_stopping(host->context) && !job_is_pending(&host->read_job.job)) {
        worker_queue(host->context->workers[WORKER_KERNEL], &host->read_job.job);
    }
}

const struct host_rules *host_get_rules(const struct host *host)
{
    return &host->routes.rules;
}

const struct gateways *host_get_gateways(const struct host *host, int family)
{
    return &host->routes.gateways[family == 6];
}

/* ---------------------------------------------------------------- Interfaces without carrier
 *
 * An interface that loses its carrier keeps its routes. If a second interface is in the same subnet, Linux
 * may go on sending through the dead one. LINKDOWN_SYSCTL prevents that, and is set until the carrier
 * returns. */

struct linkdown_request
{
    char dev[DEV_SIZE];
    bool ignores_routes;
};

/* Writes the sysctl for both address families. Runs on the requester's thread. */
static int write_linkdown_sysctl(void *arg)
{
    const struct linkdown_request *request = arg;
    char value = request->ignores_routes ? LINKDOWN_SET_BY_VIPD : '0';

    priority_lower();
    /* The interface may be gone, or /proc/sys may be read-only. The host's own setting then stays. */
    (void)!device_write_sysctl(4, request->dev, LINKDOWN_SYSCTL, value);
    (void)!device_write_sysctl(6, request->dev, LINKDOWN_SYSCTL, value);
    priority_restore();
    return 0;
}

/* Sets or clears LINKDOWN_SYSCTL on `dev`, and records that in `entry`, an element of host->linkdown_devs. */
static void set_linkdown_sysctl(struct host *host, char entry[DEV_SIZE], const char *dev, bool ignores_routes)
{
    struct linkdown_request request = {.ignores_routes = ignores_routes};

    TEXT_COPY(request.dev, dev);
    int err =
        requester_run_request(host->context->requester, write_linkdown_sysctl, &request, sizeof request);
    if (err != REQUESTER_BUSY) {
        text_copy(entry, DEV_SIZE, ignores_routes ? dev : "");
    }
}

/* Returns the element of host->linkdown_devs with that name, or NULL. The name "" finds a free element. */
static char *find_linkdown_entry(struct host *host, const char *dev)
{
    FOR_ALL(entry, host->linkdown_devs) {
        if (streq(*entry, dev)) {
            return *entry;
        }
    }
    return NULL;
}

static bool shares_subnet_with_live_link(const struct link *link, const struct link *links, int n_links)
{
    FOR_FIRST(other, links, n_links) {
        FOR_FIRST(own, link->prefixes, link->n_prefixes) {
            if (other->up && prefix_is_subnet(own) && link_carries(other, &own->addr)) {
                return true;
            }
        }
    }
    return false;
}

/* Records the interfaces on which a killed process has left LINKDOWN_SYSCTL set. */
static void adopt_linkdown_sysctls(struct host *host, const struct link *links, int n_links)
{
    FOR_FIRST(link, links, n_links) {
        char *free_entry = find_linkdown_entry(host, "");
        if (free_entry && device_read_sysctl(4, link->name, LINKDOWN_SYSCTL) == LINKDOWN_SET_BY_VIPD) {
            text_copy(free_entry, DEV_SIZE, link->name);
        }
    }
}

void host_update_linkdown_sysctls(struct host *host, const struct link *links, int n_links)
{
    if (!host->has_adopted_linkdown && n_links > 0) {
        host->has_adopted_linkdown = true;
        adopt_linkdown_sysctls(host, links, n_links);
    }
    FOR_FIRST(link, links, n_links) {
        char *entry = find_linkdown_entry(host, link->name);
        if (entry && link->up) {
            set_linkdown_sysctl(host, entry, link->name, false);
        }
        if (entry || link->up || !shares_subnet_with_live_link(link, links, n_links)) {
            continue;
        }
        char *free_entry = find_linkdown_entry(host, "");
        if (free_entry && device_read_sysctl(4, link->name, LINKDOWN_SYSCTL) == '0') {
            set_linkdown_sysctl(host, free_entry, link->name, true);
        }
    }
}

/* ---------------------------------------------------------------- IPv6 source routes
 *
 * A host with only link-local IPv6 addresses would use a VIP as its source address. So as soon as the table
 * has an IPv6 VIP, a worker copies the host's routes with a link-local source, and updates the copies when
 * the routes change. If the kernel refuses the copies, that is logged once, and Linux uses the VIP. */

static void run_source_routes_job(void *data)
{
    struct source_routes_job *job = data;

    job->result = link_local_sync_source_routes(job->has_ipv6_vips);
    bool is_active = job->result == LINK_LOCAL_ACTIVE;
    if (is_active != job->is_subscribed) {
        link_local_set_route_subscription(job->monitor, is_active);
    }
}

static void on_source_routes_set(void *ud)
{
    struct host *host = ud;
    struct source_routes_job *job = &host->source_job;
    bool is_active = job->result == LINK_LOCAL_ACTIVE;

    if (job->result != host->logged_source_result) {
        (void)log_error(LOG_NETLINK,
                        "this host uses a VIP as its source address: it has no IPv6 address of its own, and "
                        "its routes cannot select another",
                        job->result);
    }
    host->logged_source_result = job->result;
    if (is_active != job->is_subscribed) {
        job->is_subscribed = is_active;
        host_schedule_source_update(host); /* Routes may have changed before the subscription began. */
    }
}

static void on_source_routes_timer(void *ud)
{
    struct host *host = ud;
    struct source_routes_job *job = &host->source_job;

    if (job_is_pending(&job->job)) {
        host_schedule_source_update(host);
        return;
    }
    job->has_ipv6_vips = !host->context->config->witness && fence_map_count_ipv6(host->map) > 0;
    if (job->has_ipv6_vips || job->result != 0) {
        worker_queue(host->context->workers[WORKER_KERNEL], &job->job);
    }
}

void host_schedule_source_update(struct host *host)
{
    if (!context_is_stopping(host->context)) {
        timer_start_unless_due_sooner(&host->source_timer, on_source_routes_timer, SOURCE_UPDATE_DELAY_MS);
    }
}

static void on_route_monitor_readable(uv_poll_t *poll, int status, int events)
{
    struct host *host = poll->data;

    if (link_local_poll_route_changes(host->source_job.monitor)) {
        host_schedule_source_update(host);
    }
}

/* ------------------------------------------------- Predicting how the kernel would handle a VIP's packets */

bool host_has_route(const struct addr *from, const struct addr *to)
{
    AUTO_CLOSE int fd = socket_to(from, &(struct endpoint){.addr = *to, .port = DISCARD_PORT}, SOCK_DGRAM);

    /* EADDRNOTAVAIL and EMFILE do not show that the route is missing, so they count as success. */
    return fd >= 0 || fd == -EADDRNOTAVAIL || fd == -EMFILE;
}

const struct addr *host_get_sample_remote_address(const struct addr *addr)
{
    static const struct addr REMOTE_IPV4 = {.family = 4, .bytes = {192, 0, 2, 1}};
    static const struct addr REMOTE_IPV6 = {.family = 6, .bytes = {0x20, 0x01, 0x0d, 0xb8, [15] = 1}};

    return addr->family == 6 ? &REMOTE_IPV6 : &REMOTE_IPV4;
}

/*
 * Returns whether a packet from the VIP to `to` leaves without a gateway, by an interface outside the VIP's
 * subnet. Returns false if the route lookup fails or times out.
 */
static bool leaves_by_other_network(const struct context *context, const struct node *self,
                                    const struct addr *vip, const struct addr *to)
{
    struct route_packet packet = {.from = *vip, .to = *to};

    if (requester_run_request(context->requester, route_look_up_next_hop, &packet, sizeof packet) != 0) {
        return false;
    }
    if (packet.hop.via.family != 0) {
        return false;
    }
    FOR_FIRST(link, self->links, self->n_links) {
        if (packet.hop.ifindex == (int)netlink_index(context->netlink, link->name)) {
            return !link_carries(link, vip);
        }
    }
    return true;
}

bool host_misroutes_subnet(const struct context *context, const struct node *self, const struct addr *vip,
                           const struct addr *neighbour)
{
    struct addr second = *neighbour;
    uint8_t *last_byte = &second.bytes[addr_size(neighbour) - 1];

    /*
     * A second address, next to the neighbour's, is tested too, so that a host route for the neighbour alone
     * does not count. It must not be an address of this host.
     */
    *last_byte ^= 1;
    if (netlink_has(context->netlink, &second)) {
        *last_byte ^= 3;
    }
    return leaves_by_other_network(context, self, vip, neighbour) &&
           leaves_by_other_network(context, self, vip, &second);
}

bool host_answers_arp(const struct context *context, const char *dev, const struct addr *vip,
                      bool has_own_address_in_subnet)
{
    const struct mirror_link *link = netlink_link(context->netlink, dev);

    if (link && link->no_arp) {
        return false;
    }
    if (vip->family != 4) {
        return true;
    }
    /*
     * With arp_ignore 8 the kernel never answers. With 2 it answers only hosts in a subnet of the interface.
     */
    int arp_ignore = device_read_effective_sysctl(dev, "arp_ignore");
    const struct mirror_address *entry = mirror_find(netlink_mirror(context->netlink), vip);
    bool interface_has_subnet = has_own_address_in_subnet || (entry && entry->len < addr_bits(vip));
    return arp_ignore != '8' && (arp_ignore != '2' || interface_has_subnet);
}

bool host_accepts_packet(const struct context *context, const char *dev, const struct addr *from,
                         const struct addr *vip, bool if_unknown)
{
    if (vip->family != 4 || device_read_effective_sysctl(dev, "rp_filter") != '1') {
        return true;
    }
    struct route_packet packet = {
        .from = *from, .to = *vip, .incoming_ifindex = (int)netlink_index(context->netlink, dev)};
    int err = requester_run_request(context->requester, route_look_up_next_hop, &packet, sizeof packet);
    if (requester_is_overdue_or_busy(err)) {
        return if_unknown;
    }
    return err == 0;
}

/* ---------------------------------------------------------------- Start and stop */

struct host *host_new(const struct context *context, const struct fence_map *map, const struct host_ops *ops,
                      void *ud)
{
    struct host *host = daemon_alloc(sizeof *host);

    host->context = context;
    host->map = map;
    host->ops = ops;
    host->ud = ud;
    host->read_job.job = (struct job){
        .work = run_read_routes_job, .data = &host->read_job, .done = on_routes_read, .ud = host};
    host->source_job.job = (struct job){
        .work = run_source_routes_job, .data = &host->source_job, .done = on_source_routes_set, .ud = host};
    timer_init(&host->source_timer, context, host);
    return host;
}

void host_free(struct host *host)
{
    free(host);
}

int host_open(struct host *host)
{
    (void)read_routes(&host->routes); /* After a failure, the next refresh reads the routes again. */

    int err = nlsock_open_monitor(&host->source_job.monitor);
    if (err < 0) {
        return err;
    }
    err = uv_poll_init(host->context->loop, &host->source_poll.handle,
                       nl_socket_get_fd(host->source_job.monitor));
    if (err < 0) {
        return err;
    }
    host->source_poll.handle.data = host;
    return handles_start_lasting_poll(&host->source_poll, on_route_monitor_readable);
}

void host_close(struct host *host, bool keeps_sysctls)
{
    worker_cancel(host->context->workers[WORKER_KERNEL], &host->source_job.job);
    worker_cancel(host->context->workers[WORKER_KERNEL], &host->read_job.job);
    FOR_ALL(entry, host->linkdown_devs) {
        if ((*entry)[0] != '\0' && !keeps_sysctls) {
            set_linkdown_sysctl(host, *entry, *entry, false);
        }
    }
    if (uv_is_active((uv_handle_t *)&host->source_poll)) {
        uv_poll_stop(&host->source_poll.handle);
    }
    nlsock_close(&host->source_job.monitor);
}
