/* Happy path: the sockets of both families are asked for (a socket of IPv6 may have a connection of IPv4), those of the addresses are
 * noted as they come in, and when all are known they are destroyed. Failure modes: a socket is gone meanwhile (fine); the list is not to be had, or is
 * cut short by the kernel (what is known is reset); there are more than CONNECTIONS_MAX (the rest is left, and counted). */

#include "io/net/connections.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>

#include "base/file.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"
#include "io/net/rtsock.h"
#include "io/process/priority.h"

#define SNMP_LINE_SIZE 1024
#define FILTERED_MAX 16    /* up to so many addresses the kernel looks for; else all sockets are looked at here */

/* Everything that has another end which could wait for it. */
#define STATES                                                                                                          \
    (1u << TCP_ESTABLISHED | 1u << TCP_SYN_SENT | 1u << TCP_SYN_RECV | 1u << TCP_FIN_WAIT1 | 1u << TCP_FIN_WAIT2 |     \
     1u << TCP_CLOSE_WAIT | 1u << TCP_LAST_ACK | 1u << TCP_CLOSING | 1u << 12 /* TCP_NEW_SYN_RECV, not in the headers */)

#define HANDSHAKE_STATES (1u << TCP_SYN_SENT | 1u << TCP_SYN_RECV | 1u << 12 /* TCP_NEW_SYN_RECV */)

/* The states that the kernel's counter CurrEstab includes. */
#define ESTABLISHED_STATES (1u << TCP_ESTABLISHED | 1u << TCP_CLOSE_WAIT)

/* ------------------------------------------------------------------ the filter
 *
 * "Its own address is one of these", in the kernel's little language: for each but the last a condition which, where it
 * holds, goes on to a jump behind all the others, and which else skips that jump; for the last one which rejects. */

struct filter
{
    uint8_t bytes[FILTERED_MAX * (2 * sizeof(struct inet_diag_bc_op) + sizeof(struct inet_diag_hostcond) + 16)];
    uint16_t len;
};

static uint16_t condition_len(const struct addr *addr)
{
    return (uint16_t)(sizeof(struct inet_diag_bc_op) + sizeof(struct inet_diag_hostcond) + addr_size(addr));
}

static void put(struct filter *filter, const void *bytes, size_t len)
{
    memcpy(filter->bytes + filter->len, bytes, len);
    filter->len = (uint16_t)(filter->len + len);
}

static void build_filter(const struct addr *addrs, uint32_t n, struct filter *ret)
{
    uint16_t total = 0;
    ret->len = 0;
    for (uint32_t i = 0; i < n; i++) {
        total = (uint16_t)(total + condition_len(&addrs[i]) + (i + 1 < n ? sizeof(struct inet_diag_bc_op) : 0));
    }
    for (uint32_t i = 0; i < n; i++) {
        uint16_t len = condition_len(&addrs[i]);
        struct inet_diag_bc_op op = {.code = INET_DIAG_BC_S_COND, .yes = (uint8_t)len, .no = (uint16_t)(len + sizeof(op))};
        struct inet_diag_hostcond cond = {.family = socket_family(addrs[i].family),
                                          .prefix_len = addr_bits(&addrs[i]), .port = -1};
        put(ret, &op, sizeof(op));
        put(ret, &cond, sizeof(cond));
        const struct addr plain = addr_without_zone(&addrs[i]);
        put(ret, plain.bytes, addr_size(&plain));
        if (i + 1 < n) {
            struct inet_diag_bc_op jump = {.code = INET_DIAG_BC_JMP, .yes = sizeof(jump), .no = (uint16_t)(total - ret->len)};
            put(ret, &jump, sizeof(jump));
        }
    }
}

/* ------------------------------------------------------------------ requests */

/* Builds a request about the TCP socket `id`, or about all of a family if `id` is NULL. Returns NULL without memory. */
static struct nl_msg *build_request(int type, int flags, uint8_t family, uint32_t states, const struct inet_diag_sockid *id)
{
    struct inet_diag_req_v2 header = {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = states};

    if (id != NULL) {
        header.id = *id;
    }
    return nlsock_new_message(type, flags, &header, sizeof header);
}

/* One socket, as the kernel names it. */
struct found
{
    uint8_t family;
    struct inet_diag_sockid id;
    struct addr own; /* its local address, with the zone of a link-local VIP */
};

