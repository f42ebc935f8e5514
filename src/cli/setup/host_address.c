/* Determines the address at which the other nodes reach this host. The user gives it with --address, or it is
 * detected from the default route and the interfaces. */

#include "cli/setup/host.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <linux/in6.h>
#include <netdb.h>

#include "base/socket_address.h"

#define DEFAULT_PEER_PORT 7400
#define DNS_NAME_SIZE 256
#define ADDRESS_LIST_SIZE 512
#define ANY_FAMILY 0

/* The addresses of this host that a search has found. */
struct address_matches
{
    unsigned count;
    struct addr last_address;
    char last_dev[IF_NAMESIZE];
    char list[ADDRESS_LIST_SIZE]; /* all matches, for error messages: "10.1.0.1 (eth0), 10.2.0.1 (eth1)" */
};

static bool is_loopback_address(const struct addr *addr)
{
    if (addr->family == 4) {
        return addr->bytes[0] == 127;
    }
    return memcmp(addr->bytes, &in6addr_loopback, sizeof in6addr_loopback) == 0;
}

/* Returns whether other hosts can reach the address, which means that it is neither loopback nor link-local.
 */
static bool is_global_address(const struct addr *addr)
{
    bool is_ipv4_link_local = addr->family == 4 && addr->bytes[0] == 169 && addr->bytes[1] == 254;

    return !is_loopback_address(addr) && !addr_is_link_local(addr) && !is_ipv4_link_local;
}

static void add_address_match(struct address_matches *matches, const struct addr *address, const char *dev)
{
    size_t len = strlen(matches->list);

    snprintf(matches->list + len, sizeof matches->list - len, "%s%s (%s)", len > 0 ? ", " : "",
             ADDR_TEXT(address), dev);
    matches->last_address = *address;
    TEXT_COPY(matches->last_dev, dev);
    matches->count++;
}

/* Extracts the address of an entry of getifaddrs(). Returns false unless it is a global address on an
 * interface that is up. */
static bool get_usable_interface_address(const struct ifaddrs *entry, struct endpoint *ret)
{
    if (entry->ifa_addr == NULL || (entry->ifa_flags & IFF_UP) == 0) {
        return false;
    }
    if (!sockaddr_to_endpoint(entry->ifa_addr, ret)) {
        return false;
    }
    return is_global_address(&ret->addr);
}

/*
 * Adds all usable addresses of a family (4, 6 or ANY_FAMILY) to `matches`. Global addresses on the loopback
 * interface are skipped. Routed networks use such addresses, but a user who wants one has to give it with
 * --address.
 */
static void collect_local_addresses(int family, struct address_matches *matches)
{
    struct ifaddrs *entries = NULL;
    struct endpoint found;

    if (getifaddrs(&entries) < 0) {
        return;
    }
    for (const struct ifaddrs *entry = entries; entry != NULL; entry = entry->ifa_next) {
        if ((entry->ifa_flags & IFF_LOOPBACK) != 0 || !get_usable_interface_address(entry, &found)) {
            continue;
        }
        if (family == ANY_FAMILY || found.addr.family == family) {
            add_address_match(matches, &found.addr, entry->ifa_name);
        }
    }
    freeifaddrs(entries);
}

/* Adds `address` to `matches` if it is a usable address of this host, on any interface. */
static void add_address_if_local(const struct addr *address, struct address_matches *matches)
{
    struct ifaddrs *entries = NULL;
    struct endpoint found;

    if (getifaddrs(&entries) < 0) {
        return;
    }
    for (const struct ifaddrs *entry = entries; entry != NULL; entry = entry->ifa_next) {
        if (get_usable_interface_address(entry, &found) && addr_equal(&found.addr, address)) {
            add_address_match(matches, &found.addr, entry->ifa_name);
            break;
        }
    }
    freeifaddrs(entries);
}

/* Gets the source address that the kernel would choose for packets to `destination`, without sending any.
 * Returns false if there is no route. */
static bool get_route_source_address(const char *destination, struct endpoint *ret)
{
    struct sockaddr_storage address = {0};
    const int preference = IPV6_PREFER_SRC_PUBLIC;

    if (endpoint_parse(destination, ret) != 0) {
        return false;
    }
    socklen_t len = sockaddr_from_endpoint(ret, &address);
    AUTO_CLOSE int fd = socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    /*
     * This socket option keeps the kernel from choosing a temporary IPv6 address (RFC 8981), which changes
     * every day. An IPv4 socket rejects the option, which does no harm.
     */
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &preference, sizeof preference);
    if (connect(fd, (struct sockaddr *)&address, len) != 0) {
        return false;
    }
    if (getsockname(fd, (struct sockaddr *)&address, &len) != 0) {
        return false;
    }
    return sockaddr_to_endpoint(&address, ret);
}

