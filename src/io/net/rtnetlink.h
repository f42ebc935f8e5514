#ifndef VIPD_IO_RTNETLINK_H
#define VIPD_IO_RTNETLINK_H

/* Messages of netlink: building them, sending them, and reading what the kernel answers or tells. Nobody else does that. */

#include <linux/fib_rules.h>
#include <linux/neighbour.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>

#include "io/net/sockaddr.h"

/* ------------------------------------------------------------------ what is asked */

struct rtnl_message
{
    struct nlmsghdr header;
    union /* by the message's type */
    {
        struct rtmsg route;
        struct fib_rule_hdr rule;
        struct ifinfomsg link;
        struct ifaddrmsg address;
        struct ndmsg neighbour;
        struct tcmsg tc;
        struct nfgenmsg netfilter;
    };
    uint8_t attributes[1024];
};

struct rtnl_message rtnl_message(uint16_t type, uint16_t flags);
void rtnl_put(struct rtnl_message *message, uint16_t type, const void *data, size_t size);
/* The last two arguments of these functions, for a variable. */
#define RTNL_VALUE(variable) &(variable), sizeof(variable)
/* Likewise for an address. */
#define RTNL_ADDR(addr) (addr).bytes, addr_size(&(addr))
/* The attributes of the list that are given. */
struct rtnl_attribute
{
    uint16_t type;
    bool is_given;
    const void *data;
    size_t size;
};
void rtnl_put_all(struct rtnl_message *message, const struct rtnl_attribute *attributes, size_t n);
/* Puts what follows into an attribute; returns where it begins, for rtnl_end(). */
struct rtattr *rtnl_begin(struct rtnl_message *message, uint16_t type);
void rtnl_end(struct rtnl_message *message, struct rtattr *nested);

/* ------------------------------------------------------------------ what is answered */

/* The last attribute of that type in a message, within another attribute, which may be NULL, or among some bytes; NULL: there is none. */
const struct rtattr *rtnl_find(const struct nlmsghdr *message, uint16_t type);
const struct rtattr *rtnl_within(const struct rtattr *nested, uint16_t type);
const struct rtattr *rtnl_among(const void *bytes, size_t size, uint16_t type);
/* Copies the value, if the attribute is there and has that size; an address of either family. */
bool rtnl_read(const struct rtattr *at, void *ret, size_t size);
bool rtnl_read_addr(const struct rtattr *at, struct addr *ret);
/* Whether that is the text, or it begins so. */
bool rtnl_is_text(const struct rtattr *at, const char *text);
bool rtnl_begins(const struct rtattr *at, const char *text);

/* False: no more messages are wanted. */
typedef bool rtnl_cb(void *ud, const struct nlmsghdr *message);

/* One request, with a socket of its own. It waits for the answer, which is there before send() returns: 0, or the kernel's -errno. A question is
 * answered by what was asked for. */
NODISCARD int rtnl_send(struct rtnl_message *message);
/* Likewise a question about one thing: calls cb with the answer. `protocol` is NETLINK_ROUTE or another one. */
NODISCARD int rtnl_get(int protocol, const struct nlmsghdr *message, rtnl_cb *cb, void *ud);
/* Likewise for a list: calls cb for up to `max` messages (0: all). It may have changed meanwhile. */
NODISCARD int rtnl_list(struct rtnl_message *message, unsigned max, rtnl_cb *cb, void *ud);
/* ... for that of rules or routes of the family 4 or 6, of which a kernel without that family has none. */
NODISCARD int rtnl_list_of(uint8_t family, struct rtnl_message *message, unsigned max, rtnl_cb *cb, void *ud);

/* ------------------------------------------------------------------ sockets */

#define RTNL_TIMEOUT_MS 2000 /* for an answer; the kernel answers before sendmsg returns, so it never passes */

/* For questions, of NETLINK_ROUTE or another protocol; or one that never blocks, and hears what the kernel tells to these groups
 * (RTMGRP_...). -errno. */
NODISCARD int rtnl_open(int protocol);
NODISCARD int rtnl_listen(uint32_t groups);

/* Takes one datagram of the kernel's. 0; 1: cb wants no more; -EAGAIN: there is none; -ENOBUFS: the kernel dropped some; other -errno. */
NODISCARD int rtnl_receive(int fd, rtnl_cb *cb, void *ud);
/* Sends messages, and calls cb for what comes until it wants no more. 0 or -errno. */
NODISCARD int rtnl_exchange(int fd, const void *messages, size_t size, rtnl_cb *cb, void *ud);

/* Of a list: something changed meanwhile, entries may be missing or double. */
#define RTNL_INTERRUPTED 1
/* Sends a question, whose number no earlier one on this socket had, and calls cb for each answer. 0, RTNL_INTERRUPTED or -errno. */
NODISCARD int rtnl_ask(int fd, const struct nlmsghdr *message, rtnl_cb *cb, void *ud);
/* The error in an NLMSG_ERROR or NLMSG_DONE; 0 is success. */
int rtnl_error(const struct nlmsghdr *message);

/* ------------------------------------------------------------------ routes and rules with a mark */

/* Whether a notification says that a route or rule with that protocol was removed, and not by rtnl_send() or rtnl_flush(). */
bool rtnl_is_lost(const struct nlmsghdr *message, uint8_t mark);

/* Removes all whose protocol is `mark`: RTM_GETROUTE for routes in any table, RTM_GETRULE for rules. 0, or the first -errno. */
NODISCARD int rtnl_flush(uint16_t type, uint8_t family, uint8_t mark);

#endif
