/* Has the rules for the places of vipd's eBPF programs that tc filters and the tcx hook share. See hook.h. */

#include "io/fence/ebpf/programs.h"

#include <errno.h>

#include "io/fence/ebpf/tcx_record.h"

const struct hook_ops *hook_choose_ops(void)
{
    return tcx_is_supported() ? &TCX_HOOK_OPS : &TC_HOOK_OPS;
}

int hook_find_link(const struct hook_ops *ops, const char *dev, struct hook_link *ret)
{
    unsigned ifindex = if_nametoindex(dev);

    if (ifindex == 0) {
        return fence_set_error(-ENODEV, "%s: no such interface", dev);
    }
    *ret = (struct hook_link){.ops = ops, .dev = dev, .ifindex = (int)ifindex};
    return 0;
}

static unsigned count_used_sides(const struct hook_link *link)
{
    return link->ifindex == LO_IFINDEX ? 1 : FENCE_SIDES_N;
}

int hook_find_kind(const struct hook_list *list, enum program_kind kind)
{
    for (unsigned i = 0; i < list->n; i++) {
        if (list->items[i].kind == kind) {
            return (int)i;
        }
    }
    return -1;
}

int hook_find_place(const struct hook_link *link, const struct hook_list *list, enum program_kind kind)
{
    if (link->ifindex == LO_IFINDEX && link->ops == &TC_HOOK_OPS) {
        return MAX(hook_find_kind(list, kind), 0); /* A filter on `lo` stays where it is. */
    }
    if (link->ifindex == LO_IFINDEX || kind == PROGRAM_FENCE) {
        return 0;
    }
    int fence = hook_find_kind(list, PROGRAM_FENCE);
    return fence < 0 ? -1 : fence + 1;
}

int hook_has_kind(const struct hook_link *link, enum program_kind kind)
{
    for (enum fence_side side = 0; side < count_used_sides(link); side++) {
        struct hook_list list;
        int err = link->ops->list(link, side, &list);
        if (err) {
            return err;
        }
        if (hook_find_kind(&list, kind) >= 0) {
            return 1;
        }
    }
    return 0;
}

static int check_side(const struct hook_link *link, enum fence_side side, const struct program *program)
{
    const char *title = PROGRAM_KINDS[program->kind].title;
    const char *side_name = side == FENCE_IN ? "ingress" : "egress";
    struct hook_list list;

    int err = link->ops->list(link, side, &list);
    if (err) {
        return err;
    }
    int place = hook_find_place(link, &list, program->kind);
    int position = hook_find_kind(&list, program->kind);
    bool is_attached =
        position >= 0 && (program->id == PROGRAM_ID_ANY || program->id == list.items[position].id);
    if (is_attached && position == place) {
        return 0;
    }
    /* Other software can also take the place of a tcx program by replacing it. */
    bool is_displaced = link->ops == &TCX_HOOK_OPS && list.n > 0 && position != place;
    if (is_attached || is_displaced) {
        return fence_set_error(FENCE_BEHIND, "%s: another program's %s runs before %s (%s)", link->dev,
                               link->ops->noun, title, side_name);
    }
    return fence_set_error(FENCE_ABSENT, "%s: %s is not attached at %s", link->dev, title, side_name);
}

int hook_check(const struct hook_link *link, const struct program programs[FENCE_SIDES_N])
{
    for (enum fence_side side = 0; side < count_used_sides(link); side++) {
        int result = check_side(link, side, &programs[side]);
        if (result != 0) {
            return result;
        }
    }
    return 0;
}

/* A killed daemon of an old version may have left tc filters, which would drop the packets of VIPs forever.
 * The packet fence's filters go last, because only they show that vipd has created the qdisc. */
static int remove_leftover_filters(const struct hook_link *link)
{
    int err = TC_HOOK_OPS.detach(link, PROGRAM_BALANCER);
    if (err) {
        return err;
    }
    return TC_HOOK_OPS.detach(link, PROGRAM_FENCE);
}

int hook_attach(const struct hook_link *link, struct program programs[FENCE_SIDES_N])
{
    fence_capture_libbpf_warnings();
    for (enum fence_side side = 0; side < count_used_sides(link); side++) {
        int err = link->ops->attach(link, side, &programs[side]);
        if (err) {
            return err;
        }
    }
    if (link->ops == &TCX_HOOK_OPS) {
        return remove_leftover_filters(link);
    }
    return 0;
}

static int detach_from_link(const char *dev, unsigned ifindex, void *ud)
{
    const enum program_kind *kind = ud;
    const struct hook_link link = {.dev = dev, .ifindex = (int)ifindex};

    int tcx_err = TCX_HOOK_OPS.detach(&link, *kind);
    int tc_err = TC_HOOK_OPS.detach(&link, *kind);
    return tc_err ? tc_err : tcx_err;
}

int hook_detach_everywhere(enum program_kind kind)
{
    int err = fence_each_link(detach_from_link, &kind);

    tcx_record_prune();
    return err;
}
