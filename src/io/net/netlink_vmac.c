/* Interfaces for virtual MAC addresses: macvlans. Each carries one VIP, and is there for as long as that: what takes the address away takes the
 * interface with it, before anybody is told that the VIP has been released.
 *
 * Answers leave by the interface below. When that asks for a client's MAC address it must not do so as the VIP, or the client would learn the host's MAC
 * address for it. So arp_announce is 2 there as long as it carries a virtual MAC address, and then what it was before. The interfaces
 * above keep that, as their own arp_announce: it is there after a crash, and gone with them after a reboot. */

#include <linux/ip.h>

#include "io/net/device.h"
#include "io/net/link_config.h"
#include "io/net/netlink_private.h"
#include "io/net/nlsock.h"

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
    struct kernel_reason reason; /* the kernel's explanation if it refuses the change */
};

static int put_macvlan(struct nl_msg *request, const struct vmac_change *change)
{
    NLA_PUT_U32(request, IFLA_LINK, (uint32_t)change->below);
    NLA_PUT_STRING(request, IFLA_IFNAME, change->name);
    NLA_PUT(request, IFLA_ADDRESS, sizeof change->mac, change->mac);

    struct nlattr *info = nla_nest_start(request, IFLA_LINKINFO);
    NLA_PUT_STRING(request, IFLA_INFO_KIND, "macvlan");
    struct nlattr *data = nla_nest_start(request, IFLA_INFO_DATA);
    NLA_PUT_U32(request, IFLA_MACVLAN_MODE, MACVLAN_MODE_BRIDGE);
    if (info == NULL || data == NULL) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, data);
    nla_nest_end(request, info);
    return 0;

nla_put_failure:
    return -EMSGSIZE;
}

static int create_macvlan(struct vmac_change *change)
{
    const struct ifinfomsg header = {.ifi_family = AF_UNSPEC};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &header, sizeof header);

    if (request == NULL || put_macvlan(request, change) < 0) {
        return -ENOMEM;
    }
    return nlsock_change(request, &change->reason);
}

/* Configures a new macvlan, and sets it up.
 *
 * With its default settings the macvlan would answer ARP for the host's other addresses, and would get an IPv6
 * address of its own. Its rp_filter is loose because the replies leave by the lower interface. */
static int configure_macvlan(int ifindex, struct vmac_change *change)
{
    const struct link_ipv4_setting settings[] = {
        {IPV4_DEVCONF_ARP_IGNORE, OWN_ADDRESSES - '0'},
        {IPV4_DEVCONF_ARP_ANNOUNCE, (uint32_t)(change->kept - '0')},
        {IPV4_DEVCONF_RP_FILTER, RP_FILTER_LOOSE},
    };
    int err = link_config_set_ipv4(ifindex, settings, LENGTH(settings), &change->reason);

    if (err < 0) {
        return err;
    }
    err = link_config_disable_ipv6_autoconf(ifindex, &change->reason);
    if (err < 0) {
        return err;
    }
    return link_config_set_up(ifindex, &change->reason);
}

static int add_macvlan(struct vmac_change *change)
{
    int err = create_macvlan(change);

    if (err < 0) {
        return err;
    }
    int ifindex = (int)if_nametoindex(change->name);
    if (ifindex == 0) {
        return -ENODEV;
    }
    err = configure_macvlan(ifindex, change);
    if (err < 0) {
        (void)!link_config_delete(ifindex, NULL); /* netlink_vmac_tidy() tries again. */
    }
    return err;
}

/* Runs in the requester's thread. */
static int apply_vmac_change(void *arg)
{
    struct vmac_change *change = arg;
    int err;

    if (change->ifindex != 0) {
        err = link_config_delete(change->ifindex, &change->reason);
    } else {
        err = add_macvlan(change);
    }
    if (err == 0 && change->on[0] != '\0') {
        (void)!device_set_switch(4, change->on, ANNOUNCE, change->announce); /* Containers have a read-only /proc/sys. */
    }
    return err;
}

static int ask(struct netlink *nl, struct vmac_change *change)
{
    int err = requester_ask(nl->config.requester, apply_vmac_change, change, sizeof *change), synced = netlink_sync(nl);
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

int netlink_vmac_add(struct netlink *nl, const char *name, const char *parent, const uint8_t mac[6], struct kernel_reason *ret_reason)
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
    err = ask(nl, &change);
    *ret_reason = change.reason;
    return err;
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
