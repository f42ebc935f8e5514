/* Creates and deletes the macvlan interfaces that give VIPs a virtual MAC address. Each macvlan carries one
 * VIP. It is deleted together with the VIP's address, before the release of the VIP is reported.
 *
 * Replies leave by the lower interface. Its ARP requests must not use the VIP as sender, or the client would
 * learn the host's MAC address for the VIP. So the lower interface has arp_announce=2 while it has such a
 * macvlan, and gets its original value back afterwards. The original value is saved as the arp_announce of
 * each macvlan, where it survives a crash of the daemon and disappears with a reboot. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <linux/ip.h>

#include "io/net/device.h"
#include "io/net/interface_config.h"
#include "io/net/netlink_private.h"
#include "io/net/nlsock.h"

#define ARP_ANNOUNCE "arp_announce"
/* With arp_announce=2, ARP requests use the interface's best local address as sender. */
#define ARP_ANNOUNCE_BEST_LOCAL '2'
#define ARP_IGNORE_OTHER_INTERFACES '1' /* The interface replies to ARP only for its own addresses. */
#define RP_FILTER_LOOSE 2
/* A macvlan's name contains the VIP's index in the VIP table, and has room for five digits of it. */
#define SLOT_MODULUS_IN_NAME 100000

/* ------------------------------------------- Netlink requests that create, configure and delete a macvlan */

/* A request to create or delete a macvlan, and then to set arp_announce on the lower interface.
 * Sysctl values are characters, such as '2'. */
struct vmac_change
{
    int ifindex; /* the macvlan to delete, or 0 to create one */
    int lower_ifindex;
    char name[DEV_SIZE];
    uint8_t mac[6];
    int saved_arp_announce;    /* the lower interface's original value, to be saved in the new macvlan */
    char lower_name[DEV_SIZE]; /* The name is empty if the lower interface keeps its arp_announce. */
    int lower_arp_announce;
    struct kernel_reason reason; /* the kernel's error message if it rejects the change */
};

static int put_macvlan_attributes(struct nl_msg *request, const struct vmac_change *change)
{
    NLA_PUT_U32(request, IFLA_LINK, (uint32_t)change->lower_ifindex);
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
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_message(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    if (put_macvlan_attributes(request, change) < 0) {
        return -ENOMEM;
    }
    return nlsock_send_change(request, &change->reason);
}

/* Configures a new macvlan, and sets it up.
 *
 * With its default settings the macvlan would answer ARP for the host's other addresses, and would get an
 * IPv6 address of its own. Its rp_filter is loose because the replies leave by the lower interface. */
static int configure_macvlan(int ifindex, struct vmac_change *change)
{
    const struct link_ipv4_setting settings[] = {
        {IPV4_DEVCONF_ARP_IGNORE, ARP_IGNORE_OTHER_INTERFACES - '0'},
        {IPV4_DEVCONF_ARP_ANNOUNCE, (uint32_t)(change->saved_arp_announce - '0')},
        {IPV4_DEVCONF_RP_FILTER, RP_FILTER_LOOSE},
    };
    int err = link_config_set_ipv4_sysctls(ifindex, settings, countof(settings), &change->reason);

    if (err < 0) {
        return err;
    }
    err = link_config_disable_ipv6_autoconf(ifindex, &change->reason);
    if (err < 0) {
        return err;
    }
    return link_config_bring_interface_up(ifindex, &change->reason);
}

static int create_and_configure_macvlan(struct vmac_change *change)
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
        (void)!link_config_delete_interface(
            ifindex, NULL); /* If the deletion fails, netlink_vmac_tidy() retries it. */
    }
    return err;
}

/* Carries out a struct vmac_change in the requester's thread. Returns 0 or -errno. */
static int apply_vmac_change(void *arg)
{
    struct vmac_change *change = arg;
    int err;

    if (change->ifindex != 0) {
        err = link_config_delete_interface(change->ifindex, &change->reason);
    } else {
        err = create_and_configure_macvlan(change);
    }
    if (err == 0 && change->lower_name[0] != '\0') {
        /* An error is ignored, because /proc/sys is read-only in containers. */
        (void)!device_write_sysctl(4, change->lower_name, ARP_ANNOUNCE, change->lower_arp_announce);
    }
    return err;
}

static int submit_vmac_change(struct netlink *nl, struct vmac_change *change)
{
    int err = requester_run_request(nl->config.requester, apply_vmac_change, change, sizeof *change);
    int sync_err = netlink_sync(nl);

    if (err < 0) {
        return err;
    }
    return sync_err;
}

/* ------------------------------------------------------------------ adding and removing macvlans */

void netlink_vmac_name(unsigned slot, const uint8_t mac[6], char ret[DEV_SIZE])
{
    snprintf(ret, DEV_SIZE, MIRROR_VMAC_PREFIX "%u.%u", mac[5], slot % SLOT_MODULUS_IN_NAME);
}

static bool is_vmac_on_interface(const struct mirror_link *link, int lower_ifindex)
{
    return link->parent == lower_ifindex && mirror_is_vmac(link);
}

/*
 * Returns the arp_announce that the administrator has set on the lower interface, or -errno. If the current
 * value is 2, vipd may have set it, so the original value is read from an existing macvlan. Any other value
 * comes from the administrator, and is saved in all macvlans of that interface.
 */