struct sweep
{
    uint32_t n_addrs;
    const struct addr *addrs; /* sorted */
    uint32_t states;          /* the TCP states of the sockets to list, as a bit mask */
    const struct connection_list *spared; /* the sockets that are not to be listed, or NULL */
    const struct connection_list *only;   /* the only sockets that are to be listed, or NULL */
    struct connection_list *ret_found;    /* receives the sockets that were to be reset, unless it is NULL */
    uint32_t n_found;
    struct found *found;
    struct connections_result *result;
};

/* Returns the zone of the link-local VIP that the interface has with this address, or 0 if the address is no VIP there. */
static uint32_t look_up_zone(const struct addr *addr, int ifindex)
{
    struct rtsock sock = {.markless = true}; /* This socket does not know whether the kernel keeps marks. */
    struct mirror_address entry = {.zone = 0};

    if (rtsock_open(&sock, false) == 0) {
        (void)!rtsock_lookup6(&sock, addr, ifindex, &entry); /* After a failure the socket is not reset. */
    }
    rtsock_close(&sock);
    return entry.zone;
}

/* Converts an address of a socket of that family. An IPv4-mapped address becomes an IPv4 address. */
static struct addr convert_address(uint8_t family, const uint32_t words[4])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    const uint8_t *bytes = (const uint8_t *)words;
    struct addr addr = {.family = family == AF_INET ? 4 : 6};
    if (addr.family == 6 && memcmp(bytes, mapped, sizeof(mapped)) == 0) {
        addr.family = 4;
        bytes += sizeof(mapped);
    }
    memcpy(addr.bytes, bytes, addr_size(&addr));
    return addr;
}

static struct addr own_address(const struct inet_diag_msg *socket)
{
    struct addr addr = convert_address(socket->idiag_family, socket->id.idiag_src);
    if (addr_needs_zone(&addr)) {
        return addr_with_zone(&addr, look_up_zone(&addr, (int)socket->id.idiag_if));
    }
    return addr;
}

static int compare(const void *a, const void *b)
{
    return addr_compare(a, b);
}

static int compare_endpoints(const struct endpoint *a, const struct endpoint *b)
{
    if (a->port != b->port) {
        return a->port - b->port;
    }
    return addr_compare(&a->addr, &b->addr);
}

int connections_compare(const void *left, const void *right)
{
    const struct connection *a = left;
    const struct connection *b = right;
    int order = compare_endpoints(&a->remote, &b->remote);

    if (order != 0) {
        return order;
    }
    return compare_endpoints(&a->local, &b->local);
}

static struct connection convert_socket(const struct found *found)
{
    return (struct connection){.local = {found->own, ntohs(found->id.idiag_sport)},
                               .remote = {convert_address(found->family, found->id.idiag_dst), ntohs(found->id.idiag_dport)}};
}

static bool is_in_list(const struct connection_list *list, const struct found *found)
{
    const struct connection connection = convert_socket(found);
    return bsearch(&connection, list->items, list->n_items, sizeof connection, connections_compare) != NULL;
}

static bool is_spared(const struct sweep *sweep, const struct found *found)
{
    if (sweep->only != NULL) {
        return !is_in_list(sweep->only, found);
    }
    return sweep->spared != NULL && is_in_list(sweep->spared, found);
}

static bool note(void *ud, const struct nlmsghdr *message)
{
    struct sweep *sweep = ud;
    struct inet_diag_msg socket;
    if (!nlparse_socket(message, &socket)) {
        return true;
    }
    struct addr own = own_address(&socket);
    if (!bsearch(&own, sweep->addrs, sweep->n_addrs, sizeof(*sweep->addrs), compare)) {
        return true;
    }
    const struct found found = {.family = socket.idiag_family, .id = socket.id, .own = own};
    if (is_spared(sweep, &found)) {
        return true;
    }
    if (sweep->n_found < CONNECTIONS_MAX && HEAP_GROW(sweep->found, sweep->n_found)) {
        sweep->found[sweep->n_found++] = found;
    } else {
        sweep->result->left++;
    }
    return true;
}

static int list(struct nl_sock *sock, uint8_t family, struct sweep *sweep)
{
    AUTO_NLMSG struct nl_msg *request = build_request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family, sweep->states, NULL);
    if (request == NULL) {
        return -ENOMEM;
    }
    if (sweep->n_addrs <= FILTERED_MAX) {
        struct filter filter;
        build_filter(sweep->addrs, sweep->n_addrs, &filter);
        if (nla_put(request, INET_DIAG_REQ_BYTECODE, filter.len, filter.bytes) < 0) {
            return -EMSGSIZE;
        }
    }
    int err = nlsock_send_request(sock, request, note, sweep);
    return MIN(err, 0);
}

