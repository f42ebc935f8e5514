/* What the host itself has: its routes and rules, which a worker reads again when they may have changed, and its settings. */

#include "daemon/vip/kernel.h"
#include "io/net/device.h"
#include "io/net/link_local.h"
#include "io/net/nlsock.h"
#include "io/process/priority.h"

/* ---------------------------------------------------------------- its routes and rules */

static void read_routes(void *ud)
{
    struct host *host = ((struct daemon *)ud)->host_has;
    struct gateways *gateways = host->next.gateways;

    gateways[0].family = 4;
    gateways[1].family = 6;
    host->is_read = !route_read_list(&host->next.on_link) && !host_rules_read(&host->next.rules) && !route_gateways(&gateways[0]) && !route_gateways(&gateways[1]);
}

static void take_routes(void *ud)
{
    struct daemon *d = ud;
    struct host *host = d->host_has;

    if (host->is_read) {
        if (memcmp(&host->next.rules, &host->routes.rules, sizeof host->next.rules) != 0) {
            brought_soon(d); /* VIPs beside the host's addresses follow its rules for those */
        }
        memcpy(&host->routes, &host->next, sizeof host->next);
        netlink_take_routes(d->netlink, &host->routes.on_link);
    }
}

void host_look(struct daemon *d)
{
    if (!d->stopping && !worker_has(d->workers[WORKER_KERNEL], read_routes)) {
        worker_run(d->workers[WORKER_KERNEL], read_routes, take_routes, d);
    }
}

/* ----------------------------------------------------------------
 * An interface without a carrier keeps its routes, and Linux sends by the first of two interfaces in a subnet all the same: then it is told to
 * pass over that one's routes, until the carrier is back. */

#define PASSING "ignore_routes_with_linkdown"

struct passing
{
    char dev[DEV_SIZE];
    bool on;
};

static int write_passing(void *arg)
{
    const struct passing *passing = arg;

    priority_lower();
    for (int family = 4; family <= 6; family += 2) {
        (void)!device_set_switch(family, passing->dev, PASSING, '0' + passing->on); /* gone, or read-only in a container: then as the host has it */
    }
    priority_restore();
    return 0;
}

/* `noted` has the interface's name for as long as its switch is set. */
static void pass_over(struct daemon *d, char noted[DEV_SIZE], const char *dev, bool on)
{
    struct passing passing = {.on = on};

    TEXT_COPY(passing.dev, dev);
    if (requester_ask(d->requester, write_passing, &passing, sizeof passing) != REQUESTER_BUSY) {
        text_copy(noted, DEV_SIZE, on ? dev : "");
    }
}

static char *find_passed(struct host *host, const char *dev)
{
    FOR_ALL(name, host->passed_over) {
        if (streq(*name, dev)) {
            return *name;
        }
    }
    return NULL;
}

void host_links_changed(struct daemon *d, const struct link *links, int n)
{
    FOR_FIRST(link, links, n) {
        char *set = find_passed(d->host_has, link->name), *room = find_passed(d->host_has, "");
        bool has_twin = false; /* another interface that is up has a subnet of this one, too */
        FOR_FIRST(other, links, link->up ? 0 : n) {
            FOR_FIRST(own, link->prefixes, link->n_prefixes) {
                has_twin |= other->up && prefix_is_subnet(own) && link_carries(other, &own->addr);
            }
        }
        if (set ? link->up : room && has_twin && device_switch(4, link->name, PASSING) == '0') {
            pass_over(d, set ? set : room, link->name, !set);
        }
    }
}

/* ----------------------------------------------------------------
 * An IPv6 host that has only link-local addresses uses those as source, and not its VIPs.
 *
 * Happy path: when the table has an IPv6 VIP, a worker reads the host's addresses and copies its routes (io/net/link_local.h) before the VIP
 * is added. It updates the copies when IPv6 routes change, until the host has another address. Failure modes: the kernel refuses the copies:
 * this is logged once, and Linux uses the VIP as source. */

#define SOURCE_MS 10 /* after a change: others follow it */

static void set_source(void *ud)
{
    struct host *host = ((struct daemon *)ud)->host_has;

    host->source.result = link_local_set(host->source.wanted);
    if ((host->source.result == LINK_LOCAL_ACTIVE) != host->source.listens) {
        link_local_subscribe(host->source.monitor, host->source.result == LINK_LOCAL_ACTIVE);
    }
}

static void on_source_set(void *ud)
{
    struct daemon *d = ud;
    struct host *host = d->host_has;

    if (host->source.result != host->source.told) {
        (void)log_error(LOG_NETLINK, "the host speaks as a VIP: it has no IPv6 address of its own, and its routes cannot say another", host->source.result);
    }
    host->source.told = host->source.result;
    if ((host->source.result == LINK_LOCAL_ACTIVE) != host->source.listens) {
        host->source.listens = !host->source.listens;
        host_look_at_source(d); /* what happened until then */
    }
}

