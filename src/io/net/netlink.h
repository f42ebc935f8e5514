#ifndef VIPD_IO_NETLINK_H
#define VIPD_IO_NETLINK_H

/* Interfaces and addresses of this host. Translates between the kernel and the daemon and decides nothing; why
 * addresses look as they do is in docs/design/addresses.md. */

#include "io/net/kernel_reason.h"
#include "io/net/mirror.h"
#include "io/net/requester.h"
#include "io/net/route.h"

/* Positive outcomes of adding. */
#define NETLINK_FOREIGN 1 /* the host has this address without our mark: not touched; netlink_address_del would */
#define NETLINK_NO_LINK 2 /* there is no interface of that name */
/* Additions and removals may also have the results REQUESTER_LATE and REQUESTER_BUSY (requester.h). A late one is reported by ops.address when it is over. */

struct netlink;

struct netlink_config
{
    const char (*interfaces)[DEV_SIZE]; /* copied; may be NULL when n is 0 */
    int n;                              /* 0..LINKS_MAX; 0 = every interface that is not loopback */
    struct worker *worker;              /* renews; outlives the netlink. May be NULL where nothing is renewed */
    struct requester *requester;        /* makes all other requests; outlives the netlink. NULL: the caller waits for each */
};

/* Called from the loop only, never from within a netlink_ function. An op may call any netlink_ function. All but `address` may be NULL. */
struct netlink_ops
{
    /* The set of links, their up state or own prefixes changed: ask netlink_links; or an interface that is none of them is new, up or
     * down as it was not before, or has another name. Once per loop turn at most. */
    void (*links)(void *ud);
    /* The hardware address of an interface changed: neighbours have to learn its addresses anew. */
    void (*hardware)(void *ud, const char *dev);
    /* An address appeared, disappeared or changed its mark on some interface, by our doing or another's. present is
     * the state at the time of the call; marked is the entry's own that changed. */
    void (*address)(void *ud, const struct addr *addr, bool present, bool marked);
    /* Somebody removed a tc filter, or a qdisc with its filters, from some interface. Once per loop turn at most. */
    void (*filter_gone)(void *ud);
    /* Somebody else removed a route or a rule that a VIP brought. Once per loop turn at most. */
    void (*path_gone)(void *ud);
    /* One of our addresses is there, and the kernel takes no packets for it: somebody removed its route from the table `local`. */
    void (*deaf)(void *ud, const struct addr *addr);
    /* Notifications were lost and everything was read anew; look at all of it again. */
    void (*resync)(void *ud);
};

/* One address of a batch; with its own result. */
struct netlink_item
{
    char dev[DEV_SIZE];    /* of an addition */
    struct prefix address; /* a deletion looks at address.addr alone */
    bool with_subnet_length; /* The address gets address.len as its prefix length, and not 32 or 128. */
    bool preferred;          /* The address is not deprecated, so IPv6 may choose it as source. */
    uint32_t min_lifetime_s; /* An addition or a renewal gives the address at least this lifetime. */
    int result;
    struct kernel_reason reason; /* the kernel's explanation of a negative result */
};

/* Reads links and addresses before it returns. -EINVAL: more
 * interfaces than LINKS_MAX; other -errno. */
[[nodiscard]] int netlink_init(struct netlink **ret, uv_loop_t *loop, const struct netlink_config *config,
                           const struct netlink_ops *ops, void *ud);

/* Ends it; the loop frees it. Takes NULL. Addresses stay as they are. */
void netlink_close(struct netlink *netlink);

/* Fills the configured interfaces in their configured order, by their own names (one that does not exist is down and has no prefix), or all
 * by name, at most max; where there are more, those with a subnet come first, and of these the oldest. Prefixes are its own addresses with
 * their lengths, sorted, one of each network first; left out are our VIPs, IPv6 link-local and temporary addresses. Returns how many. */
