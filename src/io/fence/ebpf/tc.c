/* Attaches vipd's eBPF programs as filters of a clsact qdisc, on kernels without the tcx hook. See hook.h.
 *
 * The filters with the lowest priority run first, and among them the newest. All filters of one priority must
 * have the same classifier and protocol. */

#include "io/fence/ebpf/programs.h"

#include <errno.h>
#include <string.h>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/* The handle of a filter of vipd consists of its kind's handle_base, a number, and the bit HANDLE_OWNS_QDISC.
 * That bit says that vipd has created the qdisc, which has no room for a mark of its own. */
constexpr uint32_t HANDLE_OWNS_QDISC = 1;
constexpr unsigned HANDLE_NUMBERS_N = 16;
constexpr uint32_t HANDLE_MASK = HANDLE_NUMBERS_N * 2 - 1;
constexpr unsigned PRIORITY_MAX = 32;
constexpr unsigned DUMP_TRIES_MAX = 8;

/* The filters on one side of an interface. */
struct filters
{
    struct hook_list list; /* Of consecutive foreign filters, it has only the last. */
    bool has_unlisted;     /* Some filters are in other chains, or do not fit into the list. */
    uint32_t taken_numbers[OWN_PROGRAM_KINDS_N]; /* Bit i says that any filter's handle has the number i. */
    uint32_t taken_priorities; /* Bit p - 1 says that a filter of vipd cannot have the priority p. */
};

enum qdisc_kind
{
    QDISC_NONE,
    QDISC_CLSACT,
    QDISC_INGRESS, /* This older kind has no egress side, and excludes a clsact qdisc. */
};

/* The request and the result of a dump of filters or qdiscs. */
struct dump
{
    struct tcmsg request;
    struct filters filters;
    enum qdisc_kind qdisc;
};

/* ------------------------------------------------------------------ reading */

/* Repeats a dump until no change has interrupted it. Returns 0, -EAGAIN or another negative errno. */
static int run_dump(uint16_t type, nlsock_handler *parse, struct dump *dump)
{
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_message(type, NLM_F_DUMP, &dump->request, sizeof dump->request);
    const struct dump empty = *dump;

    for (unsigned i = 0; i < DUMP_TRIES_MAX; i++) {
        *dump = empty;
        int err = nlsock_send_query(NETLINK_ROUTE, request, parse, dump);
        if (err != NLSOCK_INTERRUPTED) {
            return err;
        }
    }
    return -EAGAIN;
}

static void append_filter(struct filters *filters, const struct attached_program *filter)
{
    struct hook_list *list = &filters->list;

    if (filter->kind == PROGRAM_FOREIGN && list->n > 0 && list->items[list->n - 1].kind == PROGRAM_FOREIGN) {
        list->items[list->n - 1] = *filter;
    } else if (list->n < HOOK_PROGRAMS_MAX) {
        list->items[list->n++] = *filter;
    } else {
        filters->has_unlisted = true;
    }
}

/* The kernel sends the filters in the order in which they run. A message with the handle 0 describes the
 * classifier and the protocol of a priority. */
static bool parse_filter(void *ud, const struct nlmsghdr *message)
{
    struct filters *filters = &((struct dump *)ud)->filters;
    struct parsed_tc parsed;

    if (message->nlmsg_type != RTM_NEWTFILTER || !nlparse_tc(message, &parsed)) {
        return true;
    }
    if (parsed.chain != 0) {
        filters->has_unlisted = true;
        return true;
    }
    struct attached_program filter = {.kind = PROGRAM_FOREIGN,
                                      .id = parsed.bpf_id,
                                      .handle = parsed.header.tcm_handle,
                                      .priority = (uint16_t)(parsed.header.tcm_info >> 16)};
    bool is_compatible = streq(parsed.kind, "bpf") && TC_H_MIN(parsed.header.tcm_info) == htons(ETH_P_ALL);
    if (!is_compatible && filter.priority >= 1 && filter.priority <= PRIORITY_MAX) {
        filters->taken_priorities |= 1u << (filter.priority - 1);
    }
    for (enum program_kind kind = 0; kind < OWN_PROGRAM_KINDS_N; kind++) {
        if ((filter.handle & ~HANDLE_MASK) != PROGRAM_KINDS[kind].handle_base) {
            continue;
        }
        filters->taken_numbers[kind] |= 1u << ((filter.handle & HANDLE_MASK) >> 1);
        if (program_classify_name(parsed.bpf_name) == kind) {
            filter.kind = kind;
        }
    }
    if (filter.handle != 0) {
        append_filter(filters, &filter);
    }
    return true;
}

