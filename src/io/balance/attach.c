/*
 * Attaches the load balancer's eBPF programs to interfaces, directly after the packet fence (the eBPF
 * program that enforces the lease). If the fence is at the tcx hook, the programs are attached there too;
 * otherwise they are tc filters.
 */

#include <errno.h>
#include <string.h>

#include "io/balance/private.h"
#include "io/fence/ebpf/tcx_record.h"

int balance_read_filters(const char *dev, unsigned ifindex, enum fence_side side, struct fence_hook *ret)
{
    static const struct fence_hook_kind ours = {.handle_base = BALANCE_HANDLE_BASE,
                                                .prefix = BALANCE_PROGRAM_PREFIX};
    int err = fence_hook_read_kind((int)ifindex, side, &ours, ret);
    return fence_set_error_if_failed(err, "%s: cannot read its tc filters", dev);
}

/*
 * The eBPF program at the ingress of `lo` handles the packets that this host's own processes send to a VIP
 * on this host. `lo` has no packet fence, because these packets do not leave the host; they pass the fence
 * of the VIP's interface afterwards. The program is first at the tcx hook. If the packet fence uses tc
 * filters, the program is a filter too, and is at the tcx hook only if other software has programs there.
 */
#define LO_FILTER_PRIORITY 1
#define LO_NAME "lo"

/* Returns the id of the first tcx program at the ingress of `lo`, or 0 if there is none. */
static uint32_t read_first_tcx_id_on_lo(void)
{
    struct tcx_list list;

    if (tcx_list_programs(LO_IFINDEX, FENCE_IN, &list) != 0 || list.n == 0) {
        return 0;
    }
    return list.ids[0];
}

static bool is_lo_program_in_place(const struct balance *balance, const struct fence_hook *hook)
{
    if (!fence_uses_filters(balance->fence)) {
        return hook->n_ours == 0 && read_first_tcx_id_on_lo() == balance->lo_id;
    }
    return hook->n_ours == 1 && hook->ours[0].prog_id == balance->lo_id;
}

static int check_lo_program_attached(const struct balance *balance)
{
    struct fence_hook hook;
    int err = balance_read_filters(LO_NAME, LO_IFINDEX, FENCE_IN, &hook);
    if (err) {
        return err;
    }
    if (!is_lo_program_in_place(balance, &hook)) {
        return fence_set_error(FENCE_ABSENT, "%s: the load balancer is not attached", LO_NAME);
    }
    return 0;
}

/* Replaces the load balancer's filter on `lo`, or adds one, with a clsact qdisc if necessary. */
static int install_lo_filter(const struct balance *balance, const struct fence_hook *hook)
{
    if (hook->n_ours > 0) {
        return fence_filter_add(LO_IFINDEX, FENCE_IN, &hook->ours[0], balance->lo_fd);
    }
    struct fence_filter filter = {.handle = BALANCE_HANDLE_BASE, .priority = LO_FILTER_PRIORITY};
    int err = fence_qdisc_create(LO_IFINDEX);
    if (err == 0) {
        filter.handle |= FENCE_HANDLE_MADE;
    } else if (err != -EEXIST) {
        return err;
    }
    return fence_filter_add(LO_IFINDEX, FENCE_IN, &filter, balance->lo_fd);
}

static int attach_lo_filter(const struct balance *balance)
{
    struct fence_hook hook;
    int err = balance_read_filters(LO_NAME, LO_IFINDEX, FENCE_IN, &hook);
    if (err) {
        return err;
    }
    err = install_lo_filter(balance, &hook);
    return fence_set_error_if_failed(err, LO_NAME ": cannot attach the load balancer");
}

/*
 * Removes the load balancer's tc filters from `lo`. Also removes the qdisc of `lo`, if vipd has created
 * it and no filter of other software uses it.
 */
static int remove_lo_filters(void)
{
    struct fence_hook ingress, egress;

    int err = balance_read_filters(LO_NAME, LO_IFINDEX, FENCE_IN, &ingress);
    if (err) {
        return err;
    }
    err = balance_read_filters(LO_NAME, LO_IFINDEX, FENCE_OUT, &egress);
    if (err) {
        return err;
    }
    bool owns_qdisc = false;
    for (unsigned i = 0; i < ingress.n_ours; i++) {
        if (ingress.ours[i].handle & FENCE_HANDLE_MADE) {
            owns_qdisc = true;
        }
        err = fence_filter_remove(LO_IFINDEX, FENCE_IN, &ingress.ours[i]);
        if (err) {
            return err;
        }
    }
    if (owns_qdisc && !ingress.n_others && !egress.n_others) {
        return fence_qdisc_remove(LO_IFINDEX);
    }
    return 0;
}

