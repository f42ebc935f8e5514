/* Attaches the packet fence to interfaces: at the tcx hook where the kernel has it, and otherwise as tc filters.
 * Either kind stays attached whatever becomes of the daemon. See docs/design/fence.md. */

#include <errno.h>
#include <string.h>

#include "io/fence/ebpf/interface_need.h"
#include "io/fence/ebpf/private.h"
#include "io/fence/ebpf/tcx_record.h"

#include <net/if_arp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

struct place
{
    const char *dev;
    int ifindex;
    bool bare;
};

static int find_place(const char *dev, struct place *ret)
{
    unsigned ifindex = if_nametoindex(dev);
    if (ifindex == 0) {
        return fence_set_error(-ENODEV, "%s: no such interface", dev);
    }
    *ret = (struct place){.dev = dev, .ifindex = (int)ifindex};
    return 0;
}

/* Which program fits: by whether a frame begins with an Ethernet header. */
static int find_kind(struct place *place)
{
    struct ifreq request = {0};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    TEXT_COPY(request.ifr_name, place->dev);
    if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &request) != 0) {
        return fence_set_error_if_failed(-errno, "%s: cannot read its link type", place->dev);
    }
    switch (request.ifr_hwaddr.sa_family) {
    case ARPHRD_ETHER:
        place->bare = false;
        return 0;
    case ARPHRD_NONE:
    case ARPHRD_PPP:
    case ARPHRD_RAWIP:
    case ARPHRD_SIT:
    case ARPHRD_TUNNEL:
    case ARPHRD_TUNNEL6:
        place->bare = true;
        return 0;
    case ARPHRD_LOOPBACK:
        return fence_set_error(-EOPNOTSUPP, "%s: the packet fence does not support loopback interfaces, which reach no other host", place->dev);
    default:
        return fence_set_error(-EOPNOTSUPP, "%s: the packet fence does not support link type %u", place->dev,
                    (unsigned)request.ifr_hwaddr.sa_family);
    }
}

static int find_place_and_kind(const char *dev, struct place *ret)
{
    int err = find_place(dev, ret);
    if (err) {
        return err;
    }
    return find_kind(ret);
}

static int tc_failed(int r, const struct place *place, const char *what)
{
    if (r < 0) {
        return fence_set_error(r, "%s: cannot %s: %s (%s)", place->dev, what, strerror(-r), fence_get_libbpf_warning());
    }
    return 0;
}

static int read_hooks(const struct place *place, struct fence_hook ret[FENCE_SIDES_N])
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int err = fence_hook_read(place->ifindex, side, &ret[side]);
        if (err) {
            return fence_set_error_if_failed(err, "%s: cannot read its tc filters", place->dev);
        }
    }
    return 0;
}

static bool made_by_us(const struct fence_hook hooks[FENCE_SIDES_N])
{
    FOR_FIRST(hook, hooks, FENCE_SIDES_N) {
        FOR_FIRST(our, hook->ours, hook->n_ours) {
            if (our->handle & FENCE_HANDLE_MADE) {
                return true;
            }
        }
    }
    return false;
}

static int ensure_qdisc(const struct place *place, bool *ret_made)
{
    enum fence_qdisc qdisc;
    int r = fence_qdisc_read(place->ifindex, &qdisc);
    if (r == 0 && qdisc == FENCE_QDISC_NONE) {
        r = fence_qdisc_create((unsigned)place->ifindex);
        if (r == 0) {
            *ret_made = true;
            return 0;
        }
        /* somebody was quicker: look again at what he made */
        if (r == -EEXIST) {
            r = fence_qdisc_read(place->ifindex, &qdisc);
        }
    }
    if (r < 0) {
        return tc_failed(r, place, "create its clsact qdisc");
    }
    /* The older qdisc would take an egress filter too, and run it on the way in. */
    if (qdisc != FENCE_QDISC_CLSACT) {
        return fence_set_error(-EBUSY,
                          "%s: another program's `ingress` qdisc blocks the clsact qdisc that the packet fence needs to filter both directions", place->dev);
    }
    return 0;
}

