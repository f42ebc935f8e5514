#include "daemon/return_route.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/net/device.h"
#include "io/net/requester.h"
#include "io/net/sockaddr.h"
#include "table/lookup.h"

bool return_route_exists(const struct addr *vip, const struct addr *to)
{
    struct endpoint from = {.addr = *vip}, at = {.addr = *to, .port = 9};
    struct sockaddr_storage name;
    int fd = sockaddr_bound(&from, SOCK_DGRAM);
    bool exists = fd < 0 || connect(fd, (struct sockaddr *)&name, sockaddr_from(&at, &name)) == 0;
    if (fd >= 0) {
        close(fd);
    }
    return exists;
}

static const struct addr FAR[] = {{.family = 4, .bytes = {192, 0, 2, 1}}, {.family = 6, .bytes = {0x20, 0x01, 0x0d, 0xb8, [15] = 1}}};

bool return_route_leads_far(const struct addr *from)
{
    return return_route_exists(from, &FAR[from->family == 6]);
}

int return_route_far(const struct addr *from, struct next_hop *ret)
{
    return route_next_hop(from, &FAR[from->family == 6], ret);
}

struct search
{
    struct addr from, to;
    struct next_hop hop;
};

static int find(void *arg)
{
    struct search *search = arg;
    return route_next_hop(&search->from, &search->to, &search->hop);
}

/* False also while the kernel does not answer. */
static bool leaves_elsewhere(const struct daemon *d, const struct node *self, const struct addr *vip, const struct addr *to)
{
    struct search search = {.from = *vip, .to = *to};
    if (requester_ask(d->requester, find, &search, sizeof search) != 0 || search.hop.via.family != 0) {
        return false;
    }
    for (int i = 0; i < self->n_links; i++) {
        if (search.hop.ifindex == (int)netlink_index(d->netlink, self->links[i].name)) {
            return !link_carries(&self->links[i], vip);
        }
    }
    return true;
}

bool return_route_strays(const struct daemon *d, const struct node *self, const struct addr *vip, const struct addr *to)
{
    struct addr beside = *to;
    uint8_t *last = &beside.bytes[to->family == 6 ? 15 : 3];
    *last ^= 1;
    if (netlink_has(d->netlink, &beside)) {
        *last ^= 3;
    }
    return leaves_elsewhere(d, self, vip, to) && leaves_elsewhere(d, self, vip, &beside);
}

bool host_answers_arp(const struct daemon *d, const char *dev, const struct addr *vip, bool is_beside)
{
    int ignores = vip->family == 4 ? device_switch_in_effect(dev, "arp_ignore") : '0';
    return netlink_has_arp(d->netlink, dev) && ignores != '3' && ignores != '8' && (ignores != '2' || is_beside);
}

struct passage
{
    struct addr from, vip;
    int ifindex;
};

static int ask(void *arg)
{
    const struct passage *passage = arg;
    return route_takes(&passage->from, &passage->vip, passage->ifindex);
}

bool host_accepts_packet(const struct daemon *d, const char *dev, const struct addr *from, const struct addr *vip, bool if_unknown)
{
    struct passage passage = {.from = *from, .vip = *vip, .ifindex = (int)netlink_index(d->netlink, dev)};
    if (vip->family != 4 || device_switch_in_effect(dev, "rp_filter") != '1') {
        return true;
    }
    int err = requester_ask(d->requester, ask, &passage, sizeof passage);
    return err == REQUESTER_LATE || err == REQUESTER_BUSY ? if_unknown : err == 0;
}