static int attach_lo_program(const struct balance *balance)
{
    if (fence_uses_filters(balance->fence)) {
        return attach_lo_filter(balance);
    }
    int err = tcx_attach_program(LO_IFINDEX, FENCE_IN, balance->lo_fd, 0);
    if (err) {
        return fence_set_error_if_failed(err, LO_NAME ": cannot attach the load balancer");
    }
    return fence_set_error_if_failed(remove_lo_filters(),
                                     LO_NAME ": cannot remove the load balancer's filter");
}

static int remove_lo_programs(void)
{
    int err = tcx_detach_programs(LO_IFINDEX, FENCE_IN, TCX_SERVICES);
    if (err) {
        return err;
    }
    return remove_lo_filters();
}

static int remove_tc_filter(const char *dev, unsigned ifindex, enum fence_side side,
                            const struct fence_filter *filter)
{
    return fence_set_error_if_failed(fence_filter_remove(ifindex, side, filter),
                                     "%s: cannot detach the load balancer", dev);
}

static int add_tc_filter(const struct balance *balance, const char *dev, unsigned ifindex,
                         enum fence_side side, const struct fence_filter *filter)
{
    int err = fence_filter_add(ifindex, side, filter, balance->prog_fd[side]);
    if (err < 0) {
        return fence_set_error(err, "%s: cannot attach the load balancer: %s (%s)", dev, strerror(-err),
                               fence_get_libbpf_warning());
    }
    return 0;
}

/* Returns whether the load balancer's filter runs directly after the packet fence. A filter between the two
 * might consume the packets of services. */
static bool is_tc_filter_directly_after_fence(const struct fence_hook *hook, const struct fence_hook *fence)
{
    return hook->n_ours > 0 && fence->n_ours > 0 && hook->before == fence->before + 1;
}

/* Removes the load balancer's filters in `hook`, except the first `n_kept`. */
static int remove_listed_filters(const char *dev, unsigned ifindex, enum fence_side side,
                                 const struct fence_hook *hook, unsigned n_kept)
{
    for (unsigned i = n_kept; i < hook->n_ours; i++) {
        int err = remove_tc_filter(dev, ifindex, side, &hook->ours[i]);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int remove_all_filters(const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook;

    int err = balance_read_filters(dev, ifindex, side, &hook);
    if (err) {
        return err;
    }
    return remove_listed_filters(dev, ifindex, side, &hook, 0);
}

/*
 * Attaches the eBPF program as a tc filter. An old filter in the right position is replaced atomically;
 * otherwise the new filter is added before the old one is removed.
 *
 * If a filter of other software is between the packet fence and the old filter, the new filter gets the
 * fence's priority. Within a priority the newest filter runs first, so the new filter runs before the fence
 * until the fence is attached again.
 */
static int attach_as_tc_filter(const struct balance *balance, const char *dev, unsigned ifindex,
                               enum fence_side side)
{
    struct fence_hook hook = {0};
    struct fence_hook fence = {0};

    int err = balance_read_filters(dev, ifindex, side, &hook);
    if (err) {
        return err;
    }
    err = fence_hook_read((int)ifindex, side, &fence);
    if (err) {
        return err;
    }
    if (fence.n_ours == 0) {
        return fence_set_error(-EINVAL, "%s: the packet fence is not attached", dev);
    }

    if (is_tc_filter_directly_after_fence(&hook, &fence) || (hook.n_ours > 0 && hook.first)) {
        if (hook.ours[0].prog_id != balance->prog_id[side]) {
            err = add_tc_filter(balance, dev, ifindex, side, &hook.ours[0]);
            if (err) {
                return err;
            }
        }
        return remove_listed_filters(dev, ifindex, side, &hook, 1);
    }

    struct fence_filter filter = {0};
    unsigned priority = fence.ours[0].priority + 1u;
    if (hook.n_ours > 0) {
        priority = fence.ours[0].priority;
        /*
         * The packet fence's priority already has BPF filters, so the new filter may use that priority too.
         */
        hook.priorities_taken = 0;
    }
    err = fence_filter_choose(dev, &hook, BALANCE_HANDLE_BASE, priority, &filter);
    if (err) {
        return err;
    }
    err = add_tc_filter(balance, dev, ifindex, side, &filter);
    if (err) {
        return err;
    }
    return remove_listed_filters(dev, ifindex, side, &hook, 0);
}

static int attach_after_fence(const struct balance *balance, const char *dev, unsigned ifindex,
                              enum fence_side side)
{
    uint32_t tcx_fence_id = fence_first(balance->fence, (int)ifindex, side);
    if (!tcx_fence_id) {
        return attach_as_tc_filter(balance, dev, ifindex, side);
    }
    int err = tcx_attach_program((int)ifindex, side, balance->prog_fd[side], tcx_fence_id);
    if (err < 0) {
        return fence_set_error_if_failed(err, "%s: cannot attach the load balancer after the packet fence",
                                         dev);
    }
    return remove_all_filters(dev, ifindex, side);
}

/* Detaches the programs from ingress and egress. Continues after an error, and returns the first one. */
static int detach_ingress_and_egress(const char *dev, unsigned ifindex)
{
    int first_err = 0;

    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int err = remove_all_filters(dev, ifindex, side);
        int tcx_err = tcx_detach_programs((int)ifindex, side, TCX_SERVICES);
        if (!err) {
            err = fence_set_error_if_failed(tcx_err, "%s: cannot detach the load balancer", dev);
        }
        if (!first_err) {
            first_err = err;
        }
    }
    return first_err;
}

int balance_attach(struct balance *balance, const char *dev)
{
    fence_capture_libbpf_warnings();
    unsigned ifindex = if_nametoindex(dev);
    if (!ifindex) {
        return fence_set_error(-ENODEV, "%s: no such interface", dev);
    }
    if (ifindex == LO_IFINDEX) {
        return attach_lo_program(balance);
    }
    if (interface_is_bridge_or_bond_port(ifindex)) {
        return detach_ingress_and_egress(dev, ifindex);
    }
    /*
     * The first pass may add a filter that has a filter of other software between itself and the packet
     * fence. The second pass detects and corrects that.
     */
    for (int pass = 0; pass < 2; pass++) {
        for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
            int err = attach_after_fence(balance, dev, ifindex, side);
            if (err) {
                return err;
            }
        }
    }
    return 0;
}

