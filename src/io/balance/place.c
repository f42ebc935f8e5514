/* Where the programs stand: at the hooks of interfaces, right behind the fence. If that is at tcx, so are they, and there is no filter. */

#include "io/balance/private.h"

/* ----------------------------------------------------------------
 * Which programs of services stand at the tc hooks of an interface. */

#define PROGRAM_PREFIX "vipd_balance" /* a run recognises what an earlier one left by this and the handle: do not change them */

int place_read(const char *dev, unsigned ifindex, enum fence_side side, struct fence_hook *ret)
{
    static const struct fence_hook_kind ours = {.handle_base = PLACE_HANDLE_BASE, .prefix = PROGRAM_PREFIX};
    int r = fence_hook_read_kind((int)ifindex, side, &ours, ret);
    return fence_if_failed(r, "%s: cannot read its tc filters", dev);
}

/* ----------------------------------------------------------------
 * The program at the ingress of `lo`: what this host's own processes send to a VIP that is here. No fence is there, as these packets do not leave
 * the host; they pass that of the VIP's interface afterwards. It is a tc filter, and at the tcx hook, too, if others' programs are there. */

#define PRIORITY 1
#define DEV "lo"

static bool is_behind(const struct balance *balance)
{
    struct tcx_list list;
    return tcx_read(LO_IFINDEX, FENCE_IN, &list) == 0 && list.n > 0 && list.ids[0] != balance->lo_id;
}

static int lo_check(const struct balance *balance)
{
    struct fence_hook hook;
    int r = place_read(DEV, LO_IFINDEX, FENCE_IN, &hook);
    bool there = r == 0 && hook.n_ours == 1 && hook.ours[0].prog_id == balance->lo_id && !is_behind(balance);
    return r || there ? r : fence_fail(FENCE_ABSENT, "%s: the program of services is not there", DEV);
}

static int lo_attach(const struct balance *balance)
{
    struct fence_hook hook;
    int r = place_read(DEV, LO_IFINDEX, FENCE_IN, &hook);
    if (r) {
        return r;
    }
    int made = hook.n_ours ? -EEXIST : fence_qdisc_make(LO_IFINDEX);
    const struct fence_filter filter = {.handle = PLACE_HANDLE_BASE | (made ? 0 : FENCE_HANDLE_MADE), .priority = PRIORITY};
    r = made && made != -EEXIST ? made : fence_filter_add(LO_IFINDEX, FENCE_IN, hook.n_ours ? &hook.ours[0] : &filter, balance->lo_fd);
    r = r || !is_behind(balance) ? r : tcx_put(LO_IFINDEX, FENCE_IN, balance->lo_fd, 0);
    return fence_if_failed(r, DEV ": cannot attach the program of services");
}

static int lo_detach(void)
{
    struct fence_hook hook, out;
    int r = place_read(DEV, LO_IFINDEX, FENCE_IN, &hook);
    r = r ? r : place_read(DEV, LO_IFINDEX, FENCE_OUT, &out);
    r = r ? r : tcx_take(LO_IFINDEX, FENCE_IN, TCX_SERVICES);
    bool made = false;
    for (unsigned i = 0; r == 0 && i < hook.n_ours; i++) {
        made = made || hook.ours[i].handle & FENCE_HANDLE_MADE;
        r = fence_filter_remove(LO_IFINDEX, FENCE_IN, &hook.ours[i]);
    }
    r = r == 0 && made && !hook.n_others && !out.n_others ? fence_qdisc_remove(LO_IFINDEX) : r;
    return fence_if_failed(r, DEV ": cannot detach the program of services");
}

/* ---------------------------------------------------------------- other interfaces */

static int remove_filter(const char *dev, unsigned ifindex, enum fence_side side, const struct fence_filter *filter)
{
    return fence_if_failed(fence_filter_remove(ifindex, side, filter), "%s: cannot detach the program of services", dev);
}

static int add_filter(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side, const struct fence_filter *filter)
{
    int r = fence_filter_add(ifindex, side, filter, balance->prog_fd[side]);
    return r < 0 ? fence_fail(r, "%s: cannot attach the program of services: %s (%s)", dev, strerror(-r), fence_libbpf_text()) : 0;
}

/* Nobody's filter is asked between the two: it might take the packets of services. */
static bool is_next(const struct fence_hook *hook, const struct fence_hook *fence)
{
    return hook->n_ours > 0 && fence->n_ours > 0 && hook->before == fence->before + 1;
}

static int detach_filters(const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook;
    int r = place_read(dev, ifindex, side, &hook);
    for (unsigned i = 0; r == 0 && i < hook.n_ours; i++) {
        r = remove_filter(dev, ifindex, side, &hook.ours[i]);
    }
    return r;
}

/* An earlier program right behind the fence is replaced in its place, in one step for every packet; else the new one comes before the old one goes.
 * If there is one already and another's filter is between, the new one goes to the fence's priority, where the newest is asked first, until the
 * fence is put before it again. */
