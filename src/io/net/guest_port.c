/* Searches the kernel's forwarding databases for a guest of this host. See guest_port.h. */

#include "io/net/guest_port.h"

#include <string.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#define ENTRIES_MAX 32 /* A bridge has one entry for each VLAN in which it has seen a MAC address. */

static const char *const GUEST_LINK_KINDS[] = {"tun", "veth", "netkit"};

/* The entries for one MAC address. */
struct entry_list
{
    const uint8_t *mac;
    unsigned n;
    struct parsed_fdb_entry entries[ENTRIES_MAX];
};

struct fdb_search
{
    struct entry_list sought;
    struct entry_list outside;
};

static void add_entry_if_mac_matches(struct entry_list *list, const struct parsed_fdb_entry *entry)
{
    if (list->n < ENTRIES_MAX && memcmp(entry->mac, list->mac, sizeof entry->mac) == 0) {
        list->entries[list->n] = *entry;
        list->n++;
    }
}

static bool on_fdb_entry(void *ud, const struct nlmsghdr *message)
{
    struct fdb_search *search = ud;
    struct parsed_fdb_entry entry;

    if (nlparse_fdb_entry(message, &entry)) {
        add_entry_if_mac_matches(&search->sought, &entry);
        add_entry_if_mac_matches(&search->outside, &entry);
    }
    return true;
}

static bool on_link(void *ud, const struct nlmsghdr *message)
{
    bool *is_guest_kind = ud;
    struct parsed_link link;

    if (!nlparse_link(message, &link)) {
        return false;
    }
    FOR_ALL(kind, GUEST_LINK_KINDS) {
        *is_guest_kind |= streq(link.kind, *kind);
    }
    return true;
}

/* Returns `ifindex` if the interface is of a kind that leads to a guest, and otherwise 0 or -errno. */
static int check_link_kind(int ifindex)
{
    const struct ifinfomsg header = {.ifi_family = AF_UNSPEC, .ifi_index = ifindex};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETLINK, 0, &header, sizeof header);
    bool is_guest_kind = false;

    int err = nlsock_send_query(NETLINK_ROUTE, request, on_link, &is_guest_kind);
    if (err < 0) {
        return err;
    }
    return is_guest_kind ? ifindex : 0;
}

/* Returns whether the entry's bridge reaches the outside host, and does so through another port. */
static bool is_beside_uplink(const struct parsed_fdb_entry *entry, const struct entry_list *outside)
{
    bool has_uplink = false;

    FOR_FIRST(uplink, outside->entries, outside->n) {
        if (uplink->header.ndm_ifindex == entry->header.ndm_ifindex) {
            return false;
        }
        has_uplink |= uplink->bridge_ifindex == entry->bridge_ifindex;
    }
    return has_uplink && entry->bridge_ifindex != 0;
}

/* A macvlan adds its MAC address to those that its lower interface receives, in any network namespace.
 * Entries of a VXLAN interface look the same, but name remote hosts, and so include the outside host's. */
static bool is_macvlan_entry(const struct parsed_fdb_entry *entry, const struct entry_list *outside)
{
    FOR_FIRST(other, outside->entries, outside->n) {
        if (other->header.ndm_ifindex == entry->header.ndm_ifindex && other->bridge_ifindex == 0) {
            return false;
        }
    }
    return entry->bridge_ifindex == 0 && entry->header.ndm_state == NUD_PERMANENT;
}

int guest_port_find(const uint8_t mac[6], const uint8_t outside_mac[6])
{
    const struct ndmsg header = {.ndm_family = AF_BRIDGE};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETNEIGH, NLM_F_DUMP, &header, sizeof header);
    struct fdb_search search = {.sought.mac = mac, .outside.mac = outside_mac};

    int err = nlsock_send_query(NETLINK_ROUTE, request, on_fdb_entry, &search);
    if (err < 0) {
        return err;
    }
    FOR_FIRST(entry, search.sought.entries, search.sought.n) {
        if (is_macvlan_entry(entry, &search.outside)) {
            return entry->header.ndm_ifindex;
        }
        if (!is_beside_uplink(entry, &search.outside)) {
            continue;
        }
        int result = check_link_kind(entry->header.ndm_ifindex);
        if (result != 0) {
            return result;
        }
    }
    return 0;
}
