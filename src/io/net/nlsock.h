#ifndef VIPD_IO_NET_NLSOCK_H
#define VIPD_IO_NET_NLSOCK_H

/* Netlink sockets and requests, on top of libnl-3. All netlink messages of vipd pass through this module.
 *
 * The module adds three things to libnl: errors are the kernel's errno and not libnl's coarser NLE_* codes,
 * an error keeps the kernel's message (the extended ack), and no function takes libnl's global lock.
 * Callers build attributes with libnl's nla_put functions, and parse replies with nlparse.h.
 *
 * Any thread may call these functions, with sockets of its own. Most rtnetlink requests wait for the kernel's
 * rtnl lock, so the event loop leaves them to requester.h or a worker. See docs/design/netlink.md. */

#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/socket.h>

#include "io/net/kernel_reason.h"
#include "io/net/sockaddr.h"

/*
 * The sequence number of every request that is sent on a temporary socket, as by nlsock_send_change(). The
 * kernel repeats the number in the notifications that the request causes, so that a monitor socket can
 * recognize vipd's own changes.
 */
#define NLSOCK_OWN_SEQUENCE 0x76697064

/* A dump returns this value if the kernel's data changed meanwhile. Entries may be missing or duplicated. */
#define NLSOCK_INTERRUPTED 1

/* The largest number of requests in one call of nlsock_send_batch(). */
#define NLSOCK_BATCH_MAX 256

/* These attributes free a message and close a socket at the end of the variable's block. */
#define AUTO_NLMSG CLEANUP(nlsock_free_message)
#define AUTO_NLSOCK CLEANUP(nlsock_close)

/* Handles one message from the kernel. Returns false if the caller wants no further messages. */
typedef bool nlsock_handler(void *ud, const struct nlmsghdr *message);

/* ------------------------------------------------------------------ messages */

/*
 * Allocates a request that begins with the family's header, such as a struct rtmsg. Returns NULL if memory
 * runs out.
 */
struct nl_msg *nlsock_new_message(int type, int flags, const void *header, size_t header_size);

/*
 * Allocates a request like nlsock_new_message(), but with `capacity` bytes instead of 4 KiB, which saves
 * memory in large batches. Returns NULL if memory runs out.
 */
struct nl_msg *nlsock_new_sized_message(size_t capacity, int type, int flags, const void *header,
                                        size_t header_size);

/* Frees *message, which may be NULL, and sets it to NULL. */
void nlsock_free_message(struct nl_msg **message);

/* Appends an IPv4 or IPv6 address as an attribute. Returns 0, or a negative number if the message is full. */
[[nodiscard]] int nlsock_put_addr(struct nl_msg *message, int type, const struct addr *addr);

/* ------------------------------------------------------------------ sockets */

/* Opens a socket for requests of a protocol such as NETLINK_ROUTE. Returns 0 or -errno. */
[[nodiscard]] int nlsock_open(int protocol, struct nl_sock **ret);

/* Opens a non-blocking rtnetlink socket for notifications. The socket has not joined any multicast group.
 * Returns 0 or -errno. */
[[nodiscard]] int nlsock_open_monitor(struct nl_sock **ret);

/* Closes *sock, which may be NULL, and sets it to NULL. */
void nlsock_close(struct nl_sock **sock);

/* Receives one datagram, and passes its messages to the handler.
 *
 * Returns 0, -EAGAIN if no datagram is waiting, -ENOBUFS if messages were lost, or another -errno. */
[[nodiscard]] int nlsock_receive(struct nl_sock *sock, nlsock_handler *handler, void *ud);

/* ------------------------------------------------------------------ requests on an open socket */

/*
 * Sends a query or a dump request, and passes each reply to the handler.
 *
 * If the handler stops a dump early, the socket should be closed, because the kernel starts no new dump on a
 * socket whose last dump is unfinished. Returns 0, NLSOCK_INTERRUPTED or -errno.
 */
[[nodiscard]] int nlsock_send_request(struct nl_sock *sock, struct nl_msg *request, nlsock_handler *handler,
                                      void *ud);

/* Receives the kernel's ack of the request with the given index. `err` is 0 or -errno. */
typedef void nlsock_ack_handler(void *ud, size_t index, int err, const struct kernel_reason *reason);

/* Sends up to NLSOCK_BATCH_MAX changes with one system call, and passes each ack to the handler.
 *
 * Returns 0 if the kernel accepted or rejected every request, and -errno if an ack is missing. */
[[nodiscard]] int nlsock_send_batch(struct nl_sock *sock, struct nl_msg *const *requests, size_t n,
                                    nlsock_ack_handler *handler, void *ud);

/* ------------------------------------------------------------------ requests with a socket of their own
 * These functions accept NULL as `request`, and return -ENOMEM for it. The caller keeps the request. */

/* Sends an rtnetlink request that changes something, and waits for the ack.
 *
 * Returns 0 or -errno. If `ret_reason` is not NULL, it receives the kernel's error message, which may be
 * empty. */
[[nodiscard]] int nlsock_send_change(struct nl_msg *request, struct kernel_reason *ret_reason);

/* Sends a query or a dump request, and passes each reply to the handler. Returns 0, NLSOCK_INTERRUPTED or
 * -errno. */
[[nodiscard]] int nlsock_send_query(int protocol, struct nl_msg *request, nlsock_handler *handler, void *ud);

/* Dumps the routes or rules of the address family that the request's header names.
 *
 * The function reads at most `max_messages` messages, or all if that is 0. A kernel that lacks the family has
 * an empty list. The list may be inconsistent if it changes meanwhile. Returns 0 or -errno. */
[[nodiscard]] int nlsock_dump_family(struct nl_msg *request, unsigned max_messages, nlsock_handler *handler,
                                     void *ud);

#endif
