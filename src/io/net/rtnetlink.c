#include "io/net/rtnetlink.h"

#include <sys/time.h>

#define OWN 0x76697064 /* sequence number of each request: the kernel repeats it where it tells of what the request did */
#define ROUNDS 16   /* a list from which something is removed meanwhile may leave some out */
#define RECEIVE_SIZE 65536 /* the kernel fills datagrams of a list up to 32 KiB */

/* ------------------------------------------------------------------ messages */

static size_t head_size(uint16_t type)
{
    switch (type & ~3u) { /* NEW, DEL, GET and SET */
    case RTM_NEWLINK:
        return sizeof(struct ifinfomsg);
    case RTM_NEWADDR:
        return sizeof(struct ifaddrmsg);
    case RTM_NEWQDISC:
    case RTM_NEWTFILTER:
        return sizeof(struct tcmsg);
    default:
        return type >> 8 == 0 ? sizeof(struct rtmsg) /* likewise of rules and neighbours */ : sizeof(struct nfgenmsg);
    }
}

struct rtnl_message rtnl_message(uint16_t type, uint16_t flags)
{
    return (struct rtnl_message){.header = {
                                     .nlmsg_len = (uint32_t)NLMSG_LENGTH(head_size(type)),
                                     .nlmsg_type = type,
                                     .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags),
                                     .nlmsg_seq = OWN,
                                 }};
}

void rtnl_put(struct rtnl_message *message, uint16_t type, const void *data, size_t size)
{
    struct rtattr *at = rtnl_begin(message, type);

    memcpy(RTA_DATA(at), data, size);
    message->header.nlmsg_len += (uint32_t)RTA_ALIGN(size);
    at->rta_len = (uint16_t)RTA_LENGTH(size);
}

void rtnl_put_all(struct rtnl_message *message, const struct rtnl_attribute *attributes, size_t n)
{
    FOR_FIRST(attribute, attributes, n) {
        if (attribute->is_given) {
            rtnl_put(message, attribute->type, attribute->data, attribute->size);
        }
    }
}

struct rtattr *rtnl_begin(struct rtnl_message *message, uint16_t type)
{
    struct rtattr *at = (void *)((uint8_t *)message + NLMSG_ALIGN(message->header.nlmsg_len));

    at->rta_type = type;
    message->header.nlmsg_len = (uint32_t)(NLMSG_ALIGN(message->header.nlmsg_len) + RTA_LENGTH(0));
    return at;
}

void rtnl_end(struct rtnl_message *message, struct rtattr *nested)
{
    nested->rta_len = (uint16_t)((uint8_t *)message + message->header.nlmsg_len - (uint8_t *)nested);
}

const struct rtattr *rtnl_among(const void *bytes, size_t size, uint16_t type)
{
    const struct rtattr *found = NULL;
    unsigned left = (unsigned)size;

    for (const struct rtattr *at = bytes; RTA_OK(at, left); at = RTA_NEXT(at, left)) {
        found = (at->rta_type & NLA_TYPE_MASK) == type ? at : found;
    }
    return found;
}

const struct rtattr *rtnl_find(const struct nlmsghdr *message, uint16_t type)
{
    const size_t head = MIN(NLMSG_SPACE(head_size(message->nlmsg_type)), message->nlmsg_len);
    return rtnl_among((const uint8_t *)message + head, message->nlmsg_len - head, type);
}

const struct rtattr *rtnl_within(const struct rtattr *nested, uint16_t type)
{
    return nested ? rtnl_among(RTA_DATA(nested), RTA_PAYLOAD(nested), type) : NULL;
}

bool rtnl_read(const struct rtattr *at, void *ret, size_t size)
{
    if (at == NULL || RTA_PAYLOAD(at) != size) {
        return false;
    }
    memcpy(ret, RTA_DATA(at), size);
    return true;
}

bool rtnl_read_addr(const struct rtattr *at, struct addr *ret)
{
    if (rtnl_read(at, ret->bytes, 4) || rtnl_read(at, ret->bytes, 16)) {
        ret->family = RTA_PAYLOAD(at) == 4 ? 4 : 6;
        return true;
    }
    return false;
}

