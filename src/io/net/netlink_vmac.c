/* Interfaces for virtual MAC addresses: macvlans. Each carries one VIP, and is there for as long as that: what takes the address away takes the
 * interface with it, before anybody is told that the VIP has been released.
 *
 * Answers leave by the interface below. When that asks for a client's MAC address it must not do so as the VIP, or the client would learn the host's MAC
 * address for it. So arp_announce is 2 there as long as it carries a virtual MAC address, and then what it was before. The interfaces
 * above keep that, as their own arp_announce: it is there after a crash, and gone with them after a reboot. */

#include <linux/ip.h>

#include "io/net/device.h"
#include "io/net/netlink_private.h"

#define ANNOUNCE "arp_announce"
#define ANNOUNCE_BEST '2'
#define OWN_ADDRESSES '1' /* arp_ignore, which is set together with arp_announce */
#define RP_FILTER_LOOSE 2

/* ------------------------------------------------------------------ requests */

/* What is to become of an interface, and of arp_announce on the one below. */
struct vmac_change
{
    int ifindex, below; /* ifindex 0: it is to be made */
    char name[DEV_SIZE];
    uint8_t mac[6];
    int kept;          /* arp_announce of the new one */
    char on[DEV_SIZE]; /* "": nothing is written there */
    int announce;
};

static int create(const struct vmac_change *change)
{
    const uint32_t mode = MACVLAN_MODE_BRIDGE;
    struct rtnl_message request = rtnl_message(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);

    rtnl_put(&request, IFLA_LINK, RTNL_VALUE(change->below));
    rtnl_put(&request, IFLA_IFNAME, change->name, strlen(change->name) + 1);
    rtnl_put(&request, IFLA_ADDRESS, RTNL_VALUE(change->mac));
    struct rtattr *info = rtnl_begin(&request, IFLA_LINKINFO);
    rtnl_put(&request, IFLA_INFO_KIND, "macvlan", sizeof "macvlan");
    struct rtattr *data = rtnl_begin(&request, IFLA_INFO_DATA);
    rtnl_put(&request, IFLA_MACVLAN_MODE, RTNL_VALUE(mode));
    rtnl_end(&request, data);
    rtnl_end(&request, info);
    return rtnl_send(&request);
}

/* Before it is up: without these it would answer for the host's other addresses, too, and have an IPv6 address of its own. It takes packets whose
 * answers leave by the interface below. */
static int configure(int ifindex, uint32_t arp_announce, bool has_ipv6)
{
    const uint32_t own_addresses = 1, loose = RP_FILTER_LOOSE;
    const uint8_t none = IN6_ADDR_GEN_MODE_NONE;
    struct rtnl_message request = rtnl_message(RTM_SETLINK, 0);
    struct rtattr *families = rtnl_begin(&request, IFLA_AF_SPEC), *ipv4 = rtnl_begin(&request, AF_INET), *conf = rtnl_begin(&request, IFLA_INET_CONF);

    request.link.ifi_index = ifindex;
    rtnl_put(&request, IPV4_DEVCONF_ARP_IGNORE, RTNL_VALUE(own_addresses));
    rtnl_put(&request, IPV4_DEVCONF_ARP_ANNOUNCE, RTNL_VALUE(arp_announce));
    rtnl_put(&request, IPV4_DEVCONF_RP_FILTER, RTNL_VALUE(loose));
    rtnl_end(&request, conf);
    rtnl_end(&request, ipv4);
    if (has_ipv6) {
        struct rtattr *ipv6 = rtnl_begin(&request, AF_INET6);
        rtnl_put(&request, IFLA_INET6_ADDR_GEN_MODE, RTNL_VALUE(none));
        rtnl_end(&request, ipv6);
    }
    rtnl_end(&request, families);
    int err = rtnl_send(&request);
    return has_ipv6 && (err == -EAFNOSUPPORT || err == -EOPNOTSUPP) ? configure(ifindex, arp_announce, false) : err;
}

/* RTM_SETLINK sets it up; RTM_DELLINK removes it. */
static int tell_link(uint16_t type, int ifindex)
{
    struct rtnl_message request = rtnl_message(type, 0);

    request.link.ifi_index = ifindex;
    request.link.ifi_flags = request.link.ifi_change = type == RTM_SETLINK ? IFF_UP : 0;
    int err = rtnl_send(&request);
    return err == -ENODEV && type == RTM_DELLINK ? 0 : err;
}