static int read_filters(const struct hook_link *link, enum fence_side side, struct filters *ret)
{
    const uint32_t parent = TC_H_MAKE(TC_H_CLSACT, side == FENCE_IN ? TC_H_MIN_INGRESS : TC_H_MIN_EGRESS);
    struct dump dump = {.request = {.tcm_ifindex = link->ifindex, .tcm_parent = parent}};

    int err = run_dump(RTM_GETTFILTER, parse_filter, &dump);
    *ret = dump.filters;
    return fence_set_error_if_failed(err, "%s: cannot read its tc filters", link->dev);
}

static int read_both_sides(const struct hook_link *link, struct filters ret[FENCE_SIDES_N])
{
    int err = read_filters(link, FENCE_IN, &ret[FENCE_IN]);
    if (err) {
        return err;
    }
    return read_filters(link, FENCE_OUT, &ret[FENCE_OUT]);
}

static int list_filters(const struct hook_link *link, enum fence_side side, struct hook_list *ret)
{
    struct filters filters;

    int err = read_filters(link, side, &filters);
    *ret = filters.list;
    return err;
}

/* The kernel dumps the qdiscs of all interfaces, whichever one the request names. */
static bool parse_qdisc(void *ud, const struct nlmsghdr *message)
{
    struct dump *dump = ud;
    struct parsed_tc qdisc;

    if (message->nlmsg_type != RTM_NEWQDISC || !nlparse_tc(message, &qdisc)) {
        return true;
    }
    if (qdisc.header.tcm_ifindex == dump->request.tcm_ifindex && qdisc.header.tcm_parent == TC_H_CLSACT) {
        dump->qdisc = streq(qdisc.kind, "clsact") ? QDISC_CLSACT : QDISC_INGRESS;
    }
    return true;
}

/* How the filters of one kind relate to the qdisc of an interface. */
struct qdisc_use
{
    bool has_own_filter; /* A filter of vipd, of any kind, proves that the qdisc is suitable. */
    bool is_owned;       /* A filter of this kind says that vipd has created the qdisc. */
    bool is_shared;      /* The qdisc also has other filters than those of this kind. */
};

static struct qdisc_use find_qdisc_use(const struct filters sides[FENCE_SIDES_N], enum program_kind kind)
{
    struct qdisc_use use = {};

    FOR_FIRST(side, sides, FENCE_SIDES_N) {
        use.is_shared |= side->has_unlisted;
        FOR_FIRST(filter, side->list.items, side->list.n) {
            use.has_own_filter |= filter->kind != PROGRAM_FOREIGN;
            use.is_owned |= filter->kind == kind && (filter->handle & HANDLE_OWNS_QDISC);
            use.is_shared |= filter->kind != kind;
        }
    }
    return use;
}

/* ------------------------------------------------------------------ changing */

/* FENCE_SIDES_N stands for the qdisc itself. */
static struct bpf_tc_hook make_libbpf_hook(const struct hook_link *link, enum fence_side side)
{
    static const enum bpf_tc_attach_point POINTS[] = {[FENCE_IN] = BPF_TC_INGRESS,
                                                      [FENCE_OUT] = BPF_TC_EGRESS,
                                                      [FENCE_SIDES_N] = BPF_TC_INGRESS | BPF_TC_EGRESS};

