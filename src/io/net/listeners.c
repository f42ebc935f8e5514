/* Searches the sockets that wait at a port; see listeners.h. */

#include "io/net/listeners.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>

#include "base/heap.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

constexpr size_t SOCKET_LINE_SIZE = 256;
constexpr uint32_t ALL_STATES = UINT32_MAX;
constexpr ptrdiff_t WORD_DIGITS = 8;
constexpr int HEXADECIMAL = 16;
constexpr int DECIMAL = 10;

/* These are the positions of the fields in a line of /proc/net/udp. */
enum socket_field
{
    FIELD_LOCAL = 1,
    FIELD_STATE = 3,
    FIELD_INODE = 9,
    FIELDS_N,
};

struct search
{
    bool is_udp;
    uint8_t family;
    uint16_t port;   /* 0 stands for any. */
    uint32_t states; /* a set of the kernel's TCP states */
    struct listener_list *found;
    bool lacks_memory;
};

/* `bound` is the socket's address, which takes only the first word with AF_INET. */
static void add_socket(struct search *search, const uint32_t bound[4], uint16_t port, uint32_t inode)
{
    struct listener_list *found = search->found;
    struct in6_addr addr6;

    memcpy(&addr6, bound, sizeof addr6);
    bool is_mapped = search->family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&addr6);
    struct addr addr = {.family = search->family == AF_INET || is_mapped ? 4 : 6};
    memcpy(addr.bytes, is_mapped ? &bound[3] : bound, addr_size(&addr));

    if (!HEAP_GROW(found->items, found->n)) {
        search->lacks_memory = true;
        return;
    }
    found->items[found->n] =
        (struct listener){.at = {.addr = addr, .port = port}, .is_udp = search->is_udp, .inode = inode};
    found->n++;
}

/* Reads a line that begins like "  12: 00000000:0EC8 ...". An address is a row of 32-bit words. */
static void add_socket_in_line(struct search *search, char *line)
{
    const char *fields[FIELDS_N];
    char *rest = line;
    uint32_t bound[4] = {0};

    FOR_ALL(field, fields) {
        *field = strtok_r(rest, " ", &rest);
        if (*field == nullptr) {
            return;
        }
    }
    const char *digits = fields[FIELD_LOCAL];
    const char *colon = strchr(digits, ':');
    if (colon == nullptr) {
        return;
    }
    uint16_t port = (uint16_t)strtoul(colon + 1, nullptr, HEXADECIMAL);
    unsigned long state = strtoul(fields[FIELD_STATE], nullptr, HEXADECIMAL);
    if ((search->port != 0 && port != search->port) || state > TCP_CLOSING ||
        !has_bit(search->states, (int)state)) {
        return;
    }
    for (size_t i = 0; i < countof(bound) && colon - digits >= WORD_DIGITS; i++, digits += WORD_DIGITS) {
        char word[WORD_DIGITS + 1] = "";

        memcpy(word, digits, WORD_DIGITS);
        bound[i] = (uint32_t)strtoul(word, nullptr, HEXADECIMAL);
    }
    add_socket(search, bound, port, (uint32_t)strtoul(fields[FIELD_INODE], nullptr, DECIMAL));
}

static void add_sockets_in_file(struct search *search, const char *path)
{
    FILE *file = fopen(path, "re");
    char line[SOCKET_LINE_SIZE];

    if (file == nullptr) {
        return; /* The kernel lacks the address family. */
    }
    while (fgets(line, sizeof line, file) != nullptr) {
        add_socket_in_line(search, line);
    }
    (void)fclose(file); /* An error is harmless, as the file was only read. */
}

static bool add_socket_in_message(void *ud, const struct nlmsghdr *message)
{
    struct inet_diag_msg socket;

    if (nlparse_socket(message, &socket)) {
        add_socket(ud, socket.id.idiag_src, ntohs(socket.id.idiag_sport), socket.idiag_inode);
    }
    return true;
}

/* Returns 0 or a negative errno. */
static int run_search(struct search search)
{
    const struct inet_diag_req_v2 header = {.sdiag_family = search.family,
                                            .sdiag_protocol = search.is_udp ? IPPROTO_UDP : IPPROTO_TCP,
                                            .idiag_states = search.is_udp ? search.states : 1u << TCP_LISTEN,
                                            .id.idiag_sport = htons(search.port)};
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_message(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &header, sizeof header);

    int err = nlsock_send_query(NETLINK_SOCK_DIAG, request, add_socket_in_message, &search);
    if (err < 0 && !search.is_udp) {
        return err;
    }
    if (err < 0) {
        /* A kernel without the module udp_diag has only this list, which takes quadratic time to read. */
        add_sockets_in_file(&search, search.family == AF_INET ? "/proc/net/udp" : "/proc/net/udp6");
    }
    return search.lacks_memory ? -ENOMEM : 0;
}

int listeners_count(uint8_t protocol, uint8_t family, uint16_t port)
{
    struct listener_list found = {0};

    int err = run_search((struct search){.is_udp = protocol == IPPROTO_UDP,
                                         .family = family,
                                         .port = port,
                                         .states = ALL_STATES,
                                         .found = &found});
    free(found.items);
    return err < 0 ? 0 : (int)found.n;
}

static int compare_places(const struct listener *first, const struct listener *second)
{
    if (first->at.port != second->at.port) {
        return first->at.port - second->at.port;
    }
    if (first->is_udp != second->is_udp) {
        return first->is_udp - second->is_udp;
    }
    return addr_compare(&first->at.addr, &second->at.addr);
}

static int compare_listeners(const void *a, const void *b)
{
    const struct listener *first = a;
    const struct listener *second = b;
    int order = compare_places(first, second);

    return order != 0 ? order : (first->inode > second->inode) - (first->inode < second->inode);
}

int listeners_list(struct listener_list *ret)
{
    static const struct search SEARCHES[] = {
        {.family = AF_INET},
        {.family = AF_INET6},
        {.family = AF_INET, .is_udp = true, .states = 1u << TCP_CLOSE},
        {.family = AF_INET6, .is_udp = true, .states = 1u << TCP_CLOSE},
    };
    struct listener_list found = {0};

    FOR_ALL(pattern, SEARCHES) {
        struct search search = *pattern;

        search.found = &found;
        int err = run_search(search);
        if (err < 0) {
            free(found.items);
            return err;
        }
    }
    if (found.n > 0) {
        qsort(found.items, found.n, sizeof *found.items, compare_listeners);
    }
    *ret = found;
    return 0;
}

uint32_t listeners_find(const struct listener_list *list, const struct endpoint *at, bool is_udp)
{
    const struct listener wanted = {.at = {.addr = addr_without_zone(&at->addr), .port = at->port},
                                    .is_udp = is_udp};
    size_t first = 0;

    for (size_t end = list->n; first < end;) {
        size_t middle = (first + end) / 2;

        if (compare_places(&list->items[middle], &wanted) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    if (first == list->n || compare_places(&list->items[first], &wanted) != 0) {
        return 0;
    }
    return list->items[first].inode;
}

uint32_t listeners_find_wildcard(const struct listener_list *list, const struct endpoint *at, bool is_udp)
{
    struct endpoint any = {.addr = {.family = at->addr.family}, .port = at->port};
    uint32_t inode = listeners_find(list, &any, is_udp);

    if (inode != 0) {
        return inode;
    }
    any.addr.family = 6; /* Such a socket usually receives IPv4 too. */
    return listeners_find(list, &any, is_udp);
}