static void on_source_timer(struct daemon *d)
{
    if (worker_has(d->workers[WORKER_KERNEL], set_source)) {
        host_look_at_source(d);
    } else if ((d->host_has->source.wanted = !d->config->witness && d->n_vips6 > 0) || d->host_has->source.result != 0) {
        worker_run(d->workers[WORKER_KERNEL], set_source, on_source_set, d);
    }
}

void host_look_at_source(struct daemon *d)
{
    if (!d->stopping) {
        timer_within(d, &d->host_has->source.timer, on_source_timer, SOURCE_MS);
    }
}

static void on_heard(uv_poll_t *poll, int status, int events)
{
    struct daemon *d = poll->loop->data;

    if (link_local_routes_changed(d->host_has->source.monitor)) {
        host_look_at_source(d);
    }
}

/* ---------------------------------------------------------------- answers of a VIP */

bool host_has_route(const struct addr *vip, const struct addr *to)
{
    AUTO_CLOSE int fd = socket_to(vip, &(struct endpoint){.addr = *to, .port = DISCARD_PORT}, SOCK_DGRAM);
    return fd >= 0 || fd == -EADDRNOTAVAIL || fd == -EMFILE; /* it could not be asked */
}

const struct addr *host_far_from(const struct addr *addr)
{
    static const struct addr FAR[] = {{.family = 4, .bytes = {192, 0, 2, 1}}, {.family = 6, .bytes = {0x20, 0x01, 0x0d, 0xb8, [15] = 1}}};
    return &FAR[addr->family == 6];
}

/* False also while the kernel does not answer. */
static bool leaves_elsewhere(const struct daemon *d, const struct node *self, const struct addr *vip, const struct addr *to)
{
    struct route_packet packet = {.from = *vip, .to = *to};

    if (requester_ask(d->requester, route_follow, &packet, sizeof packet) != 0 || packet.hop.via.family != 0) {
        return false;
    }
    FOR_FIRST(link, self->links, self->n_links) {
        if (packet.hop.ifindex == (int)netlink_index(d->netlink, link->name)) {
            return !link_carries(link, vip);
        }
    }
    return true;
}

bool host_route_strays(const struct daemon *d, const struct node *self, const struct addr *vip, const struct addr *to)
{
    struct addr beside = *to;
    uint8_t *last = &beside.bytes[addr_size(to) - 1];

    *last ^= 1;
    *last ^= netlink_has(d->netlink, &beside) ? 3 : 0;
    return leaves_elsewhere(d, self, vip, to) && leaves_elsewhere(d, self, vip, &beside);
}

bool host_answers_arp(const struct daemon *d, const char *dev, const struct addr *vip, bool is_beside)
{
    const struct mirror_link *link = netlink_link(d->netlink, dev);
    int ignores = vip->family == 4 ? device_switch_in_effect(dev, "arp_ignore") : '0';
    const struct mirror_address *entry = mirror_find(netlink_mirror(d->netlink), vip);
    bool interface_has_subnet = is_beside || (entry && entry->len < addr_bits(vip));

    return !(link && link->no_arp) && ignores != '8' && (ignores != '2' || interface_has_subnet);
}

bool host_accepts_packet(const struct daemon *d, const char *dev, const struct addr *from, const struct addr *vip, bool if_unknown)
{
    struct route_packet packet = {.from = *from, .to = *vip, .comes_by = (int)netlink_index(d->netlink, dev)};
    int err = vip->family == 4 && device_switch_in_effect(dev, "rp_filter") == '1' ? requester_ask(d->requester, route_follow, &packet, sizeof packet) : 0;

    return requester_is_unanswered(err) ? if_unknown : err == 0;
}

/* ---------------------------------------------------------------- begin and end */

int host_open(struct daemon *d)
{
    struct host *host = d->host_has = parts_memory(d, sizeof *host);

    read_routes(d);
    memcpy(&host->routes, &host->next, sizeof host->next);
    int err = nlsock_open_monitor(&host->source.monitor);
    if (err < 0) {
        return err;
    }
    err = uv_poll_init(&d->loop, &host->source.poll, nl_socket_get_fd(host->source.monitor));
    if (err < 0) {
        return err;
    }
    return uv_poll_start(&host->source.poll, UV_READABLE, on_heard);
}

void host_close(struct daemon *d, bool leave)
{
    struct host *host = d->host_has;

    if (!host) {
        return;
    }
    FOR_ALL(name, host->passed_over) {
        if (**name) {
            pass_over(d, *name, *name, false);
        }
    }
    if (host->source.result != 0 && !leave) {
        (void)!link_local_set(false);
    }
    if (uv_is_active((uv_handle_t *)&host->source.poll)) {
        uv_poll_stop(&host->source.poll);
    }
    nlsock_close(&host->source.monitor);
}