/* Gets the source address of the IPv4 default route, or else that of the IPv6 default route. It looks up the
 * routes to the documentation prefixes (RFC 5737, RFC 3849), which only a default route matches. */
static bool get_default_route_source_address(struct endpoint *ret)
{
    if (get_route_source_address("192.0.2.1:9", ret)) {
        return true;
    }
    return get_route_source_address("[2001:db8::1]:9", ret);
}

/* Detects this host's address: the source address of the default route, else the only IPv4 address, else the
 * only IPv6 address. Returns 0 or an exit code. */
static int detect_node_address(struct cli *cli, struct address_matches *matches)
{
    struct endpoint source;

    if (get_default_route_source_address(&source)) {
        add_address_if_local(&source.addr, matches);
    }
    if (matches->count == 0) {
        collect_local_addresses(4, matches);
    }
    if (matches->count == 0) {
        collect_local_addresses(6, matches);
    }
    if (matches->count == 0) {
        return complain(cli, ERROR_NO_HOST_ADDRESS,
                        "configure an address that the other nodes can reach, or name one with --address",
                        "this host has no address that other hosts could reach");
    }
    if (matches->count > 1) {
        return complain(cli, ERROR_AMBIGUOUS,
                        "use --address ADDRESS to choose the address that the other nodes can reach",
                        "this host has several addresses: %s", matches->list);
    }
    return 0;
}

static bool parse_port_number(const char *digits, unsigned *ret)
{
    char *end;

    if (digits[0] < '0' || digits[0] > '9') {
        return false;
    }
    unsigned long port = strtoul(digits, &end, 10);
    if (*end != '\0') {
        return false;
    }
    if (port == 0 || port > UINT16_MAX) {
        return false;
    }
    *ret = (unsigned)port;
    return true;
}

/* Splits the value of --address into host and port; *port is unchanged if the value has no port. The accepted
 * forms are "10.1.0.1", "10.1.0.1/24", "10.1.0.1:7400", "fd00::1", "[fd00::1]:7400" and "a.example.com:7400".
 * Returns false if the value is malformed. */
static bool split_host_and_port(const char *text, char host[DNS_NAME_SIZE], unsigned *port)
{
    bool is_bracketed = text[0] == '[';
    size_t len = strcspn(text, is_bracketed ? "]" : "/");
    const char *suffix = text + len;
    struct in6_addr ipv6;

    snprintf(host, DNS_NAME_SIZE, "%.*s", (int)MIN(len, DNS_NAME_SIZE - 1), text);
    if (is_bracketed) {
        memmove(host, host + 1, strlen(host));
        if (*suffix == ']') {
            suffix++;
        }
    } else if (*suffix == '/') {
        /* A prefix length is ignored, so that users can paste an address from `ip address`. */
        return suffix[1 + strspn(suffix + 1, "0123456789")] == '\0';
    } else if (inet_pton(AF_INET6, host, &ipv6) != 1) {
        char *colon = strrchr(host, ':');
        if (colon != NULL) {
            suffix = text + (colon - host);
            *colon = '\0';
        }
    }

    if (host[0] == '\0') {
        return false;
    }
    if (*suffix == ':') {
        return parse_port_number(suffix + 1, port);
    }
    return *suffix == '\0';
}

/* Prints the error that this host does not have `address`. `name` is the host name that resolved to the
 * address, or NULL if the user gave the address itself. Returns the exit code. */
static int report_address_not_local(struct cli *cli, const char *name, const struct addr *address)
{
    struct address_matches local = {.count = 0};

    collect_local_addresses(ANY_FAMILY, &local);
    const char *hint = local.count > 0 ? FORMAT_TEMP("it has %s", local.list) : "it has none yet";
    if (name == NULL) {
        return complain(cli, ERROR_INVALID_ARGUMENT, hint,
                        "this host has no address %s that other hosts can reach", ADDR_TEXT(address));
    }
    return complain(cli, ERROR_INVALID_ARGUMENT, hint,
                    "%s resolves to %s, which is not an address of this host", name, ADDR_TEXT(address));
}

/*
 * Resolves a host name, and selects the first of its addresses that this host has. Many hosts resolve their
 * own name to 127.0.1.1. In that case the address is detected as if --address had not been given. Returns 0
 * or an exit code.
 */