int netlink_links(struct netlink *netlink, struct link *ret, int max);
/* At its place among the sorted prefixes, unless it is there; of more than there is room for the last one is left out. */
void link_add_prefix(struct link *link, const struct prefix *prefix);

/* All interfaces and addresses, as of the last netlink_sync, of our own operations, or of the loop; and an interface by a name of it, or NULL. */
const struct mirror *netlink_mirror(const struct netlink *netlink);
const struct mirror_link *netlink_link(const struct netlink *netlink, const char *name);

/* Whether there is an interface of that name, among all that the host has, that is up and has a carrier. */
bool netlink_is_up(const struct netlink *netlink, const char *name);

/* The host's on-link routes as they are now (route_read_subnets_and_gateways): an interface has their subnets, too, where it has no address of them. Read once by
 * netlink_init(); the kernel is not asked again, for a router may have a million routes. */
void netlink_take_routes(struct netlink *netlink, const struct route_list *on_link);

/* Takes in what the kernel has reported until now, so that what follows is as new as a question to the kernel would be.
 * 0, or -errno: the mirror cannot be trusted now; tried again by itself, then ops.resync. */
[[nodiscard]] int netlink_sync(struct netlink *netlink);

/* Adds VIPs with our mark, or renews them, for valid_s (1..) seconds, and returns when the kernel accepts their packets. A result is 0,
 * NETLINK_FOREIGN, NETLINK_NO_LINK, -EINVAL, -ETIMEDOUT, or the kernel's -errno.
 *
 * The kernel walks a list for each: every IPv4 address of the interface (20 ns each, as measured), and every IPv6 address of the host (0.3 to 0.6 us
 * each). So it takes only as many of the first items as fit into budget_ms, more or less, and at least one. Returns how many: the others are as before. */
[[nodiscard]] int netlink_add(struct netlink *netlink, struct netlink_item *items, int n, uint32_t valid_s, uint32_t budget_ms);

/* These functions add and delete interim routes (interim_route.h). They take items and a time budget as netlink_add() does. Afterwards,
 * netlink_has_interim_route() tells the outcome. Every function that removes an address also removes its interim route. */
[[nodiscard]] int netlink_add_interim_routes(struct netlink *netlink, struct netlink_item *items, int n, uint32_t budget_ms);
[[nodiscard]] int netlink_del_interim_routes(struct netlink *netlink, struct netlink_item *items, int n, uint32_t budget_ms);

/* Deletes all interim routes, also those of an earlier process. Returns 0, or -errno if one may remain. */
[[nodiscard]] int netlink_flush_interim_routes(struct netlink *netlink);

/* These functions return whether the kernel may have an interim route that this process has added. */
bool netlink_has_interim_route(const struct netlink *netlink, const struct addr *addr);
bool netlink_has_any_interim_route(const struct netlink *netlink);

/* Beyond this number on one interface, an IPv4 VIP gets its subnet's prefix length only if no other VIP of the subnet has it.
 * All but the first VIP of a subnet are secondary addresses, whose routes the kernel rebuilds each time their primary goes. */
#define NETLINK_SUBNET_VIPS_MAX 64

/* Returns whether a VIP in `subnet` has that subnet's prefix length on the interface, either in the kernel or in the current batch. */
bool netlink_has_vip_with_subnet_prefix(struct netlink *netlink, int ifindex, const struct prefix *subnet);

enum netlink_form
{
    NETLINK_FORM_CORRECT,
    NETLINK_FORM_NEEDS_CONVERTING, /* netlink_convert() corrects the address without an interruption. */
    NETLINK_FORM_NEEDS_REPLACING,  /* The address has to be deleted and added again. */
};

/* Compares what the kernel has of a VIP's address with what netlink_add() would add for the item. */
enum netlink_form netlink_check_form(struct netlink *netlink, const struct netlink_item *item);

/* Gives a VIP the correct form and a lifetime of valid_s seconds, if netlink_check_form() says that it needs converting.
 * The host has the address at every moment. Stores 0 or -errno in item->result. */