static int destroy(struct nl_sock *sock, const struct found *found)
{
    AUTO_NLMSG struct nl_msg *request = build_request(SOCK_DESTROY, NLM_F_ACK, found->family, STATES, &found->id);
    int err = nlsock_send_request(sock, request, NULL, NULL);
    return err == -ENOENT ? 0 : err; /* gone meanwhile */
}

/* Lists the sockets of both families. Returns 0 or a negative errno. */
static int list_both_families(struct nl_sock *sock, struct sweep *sweep)
{
    if (sweep->addrs[0].family == 4) { /* IPv4 addresses are sorted first. */
        int err = list(sock, AF_INET, sweep);
        if (err < 0) {
            return err;
        }
    }
    return list(sock, AF_INET6, sweep);
}

/* Converts the sockets that a sweep has found. Returns 0 or -ENOMEM. */
static int convert_found_sockets(const struct sweep *sweep, struct connection_list *ret)
{
    struct connection *items = calloc(MAX(sweep->n_found, 1), sizeof *items);
    if (items == NULL) {
        return -ENOMEM;
    }
    for (uint32_t i = 0; i < sweep->n_found; i++) {
        items[i] = convert_socket(&sweep->found[i]);
    }
    *ret = (struct connection_list){.items = items, .n_items = sweep->n_found, .n_omitted = sweep->result->left};
    return 0;
}

/* Resets the sockets that the sweep selects among those of the addresses. */
static void reset_selected(struct addr *addrs, uint32_t n, struct sweep sweep, struct connections_result *ret)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;
    *ret = (struct connections_result){.err = nlsock_open(NETLINK_SOCK_DIAG, &sock)};
    if (ret->err < 0) {
        return;
    }
    qsort(addrs, n, sizeof(*addrs), compare);
    sweep.n_addrs = n;
    sweep.addrs = addrs;
    sweep.states = STATES;
    sweep.result = ret;
    ret->err = list_both_families(sock, &sweep);
    for (uint32_t i = 0; i < sweep.n_found; i++) {
        if (destroy(sock, &sweep.found[i]) == 0) {
            ret->reset++;
        } else {
            ret->failed++;
        }
        priority_breathe();
    }
    if (sweep.ret_found != nullptr && convert_found_sockets(&sweep, sweep.ret_found) < 0) {
        ret->err = -ENOMEM;
    }
    free(sweep.found);
}

void connections_reset(struct addr *addrs, uint32_t n, struct connections_result *ret, struct connection_list *ret_connections)
{
    reset_selected(addrs, n, (struct sweep){.ret_found = ret_connections}, ret);
}

void connections_reset_except(struct addr *addrs, uint32_t n, const struct connection_list *spared, struct connections_result *ret)
{
    reset_selected(addrs, n, (struct sweep){.spared = spared}, ret);
}

void connections_reset_only(struct addr *addrs, uint32_t n, const struct connection_list *only, struct connections_result *ret)
{
    reset_selected(addrs, n, (struct sweep){.only = only}, ret);
}

int connections_append(struct connection_list *list, struct connection_list *more)
{
    const struct connection_list taken = *more;

    *more = (struct connection_list){};
    if (list->items == nullptr) {
        *list = taken;
        return 0;
    }
    AUTO_FREE struct connection *items = taken.items;
    uint32_t n_appended = MIN(taken.n_items, CONNECTIONS_MAX - list->n_items);
    list->n_omitted += taken.n_omitted + taken.n_items - n_appended;
    if (n_appended == 0) {
        return 0;
    }
    struct connection *grown = reallocarray(list->items, list->n_items + n_appended, sizeof *grown);
    if (grown == nullptr) {
        return -ENOMEM;
    }
    memcpy(grown + list->n_items, items, n_appended * sizeof *grown);
    list->items = grown;
    list->n_items += n_appended;
    return 0;
}

static int list_connections(struct addr *addrs, uint32_t n, uint32_t states, struct connection_list *ret)
{
    struct connections_result result = {0};
    struct sweep sweep = {.n_addrs = n, .addrs = addrs, .states = states, .result = &result};
    AUTO_NLSOCK struct nl_sock *sock = NULL;

    int err = nlsock_open(NETLINK_SOCK_DIAG, &sock);
    if (err < 0) {
        return err;
    }
    qsort(addrs, n, sizeof(*addrs), compare);
    err = list_both_families(sock, &sweep);
    if (err == 0) {
        err = convert_found_sockets(&sweep, ret);
    }
    free(sweep.found);
    return err;
}