static int add_filter(const struct fence *fence, const struct place *place, enum fence_side side, const struct fence_filter *filter)
{
    return tc_failed(fence_filter_add((unsigned)place->ifindex, side, filter, fence->prog_fd[place->bare][side]), place, "attach the packet fence");
}

static int remove_filter(const struct place *place, enum fence_side side, const struct fence_filter *filter)
{
    return tc_failed(fence_filter_remove((unsigned)place->ifindex, side, filter), place, "detach the packet fence");
}

/* Gapless either way: an earlier program that is asked first, or as early as can be, is replaced in its place, which the kernel does in one
 * step for every packet; one that is not gets a successor before it, and leaves when that is in force. */
static int attach_side(const struct fence *fence, const struct place *place, enum fence_side side,
                       const struct fence_hook *hook, bool made)
{
    struct fence_filter filter = {0};
    unsigned stale = 0; /* ours[stale..] leave */
    bool early = hook->n_ours > 0 && hook->first;
    if (!early) {
        int err = fence_filter_choose(place->dev, hook, FENCE_HANDLE_BASE | (made ? FENCE_HANDLE_MADE : 0), 1, &filter);
        if (err) {
            return err;
        }
        early = hook->n_ours > 0 && !hook->beside && filter.priority >= hook->ours[0].priority;
    }
    if (early) {
        stale = 1;
        filter = hook->ours[0];
    }
    if (!early || filter.prog_id != fence->prog_id[place->bare][side]) {
        int err = add_filter(fence, place, side, &filter);
        if (err) {
            return err;
        }
    }
    for (unsigned i = stale; i < hook->n_ours; i++) {
        int err = remove_filter(place, side, &hook->ours[i]);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int attach_filters(const struct fence *fence, const struct place *place)
{
    struct fence_hook hooks[FENCE_SIDES_N];
    bool made = false;
    int err = read_hooks(place, hooks);
    if (err) {
        return err;
    }
    /* Filters of vipd prove that the qdisc is the right one. To read it, the kernel lists those of all interfaces. */
    if (hooks[FENCE_IN].n_ours == 0 || hooks[FENCE_OUT].n_ours == 0) {
        err = ensure_qdisc(place, &made);
        if (err) {
            return err;
        }
        err = read_hooks(place, hooks);
        if (err) {
            return err;
        }
    }
    if (made_by_us(hooks)) {
        made = true;
    }
    err = attach_side(fence, place, FENCE_IN, &hooks[FENCE_IN], made);
    if (err) {
        return err;
    }
    return attach_side(fence, place, FENCE_OUT, &hooks[FENCE_OUT], made);
}

/* Removes the fence's filters, and the qdisc if vipd has made it and nobody else uses it. */
static int remove_filters(const struct place *place)
{
    struct fence_hook hooks[FENCE_SIDES_N];
    int err = read_hooks(place, hooks);
    if (err) {
        return err;
    }
    if (made_by_us(hooks) && hooks[FENCE_IN].n_others == 0 && hooks[FENCE_OUT].n_others == 0) {
        return tc_failed(fence_qdisc_remove((unsigned)place->ifindex), place, "remove its clsact qdisc");
    }
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        FOR_FIRST(filter, hooks[side].ours, hooks[side].n_ours) {
            err = remove_filter(place, side, filter);
            if (err) {
                return err;
            }
        }
    }
    return 0;
}

/* The fence's filters must outlast those of the load balancer, because only they show that vipd has made the qdisc. */
static bool has_balancer_filter(const struct place *place)
{
    static const struct fence_hook_kind BALANCER = {.handle_base = BALANCE_HANDLE_BASE, .prefix = BALANCE_PROGRAM_PREFIX};

    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct fence_hook hook;
        if (fence_hook_read_kind(place->ifindex, side, &BALANCER, &hook) == 0 && hook.n_ours > 0) {
            return true;
        }
    }
    return false;
}

bool fence_uses_filters(const struct fence *fence)
{
    return fence->first_id[false][FENCE_IN] == 0;
}

/* ---------------------------------------------------------------- before all filters */

