#include "io/net/neighbours.h"

#include <errno.h>
#include <string.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"
#include "io/net/sockaddr.h"

#define KNOWN (NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE)

/* Builds a request about one neighbour. Returns NULL without memory. */
static struct nl_msg *build_request(int type, unsigned ifindex, const struct addr *addr)
{
    const struct ndmsg header = {.ndm_family = socket_family(addr->family), .ndm_ifindex = (int)ifindex};
    struct nl_msg *request = nlsock_new_message(type, 0, &header, sizeof header);

    if (request != NULL && nlsock_put_addr(request, NDA_DST, addr) < 0) {
        nlsock_free_message(&request);
    }
    return request;
}

int neighbours_forget(unsigned ifindex, const struct addr *addr)
{
    AUTO_NLMSG struct nl_msg *deletion = build_request(RTM_DELNEIGH, ifindex, addr);
    int err = nlsock_send_change(deletion, NULL);

    return err == -ENOENT ? 0 : err;
}

void neighbours_confirm(const struct addr *addr)
{
    /* The C library has another name for the kernel's flag, with which a socket sends nothing. */
    constexpr int MSG_PROBE = MSG_PROXY;
    AUTO_CLOSE int fd = socket_to(nullptr, &(struct endpoint){.addr = *addr, .port = DISCARD_PORT}, SOCK_DGRAM);

    if (fd >= 0) {
        (void)send(fd, "", 0, MSG_CONFIRM | MSG_PROBE); /* After an error, the kernel verifies the entry itself. */
    }
}

static bool read_neighbour(void *ud, const struct nlmsghdr *message)
{
    struct neighbour *neighbour = ud;
    struct parsed_neighbour parsed;

    if (!nlparse_neighbour(message, &parsed)) {
        return false;
    }
    uint16_t state = parsed.header.ndm_state;
    *neighbour = (struct neighbour){.addr = parsed.addr, .ifindex = (unsigned)parsed.header.ndm_ifindex, .confirmed_ms = UINT32_MAX};
    memcpy(neighbour->mac, parsed.mac, sizeof neighbour->mac);
    if (state & (NUD_PERMANENT | NUD_NOARP)) {
        neighbour->is = NEIGHBOUR_FIXED;
    } else if (state & KNOWN) {
        neighbour->is = NEIGHBOUR_KNOWN;
    } else if (state & (NUD_INCOMPLETE | NUD_FAILED)) {
        neighbour->is = NEIGHBOUR_SOUGHT;
    }
    if (neighbour->is == NEIGHBOUR_KNOWN && parsed.has_cache_info) {
        neighbour->confirmed_ms = (uint32_t)MIN((uint64_t)parsed.confirmed_ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK), UINT32_MAX);
    }
    return !(state & NUD_NOARP);
}

int neighbour_find(unsigned ifindex, const struct addr *addr, struct neighbour *ret)
{
    AUTO_NLMSG struct nl_msg *request = build_request(RTM_GETNEIGH, ifindex, addr);

    ret->is = NEIGHBOUR_NONE;
    int err = nlsock_send_query(NETLINK_ROUTE, request, read_neighbour, ret);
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

static bool has_hardware_address(const struct neighbour *neighbour)
{
    switch (neighbour->is) {
    case NEIGHBOUR_KNOWN:
    case NEIGHBOUR_FIXED:
        return true;
    case NEIGHBOUR_NONE:
    case NEIGHBOUR_SOUGHT:
        break;
    }
    return false;
}

static bool matches_search(const struct search *search, const struct neighbour *neighbour)
{
    for (unsigned i = 0; i < search->n; i++) {
        if (search->addrs) {
            if (neighbour->is != NEIGHBOUR_FIXED && addr_equal(&search->addrs[i], &neighbour->addr)) {
                return true;
            }
        } else if (has_hardware_address(neighbour) && search->ifindex[i] == neighbour->ifindex) {
            return true;
        }
    }
    return false;
}

/* Keeps those that were confirmed last. */
static bool look_at(void *ud, const struct nlmsghdr *header)
{
    const struct search *search = ud;
    struct neighbours *found = search->found;
    struct neighbour neighbour;

    if (!read_neighbour(&neighbour, header) || !matches_search(search, &neighbour)) {
        return true;
    }
    if (found->n < NEIGHBOURS_MAX) {
        found->list[found->n++] = neighbour;
        return true;
    }
    struct neighbour *oldest = found->list;
    FOR_ALL(other, found->list) {
        if (other->confirmed_ms > oldest->confirmed_ms) {
            oldest = other;
        }
    }
    if (neighbour.confirmed_ms < oldest->confirmed_ms) {
        *oldest = neighbour;
    }
    return true;
}

static int find_all(struct search *search)
{
    const struct ndmsg header = {.ndm_family = AF_UNSPEC};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETNEIGH, NLM_F_DUMP, &header, sizeof header);

    search->found->n = 0;
    int err = nlsock_send_query(NETLINK_ROUTE, request, look_at, search);
    return MIN(err, 0);
}

int neighbours_look(const unsigned *ifindex, unsigned n, struct neighbours *ret)
{
    return find_all(&(struct search){.ifindex = ifindex, .n = n, .found = ret});
}

static int forget_neighbours(const struct addr *addrs, unsigned n, bool keeps_resolved)
{
    struct neighbours found;
    int err = find_all(&(struct search){.addrs = addrs, .n = n, .found = &found});

    if (err < 0) {
        return err;
    }
    FOR_FIRST(neighbour, found.list, found.n) {
        if (keeps_resolved && has_hardware_address(neighbour)) {
            continue;
        }
        err = neighbours_forget(neighbour->ifindex, &neighbour->addr);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int neighbours_ask_again(const struct addr *addrs, unsigned n)
{
    return n > 0 ? forget_neighbours(addrs, n, false) : 0;
}

int neighbours_retry_unresolved(const struct addr *addrs, unsigned n)
{
    return n > 0 ? forget_neighbours(addrs, n, true) : 0;
}
