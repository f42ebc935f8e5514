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
    *neighbour = (struct neighbour){.addr = parsed.addr, .ifindex = (unsigned)parsed.header.ndm_ifindex, .is_reachable = state & NUD_REACHABLE};
    memcpy(neighbour->mac, parsed.mac, sizeof neighbour->mac);
    if (state & (NUD_PERMANENT | NUD_NOARP)) {
        neighbour->is = NEIGHBOUR_FIXED;
    } else if (state & KNOWN) {
        neighbour->is = NEIGHBOUR_KNOWN;
    } else if (state & (NUD_INCOMPLETE | NUD_FAILED)) {
        neighbour->is = NEIGHBOUR_SOUGHT;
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

static bool matches_search(const struct neighbour_search *search, const struct neighbour *neighbour)
{
    for (unsigned i = 0; i < search->n_addrs; i++) {
        if (addr_equal(&search->addrs[i], &neighbour->addr)) {
            return neighbour->is != NEIGHBOUR_FIXED;
        }
    }
    return neighbour->ifindex == search->ifindex && neighbour->is == NEIGHBOUR_KNOWN;
}

static bool collect_neighbour(void *ud, const struct nlmsghdr *header)
{
    struct neighbour_search *search = ud;
    struct neighbour neighbour;

    if (!read_neighbour(&neighbour, header) || !matches_search(search, &neighbour)) {
        return true;
    }
    if (search->n_found < NEIGHBOURS_MAX) {
        search->found[search->n_found++] = neighbour;
    } else if (neighbour.is_reachable) {
        search->found[neighbour.mac[5] % NEIGHBOURS_MAX] = neighbour;
    }
    return true;
}

int neighbours_search(struct neighbour_search *search)
{
    const struct ndmsg header = {.ndm_family = AF_UNSPEC};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETNEIGH, NLM_F_DUMP, &header, sizeof header);
    int err = nlsock_send_query(NETLINK_ROUTE, request, collect_neighbour, search);

    return MIN(err, 0);
}

static int forget_neighbours(const struct addr *addrs, unsigned n, bool keeps_resolved)
{
    struct neighbour_search search = {.addrs = addrs, .n_addrs = n};
    int err = neighbours_search(&search);

    FOR_FIRST(neighbour, search.found, search.n_found) {
        if (err == 0 && !(keeps_resolved && neighbour->is == NEIGHBOUR_KNOWN)) {
            err = neighbours_forget(neighbour->ifindex, &neighbour->addr);
        }
    }
    return err;
}

int neighbours_ask_again(const struct addr *addrs, unsigned n)
{
    return n > 0 ? forget_neighbours(addrs, n, false) : 0;
}

int neighbours_retry_unresolved(const struct addr *addrs, unsigned n)
{
    return n > 0 ? forget_neighbours(addrs, n, true) : 0;
}