    return (struct bpf_tc_hook){
        .sz = sizeof(struct bpf_tc_hook), .ifindex = link->ifindex, .attach_point = POINTS[side]};
}

static int describe_if_failed(int err, const struct hook_link *link, const char *verb, const char *object)
{
    if (err == 0) {
        return 0;
    }
    return fence_set_error(err, "%s: cannot %s %s: %s (%s)", link->dev, verb, object, strerror(-err),
                           fence_get_libbpf_warning());
}

/* Returns 1 if this call has created the qdisc, 0 if a suitable one exists, or a negative errno. */
static int ensure_qdisc(const struct hook_link *link)
{
    struct bpf_tc_hook hook = make_libbpf_hook(link, FENCE_SIDES_N);
    struct dump dump = {.request = {.tcm_ifindex = link->ifindex}};

    int err = bpf_tc_hook_create(&hook);
    if (err == 0) {
        return 1;
    }
    if (err == -EEXIST) {
        fence_capture_libbpf_warnings(); /* The warning about the existing qdisc explains no later error. */
        err = run_dump(RTM_GETQDISC, parse_qdisc, &dump);
    }
    if (err) {
        return describe_if_failed(err, link, "create", "its clsact qdisc");
    }
    /* An ingress qdisc would accept an egress filter too, and run it at the ingress. */
    if (dump.qdisc != QDISC_CLSACT && link->ifindex != LO_IFINDEX) {
        return fence_set_error(-EBUSY,
                               "%s: another program's `ingress` qdisc blocks the clsact qdisc that the "
                               "packet fence needs to filter both directions",
                               link->dev);
    }
    return 0;
}

/* Creates the qdisc if it is missing. Returns 1 if a new filter must get HANDLE_OWNS_QDISC, 0 if not, or a
 * negative errno. */
static int prepare_qdisc(const struct hook_link *link, enum program_kind kind)
{
    struct filters sides[FENCE_SIDES_N];

    int err = read_both_sides(link, sides);
    if (err) {
        return err;
    }
    const struct qdisc_use use = find_qdisc_use(sides, kind);
    if (use.has_own_filter) {
        return use.is_owned;
    }
    return ensure_qdisc(link);
}

/* Removes the listed filters of a kind, except `kept`, which may be null. */
static int remove_filters(const struct hook_link *link, enum fence_side side, const struct hook_list *list,
                          enum program_kind kind, const struct attached_program *kept)
{
    const struct bpf_tc_hook hook = make_libbpf_hook(link, side);

    FOR_FIRST(filter, list->items, list->n) {
        if (filter->kind != kind || filter == kept) {
            continue;
        }
        LIBBPF_OPTS(bpf_tc_opts, opts, .handle = filter->handle, .priority = filter->priority);
        int err = bpf_tc_detach(&hook, &opts);
        if (err && err != -ENOENT) {
            return describe_if_failed(err, link, "detach", PROGRAM_KINDS[kind].title);
        }
    }
    return 0;
}

/* Makes `filter` run the program, and then removes the other filters of its kind. The filter is one of the
 * list, which the kernel replaces in one step, or else a new one with the id 0. */
static int install_filter(const struct hook_link *link, enum fence_side side, const struct hook_list *list,
                          const struct attached_program *filter, const struct program *program)
{
    const struct bpf_tc_hook hook = make_libbpf_hook(link, side);
    LIBBPF_OPTS(bpf_tc_opts, opts, .prog_fd = program->fd, .flags = filter->id ? BPF_TC_F_REPLACE : 0,
                .handle = filter->handle, .priority = filter->priority);

    if (filter->id != program->id) {
        int err = bpf_tc_attach(&hook, &opts);
        if (err) {
            return describe_if_failed(err, link, "attach", PROGRAM_KINDS[program->kind].title);
        }
    }
    return remove_filters(link, side, list, program->kind, filter);
}

/* Returns the priority for a new filter that belongs at the position `place`. The result is above
 * PRIORITY_MAX if none is free. */