int connections_list_established(struct addr *addrs, uint32_t n, struct connection_list *ret)
{
    return list_connections(addrs, n, ESTABLISHED_STATES, ret);
}

int connections_list_open(struct addr *addrs, uint32_t n, struct connection_list *ret)
{
    return list_connections(addrs, n, STATES, ret);
}

int connections_list_synchronized(struct addr *addrs, uint32_t n, struct connection_list *ret)
{
    return list_connections(addrs, n, STATES & ~HANDSHAKE_STATES, ret);
}

struct visit
{
    connections_visitor *visit;
    void *ud;
    uint32_t states; /* the TCP states of the sockets to visit, as a bit mask */
};

static bool visit_socket(void *ud, const struct nlmsghdr *message)
{
    const struct visit *visit = ud;
    struct inet_diag_msg socket;

    if (nlparse_socket(message, &socket)) {
        const struct found found = {.family = socket.idiag_family, .id = socket.id, .own = convert_address(socket.idiag_family, socket.id.idiag_src)};
        const struct connection connection = convert_socket(&found);
        visit->visit(visit->ud, &connection, socket.idiag_state == TCP_SYN_SENT);
    }
    return true;
}

static int visit_family(uint8_t family, struct visit *visit)
{
    AUTO_NLMSG struct nl_msg *request = build_request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family, visit->states, NULL);
    int err = nlsock_send_query(NETLINK_SOCK_DIAG, request, visit_socket, visit);

    return MIN(err, 0);
}

static int visit_both_families(struct visit state)
{
    int err = visit_family(AF_INET, &state);
    if (err < 0) {
        return err;
    }
    return visit_family(AF_INET6, &state);
}

int connections_for_each_open(connections_visitor *visit, void *ud)
{
    return visit_both_families((struct visit){.visit = visit, .ud = ud, .states = STATES});
}

int connections_for_each_listener(connections_visitor *visit, void *ud)
{
    return visit_both_families((struct visit){.visit = visit, .ud = ud, .states = 1u << TCP_LISTEN});
}

struct ephemeral_ports connections_read_ephemeral_ports(void)
{
    static const struct ephemeral_ports DEFAULT_PORTS = {32768, 60999};
    struct ephemeral_ports ports;
    char text[32] = "";

    if (file_read("/proc/sys/net/ipv4/ip_local_port_range", text, sizeof text - 1) < 0) {
        return DEFAULT_PORTS;
    }
    return sscanf(text, "%" SCNu16 " %" SCNu16, &ports.first, &ports.last) == 2 ? ports : DEFAULT_PORTS;
}

int connections_read_counters(struct connection_counters *ret)
{
    char line[SNMP_LINE_SIZE];
    int err = -EPROTO;

    FILE *file = fopen("/proc/thread-self/net/snmp", "re");
    if (file == NULL) {
        return -errno;
    }
    while (fgets(line, sizeof line, file) != NULL) {
        struct connection_counters counters;
        /* The columns are those of RFC 1213's group "tcp", in its order. The line with their names does not match. */
        if (sscanf(line, "Tcp: %*d %*d %*d %*d %" SCNu64 " %" SCNu64 " %*u %*u %" SCNu64, &counters.active_opens, &counters.passive_opens,
                   &counters.established) == 3) {
            *ret = counters;
            err = 0;
            break;
        }
    }
    fclose(file);
    return err;
}

static bool skip(void *ud, const struct nlmsghdr *message)
{
    return true;
}

/* A kernel without sock_diag for TCP has no such family (ENOENT); one that cannot destroy says so of a socket that is not there. */
int connections_can_reset(void)
{
    const struct found nobody = {.family = AF_INET, .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
    AUTO_NLMSG struct nl_msg *request = build_request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, AF_INET, STATES, NULL);
    AUTO_NLSOCK struct nl_sock *sock = NULL;
    int err = nlsock_open(NETLINK_SOCK_DIAG, &sock);
    if (err < 0) {
        return err;
    }
    err = nlsock_send_request(sock, request, skip, NULL);
    if (err < 0) {
        return err == -ENOENT ? -EOPNOTSUPP : err;
    }
    return destroy(sock, &nobody);
}
