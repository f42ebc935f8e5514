/* Netlink sockets, requests, dumps and batches on top of libnl-3; see nlsock.h. */

#include "io/net/nlsock.h"

#include <errno.h>

#include <netlink/netlink.h>
#include <sys/time.h>

#include "io/net/nlparse.h"

/*
 * The kernel queues its reply before sendmsg() returns, so this timeout expires only if the reply was lost.
 */
#define REPLY_TIMEOUT_S 2

#define REQUEST_BYTES 4096

/*
 * The buffer exceeds 32 KiB, the size to which the kernel fills the datagrams of a dump, because a single
 * link message can be larger than that.
 */
#define RECEIVE_BUFFER_BYTES 65536

/* ------------------------------------------------------------------ messages */

struct nl_msg *nlsock_new_sized_message(size_t capacity, int type, int flags, const void *header,
                                        size_t header_size)
{
    struct nl_msg *message = nlmsg_alloc_size(capacity);

    if (message == NULL) {
        return NULL;
    }
    if (nlmsg_put(message, NL_AUTO_PORT, NL_AUTO_SEQ, type, 0, flags) == NULL) {
        nlmsg_free(message);
        return NULL;
    }
    if (nlmsg_append(message, (void *)header, header_size, NLMSG_ALIGNTO) < 0) {
        nlmsg_free(message);
        return NULL;
    }
    return message;
}

struct nl_msg *nlsock_new_message(int type, int flags, const void *header, size_t header_size)
{
    return nlsock_new_sized_message(REQUEST_BYTES, type, flags, header, header_size);
}

void nlsock_free_message(struct nl_msg **message)
{
    nlmsg_free(*message);
    *message = NULL;
}

int nlsock_put_addr(struct nl_msg *message, int type, const struct addr *addr)
{
    return nla_put(message, type, (int)addr_size(addr), addr->bytes);
}

/* ------------------------------------------------------------------ sockets */

/* Creates a socket whose port id the kernel chooses.
 *
 * nl_connect() would choose the port id itself, under a global lock without priority inheritance. A worker
 * that holds that lock could then stall the real-time loop. nl_connect() also shrinks the receive buffer. */
static int create_netlink_socket(int protocol, int type_flags, struct nl_sock **ret)
{
    const struct sockaddr_nl any_port = {.nl_family = AF_NETLINK};
    AUTO_CLOSE int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | type_flags, protocol);

    if (fd < 0) {
        return -errno;
    }
    if (bind(fd, (const struct sockaddr *)&any_port, sizeof any_port) < 0) {
        return -errno;
    }
    struct nl_sock *sock = nl_socket_alloc();
    if (sock == NULL) {
        return -ENOMEM;
    }
    if (nl_socket_set_fd(sock, protocol, fd) < 0) {
        nl_socket_free(sock);
        return -EBADF;
    }
    (void)fd_take_ownership(&fd); /* libnl closes the descriptor from now on. */

    nl_socket_disable_auto_ack(sock);
    nl_socket_disable_msg_peek(sock);
    nl_socket_set_msg_buf_size(sock, RECEIVE_BUFFER_BYTES);
    *ret = sock;
    return 0;
}

int nlsock_open(int protocol, struct nl_sock **ret)
{
    const struct timeval timeout = {.tv_sec = REPLY_TIMEOUT_S};
    int err = create_netlink_socket(protocol, 0, ret);

    if (err < 0) {
        return err;
    }
    /* Errors are ignored: every supported kernel has these socket options, and requests also work without
     * them. */
    int fd = nl_socket_get_fd(*ret);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    (void)!socket_set(fd, SOL_NETLINK, NETLINK_EXT_ACK, 1);
    /* With NETLINK_CAP_ACK, an ack does not repeat the request. */
    (void)!socket_set(fd, SOL_NETLINK, NETLINK_CAP_ACK, 1);
    /* With NETLINK_GET_STRICT_CHK, the kernel applies the filters of a dump request. */
    (void)!socket_set(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, 1);
    return 0;
}

int nlsock_open_monitor(struct nl_sock **ret)
{
    return create_netlink_socket(NETLINK_ROUTE, SOCK_NONBLOCK, ret);
}

void nlsock_close(struct nl_sock **sock)
{
    nl_socket_free(*sock);
    *sock = NULL;
}

