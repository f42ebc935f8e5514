/* Where the programs stand: at the hooks of interfaces, right behind the fence. If that is at tcx, so are they, and there is no filter. */

#include <bpf/libbpf.h>
#include <errno.h>
#include <net/if.h>
#include <string.h>

#include "io/balance/private.h"
#include "io/fence/tcx.h"

/* ----------------------------------------------------------------
 * Which programs of services stand at the tc hooks of an interface. */

#define PROGRAM_PREFIX "vipd_balance" /* a run recognises what an earlier one left by this and the handle: do not change them */

int place_read(const char *dev, unsigned ifindex, enum fence_side side, struct fence_hook *ret)
{
    static const struct fence_hook_kind ours = {.handle_base = PLACE_HANDLE_BASE, .prefix = PROGRAM_PREFIX};
    int r = fence_hook_read_kind((int)ifindex, side, &ours, ret);
    return r ? balance_fail(r, "%s: cannot read its tc filters: %s", dev, strerror(-r)) : 0;
}

/* ----------------------------------------------------------------
 * The program at the ingress of `lo`: what this host's own processes send to a VIP that is here. No fence is there, as these packets do not leave
 * the host; they pass that of the VIP's interface afterwards. It is a tc filter, and at the tcx hook, too, if others' programs are there. */

#define PRIORITY 1
#define DEV "lo"

static int fail(int r, const char *what)
{
    return balance_fail(r, "%s: cannot %s the program of services: %s", DEV, what, strerror(-r));
}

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
    return r || there ? r : balance_fail(FENCE_ABSENT, "%s: the program of services is not there", DEV);
}

static int lo_attach(const struct balance *balance)
{
    struct bpf_tc_hook at = {.sz = sizeof at, .ifindex = LO_IFINDEX, .attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS};
    struct fence_hook hook;
    int r = place_read(DEV, LO_IFINDEX, FENCE_IN, &hook);
    if (r) {
        return r;
    }
    int made = hook.n_ours ? -EEXIST : bpf_tc_hook_create(&at);
    if (made && made != -EEXIST) {
        return fail(made, "make a qdisc for");
    }
    struct bpf_tc_opts opts = {.sz = sizeof opts, .prog_fd = balance->lo_fd, .priority = PRIORITY,
                               .handle = PLACE_HANDLE_BASE | (made ? 0 : FENCE_HANDLE_MADE)};
    if (hook.n_ours) { /* of an earlier run */
        opts.handle = hook.ours[0].handle;
        opts.priority = hook.ours[0].priority;
        opts.flags = BPF_TC_F_REPLACE;
    }
    at.attach_point = BPF_TC_INGRESS;
    r = bpf_tc_attach(&at, &opts);
    r = r || !is_behind(balance) ? r : tcx_put(LO_IFINDEX, FENCE_IN, balance->lo_fd, 0);
    return r ? fail(r, "attach") : 0;
}

static int lo_detach(void)
{
    struct bpf_tc_hook at = {.sz = sizeof at, .ifindex = LO_IFINDEX, .attach_point = BPF_TC_INGRESS};
    struct fence_hook hook, out;
    int r = place_read(DEV, LO_IFINDEX, FENCE_IN, &hook);
    r = r ? r : place_read(DEV, LO_IFINDEX, FENCE_OUT, &out);
    r = r ? r : tcx_take(LO_IFINDEX, FENCE_IN, TCX_SERVICES);
    bool made = false;
    for (unsigned i = 0; r == 0 && i < hook.n_ours; i++) {
        struct bpf_tc_opts opts = {.sz = sizeof opts, .handle = hook.ours[i].handle, .priority = hook.ours[i].priority};
        made = made || hook.ours[i].handle & FENCE_HANDLE_MADE;
        r = bpf_tc_detach(&at, &opts);
        r = r == -ENOENT ? 0 : r;
    }
    if (r == 0 && made && !hook.n_others && !out.n_others) {
        at.attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS;
        r = bpf_tc_hook_destroy(&at);
        r = r == -ENOENT ? 0 : r;
    }
    return r ? fail(r, "detach") : 0;
}

/* ---------------------------------------------------------------- other interfaces */

static struct bpf_tc_hook tc_hook(unsigned ifindex, enum fence_side side)
{
    return (struct bpf_tc_hook){.sz = sizeof(struct bpf_tc_hook), .ifindex = (int)ifindex,
                                .attach_point = side == FENCE_IN ? BPF_TC_INGRESS : BPF_TC_EGRESS};
}

static int leave_seat(const char *dev, unsigned ifindex, enum fence_side side, const struct fence_seat *seat)
{
    struct bpf_tc_hook hook = tc_hook(ifindex, side);
    struct bpf_tc_opts opts = {.sz = sizeof(opts), .handle = seat->handle, .priority = seat->priority};
    int r = bpf_tc_detach(&hook, &opts);
    return r < 0 && r != -ENOENT ? balance_fail(r, "%s: cannot detach the program of services: %s", dev, strerror(-r)) : 0;
}