/* Puts the fence first at one tcx hook, where no filter backs it up. A program that has been overtaken must leave the hook before it can return at
 * the front, so the filter's program stands in for it meanwhile. */
static int put_first_without_gap(const struct fence *fence, const struct place *place, enum fence_side side)
{
    struct tcx_list list;
    int err = tcx_list_programs(place->ifindex, side, &list);
    if (err) {
        return err;
    }
    if (tcx_find_position(&list, fence->first_id[place->bare][side]) > 0) {
        err = tcx_attach_program(place->ifindex, side, fence->prog_fd[place->bare][side], 0);
        if (err) {
            return err;
        }
    }
    return tcx_attach_program(place->ifindex, side, fence->first_fd[place->bare][side], 0);
}

/* Whether it stands first at tcx; fence: whose program it has to be; NULL = any run's. */
static bool is_first(const struct fence *fence, const struct place *place, enum fence_side side, const struct tcx_list *list)
{
    if (list->n == 0) {
        return false;
    }
    if (!fence) {
        return tcx_is_registered(list->ids[0], TCX_FENCE);
    }
    return list->ids[0] == fence->first_id[place->bare][side];
}

uint32_t fence_first(const struct fence *fence, int ifindex, enum fence_side side)
{
    struct tcx_list list;
    if (tcx_list_programs(ifindex, side, &list) != 0) {
        return 0;
    }
    return is_first(fence, &(struct place){.bare = false}, side, &list) || is_first(fence, &(struct place){.bare = true}, side, &list) ? list.ids[0] : 0;
}

/* ---------------------------------------------------------------- whether it is in force */

static int judge_filter(const struct fence *fence, const struct place *place, enum fence_side side, const struct fence_hook *hook, bool first)
{
    const char *name = side == FENCE_IN ? "ingress" : "egress";
    if (first && !fence) {
        return 0;
    }
    if (first) {
        return hook->n_ours > 0 ? FENCE_FILTER : 0;
    }
    if (hook->n_ours == 0 || (fence && hook->ours[0].prog_id != fence->prog_id[place->bare][side])) {
        return fence_set_error(FENCE_ABSENT, "%s: the packet fence is not attached at %s", place->dev, name);
    }
    if (hook->first) {
        return 0;
    }
    return fence_set_error(FENCE_BEHIND, "%s: another program's tc filter runs before the packet fence (%s)", place->dev, name);
}

static int judge_side(const struct fence *fence, const struct place *place, enum fence_side side, const struct fence_hook *hook)
{
    struct tcx_list list;
    int r = tcx_list_programs(place->ifindex, side, &list);
    if (r < 0 && r != -EOPNOTSUPP) {
        return fence_set_error_if_failed(r, "%s: cannot read its tcx programs", place->dev);
    }
    bool first = is_first(fence, place, side, &list);
    if (list.n > 0 && !first && !is_first(NULL, place, side, &list)) {
        return fence_set_error(FENCE_BEHIND, "%s: another program's tcx program runs before the packet fence (%s)", place->dev,
                          side == FENCE_IN ? "ingress" : "egress");
    }
    int filter = judge_filter(fence, place, side, hook, first);
    if (filter || first || r == -EOPNOTSUPP) {
        return filter;
    }
    if (list.n == 0) {
        return FENCE_FILTER;
    }
    return fence_set_error(FENCE_ABSENT, "%s: the packet fence of the previous vipd process is still attached by tcx", place->dev);
}

static int judge(const struct fence *fence, const struct place *place)
{
    struct fence_hook hooks[FENCE_SIDES_N];
    int err = read_hooks(place, hooks);
    if (err) {
        return err;
    }
    int in = judge_side(fence, place, FENCE_IN, &hooks[FENCE_IN]);
    if (in != 0 && in != FENCE_FILTER) {
        return in;
    }
    int out = judge_side(fence, place, FENCE_OUT, &hooks[FENCE_OUT]);
    return out ? out : in;
}