void netlink_convert(struct netlink *netlink, struct netlink_item *item, uint32_t valid_s);

/* The index of an interface, 0: there is none of that name. */
unsigned netlink_index(const struct netlink *netlink, const char *dev);

/* Whether an interface has that hardware address; as new as the kernel's notifications are. */
bool netlink_has_mac(struct netlink *netlink, const uint8_t mac[6]);

/* Is like netlink_has_mac(), but does not read the kernel's pending notifications. */
bool netlink_has_cached_mac(const struct netlink *netlink, const uint8_t mac[6]);

/* Returns the index of the interface by which the packets of a link-local VIP pass, or 0 if there is none. That is the interface
 * that has the address now or, if none has, the one with the zone's name. For a virtual MAC address it is the lower interface. */
int netlink_zone_ifindex(const struct netlink *netlink, const struct addr *addr);

#define NETLINK_RENEW_MAX 512
/* Gives valid_s more seconds to what is there of up to NETLINK_RENEW_MAX addresses, beside the loop, however long the kernel has
 * something else to do; done(ud) is called from the loop. It brings back nothing that is gone, whenever that went, so it is no
 * addition (N3): what could not be renewed is reported when the kernel drops it. False: the last renewal is still under way. */
[[nodiscard]] bool netlink_renew(struct netlink *netlink, const struct netlink_item *items, int n, uint32_t valid_s,
                             void (*done)(void *ud), void *ud);
/* Waits for a running renewal, whose done() is not called. `netlink` may be NULL. */
void netlink_cancel_renewal(struct netlink *netlink);

/* Removes the address, marked or not, from every interface but loopback. 0: the kernel has it no more; -EBUSY:
 * something else adds it as fast; other -errno. Other addresses of its subnet stay. */
[[nodiscard]] int netlink_address_del(struct netlink *netlink, const struct addr *addr);
/* The same for many, as netlink_add() takes them. */
[[nodiscard]] int netlink_del(struct netlink *netlink, struct netlink_item *items, int n, uint32_t budget_ms);

/* Whether an interface other than loopback has the address, with or without our mark, or may get it at any moment, by an addition that is
 * late; as of the last netlink_sync, of our own operations, or of the loop. An interim route counts as the address. */
bool netlink_has(const struct netlink *netlink, const struct addr *addr);

/* Whether it is being added, by a request that is late. */
bool netlink_comes(const struct netlink *netlink, const struct addr *addr);

/* Whether all that it has of the address is marked, and so goes by itself when nobody renews it. An interim route does not. */
bool netlink_expires(const struct netlink *netlink, const struct addr *addr);

/* Interfaces for virtual MAC addresses, each with one VIP: the one of a slot of the table. They are none of netlink_links(). */
void netlink_vmac_name(unsigned slot, const uint8_t mac[6], char ret[DEV_SIZE]);
/* Makes the one of that name on `parent`, if it is not there. 0, -ENODEV: there is no such parent, -ESHUTDOWN, or the kernel's -errno with its explanation. */
[[nodiscard]] int netlink_vmac_add(struct netlink *netlink, const char *name, const char *parent, const uint8_t mac[6], struct kernel_reason *ret_reason);
/* Removes those without a VIP's address, whichever run made them; so does whatever removes addresses. 0, or the first -errno. */
[[nodiscard]] int netlink_vmac_tidy(struct netlink *netlink);

/* From now on nothing is added: every addition's result is -ESHUTDOWN. Before the last flush of a node that ends, so that what
 * is still on its way cannot bring an address back behind it. */
void netlink_seal(struct netlink *netlink);

/* Removes every interim route, and every address with our mark, after a fresh dump (rule N4); cb, which may be NULL, hears of each
 * address. Returns how many addresses, or -errno: something may be left. */
[[nodiscard]] int netlink_flush_marked(struct netlink *netlink,
                                   void (*cb)(void *ud, const struct addr *addr, const char *dev), void *ud);

#endif