static int carry_out(void *arg)
{
    const struct vmac_change *change = arg;
    int err = change->ifindex ? tell_link(RTM_DELLINK, change->ifindex) : create(change);

    if (!err && !change->ifindex) {
        int ifindex = (int)if_nametoindex(change->name);
        err = ifindex ? configure(ifindex, (uint32_t)(change->kept - '0'), true) : -ENODEV;
        err = err ? err : tell_link(RTM_SETLINK, ifindex);
        if (err && ifindex) {
            (void)tell_link(RTM_DELLINK, ifindex);
        }
    }
    if (!err && change->on[0]) {
        (void)!device_set_switch(4, change->on, ANNOUNCE, change->announce);
    }
    return err;
}

static int ask(struct netlink *nl, struct vmac_change *change)
{
    int err = requester_ask(nl->config.requester, carry_out, change, sizeof *change), synced = netlink_sync(nl);
    return err ? err : synced;
}

/* ------------------------------------------------------------------ the interfaces */

void netlink_vmac_name(unsigned slot, const uint8_t mac[6], char ret[DEV_SIZE])
{
    snprintf(ret, DEV_SIZE, MIRROR_VMAC_PREFIX "%u.%u", mac[5], slot % 100000);
}

/* What the interface has to have again later. Where it is 2, those above know whether that is the administrator's value. */
static int announce_before(const struct mirror *mirror, const struct mirror_link *on)
{
    int now = device_switch(4, on->name, ANNOUNCE);

    FOR_MIRROR_LINKS(above, mirror) {
        if (above->parent != on->ifindex || !mirror_is_vmac(above)) {
            continue;
        }
        if (now == ANNOUNCE_BEST) {
            return device_switch(4, above->name, ANNOUNCE);
        }
        (void)!device_set_switch(4, above->name, ANNOUNCE, now); /* somebody has changed it meanwhile */
    }
    return now;
}

static int delete(struct netlink *nl, const struct mirror_link *link)
{
    const char *on = mirror_name(&nl->mirror, link->parent);
    struct vmac_change change = {.ifindex = link->ifindex};
    bool is_last = true;

    FOR_MIRROR_LINKS(other, &nl->mirror) {
        is_last = is_last && (other == link || other->parent != link->parent || !mirror_is_vmac(other));
    }
    change.announce = device_switch(4, link->name, "arp_ignore") == OWN_ADDRESSES ? device_switch(4, link->name, ANNOUNCE) : 0;
    if (is_last && change.announce > 0 && change.announce != ANNOUNCE_BEST && device_switch(4, on, ANNOUNCE) == ANNOUNCE_BEST) {
        TEXT_COPY(change.on, on);
    }
    return ask(nl, &change);
}

int netlink_vmac_add(struct netlink *nl, const char *name, const char *parent, const uint8_t mac[6])
{
    const struct mirror_link *link = netlink_link(nl, name), *on = netlink_link(nl, parent);

    if (nl->sealed || !on) {
        return nl->sealed ? -ESHUTDOWN : -ENODEV;
    }
    if (link && link->parent == on->ifindex && memcmp(link->mac, mac, sizeof link->mac) == 0) {
        return 0;
    }
    int err = link ? delete(nl, link) : 0;
    if (err || !(on = netlink_link(nl, parent))) {
        return err ? err : -ENODEV;
    }
    int before = announce_before(&nl->mirror, on);
    struct vmac_change change = {.below = on->ifindex, .announce = ANNOUNCE_BEST, .kept = before >= '0' && before <= ANNOUNCE_BEST ? before : ANNOUNCE_BEST};
    memcpy(change.mac, mac, sizeof change.mac);
    TEXT_COPY(change.name, name);
    TEXT_COPY(change.on, before != ANNOUNCE_BEST ? on->name : ""); /* `parent` can be another name of it */
    return ask(nl, &change);
}

static bool has_address(const struct mirror *mirror, int ifindex)
{
    FOR_ADDRESSES(at, mirror) {
        if (at->ifindex == ifindex && at->marked) {
            return true;
        }
    }
    return false;
}

int netlink_vmac_tidy(struct netlink *nl)
{
    int first = 0;

    for (int p = nl->mirror.n_links - 1; p >= 0; p--) { /* when one goes, those before it are where they were */
        const struct mirror_link *link = &nl->mirror.links[p];
        char name[DEV_SIZE];
        if (p >= nl->mirror.n_links || !mirror_is_vmac(link) || has_address(&nl->mirror, link->ifindex)) {
            continue;
        }
        TEXT_COPY(name, link->name);
        int err = delete(nl, link);
        if (err && !requester_is_unanswered(err)) {
            log_write(LOG_NETLINK, "what=\"removing a virtual MAC address\" dev=%s error=\"%s\"", name, strerror(-err));
        }
        first = first ? first : err;
    }
    return first;
}
