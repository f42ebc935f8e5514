#include "daemon/pair/gateway_group.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "table/interface_gateway.h"
#include "io/net/sockaddr.h"

#define RETRY_MS 5000
#define VRRP_GROUP_IPV4 0xe0000012 /* 224.0.0.18 */
#define GROUP_PREFIX_BYTES 13      /* The other three bytes are those of the address (RFC 4291, 2.7.1). */

struct membership
{
    struct addr gateway;
    unsigned n_links;
    unsigned ifindexes[LINK_NAMES_MAX];
};

/* Joining and leaving take the kernel's rtnl lock, so a worker does both. */
struct join_job
{
    struct job job;
    struct membership wanted;
    int fd; /* the socket that holds the memberships, or negative */
    int err;
};

struct gateway_group
{
    const struct context *context;
    const struct own_report *own_report;
    struct join_job join;
    uint64_t queued_ms;
};

/* Returns 0 or -errno. An interface with alternative names is listed more than once, which gives EADDRINUSE.
 */
static int add_membership(int fd, int level, int option, const void *request, socklen_t size)
{
    return setsockopt(fd, level, option, request, size) < 0 && errno != EADDRINUSE ? -errno : 0;
}

static int join_groups_on_link(int fd, const struct addr *gateway, unsigned ifindex)
{
    const struct ip_mreqn vrrp4 = {.imr_multiaddr.s_addr = htonl(VRRP_GROUP_IPV4),
                                   .imr_ifindex = (int)ifindex};
    const struct ipv6_mreq vrrp6 = {.ipv6mr_multiaddr.s6_addr = {0xff, 0x02, [15] = 0x12},
                                    .ipv6mr_interface = ifindex};
    struct ipv6_mreq solicited = {.ipv6mr_multiaddr.s6_addr = {0xff, 0x02, [11] = 0x01, 0xff},
                                  .ipv6mr_interface = ifindex};

    if (gateway->family == 4) {
        return add_membership(fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &vrrp4, sizeof vrrp4);
    }
    memcpy(solicited.ipv6mr_multiaddr.s6_addr + GROUP_PREFIX_BYTES, gateway->bytes + GROUP_PREFIX_BYTES,
           sizeof solicited.ipv6mr_multiaddr - GROUP_PREFIX_BYTES);
    int err = add_membership(fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &solicited, sizeof solicited);
    if (err < 0) {
        return err;
    }
    return add_membership(fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &vrrp6, sizeof vrrp6);
}

static int join_groups(int fd, const struct membership *wanted)
{
    int last_err = 0;

    FOR_FIRST(ifindex, wanted->ifindexes, wanted->n_links) {
        int err = join_groups_on_link(fd, &wanted->gateway, *ifindex);
        if (err < 0) {
            last_err = err;
        }
    }
    return last_err;
}

static void replace_socket(void *data)
{
    struct join_job *join = data;
    AUTO_CLOSE int old_fd = join->fd; /* It is closed last, so that a membership continues without a gap. */

    join->fd = -1;
    join->err = 0;
    if (join->wanted.n_links == 0) {
        return;
    }
    join->fd = socket_open(socket_family(join->wanted.gateway.family), SOCK_DGRAM, 0);
    if (join->fd < 0) {
        join->err = join->fd;
        return;
    }
    join->err = join_groups(join->fd, &join->wanted);
}

static void log_join_error(void *ud)
{
    const struct gateway_group *group = ud;

    /* gateway_group_poll() tries again. */
    (void)log_error(LOG_NETLINK, "joining the gateway's multicast group", group->join.err);
}

struct gateway_group *gateway_group_new(const struct context *context, const struct own_report *own_report)
{
    struct gateway_group *group = daemon_alloc(sizeof *group);

    group->context = context;
    group->own_report = own_report;
    group->join.job =
        (struct job){.work = replace_socket, .data = &group->join, .done = log_join_error, .ud = group};
    group->join.fd = -1;
    return group;
}

void gateway_group_free(struct gateway_group *group)
{
    fd_close(&group->join.fd);
    free(group);
}

static struct membership find_wanted_membership(const struct gateway_group *group)
{
    const struct report *report = own_report_get(group->own_report);
    struct membership wanted = {.gateway = group->context->table->pair.gateway};

    if (wanted.gateway.family == 0) {
        return wanted;
    }
    FOR_FIRST(link, report->links, report->n_links) {
        if (link_has_gateway(link, &wanted.gateway)) {
            wanted.ifindexes[wanted.n_links] = netlink_index(group->context->netlink, link->name);
            wanted.n_links++;
        }
    }
    return wanted;
}

static bool is_same_membership(const struct membership *a, const struct membership *b)
{
    return addr_equal(&a->gateway, &b->gateway) && a->n_links == b->n_links &&
           memcmp(a->ifindexes, b->ifindexes, a->n_links * sizeof a->ifindexes[0]) == 0;
}

void gateway_group_poll(struct gateway_group *group)
{
    const struct context *context = group->context;
    struct join_job *join = &group->join;

    if (!context->caught_up || context_is_stopping(context) || job_is_pending(&join->job)) {
        return;
    }
    if (context->table->pair.number == 0 && join->fd < 0) {
        return;
    }
    struct membership wanted = find_wanted_membership(group);
    bool is_retry_due = join->err != 0 && daemon_now_ms() >= group->queued_ms + RETRY_MS;
    if (is_same_membership(&wanted, &join->wanted) && !is_retry_due) {
        return;
    }
    join->wanted = wanted;
    group->queued_ms = daemon_now_ms();
    worker_queue(context->workers[WORKER_KERNEL], &join->job);
}