static unsigned choose_priority(const struct filters *filters, enum program_kind kind, int place)
{
    unsigned priority = 1;

    if (place > 0) {
        priority = filters->list.items[place - 1].priority;
        /* The priority after that of the packet fence has been tried, and a foreign filter has come between.
         * The new filter now runs before the fence, until the fence is attached again. */
        if (hook_find_kind(&filters->list, kind) >= 0) {
            return priority;
        }
        priority++;
    }
    while (priority <= PRIORITY_MAX && has_bit(filters->taken_priorities, (int)priority - 1)) {
        priority++;
    }
    return priority;
}

/* Returns whether the filter at `position` is as near to its place as a new one with this priority would be.
 */
static bool may_stay(const struct hook_list *list, int position, int place, unsigned new_priority)
{
    if (position == place || position == 0) {
        return true;
    }
    /* A new filter would run before the others of its priority. */
    return place == 0 && list->items[position - 1].priority < new_priority;
}

static int place_filter(const struct hook_link *link, enum fence_side side, const struct program *program)
{
    struct filters filters;

    int err = read_filters(link, side, &filters);
    if (err) {
        return err;
    }
    int place = hook_find_place(link, &filters.list, program->kind);
    if (place < 0) {
        return fence_set_error(-EINVAL, "%s: the packet fence is not attached", link->dev);
    }
    unsigned priority = choose_priority(&filters, program->kind, place);
    int position = hook_find_kind(&filters.list, program->kind);
    if (position >= 0 && may_stay(&filters.list, position, place, priority)) {
        return install_filter(link, side, &filters.list, &filters.list.items[position], program);
    }

    unsigned number = 0;
    while (number < HANDLE_NUMBERS_N && has_bit(filters.taken_numbers[program->kind], (int)number)) {
        number++;
    }
    if (number == HANDLE_NUMBERS_N || priority > PRIORITY_MAX) {
        return fence_set_error(-ENOSPC, "%s: other programs' tc filters use the first %u priorities",
                               link->dev, PRIORITY_MAX);
    }
    int owns_qdisc = prepare_qdisc(link, program->kind);
    if (owns_qdisc < 0) {
        return owns_qdisc;
    }
    const struct attached_program filter = {.handle = PROGRAM_KINDS[program->kind].handle_base | number << 1 |
                                                      (owns_qdisc ? HANDLE_OWNS_QDISC : 0),
                                            .priority = (uint16_t)priority};
    return install_filter(link, side, &filters.list, &filter, program);
}

static int attach_filter(const struct hook_link *link, enum fence_side side, struct program *program)
{
    int err = place_filter(link, side, program);
    if (err || program->kind == PROGRAM_FENCE) {
        return err;
    }
    /* A foreign filter may be between the packet fence and the new filter. The second call corrects that. */
    return place_filter(link, side, program);
}

/* The qdisc is removed too, if vipd has created it and nobody else uses it. */
static int detach_filters(const struct hook_link *link, enum program_kind kind)
{
    struct filters sides[FENCE_SIDES_N];

    fence_capture_libbpf_warnings();
    int err = read_both_sides(link, sides);
    if (err) {
        return err;
    }
    const struct qdisc_use use = find_qdisc_use(sides, kind);
    if (use.is_owned && !use.is_shared) {
        struct bpf_tc_hook hook = make_libbpf_hook(link, FENCE_SIDES_N);
        err = bpf_tc_hook_destroy(&hook);
        return describe_if_failed(err == -ENOENT ? 0 : err, link, "remove", "its clsact qdisc");
    }
    err = remove_filters(link, FENCE_IN, &sides[FENCE_IN].list, kind, nullptr);
    if (err) {
        return err;
    }
    return remove_filters(link, FENCE_OUT, &sides[FENCE_OUT].list, kind, nullptr);
}

const struct hook_ops TC_HOOK_OPS = {
    .noun = "tc filter", .list = list_filters, .attach = attach_filter, .detach = detach_filters};