static int read_and_save_original_arp_announce(const struct mirror *mirror, const struct mirror_link *lower)
{
    int current = device_read_sysctl(4, lower->name, ARP_ANNOUNCE);

    FOR_MIRROR_LINKS(macvlan, mirror) {
        if (!is_vmac_on_interface(macvlan, lower->ifindex)) {
            continue;
        }
        if (current == ARP_ANNOUNCE_BEST_LOCAL) {
            return device_read_sysctl(4, macvlan->name, ARP_ANNOUNCE);
        }
        /* If the write fails, the macvlan keeps the older saved value. */
        (void)!device_write_sysctl(4, macvlan->name, ARP_ANNOUNCE, current);
    }
    return current;
}

static bool is_last_vmac_on_interface(const struct mirror *mirror, const struct mirror_link *macvlan)
{
    FOR_MIRROR_LINKS(other, mirror) {
        if (other != macvlan && is_vmac_on_interface(other, macvlan->parent)) {
            return false;
        }
    }
    return true;
}

/*
 * Returns the lower interface's original arp_announce as saved in the macvlan, 0 if none is saved, or
 * -errno. configure_macvlan() saves the value and sets arp_ignore=1 in one request, so arp_ignore shows
 * whether the value was saved.
 */
static int read_saved_arp_announce(const struct mirror_link *macvlan)
{
    if (device_read_sysctl(4, macvlan->name, "arp_ignore") != ARP_IGNORE_OTHER_INTERFACES) {
        return 0;
    }
    return device_read_sysctl(4, macvlan->name, ARP_ANNOUNCE);
}

/* Deletes a macvlan. With the last macvlan, the lower interface gets its original arp_announce back, unless
 * the administrator has changed the value meanwhile. Returns 0 or -errno. */
static int delete_macvlan(struct netlink *nl, const struct mirror_link *macvlan)
{
    const char *lower_name = mirror_name(&nl->mirror, macvlan->parent);
    int saved = read_saved_arp_announce(macvlan);
    struct vmac_change change = {.ifindex = macvlan->ifindex, .lower_arp_announce = saved};
    bool needs_restoring =
        saved > 0 && saved != ARP_ANNOUNCE_BEST_LOCAL && is_last_vmac_on_interface(&nl->mirror, macvlan);

    if (needs_restoring && device_read_sysctl(4, lower_name, ARP_ANNOUNCE) == ARP_ANNOUNCE_BEST_LOCAL) {
        TEXT_COPY(change.lower_name, lower_name);
    }
    return submit_vmac_change(nl, &change);
}

int netlink_vmac_add(struct netlink *nl, const char *name, const char *parent, const uint8_t mac[6],
                     struct kernel_reason *ret_reason)
{
    const struct mirror_link *existing = netlink_link(nl, name);
    const struct mirror_link *lower = netlink_link(nl, parent);

    if (nl->sealed) {
        return -ESHUTDOWN;
    }
    if (lower == NULL) {
        return -ENODEV;
    }
    if (existing != NULL) {
        if (existing->parent == lower->ifindex && memcmp(existing->mac, mac, sizeof existing->mac) == 0) {
            return 0;
        }
        int err = delete_macvlan(nl, existing);
        if (err < 0) {
            return err;
        }
        lower = netlink_link(nl, parent); /* The deletion has moved the entries of the netlink cache. */
        if (lower == NULL) {
            return -ENODEV;
        }
    }

    int original = read_and_save_original_arp_announce(&nl->mirror, lower);
    bool is_original_valid = original >= '0' && original <= ARP_ANNOUNCE_BEST_LOCAL;
    struct vmac_change change = {
        .lower_ifindex = lower->ifindex,
        .lower_arp_announce = ARP_ANNOUNCE_BEST_LOCAL,
        .saved_arp_announce = is_original_valid ? original : ARP_ANNOUNCE_BEST_LOCAL,
    };
    memcpy(change.mac, mac, sizeof change.mac);
    TEXT_COPY(change.name, name);
    if (original != ARP_ANNOUNCE_BEST_LOCAL) {
        /*
         * The primary name is used, because `parent` may be an altname, for which /proc/sys has no
         * directory.
         */
        TEXT_COPY(change.lower_name, lower->name);
    }
    int err = submit_vmac_change(nl, &change);
    *ret_reason = change.reason;
    return err;
}

static bool link_has_vip(const struct mirror *mirror, int ifindex)
{
    FOR_ADDRESSES(entry, mirror) {
        if (entry->ifindex == ifindex && entry->marked) {
            return true;
        }
    }
    return false;
}

int netlink_vmac_tidy(struct netlink *nl)
{
    int first_err = 0;

    /*
     * The loop runs backwards, because deleting a link from the cache's array shifts only the links after
     * it.
     */
    for (int position = nl->mirror.n_links - 1; position >= 0; position--) {
        if (position >= nl->mirror.n_links) {
            continue; /* Further links have disappeared during the last deletion. */
        }
        const struct mirror_link *link = &nl->mirror.links[position];
        if (!mirror_is_vmac(link) || link_has_vip(&nl->mirror, link->ifindex)) {
            continue;
        }
        char name[DEV_SIZE];
        TEXT_COPY(name, link->name);
        int err = delete_macvlan(nl, link);
        if (err < 0 && !requester_is_overdue_or_busy(err)) {
            log_write(LOG_NETLINK, "what=\"removing a virtual MAC address\" dev=%s error=\"%s\"", name,
                      strerror(-err));
        }
        if (first_err == 0) {
            first_err = err;
        }
    }
    return first_err;
}