static int take_seat(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side, const struct fence_seat *seat,
                     uint32_t flags)
{
    struct bpf_tc_hook hook = tc_hook(ifindex, side);
    struct bpf_tc_opts opts = {.sz = sizeof(opts), .prog_fd = balance->prog_fd[side], .flags = flags, .handle = seat->handle,
                               .priority = seat->priority};
    int r = bpf_tc_attach(&hook, &opts);
    return r < 0 ? balance_fail(r, "%s: cannot attach the program of services: %s (%s)", dev, strerror(-r), fence_libbpf_text()) : 0;
}

/* The first priority behind the fence's that is free, or has filters of the same kind; `beside`: the fence's own. */
static int choose_seat(const char *dev, const struct fence_hook *hook, unsigned fence, bool beside, struct fence_seat *ret)
{
    unsigned priority = fence + !beside, seat = 0;
    while (!beside && priority <= FENCE_PRIORITIES_MAX && (hook->priorities_taken & 1u << (priority - 1))) {
        priority++;
    }
    while (seat < FENCE_SEATS_MAX && (hook->seats_taken & 1u << seat)) {
        seat++;
    }
    if (priority > FENCE_PRIORITIES_MAX || seat == FENCE_SEATS_MAX) {
        return balance_fail(-ENOSPC, "%s: others' tc filters take the first %d priorities", dev, FENCE_PRIORITIES_MAX);
    }
    *ret = (struct fence_seat){.handle = PLACE_HANDLE_BASE | seat << 1, .priority = (uint16_t)priority};
    return 0;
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
        r = leave_seat(dev, ifindex, side, &hook.ours[i]);
    }
    return r;
}

/* An earlier program right behind the fence is replaced in its seat, in one step for every packet; else the new one comes before the old one goes.
 * If there is one already and another's filter is between, the new one goes to the fence's priority, where the newest is asked first, until the
 * fence is put before it again. */
static int attach_side(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook = {0}, fence = {0};
    struct fence_seat seat = {0};
    unsigned stale = 0;
    uint32_t first = fence_first(balance->fence, (int)ifindex, side);
    int r = first ? tcx_put((int)ifindex, side, balance->prog_fd[side], first) : 0;
    if (r < 0) {
        return balance_fail(r, "%s: cannot put the program of services behind the kernel fence: %s", dev, strerror(-r));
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
        return balance_fail(-EINVAL, "%s: the kernel fence is not there", dev);
    }
    if (is_next(&hook, &fence) || (hook.n_ours > 0 && hook.first)) {
        stale = 1;
        r = hook.ours[0].prog_id == balance->prog_id[side] ? 0 : take_seat(balance, dev, ifindex, side, &hook.ours[0], BPF_TC_F_REPLACE);
    } else {
        r = choose_seat(dev, &hook, fence.ours[0].priority, hook.n_ours > 0, &seat);
        r = r ? r : take_seat(balance, dev, ifindex, side, &seat, 0);
    }
    for (unsigned i = stale; r == 0 && i < hook.n_ours; i++) {
        r = leave_seat(dev, ifindex, side, &hook.ours[i]);
    }
    return r;
}

static int detach(const char *dev, unsigned ifindex)
{
    int first = 0;
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int r = detach_filters(dev, ifindex, side), taken = tcx_take((int)ifindex, side, TCX_SERVICES);
        r = r || taken == 0 ? r : balance_fail(taken, "%s: cannot detach the program of services: %s", dev, strerror(-taken));
        first = first ? first : r;
    }
    return first;
}

static int find(const char *dev, unsigned *ret)
{
    *ret = if_nametoindex(dev);
    return *ret ? 0 : balance_fail(-ENODEV, "%s: no such interface", dev);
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
    return there ? balance_fail(FENCE_ABSENT, "%s: the program of services is at the port of another interface", dev) : r;
}

static int check_tcx(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side)
{
    struct tcx_list list;
    struct fence_hook hook;
    int r = tcx_read((int)ifindex, side, &list);
    r = r ? r : place_read(dev, ifindex, side, &hook);
    bool next = r == 0 && list.n > 1 && list.ids[1] == balance->prog_id[side];
    return r || (next && hook.n_ours == 0) ? r : balance_fail(FENCE_ABSENT, "%s: the program of services is not right behind the kernel fence", dev);
}

static int check_filter(const struct balance *balance, const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook, fence;
    int r = place_read(dev, ifindex, side, &hook);
    r = r ? r : fence_hook_read((int)ifindex, side, &fence);
    if (r == 0 && hook.n_ours > 0 && !is_next(&hook, &fence)) {
        return balance_fail(FENCE_BEHIND, "%s: another program's tc filter is asked before that of services", dev);
    }
    bool there = r == 0 && hook.n_ours > 0 && hook.ours[0].prog_id == balance->prog_id[side];
    return r || there ? r : balance_fail(FENCE_ABSENT, "%s: the program of services is not there", dev);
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

/* Goes on after a failure, and returns the first. */
int place_remove_everywhere(void)
{
    struct if_nameindex *links = if_nameindex();
    int first = links ? 0 : balance_fail(-errno, "cannot list the interfaces: %s", strerror(errno));
    for (const struct if_nameindex *link = links; link && link->if_index != 0; link++) {
        int r = link->if_index == LO_IFINDEX ? lo_detach() : detach(link->if_name, link->if_index);
        first = first ? first : r;
    }
    if (links) {
        if_freenameindex(links);
    }
    return first;
}
