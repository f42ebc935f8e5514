#include "io/net/neighbours.h"

#include "io/net/rtnetlink.h"

#define KNOWN (NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE)

static struct rtnl_message ask_about(uint16_t type, unsigned ifindex, const struct addr *addr)
{
    struct rtnl_message request = rtnl_message(type, 0);

    request.neighbour = (struct ndmsg){.ndm_family = socket_family(addr->family), .ndm_ifindex = (int)ifindex};
    rtnl_put(&request, NDA_DST, RTNL_ADDR(*addr));
    return request;
}

int neighbours_forget(unsigned ifindex, const struct addr *addr)
{
    struct rtnl_message deletion = ask_about(RTM_DELNEIGH, ifindex, addr);
    int err = rtnl_send(&deletion);

    return err == -ENOENT ? 0 : err;
}

static bool read_neighbour(void *ret, const struct nlmsghdr *header)
{
    const struct ndmsg *message = NLMSG_DATA(header);
    struct neighbour *neighbour = ret;
    struct nda_cacheinfo info;

    *neighbour = (struct neighbour){.ifindex = (unsigned)message->ndm_ifindex, .confirmed_ms = UINT32_MAX};
    neighbour->is = message->ndm_state & (NUD_PERMANENT | NUD_NOARP)     ? NEIGHBOUR_FIXED
                    : message->ndm_state & KNOWN                         ? NEIGHBOUR_KNOWN
                    : message->ndm_state & (NUD_INCOMPLETE | NUD_FAILED) ? NEIGHBOUR_SOUGHT
                                                                         : NEIGHBOUR_NONE;
    (void)rtnl_read(rtnl_find(header, NDA_LLADDR), RTNL_VALUE(neighbour->mac));
    if (neighbour->is == NEIGHBOUR_KNOWN && rtnl_read(rtnl_find(header, NDA_CACHEINFO), RTNL_VALUE(info))) {
        neighbour->confirmed_ms = (uint32_t)MIN((uint64_t)info.ndm_confirmed * 1000 / (uint64_t)sysconf(_SC_CLK_TCK), UINT32_MAX);
    }
    return header->nlmsg_type == RTM_NEWNEIGH && !(message->ndm_state & NUD_NOARP) && rtnl_read_addr(rtnl_find(header, NDA_DST), &neighbour->addr);
}

int neighbour_find(unsigned ifindex, const struct addr *addr, struct neighbour *ret)
{
    struct rtnl_message request = ask_about(RTM_GETNEIGH, ifindex, addr);

    ret->is = NEIGHBOUR_NONE;
    int err = rtnl_get(NETLINK_ROUTE, &request.header, read_neighbour, ret);
    return err == -ENOENT ? 0 : err;
}

/* ------------------------------------------------------------------ all of them */

struct search
{
    const struct addr *addrs; /* those with these addresses, that were not written down; or */
    const unsigned *ifindex;  /* those on these interfaces that have a hardware address */
    unsigned n;
    struct neighbours *found;
};

/* Keeps those that were confirmed last. */
static bool look_at(void *ud, const struct nlmsghdr *header)
{
    const struct search *search = ud;
    struct neighbours *found = search->found;
    struct neighbour neighbour, *oldest = found->list;
    bool wanted = false, is_read = read_neighbour(&neighbour, header);

    for (unsigned i = 0; i < search->n && is_read; i++) {
        wanted |= search->addrs ? neighbour.is != NEIGHBOUR_FIXED && addr_equal(&search->addrs[i], &neighbour.addr)
                                : neighbour.is >= NEIGHBOUR_KNOWN && search->ifindex[i] == neighbour.ifindex;
    }
    if (wanted && found->n < NEIGHBOURS_MAX) {
        found->list[found->n++] = neighbour;
    } else if (wanted) {
        FOR_ALL(other, found->list) {
            oldest = other->confirmed_ms > oldest->confirmed_ms ? other : oldest;
        }
        *oldest = neighbour.confirmed_ms < oldest->confirmed_ms ? neighbour : *oldest;
    }
    return true;
}

static int find_all(struct search *search)
{
    struct rtnl_message request = rtnl_message(RTM_GETNEIGH, 0);

    search->found->n = 0;
    return rtnl_list(&request, 0, look_at, search);
}

int neighbours_look(const unsigned *ifindex, unsigned n, struct neighbours *ret)
{
    return find_all(&(struct search){.ifindex = ifindex, .n = n, .found = ret});
}

int neighbours_ask_again(const struct addr *addrs, unsigned n)
{
    struct neighbours found;
    int err = find_all(&(struct search){.addrs = addrs, .n = n, .found = &found});

    FOR_FIRST(neighbour, found.list, found.n) {
        err = err ? err : neighbours_forget(neighbour->ifindex, &neighbour->addr);
    }
    return err;
}