/* Converts the failure of a libnl function that sends or receives into -errno. */
static int convert_libnl_error_to_errno(int nl_err)
{
    switch (nl_err) {
    case -NLE_AGAIN:
        return -EAGAIN;
    case -NLE_NOMEM: /* libnl also reports an overrun of the socket's queue with this code. */
    case -NLE_MSG_TRUNC:
        return -ENOBUFS;
    case -NLE_PERM:
        return -EPERM;
    case -NLE_NOACCESS:
        return -EACCES;
    default:
        return -EIO;
    }
}

int nlsock_receive(struct nl_sock *sock, nlsock_handler *handler, void *ud)
{
    AUTO_FREE unsigned char *datagram = NULL;
    struct sockaddr_nl sender = {0};
    int remaining = nl_recv(sock, &sender, &datagram, NULL);

    if (remaining < 0) {
        return convert_libnl_error_to_errno(remaining);
    }
    if (sender.nl_pid != 0) {
        return 0; /* The datagram comes from another process, and not from the kernel. */
    }
    struct nlmsghdr *message = (struct nlmsghdr *)datagram;
    while (nlmsg_ok(message, remaining)) {
        if (!handler(ud, message)) {
            break;
        }
        message = nlmsg_next(message, &remaining);
    }
    return 0;
}

/* Receives replies until the handler sets *done. Returns 0 or -errno. */
static int receive_replies_until_done(struct nl_sock *sock, nlsock_handler *handler, void *ud,
                                      const bool *done)
{
    while (!*done) {
        int err = nlsock_receive(sock, handler, ud);
        if (err < 0) {
            return err == -EAGAIN ? -ETIMEDOUT : err;
        }
    }
    return 0;
}

/* ---------------------------------------------------------- Sending one request and receiving its replies */

struct pending_request
{
    uint32_t sequence;
    bool is_dump;
    nlsock_handler *handler; /* The handler is NULL if the only reply is an ack. */
    void *ud;

    bool done;
    bool interrupted;
    int err;
    struct kernel_reason reason;
};

static bool handle_request_reply(void *ud, const struct nlmsghdr *message)
{
    struct pending_request *pending = ud;

    if (message->nlmsg_seq != pending->sequence) {
        return true; /* The reply belongs to an earlier request that timed out. */
    }
    if ((message->nlmsg_flags & NLM_F_DUMP_INTR) != 0) {
        pending->interrupted = true;
    }
    if (message->nlmsg_type == NLMSG_DONE || message->nlmsg_type == NLMSG_ERROR) {
        pending->err = nlparse_ack(message, &pending->reason);
        pending->done = true;
    } else if (pending->handler != NULL) {
        bool wants_more = pending->handler(pending->ud, message);
        pending->done = !wants_more || !pending->is_dump;
    }
    return !pending->done;
}

static int send_request_and_wait(struct nl_sock *sock, struct nl_msg *request,
                                 struct pending_request *pending)
{
    int sent = nl_send_auto(sock, request);

    if (sent < 0) {
        return convert_libnl_error_to_errno(sent);
    }
    const struct nlmsghdr *header = nlmsg_hdr(request);
    pending->sequence = header->nlmsg_seq;
    pending->is_dump = (header->nlmsg_flags & NLM_F_DUMP) == NLM_F_DUMP;

    int err = receive_replies_until_done(sock, handle_request_reply, pending, &pending->done);
    if (err < 0) {
        return err;
    }
    if (pending->err < 0) {
        return pending->err;
    }
    return pending->interrupted ? NLSOCK_INTERRUPTED : 0;
}

int nlsock_send_request(struct nl_sock *sock, struct nl_msg *request, nlsock_handler *handler, void *ud)
{
    struct pending_request pending = {.handler = handler, .ud = ud};

    if (request == NULL) {
        return -ENOMEM;
    }
    return send_request_and_wait(sock, request, &pending);
}

static int send_request_on_new_socket(int protocol, struct nl_msg *request, struct pending_request *pending)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;

    if (request == NULL) {
        return -ENOMEM;
    }
    int err = nlsock_open(protocol, &sock);
    if (err < 0) {
        return err;
    }
    nlmsg_hdr(request)->nlmsg_seq = NLSOCK_OWN_SEQUENCE;
    nlmsg_hdr(request)->nlmsg_pid = NL_AUTO_PORT;
    return send_request_and_wait(sock, request, pending);
}

int nlsock_send_change(struct nl_msg *request, struct kernel_reason *ret_reason)
{
    struct pending_request pending = {.handler = NULL};

    if (request != NULL) {
        nlmsg_hdr(request)->nlmsg_flags |= NLM_F_ACK;
    }
    int err = send_request_on_new_socket(NETLINK_ROUTE, request, &pending);
    if (ret_reason != NULL) {
        *ret_reason = pending.reason;
    }
    return err;
}