static int resolve_host_name(struct cli *cli, const char *name, struct address_matches *matches)
{
    struct addrinfo *results = NULL;
    struct endpoint found = {0};
    bool resolves_to_loopback = false;
    int err = getaddrinfo(name, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &results);

    if (err != 0) {
        return complain(cli, ERROR_INVALID_ARGUMENT,
                        "--address needs one of this host's addresses, such as 10.1.0.1",
                        "\"%s\" is neither an address nor a known host name: %s", name, gai_strerror(err));
    }
    for (const struct addrinfo *result = results; result != NULL && matches->count == 0;
         result = result->ai_next) {
        if (!sockaddr_to_endpoint(result->ai_addr, &found)) {
            continue;
        }
        if (is_loopback_address(&found.addr)) {
            resolves_to_loopback = true;
        }
        add_address_if_local(&found.addr, matches);
    }
    freeaddrinfo(results);

    if (matches->count > 0) {
        return 0;
    }
    if (resolves_to_loopback) {
        return detect_node_address(cli, matches);
    }
    return report_address_not_local(cli, name, &found.addr);
}

static int report_malformed_address(struct cli *cli, const char *given)
{
    return complain(cli, ERROR_INVALID_ARGUMENT,
                    "use ADDRESS or ADDRESS:PORT, such as 10.1.0.1 or [2001:db8::1]:7400",
                    "\"%s\" is not a valid address for a node", given);
}

/* Parses the value of --address, and finds the local address that it stands for. Returns 0 or an exit code.
 */
static int resolve_address_option(struct cli *cli, const char *given, struct address_matches *matches,
                                  unsigned *port)
{
    char host[DNS_NAME_SIZE];
    struct addr address;

    if (!split_host_and_port(given, host, port)) {
        return report_malformed_address(cli, given);
    }
    bool is_host_name = host[strspn(host, "0123456789.")] != '\0' && strchr(host, ':') == NULL;
    if (is_host_name) {
        return resolve_host_name(cli, host, matches);
    }
    if (addr_parse(host, &address) != 0) {
        return report_malformed_address(cli, given);
    }
    if (is_loopback_address(&address)) {
        fprintf(stderr, "vipctl: %s is local to this host: nodes on other hosts cannot reach it\n",
                ADDR_TEXT(&address));
        add_address_match(matches, &address, "lo");
        return 0;
    }
    add_address_if_local(&address, matches);
    if (matches->count == 0) {
        return report_address_not_local(cli, NULL, &address);
    }
    return 0;
}

/* Returns whether a socket of `type` cannot be bound to the endpoint because another socket uses it. */
static bool is_endpoint_in_use(const struct endpoint *endpoint, int type)
{
    struct sockaddr_storage address;
    socklen_t len = sockaddr_from_endpoint(endpoint, &address);
    AUTO_CLOSE int fd = socket(address.ss_family, type | SOCK_CLOEXEC, 0);
    const int is_tcp = type == SOCK_STREAM;

    if (fd < 0) {
        return false;
    }
    /* vipd sets SO_REUSEADDR on its TCP socket too, so connections in TIME_WAIT are no obstacle. */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &is_tcp, sizeof is_tcp);
    if (bind(fd, (struct sockaddr *)&address, len) < 0) {
        return errno == EADDRINUSE;
    }
    if (is_tcp && listen(fd, 1) < 0) {
        return errno == EADDRINUSE;
    }
    return false;
}

int host_check_port_is_free(struct cli *cli, const char *endpoint)
{
    struct endpoint parsed;

    if (endpoint_parse(endpoint, &parsed) != 0) {
        return 0;
    }
    if (is_endpoint_in_use(&parsed, SOCK_STREAM) || is_endpoint_in_use(&parsed, SOCK_DGRAM)) {
        return complain(
            cli, ERROR_ADDRESS_IN_USE,
            "ss -lntup shows which program uses it; choose another port with --address ADDRESS:PORT",
            "%s is already in use on this host (TCP or UDP)", endpoint);
    }
    return 0;
}

int host_resolve_endpoint(struct cli *cli, const char *given, char ret[HOST_ENDPOINT_SIZE],
                          char ret_dev[IF_NAMESIZE])
{
    struct address_matches matches = {.count = 0};
    unsigned port = DEFAULT_PEER_PORT;
    int err;

    if (given == NULL) {
        err = detect_node_address(cli, &matches);
    } else {
        err = resolve_address_option(cli, given, &matches, &port);
    }
    if (err != 0) {
        return err;
    }
    endpoint_format(&(struct endpoint){matches.last_address, (uint16_t)port}, ret);
    text_copy(ret_dev, IF_NAMESIZE, matches.last_dev);
    return 0;
}