bool rtnl_begins(const struct rtattr *at, const char *text)
{
    return at != NULL && RTA_PAYLOAD(at) > strlen(text) && memcmp(RTA_DATA(at), text, strlen(text)) == 0;
}

bool rtnl_is_text(const struct rtattr *at, const char *text)
{
    return rtnl_begins(at, text) && ((const char *)RTA_DATA(at))[strlen(text)] == '\0';
}

/* ------------------------------------------------------------------ sockets */

int rtnl_open(int protocol)
{
    const struct timeval timeout = {.tv_sec = RTNL_TIMEOUT_MS / 1000};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);

    if (fd < 0) {
        return -errno;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    (void)!socket_set(fd, SOL_NETLINK, NETLINK_CAP_ACK, 1);
    (void)!socket_set(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, 1); /* the kernel looks at what is asked for */
    return fd;
}

int rtnl_listen(uint32_t groups)
{
    const struct sockaddr_nl any = {.nl_family = AF_NETLINK, .nl_groups = groups}; /* without a number it hears nothing */
    AUTO_CLOSE int fd = socket_open(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);

    return fd >= 0 && bind(fd, (const struct sockaddr *)&any, sizeof any) < 0 ? -errno : fd_take(&fd);
}

int rtnl_receive(int fd, rtnl_cb *cb, void *ud)
{
    _Alignas(struct nlmsghdr) uint8_t buffer[RECEIVE_SIZE];
    struct sockaddr_nl from = {0};
    ssize_t size;

    do { /* what other processes send is skipped */
        size = recvfrom(fd, buffer, sizeof buffer, MSG_TRUNC, (struct sockaddr *)&from, &(socklen_t){sizeof from});
    } while (size < 0 ? errno == EINTR : from.nl_pid != 0);
    if (size < 0 || size > RECEIVE_SIZE) {
        return size < 0 ? -errno : -ENOBUFS; /* as lost */
    }
    unsigned left = (unsigned)size;
    for (const struct nlmsghdr *at = (const void *)buffer; NLMSG_OK(at, left); at = NLMSG_NEXT(at, left)) {
        if (!cb(ud, at)) {
            return 1;
        }
    }
    return 0;
}

int rtnl_exchange(int fd, const void *messages, size_t size, rtnl_cb *cb, void *ud)
{
    int err = send(fd, messages, size, 0) < 0 ? -errno : 0;

    while (err == 0) {
        err = rtnl_receive(fd, cb, ud);
    }
    return err > 0 ? 0 : err == -EAGAIN ? -ETIMEDOUT : err;
}

int rtnl_error(const struct nlmsghdr *message)
{
    int err = 0;

    if (message->nlmsg_len >= NLMSG_LENGTH(sizeof err)) {
        memcpy(&err, NLMSG_DATA(message), sizeof err);
    } else if (message->nlmsg_type != NLMSG_DONE) {
        err = -EPROTO;
    }
    return err > 0 ? -EPROTO : err;
}

struct question
{
    const struct nlmsghdr *asked;
    rtnl_cb *cb;
    void *ud;
    unsigned left; /* answers that are wanted; 0: all */
    bool interrupted;
    int err;
};

static bool take_answer(void *ud, const struct nlmsghdr *message)
{
    struct question *question = ud;

    if (message->nlmsg_seq != question->asked->nlmsg_seq) {
        return true; /* to a question that was given up */
    }
    question->interrupted |= (message->nlmsg_flags & NLM_F_DUMP_INTR) != 0;
    if (message->nlmsg_type == NLMSG_DONE || message->nlmsg_type == NLMSG_ERROR) {
        question->err = rtnl_error(message);
        return false;
    }
    return question->cb && question->cb(question->ud, message) && (question->asked->nlmsg_flags & NLM_F_DUMP) && --question->left != 0;
}

