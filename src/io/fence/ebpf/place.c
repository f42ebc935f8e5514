/* Decides which interfaces get which programs of the packet fence. See docs/design/fence.md. */

#include <errno.h>

#include "io/fence/ebpf/interface_need.h"
#include "io/fence/ebpf/private.h"

#include <net/if_arp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

/* Returns 0 if the frames of an interface begin with an Ethernet header, 1 if they begin with an IP header,
 * or a negative errno. */
static int read_is_bare(const char *dev)
{
    struct ifreq request = {};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    TEXT_COPY(request.ifr_name, dev);
    if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &request) != 0) {
        return fence_set_error_if_failed(-errno, "%s: cannot read its link type", dev);
    }
    switch (request.ifr_hwaddr.sa_family) {
    case ARPHRD_ETHER:
        return 0;
    case ARPHRD_NONE:
    case ARPHRD_PPP:
    case ARPHRD_RAWIP:
    case ARPHRD_SIT:
    case ARPHRD_TUNNEL:
    case ARPHRD_TUNNEL6:
        return 1;
    case ARPHRD_LOOPBACK:
        return fence_set_error(
            -EOPNOTSUPP,
            "%s: the packet fence does not support loopback interfaces, which reach no other host", dev);
    default:
        return fence_set_error(-EOPNOTSUPP, "%s: the packet fence does not support link type %u", dev,
                               (unsigned)request.ifr_hwaddr.sa_family);
    }
}

/* Looks up an interface, and returns read_is_bare() for it. */
static int find_link_and_type(const struct hook_ops *ops, const char *dev, struct hook_link *ret)
{
    int err = hook_find_link(ops, dev, ret);
    if (err) {
        return err;
    }
    return read_is_bare(dev);
}

int fence_check_link_type(const char *dev)
{
    struct hook_link link;
    int bare = find_link_and_type(nullptr, dev, &link);

    return MIN(bare, 0);
}

const struct hook_ops *fence_get_hook_ops(const struct fence *fence)
{
    return fence->hook_ops;
}

int fence_attach(struct fence *fence, const char *dev)
{
    struct hook_link link;

    if (!fence->vips_set) {
        return fence_set_error(
            -EINVAL, "%s: set the VIPs first: an empty packet fence must not replace the previous one", dev);
    }
    int bare = find_link_and_type(fence->hook_ops, dev, &link);
    if (bare < 0) {
        return bare;
    }
    int err = hook_attach(&link, fence->programs[bare]);
    if (err) {
        return err;
    }
    return hook_check(&link, fence->programs[bare]);
}

int fence_check(const struct fence *fence, const char *dev)
{
    struct hook_link link;

    int bare = find_link_and_type(fence->hook_ops, dev, &link);
    if (bare < 0) {
        return bare;
    }
    return hook_check(&link, fence->programs[bare]);
}

bool fence_try_exempt(const struct fence *fence, const char *dev, bool is_starting)
{
    struct hook_link link;

    if (hook_find_link(fence->hook_ops, dev, &link) != 0) {
        return false;
    }
    switch (link_need_read(link.ifindex)) {
    case LINK_NEED_NOW:
        break;
    case LINK_NEED_SOON:
        return is_starting && hook_has_kind(&link, PROGRAM_BALANCER) <= 0;
    case LINK_NEED_LATER:
        return hook_has_kind(&link, PROGRAM_FENCE) == 0;
    case LINK_NEED_NONE:
        /* The fence's filters must outlast the load balancer's, because only they show who owns the qdisc. */
        return hook_has_kind(&link, PROGRAM_BALANCER) <= 0 && link.ops->detach(&link, PROGRAM_FENCE) == 0;
    }
    return false;
}

static int lacks_fence(const char *dev, unsigned ifindex, void *ud)
{
    static const struct program ANY_FENCE[] = {{.kind = PROGRAM_FENCE, .id = PROGRAM_ID_ANY},
                                               {.kind = PROGRAM_FENCE, .id = PROGRAM_ID_ANY}};
    const struct hook_ops *const *ops = ud;
    const struct hook_link link = {.ops = *ops, .dev = dev, .ifindex = (int)ifindex};

    /* The usual case comes first, because a start waits for this, and a host may have hundreds of interfaces.
     */
    if (hook_check(&link, ANY_FENCE) == 0) {
        return false;
    }
    int err = fence_check_link_type(dev);
    if (err == -ENODEV || err == -EOPNOTSUPP) {
        return false;
    }
    return link_need_read(link.ifindex) == LINK_NEED_NOW;
}

bool fence_is_attached_everywhere(void)
{
    const struct hook_ops *ops = hook_choose_ops();

    return fence_each_link(lacks_fence, &ops) == 0;
}
