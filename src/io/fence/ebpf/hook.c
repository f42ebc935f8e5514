#include "io/fence/ebpf/hook.h"

#include <errno.h>
#include <string.h>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#define READINGS_MAX 8
#define HANDLE_MASK (FENCE_HANDLES_MAX * 2u - 1u) /* number and mark */

struct search
{
    int ifindex;
    const struct fence_hook_kind *kind;
    struct fence_hook hook;
    unsigned n_asked; /* others' filters that are asked without a jump */
    uint32_t last;    /* priority of the last of them */
    enum fence_qdisc qdisc;
};

/* Reads a list of the interface until nothing has changed meanwhile. 0, -errno, or -EAGAIN: it changed during every reading. */
static int read_list(uint16_t type, uint32_t parent, nlsock_handler *visit, struct search *search)
{
    const struct search begun = *search;
    const struct tcmsg header = {.tcm_ifindex = begun.ifindex, .tcm_parent = parent};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(type, NLM_F_DUMP, &header, sizeof header);
    int r = NLSOCK_INTERRUPTED;
    for (unsigned i = 0; i < READINGS_MAX && r == NLSOCK_INTERRUPTED; i++) {
        *search = begun;
        r = nlsock_send_query(NETLINK_ROUTE, request, visit, search);
    }
    return r == NLSOCK_INTERRUPTED ? -EAGAIN : r;
}

static bool is_ours(const struct fence_hook_kind *kind, uint32_t handle, const char *name)
{
    return (handle & ~HANDLE_MASK) == kind->handle_base && strncmp(name, kind->prefix, strlen(kind->prefix)) == 0;
}

static void note_place(const struct fence_hook_kind *kind, struct fence_hook *hook, const struct tcmsg *tc, uint32_t priority, bool bpf)
{
    bool beside = bpf && TC_H_MIN(tc->tcm_info) == htons(ETH_P_ALL);
    if (!beside && priority >= 1 && priority <= FENCE_PRIORITIES_MAX) {
        hook->priorities_taken |= 1u << (priority - 1);
    }
    if ((tc->tcm_handle & ~HANDLE_MASK) == kind->handle_base) {
        hook->handles_taken |= 1u << ((tc->tcm_handle & HANDLE_MASK) >> 1);
    }
}

/* One filter; the kernel sends them in the order in which it asks them. A priority has one kind of classifier and one
 * protocol, which a message with handle 0 tells first. */
static bool visit_filter(void *ud, const struct nlmsghdr *message)
{
    struct search *search = ud;
    struct fence_hook *hook = &search->hook;
    struct parsed_tc filter;
    if (message->nlmsg_type != RTM_NEWTFILTER || !nlparse_tc(message, &filter)) {
        return true;
    }
    const struct tcmsg *tc = &filter.header;
    uint32_t priority = TC_H_MAJ(tc->tcm_info) >> 16;
    if (filter.chain != 0) {
        hook->n_others++;
        return true;
    }
    bool bpf = streq(filter.kind, "bpf");
    note_place(search->kind, hook, tc, priority, bpf);
    if (tc->tcm_handle == 0) {
        return true;
    }
    if (!bpf || !is_ours(search->kind, tc->tcm_handle, filter.bpf_name)) {
        hook->n_others++;
        search->n_asked++;
        search->last = priority;
        return true;
    }
    if (hook->n_ours == FENCE_HANDLES_MAX) {
        return true; /* the same handle at many priorities, by hand */
    }
    if (hook->n_ours == 0) {
        hook->first = search->n_asked == 0;
        hook->before = search->n_asked;
        hook->beside = !hook->first && search->last == priority;
    }
    hook->ours[hook->n_ours++] = (struct fence_filter){.handle = tc->tcm_handle, .priority = (uint16_t)priority, .prog_id = filter.bpf_id};
    return true;
}

int fence_hook_read(int ifindex, enum fence_side side, struct fence_hook *ret)
{
    static const struct fence_hook_kind fence = {.handle_base = FENCE_HANDLE_BASE, .prefix = FENCE_PROGRAM_PREFIX};
    return fence_hook_read_kind(ifindex, side, &fence, ret);
}

int fence_hook_read_kind(int ifindex, enum fence_side side, const struct fence_hook_kind *kind, struct fence_hook *ret)
{
    struct search search = {.ifindex = ifindex, .kind = kind};
    int r = read_list(RTM_GETTFILTER, TC_H_MAKE(TC_H_CLSACT, side == FENCE_IN ? TC_H_MIN_INGRESS : TC_H_MIN_EGRESS), visit_filter, &search);
    if (r == 0) {
        *ret = search.hook;
    }
    return r;
}

static bool visit_qdisc(void *ud, const struct nlmsghdr *message)
{
    struct search *search = ud;
    struct parsed_tc qdisc;
    if (message->nlmsg_type != RTM_NEWQDISC || !nlparse_tc(message, &qdisc)) {
        return true;
    }
    if (qdisc.header.tcm_ifindex == search->ifindex && qdisc.header.tcm_parent == TC_H_CLSACT) {
        search->qdisc = streq(qdisc.kind, "clsact") ? FENCE_QDISC_CLSACT : FENCE_QDISC_INGRESS;
    }
    return true;
}

int fence_qdisc_read(int ifindex, enum fence_qdisc *ret)
{
    struct search search = {.ifindex = ifindex};
    int r = read_list(RTM_GETQDISC, 0, visit_qdisc, &search);
    if (r == 0) {
        *ret = search.qdisc;
    }
    return r;
}