int nlsock_send_query(int protocol, struct nl_msg *request, nlsock_handler *handler, void *ud)
{
    struct pending_request pending = {.handler = handler, .ud = ud};

    return send_request_on_new_socket(protocol, request, &pending);
}

/* ------------------------------------------------------------------ the dump of one address family */

struct family_dump
{
    uint8_t family;
    unsigned max_messages;
    unsigned n_messages;
    nlsock_handler *handler;
    void *ud;
};

/* The header of every rtnetlink message begins with the address family. */
static uint8_t get_message_family(const struct nlmsghdr *message)
{
    if (!nlmsg_valid_hdr(message, sizeof(struct rtgenmsg))) {
        return AF_UNSPEC;
    }
    const struct rtgenmsg *header = nlmsg_data(message);
    return header->rtgen_family;
}

/* Passes only the messages of the requested address family to the dump's handler. A kernel that lacks the
 * family, as with ipv6.disable=1, dumps the routes of all other families instead. */
static bool skip_other_families(void *ud, const struct nlmsghdr *message)
{
    struct family_dump *dump = ud;

    if (get_message_family(message) == dump->family && !dump->handler(dump->ud, message)) {
        return false;
    }
    dump->n_messages++;
    return dump->n_messages != dump->max_messages;
}

int nlsock_dump_family(struct nl_msg *request, unsigned max_messages, nlsock_handler *handler, void *ud)
{
    struct family_dump dump = {.max_messages = max_messages, .handler = handler, .ud = ud};

    if (request == NULL) {
        return -ENOMEM;
    }
    dump.family = get_message_family(nlmsg_hdr(request));
    nlmsg_hdr(request)->nlmsg_flags |= NLM_F_DUMP;

    int err = nlsock_send_query(NETLINK_ROUTE, request, skip_other_families, &dump);
    if (err == NLSOCK_INTERRUPTED || err == -EAFNOSUPPORT || err == -EOPNOTSUPP) {
        return 0;
    }
    return err;
}

/* ------------------------------------------------------------------ a batch of changes */

struct pending_batch
{
    uint32_t first_sequence;
    size_t n_requests;
    size_t n_acks;
    bool done;
    nlsock_ack_handler *handler;
    void *ud;
};

static bool handle_batch_ack(void *ud, const struct nlmsghdr *message)
{
    struct pending_batch *batch = ud;
    uint32_t index = message->nlmsg_seq - batch->first_sequence;
    struct kernel_reason reason;

    if (message->nlmsg_type != NLMSG_ERROR || index >= batch->n_requests) {
        return true;
    }
    int err = nlparse_ack(message, &reason);
    batch->handler(batch->ud, index, err, &reason);
    batch->n_acks++;
    batch->done = batch->n_acks == batch->n_requests;
    return !batch->done;
}

/* Numbers the requests consecutively, and sends them as one datagram. Returns 0 or -errno. */
static int send_batch_datagram(struct nl_sock *sock, struct nl_msg *const *requests, size_t n)
{
    struct iovec vectors[NLSOCK_BATCH_MAX];

    for (size_t i = 0; i < n; i++) {
        struct nlmsghdr *header = nlmsg_hdr(requests[i]);
        header->nlmsg_flags |= NLM_F_ACK;
        header->nlmsg_seq = nl_socket_use_seq(sock);
        nl_complete_msg(sock, requests[i]);
        vectors[i] = (struct iovec){.iov_base = header, .iov_len = NLMSG_ALIGN(header->nlmsg_len)};
    }
    int sent = nl_send_iovec(sock, requests[0], vectors, (unsigned)n);
    return sent < 0 ? convert_libnl_error_to_errno(sent) : 0;
}

int nlsock_send_batch(struct nl_sock *sock, struct nl_msg *const *requests, size_t n,
                      nlsock_ack_handler *handler, void *ud)
{
    if (n == 0) {
        return 0;
    }
    if (n > NLSOCK_BATCH_MAX) {
        return -E2BIG;
    }
    int err = send_batch_datagram(sock, requests, n);
    if (err < 0) {
        return err;
    }
    struct pending_batch batch = {
        .first_sequence = nlmsg_hdr(requests[0])->nlmsg_seq,
        .n_requests = n,
        .handler = handler,
        .ud = ud,
    };
    return receive_replies_until_done(sock, handle_batch_ack, &batch, &batch.done);
}