static int attach_side(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook = {0}, fence = {0};
    struct fence_filter filter = {0};
    unsigned stale = 0;
    uint32_t first = fence_first(balance->fence, (int)ifindex, side);
    int r = first ? tcx_put((int)ifindex, side, balance->prog_fd[side], first) : 0;
    if (r < 0) {
        return fence_if_failed(r, "%s: cannot put the program of services behind the kernel fence", dev);
    }
    if (first) {
        return detach_filters(dev, ifindex, side);
    }
    r = place_read(dev, ifindex, side, &hook);
    r = r ? r : fence_hook_read((int)ifindex, side, &fence);
    if (r < 0) {
        return r;
    }
    if (fence.n_ours == 0) {
        return fence_fail(-EINVAL, "%s: the kernel fence is not there", dev);
    }
    if (is_next(&hook, &fence) || (hook.n_ours > 0 && hook.first)) {
        stale = 1;
        r = hook.ours[0].prog_id == balance->prog_id[side] ? 0 : add_filter(balance, dev, ifindex, side, &hook.ours[0]);
    } else {
        hook.priorities_taken = hook.n_ours > 0 ? 0 : hook.priorities_taken; /* the fence's has filters like ours */
        r = fence_filter_choose(dev, &hook, PLACE_HANDLE_BASE, fence.ours[0].priority + (hook.n_ours ? 0u : 1u), &filter);
        r = r ? r : add_filter(balance, dev, ifindex, side, &filter);
    }
    for (unsigned i = stale; r == 0 && i < hook.n_ours; i++) {
        r = remove_filter(dev, ifindex, side, &hook.ours[i]);
    }
    return r;
}

static int detach(const char *dev, unsigned ifindex)
{
    int first = 0;
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int r = detach_filters(dev, ifindex, side), taken = tcx_take((int)ifindex, side, TCX_SERVICES);
        r = r || taken == 0 ? r : fence_if_failed(taken, "%s: cannot detach the program of services", dev);
        first = first ? first : r;
    }
    return first;
}

static int find(const char *dev, unsigned *ret)
{
    *ret = if_nametoindex(dev);
    return *ret ? 0 : fence_fail(-ENODEV, "%s: no such interface", dev);
}

int balance_attach(struct balance *balance, const char *dev)
{
    unsigned ifindex;
    fence_libbpf_listen();
    int r = find(dev, &ifindex);
    if (r == 0 && ifindex == LO_IFINDEX) {
        return lo_attach(balance);
    }
    if (r == 0 && route_is_port(ifindex)) {
        return detach(dev, ifindex);
    }
    for (unsigned i = 0; r == 0 && i < 2 * FENCE_SIDES_N; i++) { /* the second time, others' filters between it and the fence are found */
        r = attach_side(balance, dev, ifindex, i % FENCE_SIDES_N);
    }
    return r;
}

/* A port of a bridge or the like has none. */
static int check_port(const char *dev, unsigned ifindex, enum fence_side side)
{
    struct tcx_list list;
    struct fence_hook hook;
    int r = place_read(dev, ifindex, side, &hook);
    bool there = r == 0 && hook.n_ours > 0;
    for (unsigned i = 0; r == 0 && tcx_read((int)ifindex, side, &list) == 0 && i < list.n; i++) {
        there = there || tcx_knows(list.ids[i], TCX_SERVICES);
    }
    return there ? fence_fail(FENCE_ABSENT, "%s: the program of services is at the port of another interface", dev) : r;
}

static int check_tcx(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side)
{
    struct tcx_list list;
    struct fence_hook hook;
    int r = tcx_read((int)ifindex, side, &list);
    r = r ? r : place_read(dev, ifindex, side, &hook);
    bool next = r == 0 && list.n > 1 && list.ids[1] == balance->prog_id[side];
    return r || (next && hook.n_ours == 0) ? r : fence_fail(FENCE_ABSENT, "%s: the program of services is not right behind the kernel fence", dev);
}

static int check_filter(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook, fence;
    int r = place_read(dev, ifindex, side, &hook);
    r = r ? r : fence_hook_read((int)ifindex, side, &fence);
    if (r == 0 && hook.n_ours > 0 && !is_next(&hook, &fence)) {
        return fence_fail(FENCE_BEHIND, "%s: another program's tc filter is asked before that of services", dev);
    }
    bool there = r == 0 && hook.n_ours > 0 && hook.ours[0].prog_id == balance->prog_id[side];
    return r || there ? r : fence_fail(FENCE_ABSENT, "%s: the program of services is not there", dev);
}

int balance_check(const struct balance *balance, const char *dev)
{
    unsigned ifindex;
    int r = find(dev, &ifindex);
    if (r == 0 && ifindex == LO_IFINDEX) {
        return lo_check(balance);
    }
    bool port = r == 0 && route_is_port(ifindex);
    for (enum fence_side side = 0; r == 0 && side < FENCE_SIDES_N; side++) {
        r = port                                                   ? check_port(dev, ifindex, side)
            : fence_first(balance->fence, (int)ifindex, side) != 0 ? check_tcx(balance, dev, ifindex, side)
                                                                   : check_filter(balance, dev, ifindex, side);
    }
    return r;
}

static int detach_link(const char *dev, unsigned ifindex, void *ud)
{
    return ifindex == LO_IFINDEX ? lo_detach() : detach(dev, ifindex);
}

int balance_remove_all(void)
{
    return fence_each_link(detach_link, NULL);
}