static int attach_by_tcx_alone(const struct fence *fence, const struct place *place)
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int err = put_first_without_gap(fence, place, side);
        if (err) {
            return fence_set_error_if_failed(err, "%s: cannot attach the packet fence by tcx", place->dev);
        }
    }
    int err;
    if (has_balancer_filter(place)) {
        err = attach_filters(fence, place); /* An earlier run's filters would drop packets when its lease ends. */
    } else {
        err = remove_filters(place);
    }
    if (err) {
        return err;
    }
    return judge(fence, place);
}

int fence_attach(struct fence *fence, const char *dev)
{
    struct place place;
    if (!fence->vips_set) {
        return fence_set_error(-EINVAL, "%s: set the VIPs first: an empty packet fence must not replace the previous one", dev);
    }
    fence_capture_libbpf_warnings();
    int r = find_place_and_kind(dev, &place);
    if (r < 0) {
        return r;
    }
    if (!fence_uses_filters(fence)) {
        return attach_by_tcx_alone(fence, &place);
    }
    r = attach_filters(fence, &place);
    if (r < 0) {
        return r;
    }
    return judge(fence, &place);
}

/* Returns whether any run's fence is attached to a side of the interface, in any position. Returns true after an error. */
static bool has_any_fence(const struct place *place)
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct fence_hook hook;
        if (tcx_has_program(place->ifindex, side, TCX_FENCE) || fence_hook_read(place->ifindex, side, &hook) != 0 || hook.n_ours > 0) {
            return true;
        }
    }
    return false;
}

bool fence_try_exempt(const struct fence *fence, const char *dev, bool is_starting)
{
    struct place place = {0};
    if (find_place(dev, &place) != 0) {
        return false;
    }
    switch (link_need_read(place.ifindex)) {
    case LINK_NEED_NOW:
        break;
    case LINK_NEED_SOON:
        return is_starting && !tcx_has_program(place.ifindex, FENCE_IN, TCX_SERVICES) && !has_balancer_filter(&place);
    case LINK_NEED_LATER:
        return !has_any_fence(&place);
    case LINK_NEED_NONE:
        fence_capture_libbpf_warnings();
        return !has_balancer_filter(&place) && remove_filters(&place) == 0;
    }
    return false;
}

int fence_check_link_type(const char *dev)
{
    struct place place;
    return find_place_and_kind(dev, &place);
}

int fence_check_any(const char *dev)
{
    struct place place;
    int err = find_place_and_kind(dev, &place);
    if (err) {
        return err;
    }
    int result = judge(NULL, &place);
    return result == FENCE_FILTER ? 0 : result;
}

static int lacks_fence(const char *dev, unsigned ifindex, void *ud)
{
    if (tcx_is_fence_first((int)ifindex)) { /* A start waits for this function, and a host may have hundreds of interfaces. */
        return false;
    }
    int result = fence_check_any(dev);
    if (result == 0 || result == -ENODEV || result == -EOPNOTSUPP) { /* The interface may be gone, or of an unsupported type. */
        return false;
    }
    return link_need_read((int)ifindex) == LINK_NEED_NOW;
}

bool fence_is_attached_everywhere(void)
{
    return fence_each_link(lacks_fence, NULL) == 0;
}

int fence_check(const struct fence *fence, const char *dev)
{
    struct place place;
    int err = find_place_and_kind(dev, &place);
    if (err) {
        return err;
    }
    return judge(fence, &place);
}

static int detach(const struct place *place)
{
    fence_capture_libbpf_warnings();
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int err = tcx_detach_programs(place->ifindex, side, TCX_FENCE);
        if (err) {
            return fence_set_error_if_failed(err, "%s: cannot detach the packet fence", place->dev);
        }
    }
    return remove_filters(place);
}

int fence_detach(struct fence *fence, const char *dev)
{
    struct place place;
    int err = find_place(dev, &place);
    if (err) {
        return err;
    }
    return detach(&place);
}

static int detach_link(const char *dev, unsigned ifindex, void *ud)
{
    return detach(&(struct place){.dev = dev, .ifindex = (int)ifindex});
}

int fence_place_remove_everywhere(void)
{
    int err = fence_each_link(detach_link, NULL);
    tcx_record_prune();
    return err;
}
