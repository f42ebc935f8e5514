/* Lists and removes the next hops that the kernel has learnt from ICMP redirects; see redirect.h. */

#include "io/net/redirect.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/in_route.h>
#include <unistd.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"
#include "io/net/route.h"

#define IPV4_FLUSH_FILE "/proc/sys/net/ipv4/route/flush"

/* IPv6 does not mark a redirect, so any of its route exceptions may be one. */
static bool may_be_redirect(const struct parsed_route *route)
{
    if ((route->header.rtm_flags & RTM_F_CLONED) == 0) {
        return false;
    }
    return route->header.rtm_family == AF_INET6 || (route->header.rtm_flags & RTCF_REDIRECTED) != 0;
}

static bool collect_redirect(void *ud, const struct nlmsghdr *message)
{
    struct redirect_list *list = ud;
    struct parsed_route route;

    if (!nlparse_route(message, &route) || !may_be_redirect(&route)) {
        return true;
    }
    if (list->n == REDIRECTS_MAX) {
        return false;
    }
    list->items[list->n] =
        (struct redirect){.destination = route.destination.addr,
                          .gateway = route.hops[0].gateway,
                          .ifindex = route.hops[0].ifindex,
                          .table = route.table,
                          .may_be_path_mtu = route.header.rtm_family == AF_INET6 && route.metrics != NULL};
    list->n++;
    return true;
}

static int read_redirects_of_family(uint8_t family, struct redirect_list *list)
{
    const struct rtmsg header = {.rtm_family = family, .rtm_flags = RTM_F_CLONED};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &header, sizeof header);

    return nlsock_dump_family(request, ROUTE_DUMP_MESSAGES_MAX, collect_redirect, list);
}

int redirect_read_all(struct redirect_list *list)
{
    int err = read_redirects_of_family(AF_INET, list);
    if (err < 0) {
        return err;
    }
    return read_redirects_of_family(AF_INET6, list);
}

static int flush_ipv4_exceptions(void)
{
    AUTO_CLOSE int fd = open(IPV4_FLUSH_FILE, O_WRONLY | O_CLOEXEC);

    if (fd < 0) {
        return -errno;
    }
    if (write(fd, "1", 1) < 0) {
        return -errno;
    }
    return 0;
}

static int delete_ipv6_exception(const struct redirect *redirect)
{
    const struct rtmsg header = {
        .rtm_family = AF_INET6, .rtm_dst_len = addr_bits(&redirect->destination), .rtm_flags = RTM_F_CLONED};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_DELROUTE, 0, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    if (nlsock_put_addr(request, RTA_DST, &redirect->destination) < 0) {
        return -EMSGSIZE;
    }
    if (nla_put_u32(request, RTA_OIF, (uint32_t)redirect->ifindex) < 0) {
        return -EMSGSIZE;
    }
    if (nla_put_u32(request, RTA_TABLE, redirect->table) < 0) {
        return -EMSGSIZE;
    }
    int err = nlsock_send_change(request, NULL);
    return err == -ESRCH ? 0 : err;
}

int redirect_delete_from_kernel(const struct redirect_list *list)
{
    bool has_ipv4 = false;

    FOR_FIRST(redirect, list->items, list->n) {
        if (redirect->destination.family == 4) {
            has_ipv4 = true;
            continue;
        }
        int err = delete_ipv6_exception(redirect);
        if (err < 0) {
            return err;
        }
    }
    if (!has_ipv4) {
        return 0;
    }
    return flush_ipv4_exceptions();
}