static int ask(int fd, struct question *question)
{
    int err = fd < 0 ? fd : rtnl_exchange(fd, question->asked, question->asked->nlmsg_len, take_answer, question);
    return err ? err : question->err;
}

int rtnl_ask(int fd, const struct nlmsghdr *message, rtnl_cb *cb, void *ud)
{
    struct question question = {.asked = message, .cb = cb, .ud = ud};
    int err = ask(fd, &question);

    return err ? err : question.interrupted ? RTNL_INTERRUPTED : 0;
}

int rtnl_get(int protocol, const struct nlmsghdr *message, rtnl_cb *cb, void *ud)
{
    AUTO_CLOSE int fd = rtnl_open(protocol);
    return ask(fd, &(struct question){.asked = message, .cb = cb, .ud = ud});
}

int rtnl_send(struct rtnl_message *message)
{
    message->header.nlmsg_flags |= NLM_F_ACK;
    return rtnl_get(NETLINK_ROUTE, &message->header, NULL, NULL);
}

int rtnl_list(struct rtnl_message *message, unsigned max, rtnl_cb *cb, void *ud)
{
    AUTO_CLOSE int fd = rtnl_open(NETLINK_ROUTE);

    message->header.nlmsg_flags |= NLM_F_DUMP;
    return ask(fd, &(struct question){.asked = &message->header, .cb = cb, .ud = ud, .left = max});
}

int rtnl_list_of(uint8_t family, struct rtnl_message *message, unsigned max, rtnl_cb *cb, void *ud)
{
    message->route.rtm_family = socket_family(family);
    int err = rtnl_list(message, max, cb, ud);
    return err == -EAFNOSUPPORT || err == -EOPNOTSUPP ? 0 : err;
}

/* ------------------------------------------------------------------ all that have a mark */

struct flush
{
    uint8_t mark;
    int err;
    unsigned removed;
};

static bool is_marked(const struct nlmsghdr *message, uint8_t mark)
{
    const struct rtmsg *route = NLMSG_DATA(message);
    uint8_t protocol;

    if (message->nlmsg_type == RTM_NEWROUTE || message->nlmsg_type == RTM_DELROUTE) {
        return route->rtm_protocol == mark && (route->rtm_flags & RTM_F_CLONED) == 0;
    }
    return rtnl_read(rtnl_find(message, FRA_PROTOCOL), RTNL_VALUE(protocol)) && protocol == mark;
}

bool rtnl_is_lost(const struct nlmsghdr *message, uint8_t mark)
{
    return (message->nlmsg_type == RTM_DELROUTE || message->nlmsg_type == RTM_DELRULE) && message->nlmsg_seq != OWN && is_marked(message, mark);
}

/* What the kernel told of it says which one is to go. */
static bool remove_marked(void *ud, const struct nlmsghdr *message)
{
    struct flush *flush = ud;
    struct rtnl_message deletion;

    if (!is_marked(message, flush->mark) || message->nlmsg_len > sizeof deletion) {
        return true;
    }
    memcpy(&deletion, message, message->nlmsg_len);
    deletion.header.nlmsg_type = message->nlmsg_type == RTM_NEWROUTE ? RTM_DELROUTE : RTM_DELRULE;
    deletion.header.nlmsg_flags = NLM_F_REQUEST;
    int err = rtnl_send(&deletion); /* with the same number: the list's is OWN */
    flush->removed += err == 0;
    flush->err = flush->err != 0 || err == -ESRCH || err == -ENOENT ? flush->err : err;
    return true;
}

int rtnl_flush(uint16_t type, uint8_t family, uint8_t mark)
{
    struct flush flush = {.mark = mark, .removed = 1};
    int err = 0;

    for (int round = 0; round < ROUNDS && err == 0 && flush.removed > 0; round++) {
        struct rtnl_message request = rtnl_message(type, 0);
        request.route.rtm_protocol = type == RTM_GETROUTE ? mark : 0; /* the kernel tells of those alone */
        flush.removed = 0;
        err = rtnl_list_of(family, &request, 0, remove_marked, &flush);
    }
    return err ? err : flush.err;
}