/* A port of a bridge or bond must have no program of the load balancer. */
static int check_no_balancer_on_bridge_or_bond_port(const char *dev, unsigned ifindex, enum fence_side side)
{
    struct fence_hook hook;

    int err = balance_read_filters(dev, ifindex, side, &hook);
    if (err) {
        return err;
    }
    if (tcx_has_program((int)ifindex, side, TCX_SERVICES) || hook.n_ours > 0) {
        return fence_set_error(FENCE_ABSENT,
                               "%s: the load balancer is attached to a port of another interface", dev);
    }
    return 0;
}

static int check_tcx_follows_fence(const struct balance *balance, const char *dev, unsigned ifindex,
                                   enum fence_side side)
{
    struct tcx_list list;
    struct fence_hook hook;

    int err = tcx_list_programs((int)ifindex, side, &list);
    if (err) {
        return err;
    }
    err = balance_read_filters(dev, ifindex, side, &hook);
    if (err) {
        return err;
    }
    bool is_second = list.n > 1 && list.ids[1] == balance->prog_id[side];
    if (!is_second || hook.n_ours > 0) {
        return fence_set_error(FENCE_ABSENT,
                               "%s: the load balancer is not attached directly after the packet fence", dev);
    }
    return 0;
}

static int check_filter_follows_fence(const struct balance *balance, const char *dev, unsigned ifindex,
                                      enum fence_side side)
{
    struct fence_hook hook, fence;

    int err = balance_read_filters(dev, ifindex, side, &hook);
    if (err) {
        return err;
    }
    err = fence_hook_read((int)ifindex, side, &fence);
    if (err) {
        return err;
    }
    if (hook.n_ours > 0 && !is_tc_filter_directly_after_fence(&hook, &fence)) {
        return fence_set_error(FENCE_BEHIND, "%s: another program's tc filter runs before the load balancer",
                               dev);
    }
    if (hook.n_ours == 0 || hook.ours[0].prog_id != balance->prog_id[side]) {
        return fence_set_error(FENCE_ABSENT, "%s: the load balancer is not attached", dev);
    }
    return 0;
}

int balance_check_attached(const struct balance *balance, const char *dev)
{
    unsigned ifindex = if_nametoindex(dev);
    if (!ifindex) {
        return fence_set_error(-ENODEV, "%s: no such interface", dev);
    }
    if (ifindex == LO_IFINDEX) {
        return check_lo_program_attached(balance);
    }
    bool is_port = interface_is_bridge_or_bond_port(ifindex);
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        int err;
        if (is_port) {
            err = check_no_balancer_on_bridge_or_bond_port(dev, ifindex, side);
        } else if (fence_first(balance->fence, (int)ifindex, side) != 0) {
            err = check_tcx_follows_fence(balance, dev, ifindex, side);
        } else {
            err = check_filter_follows_fence(balance, dev, ifindex, side);
        }
        if (err) {
            return err;
        }
    }
    return 0;
}

static int detach_from_link(const char *dev, unsigned ifindex, void *ud)
{
    if (ifindex == LO_IFINDEX) {
        return fence_set_error_if_failed(remove_lo_programs(), LO_NAME ": cannot detach the load balancer");
    }
    return detach_ingress_and_egress(dev, ifindex);
}

int balance_detach_all(void)
{
    int err = fence_each_link(detach_from_link, NULL);
    tcx_record_prune();
    return err;
}
